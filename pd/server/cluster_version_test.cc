// Tests the cluster version across restarts of PD.
#include "engine/vfs/mem_file_system.h"
#include "pd/server/placement_driver.h"

#include <catch2/catch.hpp>

#include <utility>

namespace nokv::pd::cluster_version_test {
namespace {

struct Machine {
  vfs::MemFileSystem disk;
  ManualClock clock;
  Random random{1};
  ManualExecutor executor;

  std::unique_ptr<PlacementDriver> Open() {
    auto driver = PlacementDriver::Open({.directory = "/pd"}, {.files = disk,
                                                               .clock = clock,
                                                               .random = random,
                                                               .executor = executor,
                                                               .database_executor = executor});
    REQUIRE(driver.ok());
    return *std::move(driver);
  }
};

StoreHeartbeatReply Report(PlacementDriver& driver, uint64_t store, uint32_t cluster_version_max) {
  const auto reply =
      driver.HandleStoreHeartbeat({.report = {.id = StoreId{store},
                                              .identity = store,
                                              .address = fmt::format("s{}:1", store),
                                              .cluster_version_max = cluster_version_max}});
  REQUIRE(reply.ok());
  return *reply;
}

const Region kRegion{.id = RegionId{1},
                     .epoch = {1, 1},
                     .peers = {{PeerId{11}, StoreId{1}}, {PeerId{12}, StoreId{2}}}};

}  // namespace

TEST_CASE("a version that a store was told survives a power cut", "[pd][server][crash]") {
  Machine machine;
  {
    const auto driver = machine.Open();
    REQUIRE(*driver->Bootstrap({kRegion}));
    REQUIRE(Report(*driver, 1, kClusterVersionMax).cluster_version == kClusterVersionMin);
    REQUIRE(Report(*driver, 2, kClusterVersionMax).cluster_version == kClusterVersionMax);
    machine.disk.PowerCut(machine.random, vfs::PowerCutMode::kKeepNothing);
  }
  machine.executor.Clear();
  const auto driver = machine.Open();
  REQUIRE(driver->GetStats().version.version == kClusterVersionMax);
  REQUIRE(Report(*driver, 1, kClusterVersionMax).cluster_version == kClusterVersionMax);
  REQUIRE(Report(*driver, 2, 0).refusal.has_value());
}

TEST_CASE("commit marks begin above the timestamps of older stores, and stay there",
          "[pd][server]") {
  Machine machine;
  uint64_t marks_ts = 0;
  {
    const auto driver = machine.Open();
    REQUIRE(*driver->Bootstrap({kRegion}));
    Report(*driver, 1, kCommitMarksVersion);
    Report(*driver, 2, kCommitMarksVersion - 1);
    const uint64_t old_ts = driver->GetTimestamps(100)->last();
    REQUIRE(driver->commit_marks_ts() == 0);
    Report(*driver, 2, kCommitMarksVersion);
    marks_ts = driver->commit_marks_ts();
    REQUIRE(marks_ts > old_ts);
    machine.disk.PowerCut(machine.random, vfs::PowerCutMode::kKeepNothing);
  }
  machine.executor.Clear();
  REQUIRE(machine.Open()->commit_marks_ts() == marks_ts);
}

TEST_CASE("PD says which stores hold the version back", "[pd][server]") {
  Machine machine;
  const auto driver = machine.Open();
  REQUIRE(driver->Diagnose().version.Explain() == "cluster version 1, until a region is known");
  REQUIRE(*driver->Bootstrap({kRegion}));
  Report(*driver, 1, 0);
  REQUIRE(driver->Diagnose().version.Explain() ==
          "cluster version 1, held back by store 1 (its program supports 1), store 2 (it has not "
          "reported since PD started)");
  REQUIRE(driver->Diagnose().versions_max == std::map<StoreId, uint32_t>{{StoreId{1}, 1}});
  Report(*driver, 1, kClusterVersionMax);
  Report(*driver, 2, kClusterVersionMax);
  REQUIRE(driver->Diagnose().version.Explain() ==
          fmt::format("cluster version {}", kClusterVersionMax));
}

}  // namespace nokv::pd::cluster_version_test
