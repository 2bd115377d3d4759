// Asks the processor to load memory into its cache, so that several cache misses overlap.
//
// Thread-safety: pure functions.
#pragma once

#include <algorithm>
#include <cstddef>

namespace nokv {

inline constexpr size_t kCacheLineBytes = 64;

// After so many bytes in a row, the processor detects the pattern and fetches the rest itself.
inline constexpr size_t kPrefetchBytesMax = 32 * kCacheLineBytes;

// Prefetches the cache line that contains `address`, which need not be valid.
inline void PrefetchLine(const void* address) {
  __builtin_prefetch(address);
  // GCC concludes that a function which only prefetches has no effect, and removes its calls.
  asm volatile("");
}

// Prefetches all cache lines that contain the `size` bytes at `from`, or the first
// kPrefetchBytesMax of them.
inline void PrefetchBytes(const void* from, size_t size) {
  const auto* const bytes = static_cast<const char*>(from);
  size = std::min(size, kPrefetchBytesMax);
  for (size_t at = 0; at < size; at += kCacheLineBytes) PrefetchLine(bytes + at);
  if (size > 0) PrefetchLine(bytes + size - 1);  // `from` may be in the middle of a line.
}

// Like PrefetchLine(), but only into the second-level cache, which can wait for about three times
// as many lines.
inline void PrefetchLineForLater(const void* address) {
  __builtin_prefetch(address, 0, 2);
  asm volatile("");
}

// The same for PrefetchBytes(). Use it for a series of values, a few values before their use.
inline void PrefetchBytesForLater(const void* from, size_t size) {
  const auto* const bytes = static_cast<const char*>(from);
  size = std::min(size, kPrefetchBytesMax);
  for (size_t at = 0; at < size; at += kCacheLineBytes) PrefetchLineForLater(bytes + at);
  if (size > 0) PrefetchLineForLater(bytes + size - 1);
}

// Prefetches only the first and the last of these lines. In a large mapping, most of the time of a
// cache miss goes into translating the address. A processor can wait for about 20 lines at a time,
// so PrefetchBytes() would let one such translation hold up all other misses. Call this first, and
// PrefetchBytes() a little later.
inline void PrefetchPages(const void* from, size_t size) {
  const auto* const bytes = static_cast<const char*>(from);
  PrefetchLineForLater(bytes);
  if (size > 0) PrefetchLineForLater(bytes + std::min(size, kPrefetchBytesMax) - 1);
}

}  // namespace nokv
