#include "ops/dashboard/cluster/events.h"

#include "ops/dashboard/cluster/test_overviews.h"

#include <catch2/catch.hpp>

namespace nokv::dashboard {
namespace {

struct Watched {
  pd::v1::OverviewResponse overview = OverviewOf(3);
  pd::v1::StatusResponse& status = *overview.mutable_status();
  pd::v1::MembersResponse members = MembersOf(2);
  Progress progress;
  Events events{0};
  uint64_t now_ms = 0;
  uint64_t read_id = 0;

  Watched() { REQUIRE(Step() == "This member of PD started"); }

  // Returns the new events.
  std::string Step(uint64_t seconds = 1) {
    now_ms += seconds * 1000;
    status.set_uptime_ms(status.uptime_ms() + seconds * 1000);
    progress.Observe(now_ms, overview);
    events.Observe(now_ms, status, progress);
    events.ObserveMembers(now_ms, members);
    std::string text;
    for (const Event& event : events.list().newest_first()) {
      if (event.id > read_id) text = event.text + (text.empty() ? "" : "; ") + text;
    }
    read_id = events.list().newest_first().front().id;
    return text;
  }

  void ChangeLeader() {
    overview.set_pd_process(overview.pd_process() + 1);
    overview.mutable_tasks()->Clear();
    status.set_uptime_ms(0);
    status.clear_gateways();
    status.clear_balance();
    for (pd::v1::StoreStatus& store : *status.mutable_stores()) {
      store.clear_stats();
      store.set_is_silent(false);
    }
  }

  pd::v1::GatewayStatus& AddGateway(const std::string& address) {
    status.add_gateways()->mutable_report()->set_address(address);
    return *status.mutable_gateways()->rbegin();
  }
};

TEST_CASE("the life of a store is told", "[page]") {
  Watched cluster;
  pd::v1::StoreStatus& store = AddStore(cluster.overview, 4);
  store.set_peers(0);
  REQUIRE(cluster.Step() == "Store 4 joined");
  REQUIRE(cluster.progress.StateOf(4) == "joining");
  REQUIRE(cluster.progress.StateOf(1) == "up");
  store.set_peers(1);
  store.set_region_bytes(10);
  cluster.status.mutable_balance()->set_bytes_to_move(90);
  cluster.Step(600);
  REQUIRE(cluster.progress.StateOf(4) == "joining");
  cluster.status.clear_balance();
  cluster.Step(5);
  REQUIRE(cluster.progress.StateOf(4) == "up");

  store.set_is_silent(true);
  REQUIRE(cluster.Step() == "Store 4 became unreachable");
  REQUIRE(cluster.Step().empty());
  store.mutable_store()->set_state(meta::v1::STORE_STATE_DOWN);
  REQUIRE(cluster.Step() == "Store 4 went down after being unreachable for too long");
  REQUIRE(cluster.progress.StateOf(4) == "down");
  store.mutable_store()->set_state(meta::v1::STORE_STATE_UP);
  store.set_is_silent(false);
  store.mutable_stats()->mutable_catch_up()->set_replicas_behind(1);
  REQUIRE(cluster.Step() == "Store 4 came back");
  REQUIRE(cluster.progress.StateOf(4) == "catching_up");
  store.mutable_stats()->mutable_traffic()->set_process(99);
  store.mutable_stats()->set_is_disk_full(true);
  REQUIRE(cluster.Step() == "Store 4 restarted; Store 4 ran out of disk space");
  store.mutable_store()->set_state(meta::v1::STORE_STATE_DRAINING);
  REQUIRE(cluster.Step() == "Store 4 began to drain");
  cluster.status.mutable_stores()->RemoveLast();
  REQUIRE(cluster.Step() == "Store 4 left for good");
}

TEST_CASE("a store that has joined is not joining again", "[page]") {
  Watched cluster;
  pd::v1::StoreStatus& store = AddStore(cluster.overview, 4);
  cluster.Step();
  pd::v1::Task& task = *cluster.overview.mutable_tasks()->add_running();
  task.set_kind(pd::v1::TASK_KIND_REPAIR);
  task.set_to_store_id(4);
  cluster.Step();
  REQUIRE(cluster.progress.StateOf(4) == "up");

  store.set_is_silent(true);
  store.set_peers(0);
  cluster.Step();
  cluster.ChangeLeader();
  cluster.Step();
  REQUIRE(cluster.progress.StateOf(4) == "silent");
}

TEST_CASE("a new leader's ignorance is no event", "[page]") {
  Watched cluster;
  cluster.AddGateway("a:1");
  cluster.AddGateway("<b>\xff:1");
  StoreOf(cluster.overview, 3).set_is_silent(true);
  cluster.overview.mutable_tasks()->set_replicas_to_replace(5);
  REQUIRE(cluster.Step() ==
          "Store 3 became unreachable; Gateways a:1 and <b>\\xff:1 joined; A repair began");
  cluster.overview.mutable_tasks()->set_replicas_replaced(2);
  cluster.Step();

  cluster.ChangeLeader();
  cluster.members.set_leader_id(3);
  REQUIRE(cluster.Step() == "PD's leader changed from member 2 to member 3");
  REQUIRE(cluster.progress.StateOf(1) == "up");
  REQUIRE(cluster.progress.StateOf(3) == "silent");
  pd::v1::GatewayStatus& gateway = cluster.AddGateway("a:1");
  REQUIRE(cluster.Step().empty());
  cluster.overview.mutable_tasks()->set_replicas_replaced(3);
  REQUIRE(cluster.Step(10) == "Gateway <b>\\xff:1 left; The repair ended: PD replaced 5 replicas");
  gateway.set_is_silent(true);
  REQUIRE(cluster.Step() == "Gateway a:1 became unreachable");
}

TEST_CASE("changes of PD's members are told", "[page]") {
  Watched cluster;
  cluster.members.set_leader_id(0);
  cluster.members.mutable_members(1)->set_is_silent(true);
  REQUIRE(cluster.Step() == "PD member 2 became unreachable");
  REQUIRE(cluster.Step(3) == "This member lost contact with PD's leader");
  cluster.members = MembersOf(2);
  REQUIRE(cluster.Step() == "PD member 2 came back; Member 2 leads PD again");
  cluster.members.mutable_members(2)->mutable_member()->set_id(4);
  REQUIRE(cluster.Step() == "PD member 4 joined; PD member 3 left for good");
}

TEST_CASE("changes of the whole cluster are told", "[page]") {
  Watched cluster;
  cluster.status.set_regions_without_leader(7);
  REQUIRE(cluster.Step() == "7 regions lost their leaders");
  cluster.status.set_regions_without_leader(0);
  cluster.status.set_cluster_version(5);
  REQUIRE(cluster.Step() == "All regions have a leader again; The cluster version rose to 5");
  cluster.status.mutable_last_backup()->set_snapshot_ts(1);
  cluster.status.mutable_last_backup()->set_size_bytes(17);
  cluster.status.mutable_restore();
  REQUIRE(cluster.Step() ==
          "A backup of 17 B ended; A restore began, and the cluster refuses clients");

  pd::v1::BalanceStatus& balance = *cluster.status.mutable_balance();
  balance.set_running_moves(1);
  REQUIRE(cluster.Step() == "Balancing began");
  balance.set_running_moves(0);
  balance.set_moves(1);
  balance.set_moved_bytes(300);
  REQUIRE(cluster.Step().empty());
  REQUIRE(cluster.Step().empty());
  REQUIRE(cluster.Step(5) == "Balancing ended: PD moved 300 B");
  balance.mutable_scheduling()->set_is_paused(true);
  REQUIRE(cluster.Step() == "Balancing was paused");
}

TEST_CASE("splits, merges and many stores don't flood the list", "[page]") {
  Watched cluster;
  pd::v1::BalanceStatus& balance = *cluster.status.mutable_balance();
  balance.set_splits(1);
  REQUIRE(cluster.Step() == "PD split 1 region");
  balance.set_merges(2);
  for (uint64_t i = 2; i <= 5'000; ++i) {
    balance.set_splits(i);
    cluster.Step();
  }
  REQUIRE(cluster.events.list().newest_first().size() == 3);
  REQUIRE_THAT(cluster.events.list().newest_first()[1].text,
               Catch::StartsWith("PD split 3601 regions and merged 2 regions within "));
  REQUIRE(cluster.progress.WithinHour(cluster.now_ms).splits == Approx(3'570).margin(30));
  REQUIRE(cluster.progress.WithinHour(cluster.now_ms).merges == 0);
  cluster.Step(10);

  for (uint64_t id = 100; id < 1'100; ++id) AddStore(cluster.overview, id);
  REQUIRE_THAT(cluster.Step(), Catch::Matches("Stores 100, 101, [0-9, ]* and 988 more joined"));
}

}  // namespace
}  // namespace nokv::dashboard
