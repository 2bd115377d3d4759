// The interface through which the client library runs tasks later, so that it never sleeps.
//
// `task` runs on the executor that the implementation was given, never inside the call. The
// destructor of an implementation drops waiting tasks.
//
// Thread-safety: implementations are safe.
#pragma once

#include <absl/time/time.h>

#include <functional>

namespace nokv::client {

class Timer {
 public:
  using Task = std::function<void()>;

  virtual ~Timer() = default;

  // Runs `task` once, not before `delay` has passed.
  virtual void After(absl::Duration delay, Task task) = 0;
};

}  // namespace nokv::client
