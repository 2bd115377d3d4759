// Bounds the memory of large commands that run at the same time. While they have read too much
// together, only the one that has read most may go on. The others still have a quarter of the
// limit.
//
// Thread-safety: none.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

namespace nokv::cluster {

class LargeReads {
 public:
  static constexpr size_t kLargeBytes = 1 << 20;

  // `reader` identifies a transaction, which has read `bytes` in total. 0: it has ended.
  void Note(const void* reader, size_t bytes) {
    if (bytes < kLargeBytes && bytes_.empty()) return;
    if (const auto old = bytes_.extract(reader)) total_bytes_ -= old.mapped().bytes;
    if (bytes < kLargeBytes) return;
    bytes_[reader] = {.bytes = bytes, .priority = --next_priority_};
    total_bytes_ += bytes;
  }

  bool MustWait(const void* reader, size_t bytes_max) const {
    if (total_bytes_ <= bytes_max || !bytes_.contains(reader)) return false;
    const auto order = [](const auto& item) {
      return std::pair(item.second.bytes, item.second.priority);
    };
    const auto largest = std::ranges::max_element(bytes_, {}, order);
    return largest->first != reader && total_bytes_ - largest->second.bytes > bytes_max / 4;
  }

 private:
  struct Read {
    size_t bytes = 0;
    size_t priority = 0;  // Among equal sizes, the reader that got there first goes on.
  };

  absl::flat_hash_map<const void*, Read> bytes_;
  size_t next_priority_ = SIZE_MAX;
  size_t total_bytes_ = 0;
};

}  // namespace nokv::cluster
