#include "engine/db/test_database.h"
#include "tests/support/require_ok.h"

#include <catch2/catch.hpp>

#include <string>
#include <vector>

namespace nokv::multi_get_test {
namespace {

TEST_CASE("pinned values that are used again keep the results of their last call", "[read]") {
  constexpr size_t kKeys = 70;  // Several batches.
  TestDatabase bench;
  bench.options.prefer_mapping = GENERATE(true, false);
  bench.Open();
  std::vector<std::string> keys(kKeys);
  std::vector<Lookup> lookups(kKeys);
  for (size_t i = 0; i < kKeys; ++i) lookups[i].key = keys[i] = fmt::format("key {}", i);
  // Small values are copied from their table blocks. Large ones are used where they are.
  const auto value = [](size_t i, size_t round) {
    return fmt::format("{:{}} {}", i, round % 3 == 2 && i > 0 ? 30 : 2000, round);
  };
  const auto write = [&](size_t round) {
    for (size_t i = 0; i < kKeys; ++i) REQUIRE_OK(bench.db->Set(keys[i], value(i, round)));
    REQUIRE_OK(bench.db->CompactRange(kDefaultColumnFamily, "", ""));
    REQUIRE_OK(bench.db->RunValueLogGC().status());
    bench.executor.RunUntilIdle();
  };

  PinnedValues pinned;
  write(0);
  for (size_t round = 0; round < 6; ++round) {
    REQUIRE_OK(bench.db->MultiGet({}, std::span(lookups).first(1), &pinned));
    REQUIRE_OK(bench.db->MultiGet({}, lookups, &pinned));
    write(round + 1);
    for (size_t i = 0; i < kKeys; ++i) REQUIRE(lookups[i].value == value(i, round));
  }
}

}  // namespace
}  // namespace nokv::multi_get_test
