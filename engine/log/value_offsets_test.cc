#include "engine/log/value_offsets.h"

#include "engine/base/random.h"

#include <catch2/catch.hpp>

#include <string>

namespace nokv::log::value_offsets_test {

TEST_CASE("a dense index has an offset for each ordinal, and none beyond", "[log]") {
  const ValueOffsets offsets(200);
  const OffsetIndex index = OffsetIndex::Dense(offsets);
  for (uint32_t ordinal = 0; ordinal < 200; ++ordinal) {
    REQUIRE(index.Find(ordinal) == &offsets[ordinal]);
  }
  REQUIRE(index.Find(200) == nullptr);
  REQUIRE(index.Find(UINT32_MAX) == nullptr);
  REQUIRE(OffsetIndex().Find(0) == nullptr);
}

TEST_CASE("a sparse index has offsets only for the ordinals in its words", "[log]") {
  constexpr uint32_t kOrdinals = 64 * 20;
  Random random(5);
  const uint64_t one_in = GENERATE(1, 2, 50);
  std::vector<bool> exists;
  std::string words;
  uint32_t values = 0;
  while (exists.size() < kOrdinals) {
    uint64_t bits = 0;
    for (int bit = 0; bit < 64; ++bit) {
      exists.push_back(random.OneIn(one_in));
      if (exists.back()) bits |= uint64_t{1} << bit;
    }
    PutFixed(words, bits);
    PutFixed(words, uint64_t{values});
    values += static_cast<uint32_t>(std::popcount(bits));
  }
  // The last value has no offset, as if the words contradicted the rest of the index.
  const ValueOffsets offsets(values - 1);
  const OffsetIndex index = OffsetIndex::Sparse(offsets, words.data());
  for (uint32_t ordinal = 0, rank = 0; ordinal < kOrdinals; ++ordinal) {
    const bool has_offset = exists[ordinal] && rank < offsets.size();
    REQUIRE(index.Find(ordinal) == (has_offset ? &offsets[rank++] : nullptr));
  }
}

}  // namespace nokv::log::value_offsets_test
