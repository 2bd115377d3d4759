#include "ops/daemon/process_setup.h"

#include "ops/daemon/signals.h"
#include "tests/support/skip.h"

#include <catch2/catch.hpp>

#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <fcntl.h>
#include <functional>
#include <optional>
#include <sched.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

namespace nokv::daemon::process_setup_test {
namespace {

// Returns the status of waitpid() for a child process that exits with the result of `run`.
int StatusAfter(const std::function<int()>& run) {
  const pid_t child = fork();
  REQUIRE(child >= 0);
  if (child == 0) _exit(run());
  int status = 0;
  REQUIRE(waitpid(child, &status, 0) == child);
  return status;
}

bool Holds(const std::function<bool()>& condition) {
  const int status = StatusAfter([&] { return condition() ? 0 : 1; });
  return WIFEXITED(status) && WEXITSTATUS(status) == 0;
}

int OpenScratchFile() {
  char name[] = "/tmp/nokv-process-setup-XXXXXX";
  const int file = mkstemp(name);
  unlink(name);
  return file;
}

TEST_CASE("no file takes the place of a closed standard descriptor", "[daemon]") {
  for (const auto& set_up : {SetUpProgram, SetUpDaemon}) {
    CHECK(Holds([&] {
      for (int descriptor = 0; descriptor < 3; ++descriptor) close(descriptor);
      set_up();
      return OpenScratchFile() > 2;
    }));
  }
}

TEST_CASE("a closed standard output fails a tool and not a daemon", "[daemon]") {
  CHECK(Holds([] {
    close(STDOUT_FILENO);
    SetUpProgram();
    const bool has_failed = write(STDOUT_FILENO, "x", 1) == -1 && errno == EBADF;
    SetUpDaemon();
    return has_failed && write(STDOUT_FILENO, "x", 1) == 1;
  }));
}

TEST_CASE("a file that reaches the limit of its size is an error of the write", "[daemon]") {
  CHECK(Holds([] {
    const rlimit limit{.rlim_cur = 1, .rlim_max = 1};
    setrlimit(RLIMIT_FSIZE, &limit);
    SetUpProgram();
    const int file = OpenScratchFile();
    return write(file, "ab", 2) == 1 && write(file, "b", 1) == -1 && errno == EFBIG;
  }));
}

TEST_CASE("the soft limit of file descriptors is raised", "[daemon]") {
  CHECK(Holds([] {
    rlimit limit{};
    getrlimit(RLIMIT_NOFILE, &limit);
    limit.rlim_cur = 64;
    setrlimit(RLIMIT_NOFILE, &limit);
    SetUpProgram();
    getrlimit(RLIMIT_NOFILE, &limit);
    return limit.rlim_cur == limit.rlim_max && limit.rlim_cur > 64;
  }));
}

TEST_CASE("a daemon survives a closed terminal and clients that have gone", "[daemon]") {
  CHECK(Holds([] {
    SetUpDaemon();
    return raise(SIGHUP) == 0 && raise(SIGPIPE) == 0;
  }));
}

int StopTwice() {
  SetUpDaemon();
  SetUpSignals([] {});
  raise(SIGTERM);
  raise(SIGINT);
  return 0;
}

TEST_CASE("the second request to stop ends a daemon at once", "[daemon]") {
  const int status = StatusAfter(StopTwice);
  REQUIRE(WIFSIGNALED(status));
  CHECK(WTERMSIG(status) == SIGINT);
}

// Runs `run` as process 1 of a namespace, as in a container. Returns nullopt if the system doesn't
// allow this.
std::optional<int> StatusOfProcessOne(const std::function<int()>& run) {
  constexpr int kForbidden = 77;
  const int status = StatusAfter([&] {
    if (unshare(CLONE_NEWPID) != 0 && unshare(CLONE_NEWUSER | CLONE_NEWPID) != 0) return kForbidden;
    const pid_t child = fork();
    if (child == 0) _exit(run());
    int inner = 0;
    if (waitpid(child, &inner, 0) != child) return kForbidden;
    return WIFEXITED(inner) ? WEXITSTATUS(inner) : 1;
  });
  REQUIRE(WIFEXITED(status));
  if (WEXITSTATUS(status) == kForbidden) return std::nullopt;
  return WEXITSTATUS(status);
}

TEST_CASE("process 1 of a container can be ended while it starts and while it stops",
          "[daemon][needs-namespaces]") {
  const std::optional<int> while_stopping = StatusOfProcessOne(StopTwice);
  if (!while_stopping) {
    tests::NoteSkipped("this system allows no process namespaces");
    return;
  }
  CHECK(*while_stopping == 128 + SIGINT);
  const std::optional<int> while_starting = StatusOfProcessOne([] {
    SetUpDaemon();
    raise(SIGTERM);
    return 0;
  });
  CHECK(*while_starting == 128 + SIGTERM);
}

}  // namespace
}  // namespace nokv::daemon::process_setup_test
