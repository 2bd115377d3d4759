// Stops a daemon cleanly after SIGTERM or SIGINT. SetUpDaemon() handles the other signals.
//
// Thread-safety: call SetUpSignals() once, before any thread starts. EndAtOnce() is
// async-signal-safe.
#pragma once

#include <functional>

namespace nokv::daemon {

// Installs a signal handler that calls `stop`, which must be async-signal-safe. A second signal
// ends the process at once.
void SetUpSignals(std::function<void()> stop);

// A signal handler that ends the process, as the signal does by default. The kernel ignores the
// default action for process 1 of a container. So process 1 exits with 128 + `signal`, which is the
// code that shells report.
void EndAtOnce(int signal);

}  // namespace nokv::daemon
