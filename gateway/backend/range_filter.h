// Tells quickly that a key is in none of several ranges.
//
// All bounds share a prefix. The filter compares only the *head* of a key: the eight bytes after
// this prefix, as a number.
//
// Thread-safety: immutable.
#pragma once

#include "gateway/backend/big_endian.h"
#include "gateway/backend/record_changes.h"

#include <algorithm>
#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

namespace nokv::backend {

class RangeFilter {
 public:
  // There must be at least one range. The ranges must outlive the filter.
  explicit RangeFilter(std::span<const EncodedRange> ranges) : prefix_(ranges[0].start) {
    for (const EncodedRange& range : ranges) {
      KeepPrefixOf(range.start);
      KeepPrefixOf(range.end);
    }
    for (const EncodedRange& range : ranges) {
      heads_.push_back({.first = HeadOf(range.start), .last = HeadOf(range.end)});
    }
    std::sort(heads_.begin(), heads_.end(),
              [](const Heads& a, const Heads& b) { return a.first < b.first; });
    // A range may contain later ones.
    for (size_t i = 1; i < heads_.size(); ++i) {
      heads_[i].last = std::max(heads_[i].last, heads_[i - 1].last);
    }
  }

  // False only if the key is in none of the ranges.
  bool MayContain(std::string_view key) const {
    if (!key.starts_with(prefix_)) return false;
    const uint64_t head = HeadOf(key);
    // Finds the last range that begins at or before the head, without branches that are hard to
    // predict.
    size_t found = 0;
    for (size_t count = heads_.size(); count > 1; count -= count / 2) {
      found += count / 2 * static_cast<size_t>(heads_[found + count / 2].first <= head);
    }
    return heads_[found].first <= head && head <= heads_[found].last;
  }

 private:
  struct Heads {
    uint64_t first;
    uint64_t last;
  };

  void KeepPrefixOf(std::string_view key) {
    const auto end = std::mismatch(prefix_.begin(), prefix_.end(), key.begin(), key.end()).first;
    prefix_ = {prefix_.begin(), end};
  }

  // Missing bytes count as zeros.
  uint64_t HeadOf(std::string_view key) const {
    const std::string_view bytes = key.substr(prefix_.size(), sizeof(uint64_t));
    return bytes.empty() ? 0 : LoadBigEndian(bytes) << 8 * (sizeof(uint64_t) - bytes.size());
  }

  std::string_view prefix_;
  std::vector<Heads> heads_;
};

}  // namespace nokv::backend
