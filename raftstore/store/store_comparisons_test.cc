// Tests that replicas are compared, and that a replica that differs is put in quarantine and copied
// again.
#include "raftstore/store/compare/comparisons.h"
#include "raftstore/store/test_compared_cluster.h"
#include "raftstore/store/test_damage.h"
#include "raftstore/store/test_log_limit.h"

namespace nokv::store::store_comparisons_test {
namespace {

using CopyFate = TestCluster::CopyFate;
using raft::v1::CopyRequest;

StoreId NextOf(StoreId id) { return id % 3 + 1; }

// Changes the value of the last key in one store's replica.
void Damage(TestCluster& cluster, StoreId id) {
  DB& db = *cluster.node(id).db;
  const ColumnFamilyHandle family = *db.FindColumnFamily("write");
  IteratorOptions options;
  options.column_family = family;
  const std::unique_ptr<Iterator> rows = db.NewIterator(options);
  rows->SeekToLast();
  REQUIRE(rows->Valid());
  std::string value(rows->value());
  value.back() = value.back() == 'x' ? 'y' : 'x';
  WriteBatch batch;
  batch.Set(rows->key(), value, family);
  REQUIRE(db.Write(batch).ok());
}

// Prevents copies from beginning, but drops nothing.
CopyFate HoldCopies(StoreId, StoreId, const CopyRequest& request) {
  return request.has_open() ? CopyFate::kWait : CopyFate::kDeliver;
}

CopyFate DeliverAll(StoreId, StoreId, const CopyRequest&) { return CopyFate::kDeliver; }

}  // namespace

TEST_CASE("the minority differs, and without a majority nobody does", "[store][comparisons]") {
  const RegionHash a{.hash = 1, .size_bytes = 5};
  const RegionHash b{.hash = 2, .size_bytes = 5};
  const RegionHash c{.hash = 1, .size_bytes = 6};
  using Positions = std::vector<size_t>;
  REQUIRE(FindDifferent(std::vector{a}) == Positions{});
  REQUIRE(FindDifferent(std::vector{a, a, a}) == Positions{});
  REQUIRE(FindDifferent(std::vector{a, b, a}) == Positions{1});
  REQUIRE(FindDifferent(std::vector{c, a, a}) == Positions{0});
  REQUIRE(FindDifferent(std::vector{b, a, a, c, a}) == Positions{0, 3});
  REQUIRE_FALSE(FindDifferent(std::vector{a, b}).has_value());
  REQUIRE_FALSE(FindDifferent(std::vector{a, b, c}).has_value());
  REQUIRE_FALSE(FindDifferent(std::vector{a, a, b, b}).has_value());
}

TEST_CASE("a follower with a changed value is found, and gets the value of the others",
          "[store][comparisons]") {
  ComparedCluster cluster;
  cluster.Fill();
  const StoreId leader = cluster.Leader();
  const StoreId damaged = NextOf(leader);
  Damage(cluster, damaged);
  cluster.WaitUntilHealed();
  REQUIRE(cluster.Count(&Statistics::replicas_different) == 1);
  REQUIRE(cluster.StatisticsOf(damaged).copies_done == 1);
  REQUIRE(cluster.StatisticsOf(damaged).copied_in_bytes < (3 << 20));
  REQUIRE(cluster.HasAlarm(leader, fmt::format("region 1 on store {} differs", damaged)));
  REQUIRE(cluster.HasAlarm(damaged, "region 1"));
  cluster.Pass(absl::Seconds(1));
  REQUIRE(cluster.ReportOf(damaged).why_not_ready.empty());
  REQUIRE(cluster.Leader() == leader);

  // The repaired replica counts in the quorum again.
  cluster.Pass(absl::Seconds(6));
  cluster.Isolate(leader);
  REQUIRE(cluster.MustGet("k39") == std::string(50 << 10, 'v'));
  cluster.MustPut("new", "v");
}

TEST_CASE("a leader with a changed value hands over the region before it is healed",
          "[store][comparisons]") {
  ComparedCluster cluster;
  cluster.Fill();
  const StoreId leader = cluster.Leader();
  Damage(cluster, leader);
  cluster.SetCopyRule(HoldCopies);
  cluster.WaitForQuarantine(leader);
  REQUIRE(cluster.Leader() != leader);
  REQUIRE(cluster.MustGet("k39") == std::string(50 << 10, 'v'));
  cluster.SetCopyRule(DeliverAll);
  cluster.WaitUntilHealed();
  REQUIRE(cluster.Count(&Statistics::replicas_different) == 1);
}

TEST_CASE("a leader in quarantine refuses writes that wait", "[store][comparisons]") {
  ComparedCluster cluster(absl::Hours(24));
  cluster.MustPut("k", "v");
  const StoreId leader = cluster.Leader();
  // The leader can't transfer its leadership.
  cluster.Lose([](StoreId, StoreId, const raft::Message& message) {
    return message.type == raft::MessageType::kTimeoutNow;
  });
  cluster.pd(leader).is_held = true;
  const ReplyPtr reply = cluster.Put(leader, "k", "w");
  cluster.Settle();
  REQUIRE_FALSE(reply->is_there());
  Damage(cluster, leader);
  REQUIRE(cluster.Compare(leader).comparison().has_result());
  REQUIRE(cluster.InQuarantine() == leader);
  REQUIRE(cluster.StatusOf(leader, 1)->is_leader);
  REQUIRE(reply->is_there());
}

TEST_CASE("if no majority is equal, nothing is changed and an operator is told",
          "[store][comparisons]") {
  nokv::Region region = TestCluster::Region(1, "", "");
  region.peers.pop_back();
  TestCluster cluster(std::vector<nokv::Region>(), CompareEvery(absl::Seconds(5)));
  for (const StoreId id : {1, 2}) {
    cluster.Stop(id);
    cluster.Open(id, {region});
  }
  cluster.MustPut("k", "v");
  const StoreId leader = cluster.Leader();
  Damage(cluster, leader);
  const std::string before = cluster.DataOf(leader);
  cluster.Pass(absl::Seconds(20));
  REQUIRE(cluster.StatisticsOf(leader).comparisons_undecided > 0);
  REQUIRE(cluster.StatisticsOf(leader).replicas_different == 0);
  REQUIRE(cluster.DataOf(leader) == before);
  REQUIRE(cluster.DataOf(3 - leader) != before);
  REQUIRE(cluster.Leader() == leader);
  const std::vector<std::string>& alarms = cluster.node(leader).alarms;
  REQUIRE(alarms.size() == 1);
  REQUIRE(alarms.front().find("region 1") != std::string::npos);
  REQUIRE(cluster.ReportOf(leader).why_not_ready.empty());

  // The next comparison finds out that the replicas are equal again, even without a write to the
  // region.
  Damage(cluster, 3 - leader);
  cluster.Pass(absl::Seconds(5));
  const Statistics statistics = cluster.StatisticsOf(leader);
  REQUIRE(statistics.comparisons > statistics.comparisons_undecided);
}

TEST_CASE("a replica in quarantine never leads, and PD and the other stores know it",
          "[store][comparisons]") {
  ComparedCluster cluster;
  cluster.Fill();
  const StoreId leader = cluster.Leader();
  const StoreId damaged = NextOf(leader);
  const StoreId other = NextOf(damaged);
  cluster.SetCopyRule(HoldCopies);
  Damage(cluster, damaged);
  cluster.WaitForQuarantine(damaged);
  cluster.Pass(absl::Seconds(2));
  const auto is_reported = [&](StoreId by) {
    const pd::v1::RegionReport& report = cluster.pd(by).reports.back();
    return report.quarantined_peer_ids_size() == 1 && report.left_behind_peer_ids_size() == 1 &&
           report.quarantined_peer_ids(0) == 10 + damaged;
  };
  REQUIRE(is_reported(leader));
  REQUIRE_FALSE(cluster.ReportOf(damaged).why_not_ready.empty());
  REQUIRE(cluster.ReportOf(damaged).left_behind.empty());
  cluster.MustPut("k", "v");  // The others are a majority.

  // The leader transfers the region to the third store, although both are up to date.
  cluster.node(leader).store->HandOver([](size_t) {});
  cluster.Pass(absl::Seconds(3));
  REQUIRE(cluster.Leader() == other);
  cluster.Pass(absl::Seconds(2));
  REQUIRE(is_reported(other));  // The store itself reports this.

  cluster.Isolate(other);
  cluster.Isolate(leader);
  cluster.Pass(absl::Seconds(10));
  REQUIRE_FALSE(cluster.StatusOf(damaged, 1)->is_leader);
  cluster.Rejoin(leader);
  cluster.Rejoin(other);
  cluster.SetCopyRule(DeliverAll);
  cluster.WaitUntilHealed();
}

TEST_CASE("quarantine ends the copies that others are getting of the replica",
          "[store][comparisons]") {
  ComparedCluster cluster;
  cluster.MustPut("k", "v");
  const StoreId leader = cluster.Leader();
  CopyRequest request;
  request.set_cluster_id(kCluster);
  request.set_region_id(1);
  request.set_store_id(NextOf(leader));
  request.mutable_open()->set_index_min(1);
  const uint64_t copy = cluster.Ask(leader, request).opened().copy_id();
  request.mutable_read()->set_copy_id(copy);
  REQUIRE(cluster.Ask(leader, request).has_rows());
  cluster.SetCopyRule(HoldCopies);
  Damage(cluster, leader);
  cluster.WaitForQuarantine(leader);
  REQUIRE(cluster.Ask(leader, request).has_refusal());
}

TEST_CASE("a replica stays in quarantine when its store dies", "[store][comparisons]") {
  ComparedCluster cluster;
  cluster.Fill();
  const StoreId damaged = GENERATE(true, false) ? cluster.Leader() : NextOf(cluster.Leader());
  cluster.SetCopyRule(HoldCopies);
  Damage(cluster, damaged);
  cluster.WaitForQuarantine(damaged);
  cluster.Pass(absl::Seconds(1));
  for (const bool is_power_cut : {false, true}) {
    cluster.Kill(damaged, is_power_cut);
    cluster.Open(damaged);
    cluster.Pass(absl::Seconds(1));
    REQUIRE(cluster.InQuarantine() == damaged);
    REQUIRE(cluster.StatusOf(damaged, 1)->is_frozen);
  }
  cluster.SetCopyRule(DeliverAll);
  cluster.WaitUntilHealed();
  REQUIRE(cluster.StatisticsOf(damaged).copies_done == 1);
}

TEST_CASE("the log keeps nothing for a replica in quarantine", "[store][comparisons][log]") {
  constexpr uint64_t kLogBytesMax = 2 << 20;
  ComparedCluster cluster;
  SetLogLimit(cluster, kLogBytesMax);
  cluster.MustPut("k", "v");
  cluster.Pass(absl::Milliseconds(300));  // A heartbeat makes the followers apply the write.
  const StoreId leader = cluster.Leader();
  const StoreId damaged = NextOf(leader);
  cluster.SetCopyRule(HoldCopies);
  Damage(cluster, damaged);
  cluster.WaitForQuarantine(damaged);
  cluster.Pass(absl::Seconds(2));  // The leader learns it.
  const std::string value(64 << 10, 'v');
  for (uint64_t i = 0; i < 3 * kLogBytesMax / value.size(); ++i) {
    cluster.MustPut("k", value);
  }
  cluster.Pass(absl::Seconds(2));
  REQUIRE(cluster.InQuarantine() == damaged);
  REQUIRE(cluster.node(leader).db->groups().Pressure().held_bytes < 2 * kLogBytesMax);
}

TEST_CASE("a crash at any time while a replica is healed loses nothing", "[store][comparisons]") {
  ComparedCluster cluster(absl::Seconds(2));
  cluster.Fill();
  const StoreId damaged = NextOf(cluster.Leader());
  for (int i = 0; i < 30; ++i) {
    Damage(cluster, damaged);
    cluster.Pass(absl::Milliseconds(500 + 170 * i));
    cluster.Kill(damaged, i % 2 == 0);
    cluster.Open(damaged);
    REQUIRE(cluster.node(damaged).failure.ok());
    cluster.MustPut("k", std::to_string(i));
  }
  cluster.MustPut("k", "last");
  cluster.WaitUntilHealed();
  REQUIRE(cluster.MustGet("k") == "last");
}

TEST_CASE("a region is compared once, and again only after a write", "[store][comparisons]") {
  ComparedCluster cluster(absl::Seconds(5));
  cluster.MustPut("k", "v");
  cluster.Pass(absl::Seconds(12));
  REQUIRE(cluster.Count(&Statistics::comparisons) == 1);
  const raft::Index last = cluster.StatusOf(1, 1)->last;
  cluster.Pass(absl::Seconds(30));
  REQUIRE(cluster.Count(&Statistics::comparisons) == 1);
  REQUIRE(cluster.StatusOf(1, 1)->last == last);
  cluster.MustPut("k", "w");
  cluster.Pass(absl::Seconds(12));
  REQUIRE(cluster.Count(&Statistics::comparisons) == 2);
  REQUIRE(cluster.Count(&Statistics::replicas_different) == 0);
}

TEST_CASE("replicas are compared while values change, and are equal at each comparison",
          "[store][comparisons]") {
  ComparedCluster cluster(absl::Milliseconds(50));
  for (int i = 0; i < 400; ++i) {
    cluster.MustPut(fmt::format("k{}", i % 7), std::to_string(i));
    if (i % 5 == 0) cluster.Pass(absl::Milliseconds(300));
  }
  REQUIRE(cluster.Count(&Statistics::comparisons) > 20);
  REQUIRE(cluster.Count(&Statistics::replicas_different) == 0);
  REQUIRE(cluster.Count(&Statistics::comparisons_undecided) == 0);
}

TEST_CASE("a comparison without all replicas has no result and changes nothing",
          "[store][comparisons]") {
  ComparedCluster cluster(absl::Seconds(5));
  cluster.Fill();
  const StoreId leader = cluster.Leader();
  const StoreId away = NextOf(leader);
  // The store dies after it has applied the entry.
  bool is_asked = false;
  cluster.SetCopyRule([&](StoreId, StoreId to, const CopyRequest& request) {
    is_asked |= request.has_hash_replica() && to == away;
    return to == away ? CopyFate::kWait : CopyFate::kDeliver;
  });
  for (int i = 0; i < 200 && !is_asked; ++i) cluster.Pass(absl::Milliseconds(50));
  REQUIRE(is_asked);
  cluster.Kill(away, false);
  cluster.Pass(absl::Seconds(20));
  REQUIRE(cluster.Count(&Statistics::comparisons) == 0);
  REQUIRE_FALSE(cluster.WhyNotCompared(leader).empty());  // The comparison has ended.
  cluster.SetCopyRule(DeliverAll);
  cluster.Open(away);
  cluster.Pass(absl::Seconds(90));
  REQUIRE(cluster.Count(&Statistics::comparisons) > 0);
  REQUIRE(cluster.Count(&Statistics::replicas_different) == 0);
}

TEST_CASE("an operator gets the result of a new comparison", "[store][comparisons]") {
  ComparedCluster cluster(absl::Hours(24));
  cluster.Fill();
  const StoreId leader = cluster.Leader();
  const StoreId damaged = GENERATE(true, false) ? leader : NextOf(leader);
  raft::v1::ComparisonResult result = cluster.Compare(leader).comparison().result();
  REQUIRE(result.failure().empty());
  REQUIRE(result.replicas_size() == 3);
  const uint64_t hash = result.replicas(0).hash();
  for (const raft::v1::ComparedReplica& replica : result.replicas()) {
    REQUIRE(replica.hash() == hash);
    REQUIRE(replica.size_bytes() > 40 * (50 << 10));
    REQUIRE_FALSE(replica.is_different());
  }
  const raft::Index first = result.index();

  Damage(cluster, damaged);
  result = cluster.Compare(leader).comparison().result();
  REQUIRE(result.index() > first);
  for (const raft::v1::ComparedReplica& replica : result.replicas()) {
    REQUIRE(replica.is_different() == (replica.store_id() == damaged));
    REQUIRE(replica.is_quarantined() == (replica.store_id() == damaged));
  }
  cluster.WaitUntilHealed();
}

TEST_CASE("an operator learns who leads, and why a comparison has to wait",
          "[store][comparisons]") {
  ComparedCluster cluster(absl::Hours(24));
  cluster.MustPut("k", "v");
  const StoreId leader = cluster.Leader();
  const StoreId away = NextOf(leader);
  REQUIRE(cluster.Compare(away).has_refusal());
  cluster.Isolate(away);
  cluster.Pass(absl::Seconds(3));
  const std::string why = cluster.WhyNotCompared(leader);
  REQUIRE(why.find(fmt::format("store {}", away)) != std::string::npos);
}

TEST_CASE("a replica that can't be read gives no hash, and is repaired", "[store][comparisons]") {
  ComparedCluster cluster(absl::Hours(24));
  const std::string value(1000, 'v');
  cluster.MustPut("k", value);
  const StoreId leader = cluster.Leader();
  const StoreId damaged = GENERATE(true, false) ? leader : NextOf(leader);
  cluster.Pass(absl::Seconds(1));
  REQUIRE(cluster.node(damaged).db->Flush().ok());
  REQUIRE(DamageInLogs(*cluster.node(damaged).disk, value) == 1);
  const raft::v1::ComparisonResult result = cluster.Compare(leader).comparison().result();
  REQUIRE_FALSE(result.failure().empty());
  REQUIRE(result.replicas().empty());
  cluster.Pass(absl::Seconds(5));
  REQUIRE(cluster.HasAlarm(damaged, fmt::format("on store {} is damaged", damaged)));
  REQUIRE(cluster.IsHealed());
  REQUIRE(cluster.InQuarantine() == 0);
  REQUIRE(cluster.Count(&Statistics::copies_done) == 0);
}

TEST_CASE("only the leader can put a replica in quarantine", "[store][comparisons][hostile]") {
  ComparedCluster cluster(absl::Hours(24));
  cluster.MustPut("k", "v");
  const StoreId leader = cluster.Leader();
  const StoreId follower = NextOf(leader);
  const uint64_t term = cluster.StatusOf(leader, 1)->term;
  const auto quarantine = [&](StoreId to, StoreId from, uint64_t in_term, uint64_t region) {
    CopyRequest request;
    request.set_cluster_id(kCluster);
    request.set_region_id(region);
    request.set_store_id(from);
    request.mutable_quarantine_replica()->set_term(in_term);
    return cluster.Ask(to, request).has_quarantine_noted();
  };
  REQUIRE_FALSE(quarantine(follower, NextOf(follower), term, 1));
  REQUIRE_FALSE(quarantine(follower, leader, term - 1, 1));
  REQUIRE_FALSE(quarantine(follower, leader, term + 1, 1));
  REQUIRE_FALSE(quarantine(follower, 9, term, 1));
  REQUIRE_FALSE(quarantine(follower, leader, term, 2));
  REQUIRE_FALSE(quarantine(leader, leader, term, 1));
  REQUIRE(cluster.InQuarantine() == 0);
  REQUIRE(quarantine(follower, leader, term, 1));
  REQUIRE(quarantine(follower, leader, term, 1));
  REQUIRE(cluster.InQuarantine() == follower);
  cluster.WaitUntilHealed();
}

TEST_CASE("nothing is compared before every store can do it", "[store][comparisons]") {
  ComparedCluster cluster(absl::Seconds(1), kComparisonsVersion - 1);
  bool is_asked = false;
  cluster.SetCopyRule([&is_asked](auto...) {
    is_asked = true;
    return CopyFate::kDeliver;
  });
  cluster.MustPut("k", "v");
  cluster.Pass(absl::Seconds(10));
  REQUIRE_FALSE(is_asked);
  REQUIRE(cluster.Count(&Statistics::comparisons) == 0);
}

TEST_CASE("a replica that asks for an unknown way to hash goes on without a hash",
          "[store][comparisons]") {
  ComparedCluster cluster(absl::Hours(24));
  command::EntryBuilder builder;
  builder.AddCompareRows(1, RegionHashes::kMethod + 1);
  cluster.CommitFirst(TestCluster::Region(1, "", ""), builder.Take());
  REQUIRE(cluster.node(1).failure.ok());
  REQUIRE(cluster.StatusOf(1, 1)->applied == raft::kBootstrapIndex + 1);
  CopyRequest request;
  request.set_cluster_id(kCluster);
  request.set_region_id(1);
  request.set_store_id(2);
  request.mutable_hash_replica()->set_index(raft::kBootstrapIndex + 1);
  REQUIRE(cluster.Ask(1, request).has_refusal());
}

TEST_CASE("snapshots that nobody asks for don't block a new comparison", "[store][comparisons]") {
  constexpr RegionId kRegions = 20;
  std::vector<nokv::Region> regions;
  for (RegionId id = 1; id <= kRegions; ++id) {
    regions.push_back(
        TestCluster::Region(id, fmt::format("k{:02}", id), fmt::format("k{:02}", id + 1)));
  }
  TestCluster cluster(regions, CompareEvery(absl::Hours(24)), kClusterVersionMax);
  for (const nokv::Region& region : regions) {
    command::EntryBuilder builder;
    builder.AddCompareRows(1, RegionHashes::kMethod);
    cluster.CommitFirst(region, builder.Take());
  }
  CopyRequest request;
  request.set_cluster_id(kCluster);
  request.set_region_id(kRegions);
  request.set_store_id(2);
  request.mutable_hash_replica()->set_index(raft::kBootstrapIndex + 1);
  absl::StatusOr<raft::v1::CopyResponse> response;
  cluster.node(1).store->Copy(request, [&response](auto reply) { response = std::move(reply); });
  cluster.Settle();
  REQUIRE(response.ok());
  REQUIRE(response->has_replica_hash());
}

}  // namespace nokv::store::store_comparisons_test
