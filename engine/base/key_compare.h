// Compares keys, for loops that do so at each step. Most keys are short, and then a call of
// memcmp() takes longer than the comparison.
//
// Thread-safety: pure functions.
#pragma once

#include "engine/base/codec.h"

#include <algorithm>
#include <cstdint>
#include <string_view>

namespace nokv {

// The result has the sign of `a.compare(b)`.
[[gnu::always_inline]] inline int CompareKeys(std::string_view a, std::string_view b) {
  const size_t size = std::min(a.size(), b.size());
  if (size < 8 || size > 64) return a.compare(b);
  // The last word may overlap the one before it.
  for (size_t at = 0;; at = std::min(at + 8, size - 8)) {
    const auto x = LoadFixed<uint64_t>(a.data() + at);
    const auto y = LoadFixed<uint64_t>(b.data() + at);
    if (x != y) return __builtin_bswap64(x) < __builtin_bswap64(y) ? -1 : 1;
    if (at == size - 8) break;
  }
  return static_cast<int>(a.size() > b.size()) - static_cast<int>(a.size() < b.size());
}

[[gnu::always_inline]] inline bool AreEqualKeys(std::string_view a, std::string_view b) {
  return a.size() == b.size() && CompareKeys(a, b) == 0;
}

}  // namespace nokv
