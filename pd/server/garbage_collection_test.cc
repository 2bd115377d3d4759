// Tests GC limits and holds across restarts of PD.
#include "engine/vfs/fault_file_system.h"
#include "engine/vfs/mem_file_system.h"
#include "pd/server/placement_driver.h"

#include <catch2/catch.hpp>

#include <utility>

namespace nokv::pd::garbage_collection_test {
namespace {

constexpr uint64_t kLagMs = 10'000;

const Region kRegion{.id = RegionId{1}, .epoch = {1, 1}, .peers = {{PeerId{11}, StoreId{1}}}};

struct Machine {
  vfs::MemFileSystem disk;
  vfs::FaultFileSystem files{disk};
  ManualClock clock;
  Random random{1};
  ManualExecutor executor;
  std::unique_ptr<PlacementDriver> driver;

  Machine() { Open(); }

  void Open() {
    auto opened = PlacementDriver::Open({.directory = "/pd", .gc = {.lag_ms = kLagMs}},
                                        {.files = files,
                                         .clock = clock,
                                         .random = random,
                                         .executor = executor,
                                         .database_executor = executor});
    REQUIRE(opened.ok());
    driver = *std::move(opened);
    REQUIRE(driver->Bootstrap({kRegion}).ok());
  }

  void LosePower() {
    disk.PowerCut(random, vfs::PowerCutMode::kKeepNothing);
    driver.reset();
    executor.Clear();
    Open();
  }

  StoreHeartbeatReply Greet(uint32_t cluster_version_max = kClusterVersionMax) {
    const auto reply =
        driver->HandleStoreHeartbeat({.report = {.id = StoreId{1},
                                                 .identity = 1,
                                                 .address = "s1:1",
                                                 .cluster_version_max = cluster_version_max}});
    REQUIRE(reply.ok());
    return *reply;
  }

  void ReportDone(uint64_t gc_limit_ts) {
    const auto outcomes = driver->HandleRegionHeartbeats(
        StoreId{1},
        {{.region = kRegion, .leader = PeerId{11}, .term = 1, .gc_limit_ts = gc_limit_ts}});
    REQUIRE(std::holds_alternative<Applied>(outcomes->front()));
  }

  void TickAfter(absl::Duration time) {
    clock.Advance(time);
    driver->Tick();
    executor.RunUntilIdle();
  }
};

TEST_CASE("stores are told limits that survive a power cut", "[pd][server][gc][crash]") {
  Machine machine;
  machine.Greet();
  REQUIRE(machine.Greet().gc_limits == GcLimits{});
  machine.TickAfter(absl::Seconds(1));
  const GcLimits first = machine.Greet().gc_limits;
  REQUIRE(PhysicalMs(first.limit_ts) == machine.clock.WallMillis() - kLagMs);
  REQUIRE(first.delete_ts == 0);

  machine.ReportDone(first.limit_ts);
  machine.TickAfter(absl::Milliseconds(1));
  const GcLimits done = machine.Greet().gc_limits;
  REQUIRE(done == GcLimits{.limit_ts = first.limit_ts, .delete_ts = first.limit_ts});
  machine.LosePower();
  REQUIRE(machine.Greet().gc_limits == done);
}

TEST_CASE("old versions are deleted while a region sleeps", "[pd][server][gc]") {
  Machine machine;
  machine.Greet();
  RegionReport report{.region = kRegion, .leader = PeerId{11}, .term = 1, .is_asleep = true};
  REQUIRE(machine.driver->HandleRegionHeartbeats(StoreId{1}, {report}).ok());
  for (int i = 0; i < 5; ++i) {
    const uint64_t told_ts = machine.Greet().gc_limits.limit_ts;
    machine.TickAfter(absl::Seconds(1));
    REQUIRE(machine.Greet().gc_limits.delete_ts == told_ts);
  }

  const uint64_t limit_ts = machine.Greet().gc_limits.limit_ts;
  REQUIRE(limit_ts > 0);
  report.is_asleep = false;
  const auto outcomes = machine.driver->HandleRegionHeartbeats(StoreId{1}, {report});
  REQUIRE(std::get<Applied>(outcomes->front()).gc_limit_ts == limit_ts);
  for (int i = 0; i < 3; ++i) machine.TickAfter(absl::Seconds(1));
  REQUIRE(machine.Greet().gc_limits.delete_ts == limit_ts);
}

TEST_CASE("a limit that is not durable yet is told to nobody", "[pd][server][gc]") {
  Machine machine;
  machine.Greet();
  machine.clock.Advance(absl::Seconds(1));
  machine.driver->Tick();
  REQUIRE(machine.Greet().gc_limits == GcLimits{});
  machine.executor.RunUntilIdle();
  REQUIRE(machine.Greet().gc_limits.limit_ts > 0);
}

TEST_CASE("before cluster version 2 there is neither a limit nor a hold", "[pd][server][gc]") {
  Machine machine;
  machine.Greet(1);
  machine.TickAfter(absl::Seconds(1));
  REQUIRE(machine.Greet(1).gc_limits == GcLimits{});
  const absl::Status status =
      machine.driver->HoldGc({.name = "backup", .start_ts = 1, .ttl_ms = 60'000}).status();
  REQUIRE(absl::IsFailedPrecondition(status));
  REQUIRE_THAT(std::string(status.message()), Catch::Contains("once all stores are upgraded"));
}

TEST_CASE("a pause of PD ends no hold, because nobody could renew it", "[pd][server][gc]") {
  Machine machine;
  machine.Greet();
  machine.TickAfter(absl::Seconds(1));
  const uint64_t start_ts = machine.driver->GetTimestamps(1)->first;
  const GcHold hold{.name = "backup", .start_ts = start_ts, .ttl_ms = 5'000};
  REQUIRE(machine.driver->HoldGc(hold).ok());
  machine.TickAfter(absl::Minutes(1));
  REQUIRE(machine.driver->GetStats().gc.holds == 1);
  for (int i = 0; i < 6; ++i) machine.TickAfter(absl::Seconds(1));
  REQUIRE(machine.driver->GetStats().gc.holds == 0);
}

TEST_CASE("a hold survives a power cut, and its release too", "[pd][server][gc][crash]") {
  Machine machine;
  machine.Greet();
  machine.TickAfter(absl::Seconds(1));
  const uint64_t start_ts = machine.driver->GetTimestamps(1)->first;
  const uint64_t limit_ts = machine.Greet().gc_limits.limit_ts;
  const GcHold hold{.name = "backup", .start_ts = start_ts, .ttl_ms = 3'600'000};
  REQUIRE(*machine.driver->HoldGc(hold) == limit_ts);
  machine.LosePower();
  machine.TickAfter(absl::Minutes(10));
  REQUIRE(machine.Greet().gc_limits.limit_ts == start_ts);
  REQUIRE(machine.driver->Diagnose().gc_holds == std::vector<GcHold>{hold});
  REQUIRE(machine.driver->GetStats().gc.held_by == hold);

  REQUIRE(*machine.driver->HoldGc({.name = "late", .start_ts = start_ts - 1, .ttl_ms = 60'000}) ==
          start_ts);
  REQUIRE(machine.driver->HoldGc({.name = "backup"}).ok());
  machine.LosePower();
  REQUIRE(machine.driver->Diagnose().gc_holds.empty());
}

TEST_CASE("an expired hold is gone after a restart", "[pd][server][gc]") {
  Machine machine;
  machine.Greet();
  const uint64_t start_ts = machine.driver->GetTimestamps(1)->first;
  REQUIRE(machine.driver->HoldGc({.name = "reader", .start_ts = start_ts, .ttl_ms = 1000}).ok());
  machine.TickAfter(absl::Seconds(1));
  machine.LosePower();
  REQUIRE(machine.driver->Diagnose().gc_holds.empty());
}

TEST_CASE("a hold needs a start timestamp that was given out", "[pd][server][gc]") {
  Machine machine;
  machine.Greet();
  const uint64_t newest = machine.driver->GetTimestamps(1)->first;
  GcHold hold{.name = "reader", .start_ts = newest + MakeTimestamp(5000, 0), .ttl_ms = 60'000};
  REQUIRE(absl::IsInvalidArgument(machine.driver->HoldGc(hold).status()));
  hold.start_ts = newest;
  REQUIRE(machine.driver->HoldGc(hold).ok());
}

TEST_CASE("a hold that can't be saved is not promised", "[pd][server][gc]") {
  Machine machine;
  machine.Greet();
  const uint64_t start_ts = machine.driver->GetTimestamps(1)->first;
  machine.files.FailAll(vfs::OperationKind::kSync, absl::InternalError("EIO"));
  REQUIRE(absl::IsUnavailable(
      machine.driver->HoldGc({.name = "reader", .start_ts = start_ts, .ttl_ms = 1000}).status()));
}

TEST_CASE("a lag out of bounds is refused", "[pd][server][gc]") {
  Machine machine;
  for (const uint64_t lag_ms : {kGcLagMsMin - 1, kGcLagMsMax + 1}) {
    REQUIRE(absl::IsInvalidArgument(
        PlacementDriver::Open({.directory = "/other", .gc = {.lag_ms = lag_ms}},
                              {.files = machine.files,
                               .clock = machine.clock,
                               .random = machine.random,
                               .executor = machine.executor,
                               .database_executor = machine.executor})
            .status()));
  }
}

}  // namespace
}  // namespace nokv::pd::garbage_collection_test
