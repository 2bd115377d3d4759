// Limits the bytes that the calls of a service hold together, such as replies that clients have not
// taken yet.
//
// Thread-safety: safe.
#pragma once

#include <atomic>
#include <cstdint>

namespace nokv::net {

class ByteBudget {
 public:
  explicit ByteBudget(uint64_t bytes_max) : bytes_max_(bytes_max) {}

  ByteBudget(const ByteBudget&) = delete;
  ByteBudget& operator=(const ByteBudget&) = delete;

  // Returns false, and counts nothing, if there is no room. If two threads call at the same time
  // and there is room for only one, both may get false, but never both true.
  bool TryTake(uint64_t bytes) {
    if (bytes_.fetch_add(bytes) + bytes <= bytes_max_) return true;
    bytes_ -= bytes;
    return false;
  }

  // Counts bytes that can't be refused.
  void Take(uint64_t bytes) { bytes_ += bytes; }

  void Give(uint64_t bytes) { bytes_ -= bytes; }

  // True if more than half of the budget is in use.
  bool is_scarce() const { return bytes_ > bytes_max_ / 2; }

 private:
  const uint64_t bytes_max_;
  std::atomic<uint64_t> bytes_ = 0;
};

}  // namespace nokv::net
