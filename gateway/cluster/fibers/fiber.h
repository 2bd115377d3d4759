// Runs a function on a stack of its own, so that it can stop at any depth and go on later. Lua 5.1
// can't suspend a script inside `pcall`, and handlers of commands stay plain functions.
//
// A fiber must not suspend itself inside a catch block, or while it holds a lock.
//
// Thread-safety: none. A fiber stays on one thread.
#pragma once

#include "engine/base/status.h"

#include <cstddef>
#include <functional>
#include <memory>
#include <ucontext.h>

namespace nokv::cluster {

class Fiber {
 public:
  // Only the pages that were used need memory.
  static constexpr size_t kStackBytes = 8 << 20;

  // ResourceExhausted if the system has no room for the stack.
  static absl::StatusOr<std::unique_ptr<Fiber>> Create();

  // The last function must have returned.
  ~Fiber();

  Fiber(const Fiber&) = delete;
  Fiber& operator=(const Fiber&) = delete;

  // Sets the function that the next Resume() begins. The last one must have returned.
  void Start(std::function<void()> function) { function_ = std::move(function); }

  // Runs the function until it suspends itself or returns. Returns true if it has returned.
  bool Resume();

  // Only the function may call this.
  void Suspend();

 private:
  explicit Fiber(char* stack) : stack_(stack) {}

  static void Main();

  char* const stack_;
  std::function<void()> function_;
  ucontext_t own_ = {};
  ucontext_t caller_ = {};
  const void* caller_stack_ = nullptr;  // For the address sanitizer.
  size_t caller_stack_bytes_ = 0;
#ifdef __SANITIZE_THREAD__
  void* tsan_fiber_ = nullptr;
#endif
};

}  // namespace nokv::cluster
