#include "raftstore/store/requests/commit_index.h"

#include "engine/base/random.h"
#include "percolator/mvcc/test_store.h"

#include <catch2/catch.hpp>

namespace nokv::store::commit_index_test {
namespace {

using mvcc::Timestamp;

TEST_CASE("the index finds what a search of all versions finds", "[store][one-phase]") {
  CommitIndex index(GENERATE(size_t{2000}, size_t{1} << 20));
  mvcc::TestStore store;
  Random random(1);
  for (uint64_t now = 1000; now < 9000; now += 2) {
    const std::string key = std::to_string(random.Uniform(3));
    const Timestamp start(now - 1 - 2 * random.Uniform(random.Uniform(3) == 0 ? 5 : 400));
    uint64_t records = 0;
    if (random.Uniform(5) == 0) {
      store.FailAfter(static_cast<int64_t>(random.Uniform(40)));
      index.LookBack(store, key, start, records).IgnoreError();
      store.FailAfter(INT64_MAX);
    }
    const auto all =
        mvcc::Unwrap(mvcc::LookBack(store, key, start, mvcc::Since::kAnything, records));
    const auto found = mvcc::Unwrap(index.LookBack(store, key, start, records));
    REQUIRE(found.own_commit == all.own_commit);
    REQUIRE(found.is_rolled_back == all.is_rolled_back);
    REQUIRE(found.newest_commit == all.newest_commit);
    if (all.own_commit.has_value() || all.is_rolled_back) continue;
    random.Uniform(10) == 0 ? store.RollBack(key, start.bits())
                            : store.Put(key, start.bits(), now, "v");
  }
}

TEST_CASE("writes with old IDs read few versions of a hot key", "[store][one-phase]") {
  constexpr uint64_t kVersions = 70'000;  // More than one call reads.
  mvcc::TestStore store;
  for (uint64_t i = 0; i < kVersions; ++i) store.Put("k", 1000 + i, 100'000 + i, "v");
  CommitIndex index;
  uint64_t records = 0;
  for (int i = 0; i < 3; ++i) {
    records = 0;
    REQUIRE(index.LookBack(store, "k", Timestamp(1), records).ok() == (i == 2));
  }
  records = 0;
  for (uint64_t id = 1; id <= 100; ++id) {
    REQUIRE_FALSE(mvcc::Unwrap(index.LookBack(store, "k", Timestamp(id), records)).own_commit);
    store.Put("k", id, 200'000 + id, "v");
  }
  REQUIRE(mvcc::Unwrap(index.LookBack(store, "k", Timestamp(1007), records)).own_commit ==
          Timestamp(100'007));
  REQUIRE(records < 1000);
}

}  // namespace
}  // namespace nokv::store::commit_index_test
