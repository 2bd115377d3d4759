// Tests the calls with which a cluster grows, from message to message.
#include "engine/vfs/mem_file_system.h"
#include "pd/service/service.h"

#include <catch2/catch.hpp>

#include <limits>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace nokv::pd::growth_test {
namespace {

// One store that has joined, and whose first region was split into ten: "", "1", ... "9".
struct Machine {
  vfs::MemFileSystem files;
  ManualClock clock;
  Random random{1};
  ManualExecutor executor;
  std::unique_ptr<PlacementDriver> driver = *PlacementDriver::Open(
      {.directory = "/pd", .region_bytes = 1'000, .merge_after = absl::Seconds(5)},
      {.files = files,
       .clock = clock,
       .random = random,
       .executor = executor,
       .database_executor = executor});
  Service service{*driver, executor};
  v1::StoreHeartbeatRequest store;
  v1::RegionHeartbeatRequest regions;

  Machine() {
    v1::JoinStoreRequest join;
    join.set_identity(77);
    join.set_address("s1:1");
    store.set_store_id(Call(&Service::JoinStore, join)->store_id());
    store.set_identity(77);
    store.set_address("s1:1");
    store.set_cluster_version_max(kClusterVersionMax);
    const auto greeting = Call(&Service::StoreHeartbeat, store);
    REQUIRE(greeting->first_regions_size() == 1);
    REQUIRE(greeting->region_bytes() == 1'000);
    regions.set_store_id(store.store_id());
    for (uint64_t i = 0; i < 10; ++i) {
      v1::RegionReport& report = *regions.add_reports();
      meta::v1::Region& region = *report.mutable_region();
      region = greeting->first_regions(0);
      region.set_id(100 + i);
      region.set_start_key(i == 0 ? "" : std::to_string(i));
      region.set_end_key(i == 9 ? "" : std::to_string(i + 1));
      region.mutable_epoch()->set_version(2);
      report.set_leader_peer_id(region.peers(0).id());
      report.set_term(1);
      report.mutable_stats()->set_size_bytes(500);
    }
    Step();
  }

  template <typename Request, typename Response>
  absl::StatusOr<Response> Call(void (Service::*call)(Request, Reply<Response>), Request request) {
    request.set_cluster_id(driver->cluster_id());
    std::optional<absl::StatusOr<Response>> answer;
    (service.*call)(std::move(request),
                    [&answer](absl::StatusOr<Response> response) { answer = std::move(response); });
    executor.RunUntilIdle();
    REQUIRE(answer.has_value());
    return *std::move(answer);
  }

  v1::StoreHeartbeatResponse Step() {
    clock.Advance(absl::Seconds(1));
    REQUIRE(Call(&Service::RegionHeartbeat, regions)->outcomes(0).has_applied());
    driver->Tick();
    return *Call(&Service::StoreHeartbeat, store);
  }

  v1::RegionStats& StatsOf(int region) { return *regions.mutable_reports(region)->mutable_stats(); }
};

TEST_CASE("splits and merges become orders, and the status counts them", "[pd][service]") {
  Machine machine;
  machine.StatsOf(2).set_size_bytes(1'001);
  v1::SetBorderRequest boundary;
  boundary.set_key("55");
  REQUIRE(machine.Call(&Service::SetBorder, boundary).ok());
  machine.StatsOf(9).set_size_bytes(0);
  for (int i = 0; i < 4; ++i) REQUIRE(machine.Step().orders_size() == 2);
  const v1::StoreHeartbeatResponse reply = machine.Step();
  REQUIRE(reply.orders_size() == 3);
  REQUIRE(reply.orders(0).split().goal() == v1::SPLIT_GOAL_SIZE);
  REQUIRE(reply.orders(0).split().new_region_id() > 109);
  REQUIRE(reply.orders(1).split().key() == "55");
  REQUIRE(reply.orders(2).merge().right().id() == 109);

  v1::RegionReport& parent = *machine.regions.mutable_reports(5);
  parent.mutable_region()->mutable_epoch()->set_version(3);
  meta::v1::Region& child = *parent.add_children();
  child = parent.region();
  child.set_id(reply.orders(1).split().new_region_id());
  child.set_start_key("55");
  parent.mutable_region()->set_end_key("55");
  machine.Step();
  const auto status = machine.Call(&Service::GetStatus, v1::StatusRequest());
  REQUIRE(status->regions() == 11);
  REQUIRE(status->balance().splits() == 1);
  REQUIRE(status->balance().scheduling().merge_after_ms() == 5'000);
  REQUIRE(status->stores(0).region_bytes() == 5'001);
  v1::GetRegionByKeyRequest find;
  find.set_key("56");
  REQUIRE(machine.Call(&Service::GetRegionByKey, find)->route().is_start_kept());
}

TEST_CASE("settings that are not given keep their values, and stores learn them", "[pd][service]") {
  Machine machine;
  v1::SetSchedulingRequest request;
  request.set_copies_max(9);
  REQUIRE(machine.Call(&Service::SetScheduling, request).ok());
  request.Clear();
  request.set_is_paused(true);
  const auto scheduling = machine.Call(&Service::SetScheduling, request);
  REQUIRE(scheduling->is_paused());
  REQUIRE(scheduling->copies_max() == 9);
  request.set_copy_bytes_per_second(5);
  REQUIRE(absl::IsInvalidArgument(machine.Call(&Service::SetScheduling, request).status()));
  REQUIRE(machine.Step().copies_max() == 9);
  REQUIRE(machine.Step().copy_bytes_per_second() == 0);
}

TEST_CASE("the hottest keys and regions come first, and absurd rates do no harm", "[pd][service]") {
  Machine machine;
  const auto add_key = [&machine](const std::string& name, double reads, double writes) {
    v1::HotKey& key = *machine.store.mutable_stats()->add_hot_keys();
    key.set_key(name);
    key.set_reads_per_second(reads);
    key.set_writes_per_second(writes);
  };
  add_key("a", 5, 0);
  add_key(std::string(1'000, 'b'), 9, std::numeric_limits<double>::quiet_NaN());
  add_key("c", 1, 2);
  machine.StatsOf(3).set_reads_per_second(15);
  machine.StatsOf(4).set_writes_per_second(std::numeric_limits<double>::infinity());
  machine.StatsOf(5).set_reads_per_second(-1);
  machine.Step();
  v1::HotRequest request;
  request.set_limit(2);
  const auto hot = machine.Call(&Service::GetHot, request);
  REQUIRE(hot->most_read_size() == 2);
  REQUIRE(hot->most_read(0).key() == std::string(kHotKeyBytesMax, 'b'));
  REQUIRE(hot->most_read(1).key() == "a");
  REQUIRE(hot->most_written_size() == 1);
  REQUIRE(hot->most_written(0).store_id() == 1);
  REQUIRE(hot->busiest_regions(0).region().id() == 104);
  REQUIRE(hot->busiest_regions(1).reads_per_second() == Approx(15));
  request.set_limit(101);
  REQUIRE(absl::IsInvalidArgument(machine.Call(&Service::GetHot, request).status()));
}

}  // namespace
}  // namespace nokv::pd::growth_test
