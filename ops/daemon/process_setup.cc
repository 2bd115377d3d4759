#include "ops/daemon/process_setup.h"

#include "engine/base/machine_memory.h"
#include "ops/daemon/allocator.h"
#include "ops/daemon/signals.h"

#include <csignal>
#include <fcntl.h>
#include <sys/resource.h>
#include <unistd.h>

namespace nokv::daemon {
namespace {

void OpenStandardDescriptors() {
  for (const int descriptor : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}) {
    if (fcntl(descriptor, F_GETFD) != -1) continue;
    // open() returns the lowest free number, which is `descriptor`. Open standard output only for
    // reading, so that writing to it fails. A tool must report an error if nobody can see its
    // output.
    open("/dev/null", descriptor == STDERR_FILENO ? O_WRONLY : O_RDONLY);
  }
}

void DropUnwritableOutput() {
  const int flags = fcntl(STDOUT_FILENO, F_GETFL);
  if (flags == -1 || (flags & O_ACCMODE) != O_RDONLY) return;
  const int nowhere = open("/dev/null", O_WRONLY | O_CLOEXEC);
  if (nowhere == -1) return;
  dup2(nowhere, STDOUT_FILENO);
  close(nowhere);
}

void RaiseDescriptorLimit() {
  rlimit limit{};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0 || limit.rlim_cur == limit.rlim_max) return;
  limit.rlim_cur = limit.rlim_max;
  setrlimit(RLIMIT_NOFILE, &limit);
}

}  // namespace

void SetUpProgram() {
  OpenStandardDescriptors();
  std::signal(SIGXFSZ, SIG_IGN);
  RaiseDescriptorLimit();
}

void SetUpDaemon() {
  SetUpProgram();
  FitAllocatorTo(MemoryLimitBytes());
  DropUnwritableOutput();
  std::signal(SIGHUP, SIG_IGN);
  std::signal(SIGPIPE, SIG_IGN);
  std::signal(SIGTERM, EndAtOnce);
  std::signal(SIGINT, EndAtOnce);
}

}  // namespace nokv::daemon
