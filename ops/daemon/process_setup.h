// Prepares a process for its environment. It may be started from a terminal, by a script, by a
// service manager, or as process 1 of a container.
//
// Thread-safety: call these functions once, at the beginning of main(), before any thread starts.
#pragma once

namespace nokv::daemon {

// For every program that opens a database:
// - Opens /dev/null for each standard descriptor that is closed. Otherwise a database file could
//   get such a number, and messages would be written into the file. Writing to a standard output
//   that was closed still fails.
// - If a write exceeds the limit of `ulimit -f`, makes it fail instead of killing the process.
// - Raises the soft limit for open files to the hard limit, because a database keeps its tables
//   open.
void SetUpProgram();

// For a program that runs until it is asked to stop. Calls SetUpProgram(), and also does this:
// - Ignores output to a standard output that was closed.
// - Ignores SIGHUP (the terminal was closed) and SIGPIPE (a client has disconnected).
// - Until SetUpSignals() is called, SIGTERM and SIGINT end the process at once. This also works for
//   process 1 of a container.
// - Fits the allocator to the memory limit (allocator.h).
void SetUpDaemon();

}  // namespace nokv::daemon
