#include "ops/backup/cluster/restore_state.h"

#include "engine/base/random.h"

#include <catch2/catch.hpp>

#include <string>

namespace nokv::backup {
namespace {

bool HasKey(const KeyRange& range, const std::string& key) {
  return range.start <= key && (range.end.empty() || key < range.end);
}

TEST_CASE("ranges of keys lack exactly the keys that were not added", "[backup]") {
  Random random(1);
  const std::vector<std::string> keys = {"", "a", "b", "c", "d", "e", "f", "g", "h"};
  const auto any_range = [&] {
    return KeyRange{keys[random.Uniform(keys.size())], keys[random.Uniform(keys.size())]};
  };
  for (int trial = 0; trial < 500; ++trial) {
    KeyRanges ranges;
    std::set<std::string> added;
    for (uint64_t i = random.Uniform(5); i > 0; --i) {
      const KeyRange range = any_range();
      ranges.Add(range);
      for (const std::string& key : keys) {
        if (HasKey(range, key)) added.insert(key);
      }
    }
    const KeyRange asked = any_range();
    for (const std::string& key : keys) {
      int count = 0;
      for (const KeyRange& part : ranges.Missing(asked)) count += HasKey(part, key) ? 1 : 0;
      REQUIRE(count == (HasKey(asked, key) && !added.contains(key) ? 1 : 0));
    }
  }
}

TEST_CASE("the state of a restore has its golden bytes, and others are refused", "[backup]") {
  RestoreState state{.phase = RestorePhase::kCopying, .boundaries = {0x04030201}};
  state.written.Add({"", "b"});
  state.written.Add({"x", ""});
  const std::string golden("\1\2\1\1\2\3\4\0\1b\1x\0", 13);
  REQUIRE(EncodeRestoreState(state) == golden);
  REQUIRE(EncodeRestoreState(DecodeRestoreState(golden).value()) == golden);
  REQUIRE(absl::IsUnimplemented(DecodeRestoreState("\2").status()));
  for (const size_t size : {0, 1, 2, 5, 8, 12}) {
    REQUIRE(absl::IsDataLoss(DecodeRestoreState(golden.substr(0, size)).status()));
  }
}

TEST_CASE("a state with too many or too long keys fits, and claims no other rows", "[backup]") {
  RestoreState state;
  for (uint32_t i = 0; i < RestoreState::kBoundariesMax; ++i) state.boundaries.insert(i);
  for (int i = 1000; i < 2000; ++i) {
    state.written.Add({std::to_string(i), std::to_string(i) + std::string(60'000, 'x')});
  }
  const std::string bytes = EncodeRestoreState(state);
  REQUIRE(bytes.size() <= RestoreState::kBytesMax);
  const RestoreState decoded = DecodeRestoreState(bytes).value();
  REQUIRE(decoded.written.ends().size() > 100);
  for (const auto& [start, end] : decoded.written.ends()) {
    REQUIRE(state.written.Missing({start, end}).empty());
  }
}

}  // namespace
}  // namespace nokv::backup
