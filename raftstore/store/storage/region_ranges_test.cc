#include "raftstore/store/storage/region_ranges.h"

#include <catch2/catch.hpp>

namespace nokv::store::region_ranges_test {
namespace {

std::vector<uint64_t> Owners(const RegionRanges& ranges, const KeySpan& span, size_t count_max) {
  const std::vector<RegionId> owners = ranges.OwnersOf(span, count_max);
  return std::vector<uint64_t>(owners.begin(), owners.end());
}

}  // namespace

TEST_CASE("the range map finds the owners of keys, and the keys without one", "[store][ranges]") {
  using Ids = std::vector<uint64_t>;
  using Spans = std::vector<KeySpan>;
  RegionRanges ranges;
  REQUIRE(ranges.GapsIn({}) == Spans{KeySpan()});
  ranges.Set(7, {"b", "d"});
  ranges.Set(3, {"d", "f"});
  ranges.Set(5, {"m", ""});
  REQUIRE(Owners(ranges, {}, 9) == Ids{7, 3, 5});
  REQUIRE(Owners(ranges, {"c", ""}, 2) == Ids{7, 3});
  REQUIRE(Owners(ranges, {"d", "m"}, 9) == Ids{3});
  REQUIRE(Owners(ranges, {"f", "m"}, 9).empty());
  REQUIRE(Owners(ranges, {"x", "y"}, 9) == Ids{5});
  REQUIRE(ranges.GapsIn({}) == Spans{KeySpan{"", "b"}, KeySpan{"f", "m"}});
  REQUIRE(ranges.GapsIn({"c", "g"}) == Spans{KeySpan{"f", "g"}});
  REQUIRE(ranges.GapsIn({"c", "f"}).empty());

  ranges.Set(5, {"m", "p"});
  ranges.Erase(3);
  REQUIRE(ranges.Find(3) == nullptr);
  REQUIRE(ranges.GapsIn({"c", ""}) == Spans{KeySpan{"d", "m"}, KeySpan{"p", ""}});
}

}  // namespace nokv::store::region_ranges_test
