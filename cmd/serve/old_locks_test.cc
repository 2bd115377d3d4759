#include "cmd/serve/old_locks.h"

#include <catch2/catch.hpp>

#include <set>
#include <string>
#include <utility>
#include <vector>

namespace nokv::serve::old_locks_test {
namespace {

TEST_CASE("old locks are resolved in many regions at a time, once in each", "[serve]") {
  std::multiset<std::string> asked;
  std::vector<client::Done<size_t>> running;
  OldLocks locks([&](const client::OldLocksRequest& request, client::Done<size_t> done) {
    asked.insert(request.start);
    running.push_back(std::move(done));
  });
  std::vector<OldLockRegion> regions;
  for (uint64_t id = 1; id <= 3 * kOldLockCallsMax; ++id) {
    regions.push_back({.id = id, .start_key = std::to_string(id), .gc_limit_ts = 100});
  }

  for (int wave = 0; wave < 3; ++wave) {
    locks.Offer(regions);  // The first offer starts the batch, and the others don't restart it.
    locks.Tick();
    locks.Tick();
    REQUIRE(running.size() == kOldLockCallsMax);
    running[0](UnavailableError("a live transaction"));
    for (size_t i = 1; i < running.size(); ++i) running[i](size_t{1});
    running.clear();
  }
  for (const OldLockRegion& region : regions) CHECK(asked.count(region.start_key) == 1);

  locks.Offer({regions[0]});
  locks.Tick();
  CHECK(asked.count("1") == 2);
}

}  // namespace
}  // namespace nokv::serve::old_locks_test
