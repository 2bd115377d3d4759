#include "benchmark/cluster/floor/echo_process.h"

#include "benchmark/cluster/floor/descriptor.h"

#include <cerrno>
#include <csignal>
#include <cstdio>
#include <sys/prctl.h>
#include <sys/wait.h>

namespace nokv::bench {

absl::StatusOr<std::unique_ptr<EchoProcess>> EchoProcess::Start(absl::Status (*serve)(Announce)) {
  int ends[2];
  if (::pipe(ends) != 0) return ErrnoStatus(errno, "make a pipe to", "the echo server");
  const Descriptor from_child(ends[0]);
  const pid_t id = ::fork();
  if (id == 0) {
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    const absl::Status status = serve([&ends](int port) {
      if (::write(ends[1], &port, sizeof(port)) < 0) ::_exit(1);
    });
    fmt::print(stderr, "nokv-floor: {}\n", StdView(status.message()));
    ::_exit(1);
  }
  const int error = errno;
  ::close(ends[1]);  // Otherwise the read would wait forever for a child that has failed.
  if (id < 0) return ErrnoStatus(error, "start", "the echo server");
  auto process = std::make_unique<EchoProcess>(id);
  if (::read(from_child.get(), &process->port_, sizeof(process->port_)) <= 0) {
    return absl::UnavailableError("the echo server has not started");
  }
  return process;
}

EchoProcess::~EchoProcess() {
  ::kill(id_, SIGKILL);
  ::waitpid(id_, nullptr, 0);
}

}  // namespace nokv::bench
