// Tests the calls that describe the cluster, from message to message.
#include "engine/vfs/mem_file_system.h"
#include "pd/service/service.h"

#include <catch2/catch.hpp>

#include <limits>
#include <optional>
#include <string>
#include <utility>

namespace nokv::pd::monitoring_test {
namespace {

// Three stores, and regions with a voter on each.
struct Machine {
  vfs::MemFileSystem files;
  ManualClock clock;
  Random random{1};
  ManualExecutor executor;
  std::unique_ptr<PlacementDriver> driver =
      *PlacementDriver::Open({.directory = "/pd"}, {.files = files,
                                                    .clock = clock,
                                                    .random = random,
                                                    .executor = executor,
                                                    .database_executor = executor});
  Service service{*driver, executor};
  v1::StoreStats stats;  // All stores report these.

  explicit Machine(uint64_t region_count) {
    stats.mutable_catch_up();
    Step();
    v1::RegionHeartbeatRequest request;
    request.set_store_id(1);
    for (uint64_t id = 1; id <= region_count; ++id) {
      v1::RegionReport& report = *request.add_reports();
      meta::v1::Region& region = *report.mutable_region();
      region.set_id(id);
      region.set_start_key(fmt::format("{:05}", id));
      region.set_end_key(fmt::format("{:05}", id + 1));
      region.mutable_epoch()->set_version(1);
      region.mutable_epoch()->set_conf_version(1);
      for (uint64_t store = 1; store <= 3; ++store) {
        meta::v1::Peer& peer = *region.add_peers();
        peer.set_id(store);
        peer.set_store_id(store);
        peer.set_role(meta::v1::PEER_ROLE_VOTER);
      }
      report.set_leader_peer_id(1);
      report.set_term(1);
      report.mutable_stats()->set_reads_per_second(5);
      if (id % 1'000 != 0 && id != region_count) continue;
      REQUIRE(Call(&Service::RegionHeartbeat, request).ok());
      request.clear_reports();
    }
    Step();
  }

  template <typename Request, typename Response>
  absl::StatusOr<Response> Call(void (Service::*call)(Request, Reply<Response>),
                                Request request = {}) {
    request.set_cluster_id(driver->cluster_id());
    std::optional<absl::StatusOr<Response>> answer;
    (service.*call)(std::move(request),
                    [&answer](absl::StatusOr<Response> response) { answer = std::move(response); });
    executor.RunUntilIdle();
    REQUIRE(answer.has_value());
    return *std::move(answer);
  }

  void Step() {
    clock.Advance(absl::Seconds(1));
    for (uint64_t id = 1; id <= 3; ++id) {
      v1::StoreHeartbeatRequest request;
      request.set_store_id(id);
      request.set_identity(id);
      request.set_address(fmt::format("s{}:1", id));
      *request.mutable_stats() = stats;
      REQUIRE(Call(&Service::StoreHeartbeat, request).ok());
    }
    driver->Tick();
  }
};

TEST_CASE("the status passes on what stores report, within bounds", "[pd][service]") {
  Machine machine(1);
  v1::StoreTraffic& traffic = *machine.stats.mutable_traffic();
  traffic.set_process(9);
  traffic.set_reads(1);
  traffic.set_writes(2);
  traffic.set_conflicts(3);
  v1::Durations& reads = *traffic.mutable_read_durations();
  reads.add_counts(0);
  for (uint64_t i = 1; i <= kDurationLimitsMax; ++i) {
    reads.add_limits_us(i);
    reads.add_counts(i);
  }
  const std::string valid = traffic.SerializeAsString();
  v1::Durations& writes = *traffic.mutable_write_durations() = reads;
  SECTION("too many limits") {
    writes.add_limits_us(100);
    writes.add_counts(1);
  }
  SECTION("too many counts") { writes.add_counts(1); }
  SECTION("limits that don't ascend") { writes.set_limits_us(1, 1); }
  for (uint64_t i = 1; i <= 20; ++i) machine.stats.add_copies()->set_received_bytes(i);
  machine.stats.mutable_catch_up()->set_replicas_behind(4);
  machine.stats.set_disk_bytes(7);
  machine.Step();
  v1::StoreStats shown = machine.Call(&Service::GetStatus)->stores(0).stats();
  REQUIRE(shown.traffic().SerializeAsString() == valid);
  REQUIRE(shown.copies_size() == 16);
  REQUIRE(shown.copies(15).received_bytes() == 16);
  REQUIRE(shown.catch_up().replicas_behind() == 4);
  REQUIRE(shown.disk_bytes() == 7);

  machine.stats.Clear();  // An older program reports none of this.
  machine.Step();
  shown = machine.Call(&Service::GetStatus)->stores(0).stats();
  REQUIRE_FALSE((shown.has_traffic() || shown.has_catch_up()));
}

TEST_CASE("the overview has all its parts, and a profile only once", "[pd][service]") {
  Machine machine(3);
  v1::GatewayHeartbeatRequest gateway;
  gateway.mutable_report()->set_process(1);
  gateway.mutable_report()->set_address("g:1");
  gateway.mutable_report()->set_commands_per_second(std::numeric_limits<double>::quiet_NaN());
  REQUIRE(machine.Call(&Service::GatewayHeartbeat, gateway).ok());
  v1::OverviewRequest request;
  request.mutable_page()->set_url("http://pd:1/");
  const v1::OverviewResponse overview = *machine.Call(&Service::GetOverview, request);
  REQUIRE(overview.pd_process() != 0);
  REQUIRE(overview.status().tolerance().spare_stores() == 1);
  REQUIRE(overview.status().tolerance().weakest_regions() == 3);
  REQUIRE(overview.status().gateways(0).report().commands_per_second() == 0);
  REQUIRE(overview.hot().busiest_regions_size() == 3);
  REQUIRE(overview.tasks().repair_explanation() == "no region needs a repair");
  REQUIRE(overview.pages(0).url() == "http://pd:1/");
  REQUIRE(overview.profile().spans(2).reads_per_second() == 5);

  gateway.set_is_leaving(true);
  REQUIRE(machine.Call(&Service::GatewayHeartbeat, gateway).ok());
  request.set_known_profile_id(overview.profile().id());
  const v1::OverviewResponse next = *machine.Call(&Service::GetOverview, request);
  REQUIRE_FALSE(next.has_profile());
  REQUIRE(next.status().gateways().empty());
}

TEST_CASE("one tick sweeps several pages of regions", "[pd][service]") {
  Machine machine(kSweepPageRegions + 1);
  const v1::OverviewResponse overview = *machine.Call(&Service::GetOverview);
  uint64_t regions = 0;
  for (const v1::KeySpan& span : overview.profile().spans()) regions += span.regions();
  REQUIRE(regions == kSweepPageRegions + 1);
}

TEST_CASE("the check of a stop covers more regions than one page has", "[pd][service]") {
  Machine machine(3'000);
  v1::StoreStopRequest request;
  request.set_store_id(2);
  REQUIRE(machine.Call(&Service::CheckStoreStop, request)->is_safe());
  machine.stats.mutable_catch_up()->set_replicas_behind(1);
  machine.Step();
  const v1::StoreStopResponse stop = *machine.Call(&Service::CheckStoreStop, request);
  REQUIRE_FALSE(stop.is_safe());
  REQUIRE(stop.regions() == 3'000);
  REQUIRE(stop.regions_at_risk() == 3'000);
  REQUIRE(stop.at_risk(0).voters() == 3);
  REQUIRE(stop.at_risk(0).behind_store_ids_size() == 2);
  request.set_store_id(4);
  REQUIRE(absl::IsNotFound(machine.Call(&Service::CheckStoreStop, request).status()));
}

}  // namespace
}  // namespace nokv::pd::monitoring_test
