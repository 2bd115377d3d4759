#include "ops/daemon/signals.h"

#include <atomic>
#include <csignal>
#include <unistd.h>
#include <utility>

namespace nokv::daemon {
namespace {

// Set before the handler is installed. Never changed after that.
std::function<void()>& StopFunction() {
  static auto* const stop = new std::function<void()>;
  return *stop;
}

std::atomic<bool> has_been_asked_to_stop = false;

void HandleStop(int signal) {
  if (has_been_asked_to_stop.exchange(true)) EndAtOnce(signal);
  StopFunction()();
}

}  // namespace

void SetUpSignals(std::function<void()> stop) {
  StopFunction() = std::move(stop);

  struct sigaction action {};

  action.sa_handler = HandleStop;
  action.sa_flags = SA_RESTART;
  sigaction(SIGTERM, &action, nullptr);
  sigaction(SIGINT, &action, nullptr);
}

void EndAtOnce(int signal) {
  std::signal(signal, SIG_DFL);
  std::raise(signal);
  sigset_t blocked;  // A signal is blocked while its handler runs.
  sigemptyset(&blocked);
  sigaddset(&blocked, signal);
  pthread_sigmask(SIG_UNBLOCK, &blocked, nullptr);
  _exit(128 + signal);
}

}  // namespace nokv::daemon
