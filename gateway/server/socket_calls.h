// Reads from many sockets, or writes to many, with one system call (io_uring).
//
// Clients without pipelines need a recv() and a send() for each command. Entering and leaving the
// kernel for these takes about as long as a simple command.
//
// No call waits, and none is in progress when a function returns. So callers may close a socket or
// free a buffer at any time, as after an ordinary call.
//
// After an object is destroyed, the kernel interrupts each thread that has made or used it, as with
// a signal. So a later call that waits with a timeout may return EINTR.
//
// Thread-safety: none.
#pragma once

#include <cerrno>
#include <cstddef>
#include <memory>
#include <span>
#include <sys/types.h>

struct io_uring;

namespace nokv::server {

struct SocketCall {
  static constexpr ssize_t kNotMade = -EINTR;

  int file_descriptor = -1;
  std::span<char> bytes;
  ssize_t result = kNotMade;  // The number of bytes, or the negative error number.
};

class SocketCalls {
 public:
  static constexpr size_t kCallsMax = 64;

  // Returns null if the kernel is older than 5.19 or forbids io_uring, as Docker does by default.
  static std::unique_ptr<SocketCalls> Create();

  ~SocketCalls();

  SocketCalls(const SocketCalls&) = delete;
  SocketCalls& operator=(const SocketCalls&) = delete;

  // False after the kernel has refused a whole request.
  bool is_usable() const { return ring_ != nullptr; }

  // Each of these makes up to kCallsMax calls. A call that is not made keeps its result. That
  // happens if the kernel refuses the whole request, and then also to all later ones.
  void Receive(std::span<SocketCall> calls);
  void Send(std::span<SocketCall> calls);

 private:
  explicit SocketCalls(std::unique_ptr<io_uring> ring);

  void Run(std::span<SocketCall> calls);
  void Close();

  std::unique_ptr<io_uring> ring_;  // Null after a failure.
};

}  // namespace nokv::server
