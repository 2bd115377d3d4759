// tests/simulation/cluster/half_working_test.cc has the scenarios that need a real PD.
#include "raftstore/store/health/failure_reporter.h"
#include "raftstore/store/peer/readiness.h"
#include "raftstore/store/test_cluster.h"

namespace nokv::store::health_test {
namespace {

StoreId Next(StoreId store) { return store % 3 + 1; }

const pd::v1::StoreHeartbeatRequest& LastHeartbeat(TestCluster& cluster, StoreId store) {
  return cluster.pd(store).store_heartbeats.back();
}

}  // namespace

TEST_CASE("a sleeping leader without PD hands over, and its peers tell PD", "[store][health]") {
  TestCluster cluster({TestCluster::Region(1, "", "")}, {.sleep_after = absl::Seconds(1)});
  const StoreId victim = cluster.Leader();
  cluster.Pass(absl::Seconds(5));
  REQUIRE(cluster.StatusOf(victim, 1)->is_asleep);
  cluster.pd(victim).is_away = true;
  cluster.Pass(absl::Seconds(9));
  CHECK(cluster.Leader() != victim);
  CHECK_FALSE(IsReady(cluster.ReportOf(victim)));
  const auto& relayed = LastHeartbeat(cluster, Next(victim)).relayed_health();
  REQUIRE(relayed.size() == 1);
  CHECK(relayed[0].store_id() == victim);
  CHECK(relayed[0].health().faults(0).cause() == meta::v1::HEALTH_CAUSE_NO_PD);
}

TEST_CASE("without PD all stores stay ready, also among older programs", "[store][health]") {
  TestCluster cluster({TestCluster::Region(1, "", "")}, {}, GENERATE(3U, 4U));
  const StoreId leader = cluster.Leader();
  cluster.Filter([leader](StoreId from, StoreId, transport::Envelope& envelope) {
    if (from != Next(leader) || envelope.signal < transport::Signal::kQuestion) return false;
    envelope.message = {};  // An older program answers without its standing, and sends no pings.
    return envelope.signal == transport::Signal::kQuestion;
  });
  for (const StoreId id : {1, 2, 3}) cluster.pd(id).is_away = true;
  cluster.Pass(absl::Seconds(20));
  CHECK(cluster.Leader() == leader);
  CHECK(LastHeartbeat(cluster, leader).stats().health().unreachable_ids().empty());
  for (const StoreId id : {leader, Next(Next(leader))}) CHECK(IsReady(cluster.ReportOf(id)));

  cluster.Isolate(leader);
  cluster.Pass(absl::Seconds(6));
  const Report alone = cluster.ReportOf(leader);
  CHECK(alone.health.reasons_to_avoid.size() == (alone.cluster_version == 4 ? 1 : 0));
}

TEST_CASE("an unhealthy store leaves an election to a healthy one", "[store][health]") {
  TestCluster cluster;
  const StoreId victim = Next(cluster.Leader());
  cluster.pd(victim).is_away = true;
  for (int i = 0; i < 6; ++i) {
    cluster.Pass(absl::Seconds(6));
    const StoreId leader = cluster.Leader();
    cluster.Stop(leader);
    REQUIRE(cluster.Leader() != victim);
    cluster.Open(leader);
  }
}

TEST_CASE("a leader with long rounds may be silent for longer, but not for ever",
          "[store][health]") {
  TestCluster cluster;
  const StoreId leader = cluster.Leader();
  const auto survives_silence = [&](absl::Duration time) {
    cluster.Isolate(leader);
    cluster.Pass(time);
    cluster.Rejoin(leader);
    cluster.Pass(absl::Seconds(1));
    return cluster.StatusOf(leader, 1)->may_evaluate;
  };
  cluster.node(leader).send_time = absl::Milliseconds(500);
  cluster.Pass(absl::Seconds(1));
  REQUIRE(survives_silence(absl::Seconds(3)));

  SECTION("the grace period has a limit") { CHECK_FALSE(survives_silence(absl::Seconds(10))); }
  SECTION("it ends after the overload") {
    cluster.Pass(absl::Minutes(1));
    CHECK_FALSE(survives_silence(absl::Seconds(3)));
  }
}

TEST_CASE("a full leader stays if no new one could serve reads", "[store][health]") {
  TestCluster cluster;
  cluster.MustPut("k", "v");
  const StoreId leader = cluster.Leader();
  for (const StoreId id : {leader, Next(leader)}) cluster.node(id).space.available_bytes = 0;
  cluster.Pass(absl::Seconds(10));
  CHECK(cluster.Leader() == leader);
  CHECK(cluster.MustGet("k") == "v");
}

TEST_CASE("puts need a majority with space, so that deletes keep working", "[store][health]") {
  TestCluster cluster;
  const StoreId leader = cluster.Leader();
  cluster.node(Next(leader)).space.available_bytes = 0;
  cluster.Pass(absl::Seconds(3));
  cluster.MustPut("k", "v");
  cluster.node(Next(Next(leader))).space.available_bytes = StoreOptions().disk_floor_bytes;
  cluster.Pass(absl::Seconds(3));
  const ReplyPtr put = cluster.Put(leader, "k", "w");
  kv::v1::Command command = cluster.PutCommand(leader, "k", "", cluster.GetTimestamp());
  command.mutable_prewrite()->mutable_mutations(0)->set_kind(kv::v1::MUTATION_KIND_DELETE);
  const ReplyPtr deletion = cluster.Submit(leader, command);
  cluster.Settle();
  CHECK(put->prewrite().region_error().has_disk_full());
  CHECK(deletion->prewrite().has_done());
}

TEST_CASE("the last heartbeat names a blocked loop or a failed disk", "[store][health]") {
  FailureReporter failure_reporter;
  pd::v1::StoreHeartbeatRequest heartbeat;
  heartbeat.set_accepted_for_ms(1);
  failure_reporter.NoteHeartbeat(heartbeat);
  int sent = 0;
  for (int second = 0; second < 60; ++second) sent += failure_reporter.Look().has_value() ? 1 : 0;
  CHECK(sent == 4);
  CHECK(failure_reporter.fault().value().cause == HealthCause::kDiskSlow);
  failure_reporter.NoteAlive();
  CHECK_FALSE(failure_reporter.Look().has_value());
  failure_reporter.NoteFailure(FailedPreconditionError("PD refuses the store"));
  CHECK_FALSE(failure_reporter.Look().has_value());
  failure_reporter.NoteFailure(InternalError("Input/output error"));
  CHECK(failure_reporter.Look().value().stats().health().faults(0).cause() ==
        meta::v1::HEALTH_CAUSE_DISK_FAILED);
}

}  // namespace nokv::store::health_test
