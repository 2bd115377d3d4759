// Tests that PD's time decides whether a value has expired, for every kind of read.
#include "percolator/mvcc/timestamp.h"
#include "raftstore/store/test_cluster.h"

namespace nokv::store::store_expiry_test {
namespace {

constexpr uint64_t kHourMs = 3'600'000;

uint64_t DriverMs(TestCluster& cluster) {
  return mvcc::Timestamp(cluster.next_timestamp()).millis();
}

// Advances PD's clock together with the clocks of all stores.
void Pass(TestCluster& cluster, absl::Duration duration) {
  constexpr absl::Duration kStep = absl::Milliseconds(100);
  for (absl::Duration passed; passed < duration; passed += kStep) {
    cluster.next_timestamp() += mvcc::Timestamp::FromParts(100, 0).bits();
    cluster.Pass(kStep);
  }
}

// Changes PD's clock. The stores don't know it yet.
void Shift(TestCluster& cluster, int64_t millis) {
  cluster.next_timestamp() += static_cast<uint64_t>(millis) << mvcc::Timestamp::kCounterBits;
}

void PutUntil(TestCluster& cluster, std::string_view key, uint64_t expiry_ms) {
  const StoreId leader = cluster.Leader();
  kv::v1::Command command = cluster.PutCommand(leader, key, "v", cluster.GetTimestamp());
  command.mutable_prewrite()->mutable_mutations(0)->set_expiry_ms(expiry_ms);
  const ReplyPtr reply = cluster.Submit(leader, command);
  cluster.Settle();
  REQUIRE(reply->prewrite().has_done());
}

// Returns true if the key exists. Both kinds of reads must agree.
bool IsThere(TestCluster& cluster, std::string_view key) {
  const StoreId leader = cluster.Leader();
  const ReplyPtr newest = cluster.Get(leader, key);
  const ReplyPtr snapshot = cluster.Get(leader, key, cluster.GetTimestamp());
  cluster.Settle();
  REQUIRE(newest->get().has_found() == snapshot->get().has_found());
  return newest->get().has_found();
}

}  // namespace

TEST_CASE("a value expires by PD's clock, not by the store's", "[store][expiry]") {
  TestCluster cluster;
  SECTION("the clocks agree") {}
  SECTION("PD is an hour ahead") { Shift(cluster, kHourMs); }
  SECTION("PD is an hour behind") { Shift(cluster, -static_cast<int64_t>(kHourMs)); }
  PutUntil(cluster, "k", DriverMs(cluster) + 5'000);
  REQUIRE(IsThere(cluster, "k"));
  Pass(cluster, absl::Milliseconds(4'800));
  REQUIRE(IsThere(cluster, "k"));
  Pass(cluster, absl::Milliseconds(300));
  REQUIRE_FALSE(IsThere(cluster, "k"));
}

TEST_CASE("a store that draws no timestamps for writes knows PD's time too", "[store][expiry]") {
  TestCluster cluster;
  PutUntil(cluster, "k", DriverMs(cluster) + kHourMs);
  cluster.pd(cluster.Leader()).tso_calls.clear();
  Shift(cluster, kHourMs + 1);
  Pass(cluster, absl::Milliseconds(1'500));
  REQUIRE_FALSE(cluster.pd(cluster.Leader()).tso_calls.empty());
  REQUIRE(cluster.pd(cluster.Leader()).tso_calls.size() <= 3);
  REQUIRE_FALSE(IsThere(cluster, "k"));
}

TEST_CASE("what a snapshot showed as gone is not there again in a read of the newest",
          "[store][expiry]") {
  TestCluster cluster;
  PutUntil(cluster, "k", DriverMs(cluster) + 50);
  // The timestamp of the reader is newer than any that the store knows.
  Shift(cluster, 50);
  const StoreId leader = cluster.Leader();
  const ReplyPtr snapshot = cluster.Get(leader, "k", cluster.GetTimestamp());
  cluster.Settle();
  REQUIRE(snapshot->get().has_not_found());
  const ReplyPtr newest = cluster.Get(leader, "k");
  cluster.Settle();
  REQUIRE(newest->get().has_not_found());
}

TEST_CASE("a reader with a timestamp from the future makes nothing expire for others",
          "[store][expiry][hostile]") {
  TestCluster cluster;
  PutUntil(cluster, "k", DriverMs(cluster) + 5'000);
  const StoreId leader = cluster.Leader();
  cluster.Get(leader, "k",
              cluster.next_timestamp() + mvcc::Timestamp::FromParts(kHourMs, 0).bits());
  cluster.Settle();
  REQUIRE(IsThere(cluster, "k"));
}

TEST_CASE("while PD has not told the time, what may have expired is not answered for",
          "[store][expiry]") {
  TestCluster cluster;
  PutUntil(cluster, "k", DriverMs(cluster) + 5'000);
  cluster.MustPut("for ever", "v");
  for (const StoreId id : {1, 2, 3}) {
    cluster.Kill(id, true);
    cluster.node(id).is_driver_away = true;
    cluster.Open(id);
    cluster.pd(id).is_away = false;
    cluster.pd(id).is_held = true;  // PD admits the store, but gives no timestamps.
  }
  const StoreId leader = cluster.Leader();
  const auto is_refused = [&cluster, leader] {
    const ReplyPtr reply = cluster.Get(leader, "k");
    cluster.Settle();
    return reply->get().region_error().has_server_is_busy();
  };
  REQUIRE(is_refused());
  REQUIRE(cluster.MustGet("for ever") == "v");
  for (const StoreId id : {1, 2, 3}) {
    cluster.pd(id).is_held = false;
    for (const auto& answer : std::exchange(cluster.pd(id).held, {})) answer();
  }
  Pass(cluster, absl::Seconds(1));
  REQUIRE_FALSE(is_refused());
  Pass(cluster, absl::Seconds(5));
  REQUIRE_FALSE(IsThere(cluster, "k"));
}

TEST_CASE("a duration as an expiry date is refused", "[store][expiry]") {
  TestCluster cluster;
  const StoreId leader = cluster.Leader();
  kv::v1::Command command = cluster.PutCommand(leader, "k", "v", cluster.GetTimestamp());
  command.mutable_prewrite()->mutable_mutations(0)->set_expiry_ms(kHourMs);
  const ReplyPtr reply = cluster.Submit(leader, command);
  cluster.Settle();
  CHECK_THAT(reply->prewrite().region_error().message(), Catch::Contains("before September 2001"));
}

TEST_CASE("while PD is away, time goes on", "[store][expiry]") {
  TestCluster cluster;
  PutUntil(cluster, "k", DriverMs(cluster) + 5'000);
  const StoreId leader = cluster.Leader();
  cluster.pd(leader).is_away = true;
  Pass(cluster, absl::Milliseconds(4'800));
  REQUIRE(cluster.MustGet("k") == "v");
  Pass(cluster, absl::Milliseconds(300));
  REQUIRE(cluster.MustGet("k") == std::nullopt);
}

}  // namespace nokv::store::store_expiry_test
