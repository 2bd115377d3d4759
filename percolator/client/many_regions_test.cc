// Tests the work of operations on thousands of regions. They count commands and round trips.
#include "engine/base/random.h"
#include "percolator/client/testing/test_fixture.h"

#include <catch2/catch.hpp>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

namespace nokv::client::many_regions_test {
namespace {

constexpr int kRegions = 2000;

// The first key of region `number`, counted from 0.
std::string KeyOf(int number) { return fmt::format("k{:04}", number); }

std::vector<std::string> Borders() {
  std::vector<std::string> borders;
  for (int i = 1; i < kRegions; ++i) borders.push_back(KeyOf(i));
  return borders;
}

struct Many : Fixture {
  explicit Many(const ClientOptions& options = {}) : Fixture(Borders(), options) {}

  void Store(const std::string& key, const std::string& value = "v") {
    world.data.Add(key, {.commit = 5, .start = 4, .value = value});
  }
};

TEST_CASE("routes of many single keys are loaded together, also into a small cache", "[client]") {
  Many f({.regions_max = 512});
  int found = 0;
  int answers = 0;
  const uint64_t round_trips = f.world.RoundTrips([&] {
    for (int i = 0; i < kRegions; ++i) {
      f.Store(KeyOf(i * 7 % kRegions));
      f.client.Get({.key = KeyOf(i * 7 % kRegions)}, [&](const auto& value) {
        ++answers;
        found += value.ok() && value->has_value();
      });
    }
    while (answers < kRegions) REQUIRE(f.world.time.HelpOnce());
  });
  REQUIRE(found == kRegions);
  REQUIRE(round_trips < 100);
}

TEST_CASE("a transaction in many unknown regions loads pages, and uses many at once", "[client]") {
  Many f;
  std::vector<Mutation> mutations;
  for (int i = 0; i < kRegions; ++i) mutations.push_back({.key = KeyOf(i), .value = "v"});
  const uint64_t round_trips =
      f.world.RoundTrips([&] { REQUIRE(f.Commit(f.Now(), mutations) == "committed"); });
  REQUIRE(round_trips < 80);
  REQUIRE(f.world.route_calls < kRegions / 4);
  f.world.time.RunFor(absl::Milliseconds(200));
  REQUIRE(f.world.data.Locked().empty());
}

TEST_CASE("routes of keys that lie far apart are loaded together", "[client]") {
  Many f({.regions_max = 128});  // So a page has only 16 routes.
  std::vector<std::string> keys;
  for (int i = 0; i < kRegions; i += 20) f.Store(keys.emplace_back(KeyOf(i)));
  const uint64_t round_trips = f.world.RoundTrips([&] {
    const auto values = f.blocking.BatchGet({.keys = keys, .at = f.Now()});
    REQUIRE(values.ok());
    for (const std::optional<Value>& value : *values) REQUIRE(value.has_value());
  });
  REQUIRE(round_trips < keys.size() / 2);
}

// Reads all pages. Returns their keys in ascending order.
std::vector<std::string> KeysOfPages(Many& f, ScanRequest request) {
  request.at = f.Now();
  std::vector<std::string> keys;
  for (bool has_more = true; has_more;) {
    const auto page = f.blocking.Scan(request);
    REQUIRE(page.ok());
    REQUIRE(page->rows.size() <= request.rows_max);
    for (const Row& row : page->rows) keys.push_back(row.key);
    has_more = page->resume.has_value();
    if (has_more) (request.is_reverse ? request.end : request.start) = *page->resume;
  }
  if (request.is_reverse) std::reverse(keys.begin(), keys.end());
  return keys;
}

TEST_CASE("a scan reads many empty regions at once, and loads their routes in pages", "[client]") {
  Many f;
  const std::vector<std::string> keys = {"a", KeyOf(1000), "z"};
  for (const std::string& key : keys) f.Store(key);
  const bool is_reverse = GENERATE(false, true);
  const uint64_t round_trips =
      f.world.RoundTrips([&] { REQUIRE(KeysOfPages(f, {.is_reverse = is_reverse}) == keys); });
  REQUIRE(round_trips < 100);
  REQUIRE(f.world.commands == kRegions);
  REQUIRE(f.world.route_calls < 60);
}

TEST_CASE("a short scan reads only the regions that it needs", "[client]") {
  Many f;
  for (int region = 10; region < 15; ++region) {
    for (char c = 'a'; c <= 'j'; ++c) f.Store(KeyOf(region) + c);
  }
  const auto scan = [&f](const std::string& start) {
    return f.blocking.Scan({.start = start, .at = f.Now(), .rows_max = 5})->rows.size();
  };
  REQUIRE(scan(KeyOf(10)) == 5);
  REQUIRE(f.world.commands == 1);
  REQUIRE(f.world.routes_sent <= 2);  // One is for the cluster's ID.
  REQUIRE(scan(KeyOf(10) + "z") == 5);
  REQUIRE(f.world.commands == 3);
}

TEST_CASE("regions that are read ahead share the limits, and their failures wait", "[client]") {
  Many f;
  for (int region = 500; region < 600; ++region) {
    for (char c = 'a'; c <= 'j'; ++c) f.Store(KeyOf(region) + c, std::string(1000, 'v'));
  }
  size_t asked_bytes = 0;
  f.world.refuse = [&](uint64_t, const kv::v1::Command& command) {
    std::optional<errors::v1::RegionError> error;
    if (command.scan().start_key() >= KeyOf(500)) asked_bytes += command.scan().bytes_max();
    if (command.scan().start_key() == KeyOf(510)) error.emplace().set_message("damaged");
    return error;
  };
  const auto page = f.blocking.Scan({.at = f.Now(), .bytes_max = 15'000});
  REQUIRE(page.ok());
  REQUIRE(page->rows.size() == 15);
  REQUIRE(page->resume > page->rows.back().key);
  REQUIRE(page->resume <= KeyOf(501) + "f");
  f.world.time.RunFor(absl::Seconds(1));
  REQUIRE(asked_bytes < 6 * 15'000);
  REQUIRE_FALSE(f.blocking.Scan({.at = f.Now()}).ok());
}

TEST_CASE("pages have every key once while small regions split and merge", "[client]") {
  const uint64_t seed = GENERATE(range(1u, 7u));
  INFO("seed " << seed);
  Random random(seed);
  Many f({.seed = seed, .regions_max = 256});
  constexpr int kUsed = 600;
  std::vector<std::string> keys;
  for (int region = 0; region < kUsed; ++region) {
    const uint64_t rows = random.OneIn(20) ? random.Uniform(26) : 0;
    for (uint64_t i = 0; i < rows; ++i) {
      f.Store(keys.emplace_back(KeyOf(region) + static_cast<char>('a' + i)));
    }
  }
  f.world.fate = [&](const std::string&, const kv::v1::Command& command) {
    const std::string& start = command.scan().start_key();
    if (random.OneIn(30)) f.world.Merge(start);
    if (random.OneIn(30)) f.world.Split(start + "g");
    return TestWorld::Fate::kArrives;
  };
  const ScanRequest request{.end = KeyOf(kUsed),
                            .is_reverse = seed % 2 == 0,
                            .rows_max = seed <= 2 ? 7u : 100u,
                            .page_time = seed > 4 ? absl::Milliseconds(2) : absl::Hours(1)};
  REQUIRE(KeysOfPages(f, request) == keys);
}

TEST_CASE("a range of many regions is checked in many at once", "[client][txn]") {
  Many f;
  const mvcc::Timestamp start = f.Now();
  const bool has_changed = GENERATE(false, true);
  if (has_changed) f.Put(KeyOf(kRegions - 2), "v");
  const uint64_t round_trips = f.world.RoundTrips([&] {
    REQUIRE(f.Show(f.blocking.Commit({.start = start,
                                      .mutations = {{.key = "a"}},
                                      .is_serializable = true,
                                      .read_ranges = {{.start = "k"}}})) ==
            (has_changed ? "conflict on " + KeyOf(kRegions - 2) : "committed"));
  });
  REQUIRE(round_trips < 100);
}

}  // namespace
}  // namespace nokv::client::many_regions_test
