// Remembers which values of a segment have passed their checksum, so that later reads can skip the
// check.
//
// Thread-safety: safe.
#pragma once

#include "engine/base/prefetch.h"

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <vector>

namespace nokv::log {

class CheckedValues {
 public:
  // Reads the bits without a cache miss for the object. Valid as long as the object.
  struct View {
    const std::atomic<uint64_t>* words = nullptr;

    void Prefetch(uint32_t ordinal) const { PrefetchLine(words + ordinal / 64); }

    bool Contains(uint32_t ordinal) const {
      return (words[ordinal / 64].load(std::memory_order_relaxed) & BitOf(ordinal)) != 0;
    }
  };

  explicit CheckedValues(size_t ordinals) : words_((ordinals + 63) / 64) {}

  View view() const { return {words_.data()}; }

  bool Contains(uint32_t ordinal) const { return view().Contains(ordinal); }

  void Add(uint32_t ordinal) {
    words_[ordinal / 64].fetch_or(BitOf(ordinal), std::memory_order_relaxed);
  }

 private:
  static uint64_t BitOf(uint32_t ordinal) { return uint64_t{1} << (ordinal % 64); }

  std::vector<std::atomic<uint64_t>> words_;
};

}  // namespace nokv::log
