#include "engine/table/liveness.h"

#include "engine/base/random.h"

#include <catch2/catch.hpp>

#include <map>
#include <set>

namespace nokv::table::liveness_test {

TEST_CASE("liveness lists have each value once, in order", "[table]") {
  Random random(7);
  for (int run = 0; run < 500; ++run) {
    const uint32_t segments = 1 + static_cast<uint32_t>(random.Uniform(5));
    const uint64_t ordinals = uint64_t{1} << (run % 33);  // From dense to sparse.
    std::map<uint32_t, std::set<uint32_t>> values;
    LivenessBuilder builder;
    for (uint64_t i = random.Uniform(400); i > 0; --i) {
      const uint32_t segment = 10 + 7 * static_cast<uint32_t>(random.Uniform(segments));
      const auto ordinal = static_cast<uint32_t>(random.Uniform(ordinals));
      values[segment].insert(ordinal);
      builder.Add({.segment = segment, .ordinal = ordinal, .record_bytes = 100 + ordinal % 10});
      if (!random.OneIn(10)) continue;
      builder.Add({.segment = segment, .ordinal = ordinal, .record_bytes = 100 + ordinal % 10});
    }

    const LivenessBuilder::Result result = builder.Finish(0);
    const auto directory = LivenessDirectory::Decode(
        result.directory, {.offset = 0, .size_bytes = result.blocks.size()});
    REQUIRE(directory.has_value());
    REQUIRE(directory->segments.size() == values.size());
    size_t i = 0;
    for (const auto& [segment, expected] : values) {
      const SegmentReference& reference = directory->segments[i];
      const Section block = directory->blocks[i++];
      const std::string_view content =
          std::string_view(result.blocks)
              .substr(block.offset, block.size_bytes - kBlockTrailerBytes);
      uint64_t bytes = 0;
      for (const uint32_t ordinal : expected) bytes += 100 + ordinal % 10;
      REQUIRE(reference.segment == segment);
      REQUIRE(reference.record_bytes == bytes);
      REQUIRE(DecodeOrdinals(content, reference.values) ==
              std::vector<uint32_t>(expected.begin(), expected.end()));
    }
  }
}

}  // namespace nokv::table::liveness_test
