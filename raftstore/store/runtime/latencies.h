// A latency histogram with fixed buckets. Cheap to update.
//
// Thread-safety: none.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

namespace nokv::store {

struct Latencies {
  static constexpr std::array<uint64_t, 9> kBoundsMicros = {
      100, 400, 1'600, 6'400, 25'600, 102'400, 409'600, 1'638'400, 6'553'600};

  std::array<uint64_t, kBoundsMicros.size() + 1> counts = {};  // The last one has no upper bound.
  uint64_t sum_nanos = 0;

  void Add(uint64_t nanos) {
    size_t i = 0;
    while (i < kBoundsMicros.size() && nanos > kBoundsMicros[i] * 1'000) ++i;
    ++counts[i];
    sum_nanos += nanos;
  }
};

}  // namespace nokv::store
