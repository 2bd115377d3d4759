// Tests the watch, the mirror and hints against stores that keep the contract of KvChanges.
#include "percolator/client/watch/watch.h"

#include "engine/base/random.h"
#include "percolator/client/cause.h"
#include "percolator/client/database.h"
#include "percolator/client/key_ranges.h"
#include "percolator/client/testing/test_world.h"
#include "percolator/client/watch/feed/change_merger.h"

#include <catch2/catch.hpp>

namespace nokv::client::watch_test {
namespace {

using Catch::Contains;
using mvcc::Timestamp;

// Adds KvChanges to a TestWorld. It supports only watches of all keys.
class Site final : public KvNetwork {
 public:
  explicit Site(const std::vector<std::string>& boundaries = {"h", "p"}) : world(boundaries) {}

  void Call(const std::string& address, kv::v1::Command command, absl::Duration timeout,
            Done done) override {
    if (!command.has_changes()) return world.Call(address, command, timeout, std::move(done));
    ++calls;
    Serve(command.changes(), world.time.WallMillis() + command.changes().wait_ms(), done);
  }

  // An empty value deletes its key.
  Timestamp Commit(const std::map<std::string, std::string>& rows, uint64_t expiry_ms = 0) {
    const uint64_t start = world.NextTimestamp();
    const uint64_t commit = world.NextTimestamp();
    for (const auto& [key, value] : rows) {
      TestData::Version version{.commit = commit, .start = start, .expiry_ms = expiry_ms};
      if (!value.empty()) version.value = value;
      world.data.Add(key, version);
      log_[{commit, start, key}] = version;
      written += fmt::format("{}={} ", key, value);
    }
    written += "| ";
    return Timestamp(commit);
  }

  Watcher Watch(WatchRequest request = {}) {
    request.ranges = {KeyRange{}};
    return database.Watch(std::move(request)).value();
  }

  // Appends the changes of the next batch to `seen`.
  WatchBatch Read(Watcher& watcher) {
    WatchBatch batch = watcher.Next().value();
    for (const CommittedChanges& transaction : batch.transactions) {
      REQUIRE(transaction.commit > resolved_);
      for (const KeyChange& change : transaction.changes) {
        seen += fmt::format("{}={} ", change.key, change.value);
      }
      if (!transaction.has_more) seen += "| ";
    }
    REQUIRE(batch.resolved >= std::exchange(resolved_, batch.resolved));
    return batch;
  }

  void ReadUpTo(Watcher& watcher, Timestamp end) {
    for (int i = 0; Read(watcher).resolved < end; ++i) REQUIRE(i < 2000);
  }

  TestWorld world;
  Client client{{*this, world, world.time, world.time, world.time}, {}};
  Database database{client, world.time};
  std::string written;
  std::string seen;
  Random random{1};
  int calls = 0;
  bool is_old = false;
  bool stores_lack_pd = false;

 private:
  void Serve(const kv::v1::ChangesRequest& request, uint64_t end_ms, const Done& done) {
    world.time.After(absl::Milliseconds(1 + random.Next() % 20), [this, request, end_ms, done] {
      if (world.is_down[request.context().peer().store_id()]) return done(UnavailableError("down"));
      kv::v1::CommandResult result;
      const bool is_ready = is_old || Fill(request, *result.mutable_changes());
      if (stores_lack_pd) {
        kv::v1::ChangesPage& page = *result.mutable_changes()->mutable_page();
        *page.mutable_through() = request.after();
        page.mutable_delay()->set_reason(kv::v1::CHANGES_DELAY_REASON_REGION);
      }
      is_ready || world.time.WallMillis() >= end_ms ? done(result) : Serve(request, end_ms, done);
    });
  }

  bool Fill(const kv::v1::ChangesRequest& request, kv::v1::ChangesResponse& response) {
    const kv::v1::ChangePosition& after = request.after();
    const uint64_t start = after.start_ts() == 0 ? ChangePosition::kAfterAll : after.start_ts();
    auto next = log_.upper_bound({after.commit_ts(), start, after.key()});
    if (request.hint_only()) {
      response.mutable_hint()->set_read_again(next != log_.end());
      return next != log_.end();
    }
    if (after.commit_ts() < world.gc_limit_at_pd) {
      response.mutable_key_error()->mutable_snapshot_too_old();
      return true;
    }
    kv::v1::ChangesPage& page = *response.mutable_page();
    const uint64_t store = request.context().peer().store_id();
    for (const TestWorld::Region& region : world.regions) {
      if (region.leader_store != store) continue;
      kv::v1::KeyRange& range = *page.add_covered();
      range.set_start_key(region.meta.start_key());
      range.set_end_key(region.meta.end_key());
    }
    page.set_coverage(std::hash<std::string>()(page.SerializeAsString()) | 1);
    const bool is_known = page.coverage() == request.known_coverage();
    if (is_known) page.clear_covered();
    page.mutable_through()->set_commit_ts(world.NextTimestamp());
    for (; next != log_.end(); ++next) {
      const auto& [position, version] = *next;
      if (world.RegionOf(position.key).leader_store != store) continue;
      kv::v1::KeyChange& change = *page.add_changes();
      change.set_key(position.key);
      change.set_commit_ts(position.commit);
      change.set_start_ts(position.start);
      change.set_is_delete(!version.value);
      change.set_value(version.value.value_or(""));
      change.set_expiry_ms(version.expiry_ms);
      if (static_cast<uint32_t>(page.changes_size()) * 64 < request.bytes_max()) continue;
      page.mutable_through()->set_commit_ts(position.commit);
      page.mutable_through()->set_start_ts(position.start);
      page.mutable_through()->set_key(position.key);
      break;
    }
    return !is_known || page.changes_size() > 0 || request.reach_ts() != 0;
  }

  std::map<ChangePosition, TestData::Version> log_;
  Timestamp resolved_;
};

absl::Status FailureOf(absl::StatusOr<Watcher> watcher) {
  RETURN_IF_ERROR(watcher.status());
  for (int i = 0; i < 10; ++i) RETURN_IF_ERROR(watcher->Next().status());
  return absl::OkStatus();
}

TEST_CASE("a watch delivers each change once and in order while regions change", "[watch]") {
  Site site;
  site.random = Random(GENERATE(range<uint64_t>(1, 30)));
  const auto key = [&] { return std::string(1, static_cast<char>('a' + site.random.Next() % 26)); };
  Watcher watcher = site.Watch(
      {.batch_bytes_max = site.random.Next() % 400, .buffer_bytes_max = site.random.Next() % 1000});
  for (int i = 0; i < 100; ++i) {
    site.Commit({{key(), std::to_string(i)}, {key(), "v"}, {key(), ""}});
    const uint64_t choice = site.random.Next() % 8;
    if (choice == 0) site.world.Split(key());
    if (choice == 1) site.world.Merge(key());
    if (choice == 2) site.world.Move(key(), 1 + static_cast<uint64_t>(i % 6));
    if (choice == 3) {
      TestWorld::Region& region = site.world.RegionOf(key());
      region.leader_store = region.meta.peers(i % 3).store_id();
    }
    if (choice > 3) site.Read(watcher);
  }
  site.ReadUpTo(watcher, site.Commit({{"a", "last"}}));
  CHECK(site.seen == site.written);
}

TEST_CASE("a change does not wait for the idle pages of other stores", "[watch]") {
  Site site;
  Watcher watcher = site.Watch();
  site.ReadUpTo(watcher, site.Commit({{"a", "1"}}));
  const Timestamp commit = site.Commit({{"z", "2"}});
  CHECK(site.Read(watcher).resolved >= commit);
  CHECK(site.world.time.WallMillis() < commit.millis() + 100);
}

TEST_CASE("a watch names PD and no region if a store waits for PD", "[watch]") {
  Site site;
  Watcher watcher = site.Watch();
  site.ReadUpTo(watcher, site.Commit({{"m", "1"}}));
  site.stores_lack_pd = true;
  for (int i = 0; i < 10; ++i) site.Read(watcher);
  CHECK_THAT(site.Read(watcher).obstacle, Catch::Matches("store [1-3] waits for PD"));
}

TEST_CASE("a watch names a region without a leader, and stops reading the others", "[watch]") {
  Site site;
  Watcher watcher = site.Watch({.batch_bytes_max = 1, .buffer_bytes_max = 200});
  site.ReadUpTo(watcher, site.Commit({{"m", "1"}}));
  site.world.is_down[2] = true;
  for (int i = 0; i < 500; ++i) site.Commit({{"a", "2"}});
  for (int i = 0; i < 5; ++i) REQUIRE(site.Read(watcher).transactions.empty());
  CHECK_THAT(site.Read(watcher).obstacle, Contains("region 2 has no leader"));
  CHECK(site.calls < 100);

  site.world.RegionOf("m").leader_store = 1;
  site.ReadUpTo(watcher, site.Commit({{"m", "3"}}));
  CHECK(site.seen == site.written);
  CHECK(site.Read(watcher).obstacle.empty());

  const int calls = site.calls;
  site.world.time.RunFor(absl::Seconds(10));
  CHECK(site.calls == calls);
}

TEST_CASE("a watch of 10,000 regions makes calls for stores, not for regions", "[watch]") {
  std::vector<std::string> boundaries;
  for (int i = 1; i < 10'000; ++i) boundaries.push_back(fmt::format("{:04}", i));
  Site site(boundaries);
  Watcher watcher = site.Watch();
  site.ReadUpTo(watcher, site.Commit({{"0007", "1"}, {"9000", "2"}}));
  CHECK(site.seen == site.written);
  CHECK(site.calls + site.world.route_calls < 20);
}

TEST_CASE("a watch pauses between the pages of a busy store", "[watch]") {
  Site site(std::vector<std::string>{});
  Watcher watcher = site.Watch();
  site.ReadUpTo(watcher, site.Commit({{"a", "1"}}));
  for (int i = 0; i < 200; ++i) site.Commit({{"a", "2"}});
  const int calls = site.calls;
  CHECK(site.Read(watcher).transactions.size() == 200);
  CHECK(site.calls == calls);
  site.ReadUpTo(watcher, site.Commit({{"a", "3"}}));
  CHECK(site.seen == site.written);
}

TEST_CASE("a watch excludes its start and includes its end", "[watch]") {
  Site site;
  const Timestamp after = site.Commit({{"a", "1"}});
  const Timestamp until = site.Commit({{"a", "2"}, {"z", "2"}});
  site.Commit({{"a", "3"}});
  Watcher watcher = site.Watch({.after = after, .until = until});
  CHECK(site.Read(watcher).resolved == after);
  CHECK(site.Read(watcher).is_last);
  CHECK(site.seen == "a=2 z=2 | ");
  CHECK(absl::IsOutOfRange(watcher.Next().status()));
}

TEST_CASE("a watch that can't be complete fails", "[watch]") {
  Site site;
  WatchRequest request{.ranges = {KeyRange{}}, .after = site.Commit({{"a", "1"}})};
  const auto failure = [&] { return FailureOf(site.database.Watch(request)); };
  SECTION("collected history") {
    request.hold = GENERATE("", "late");
    site.world.gc_limit_at_pd = site.world.NextTimestamp();
    CHECK(CauseOf(failure()) == Cause::kSnapshotTooOld);
  }
  SECTION("a future start") {
    request.after = Timestamp::FromParts(request.after.millis() + 5000, 0);
    CHECK(CauseOf(failure()) == Cause::kFromFuture);
  }
  SECTION("another cluster") {
    request.history_id = "1-0";
    CHECK(CauseOf(failure()) == Cause::kOtherHistory);
  }
  SECTION("a restore") {
    Watcher running = site.Watch();
    site.Read(running);
    site.world.history_ts = site.world.NextTimestamp();
    site.Commit({{"a", "restored"}});
    CHECK(CauseOf(running.Next().status()) == Cause::kOtherHistory);
    CHECK(CauseOf(failure()) == Cause::kOtherHistory);
  }
  SECTION("older stores") {
    site.is_old = true;
    CHECK_THAT(failure().ToString(), Contains("upgrade all stores"));
  }
  SECTION("wrong ranges") {
    using Ranges = std::vector<KeyRange>;
    for (const Ranges& ranges : {Ranges{}, Ranges{KeyRange{"b", "a"}}, Ranges{PrefixRange("\xff")},
                                 Ranges{PrefixRange("ab"), PrefixRange("a")}}) {
      request.ranges = ranges;
      CHECK(absl::IsInvalidArgument(failure()));
    }
  }
}

TEST_CASE("a watch renews its hold at its start, also if nobody reads", "[watch]") {
  Site site;
  const Timestamp after = site.Commit({{"a", "1"}});
  Watcher watcher = site.Watch({.after = after, .hold = "index"});
  CHECK(site.world.gc_holds.erase("index") == 1);
  site.ReadUpTo(watcher, site.Commit({{"a", "2"}}));
  site.world.time.RunFor(absl::Minutes(2));
  CHECK(site.world.gc_holds["index"] == after.bits());
}

TEST_CASE("a mirror follows transactions and expiries, and reloads after a restore", "[watch]") {
  Site site;
  site.Commit({{"a", "1"}, {"m", "1"}});
  std::string states;
  const auto note = [&](const MirrorUpdate& update, const MirrorRows& rows) {
    if (update.kind == MirrorUpdate::Kind::kProgress) return;
    states += fmt::format(" {}:", "STE"[static_cast<int>(update.kind)]);
    for (const auto& [key, value] : rows) states += key + value.bytes;
  };
  const std::unique_ptr<Mirror> mirror = site.database.NewMirror({.on_update = note}).value();
  REQUIRE(mirror->WaitFor(site.Commit({{"a", ""}, {"z", "2"}})).ok());
  CHECK(mirror->Get("z").value().bytes == "2");
  site.Commit({{"b", "3"}, {"m", "3"}}, site.world.time.WallMillis() + 1000);
  site.Commit({{"m", "4"}});
  CHECK(absl::IsUnavailable(mirror->WaitFor(Timestamp::Max(), absl::Seconds(5))));
  site.world.history_ts = site.Commit({{"z", ""}}).bits();
  site.world.time.RunFor(absl::Seconds(5));
  CHECK(states == " S:a1m1 T:m1z2 T:b3m3z2 T:b3m4z2 E:m4z2 S:m4");
  CHECK(mirror->health().ok());
  CHECK(CauseOf(site.database.NewMirror({.bytes_max = 10}).status()) == Cause::kTooLarge);
}

TEST_CASE("hints come after each change, and say when they can't", "[watch]") {
  Site site;
  REQUIRE(site.database.Get("a").ok());
  auto owner = std::make_shared<int>();
  std::string hints;
  site.client.HintChanges("a", owner, [&](bool is_watched) { hints += is_watched ? '+' : '-'; });
  const auto next_hints = [&] {
    site.world.time.RunFor(absl::Seconds(8));
    return std::exchange(hints, "");
  };
  CHECK(next_hints() == "+");
  site.Commit({{"a", "1"}});
  CHECK(next_hints() == "+");
  site.is_old = true;
  CHECK(next_hints().starts_with("-+-"));
  owner.reset();
  CHECK(next_hints().empty());
}

}  // namespace

TEST_CASE("thousands of watches share their calls for timestamps", "[client][watch]") {
  Site site;
  std::vector<std::unique_ptr<WatchStream>> streams(5000);
  for (auto& stream : streams) stream = site.client.Watch({.ranges = {KeyRange{}}});
  site.Watch();
  CHECK(site.world.tso_calls <= 3);
}

}  // namespace nokv::client::watch_test
