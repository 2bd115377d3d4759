// Whether a port refuses connections because it has too many. The process's health asks all ports
// at once: descriptors belong to the whole process.
//
// Thread-safety: IsAnyFull() is safe. An object has none.
#pragma once

#include <atomic>
#include <utility>

namespace nokv {

class PortState {
 public:
  static bool IsAnyFull() { return full_ports_ > 0; }

  PortState() = default;
  PortState(const PortState&) = delete;
  PortState& operator=(const PortState&) = delete;

  ~PortState() { SetFull(false); }

  void SetFull(bool is_full) {
    if (std::exchange(is_full_, is_full) != is_full) full_ports_ += is_full ? 1 : -1;
  }

  bool is_full() const { return is_full_; }

 private:
  static inline std::atomic<int> full_ports_ = 0;
  bool is_full_ = false;
};

}  // namespace nokv
