// nokv-scale: runs the real PD against simulated stores, and prints the figures of
// docs/reference/limits.md.
//
// PD's clock is simulated, and one thread runs everything. The figures are the real time that PD's
// calls take, without the network and without encoding messages.
#include "benchmark/scale/simulated_stores.h"
#include "engine/base/clock.h"
#include "engine/base/executor.h"
#include "engine/base/random.h"
#include "engine/vfs/directories.h"
#include "engine/vfs/file_system.h"
#include "pd/server/placement_driver.h"

#include <CLI/CLI.hpp>
#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <cstdio>
#include <exception>
#include <filesystem>
#include <fstream>
#include <memory>
#include <string>
#include <unistd.h>
#include <utility>

namespace nokv::scale {
namespace {

using Json = nlohmann::ordered_json;

constexpr uint64_t kDownAfterMs = 20'000;
constexpr uint64_t kLookups = 100'000;

struct Flags {
  ClusterShape shape;
  std::string directory;
  uint64_t seconds = 60;
  bool wants_json = false;
};

double Ratio(uint64_t part, uint64_t whole) {
  return whole == 0 ? 0 : static_cast<double>(part) / static_cast<double>(whole);
}

double Millis(uint64_t nanos) { return Ratio(nanos, 1'000'000); }

uint64_t ResidentBytes() {
  uint64_t mapped_pages = 0;
  uint64_t resident_pages = 0;
  std::ifstream statm("/proc/self/statm");
  statm >> mapped_pages >> resident_pages;
  return resident_pages * static_cast<uint64_t>(sysconf(_SC_PAGESIZE));
}

template <typename Call>
uint64_t NanosOf(const Call& call) {
  const uint64_t begun_nanos = SystemClock().MonotonicNanos();
  call();
  return SystemClock().MonotonicNanos() - begun_nanos;
}

class Experiment {
 public:
  explicit Experiment(const Flags& flags) : flags_(flags), stores_(flags.shape) {}

  // Returns an object for each phase.
  absl::StatusOr<Json> Run();

 private:
  absl::Status Open();
  absl::StatusOr<Json> RunSeconds(uint64_t seconds);
  Json MeasureCalls();
  absl::StatusOr<Json> MeasureBalance();
  absl::StatusOr<Json> MeasureRepair();
  absl::StatusOr<Json> MeasureRestart();

  const Flags flags_;
  SimulatedStores stores_;
  ManualClock clock_;
  Random random_{1};
  ManualExecutor executor_;
  std::unique_ptr<pd::PlacementDriver> driver_;
};

absl::Status Experiment::Open() {
  const pd::PlacementOptions options{
      .directory = flags_.directory,
      .liveness = {.down_after_ms = kDownAfterMs},
      .region_bytes = std::max(pd::kRegionBytesDefault, 2 * flags_.shape.region_bytes),
      .merge_after = absl::InfiniteDuration()};
  ASSIGN_OR_RETURN(driver_, pd::PlacementDriver::Open(options, {.files = vfs::PosixFileSystem(),
                                                                .clock = clock_,
                                                                .random = random_,
                                                                .executor = executor_,
                                                                .database_executor = executor_}));
  return absl::OkStatus();
}

// Heartbeats of stores include their syncs, which a real PD shares among its threads.
absl::StatusOr<Json> Experiment::RunSeconds(uint64_t seconds) {
  HeartbeatTimes heartbeats;
  CallTimes ticks;
  uint64_t background_nanos = 0;
  for (uint64_t i = 0; i < seconds; ++i) {
    clock_.Advance(absl::Seconds(1));
    RETURN_IF_ERROR(stores_.RunSecond(*driver_, heartbeats));
    ticks.Add(NanosOf([this] { driver_->Tick(); }));
    background_nanos += NanosOf([this] { executor_.RunUntilIdle(); });
    RETURN_IF_ERROR(driver_->health());
  }
  Json out = Json::object();
  out["region_reports_per_second"] = Ratio(heartbeats.region_reports, seconds);
  out["us_per_region_report"] = Ratio(heartbeats.regions.nanos, heartbeats.region_reports) / 1e3;
  out["region_reports_ms_per_second"] = Millis(heartbeats.regions.nanos / seconds);
  out["store_heartbeats_ms_per_second"] = Millis(heartbeats.stores.nanos / seconds);
  out["background_ms_per_second"] = Millis(background_nanos / seconds);
  out["tick_mean_ms"] = Millis(ticks.nanos / seconds);
  out["tick_longest_ms"] = Millis(ticks.longest_nanos);
  return out;
}

Json Experiment::MeasureCalls() {
  uint64_t found = 0;
  const uint64_t lookup_nanos = NanosOf([&] {
    for (uint64_t i = 0; i < kLookups; ++i) {
      const std::string key = SimulatedStores::StartOf(random_.Uniform(flags_.shape.regions));
      if (driver_->GetRegionByKey(key).has_value()) ++found;
    }
  });
  Json out = Json::object();
  out["us_per_route"] = Ratio(lookup_nanos, found) / 1e3;
  out["page_of_routes_ms"] =
      Millis(NanosOf([this] { driver_->ScanRegions("", "", pd::kRoutesPerCallMax); }));
  out["status_ms"] = Millis(NanosOf([this] {
    driver_->GetStats();
    driver_->GetHealth();
  }));
  out["overview_ms"] = Millis(NanosOf([this] {
    driver_->GetHealth();
    driver_->GetStats();
    driver_->monitor().GetOverview({});
    driver_->monitor().GetHot(10);
  }));
  out["stop_check_ms"] =
      Millis(NanosOf([this] { driver_->monitor().CheckStoreStop(StoreId{1}).IgnoreError(); }));
  out["diagnosis_ms"] = Millis(NanosOf([this] { driver_->Diagnose(); }));
  return out;
}

// Adds a tenth more stores.
absl::StatusOr<Json> Experiment::MeasureBalance() {
  const pd::PlacementStats before = driver_->GetStats();
  stores_.AddStores(std::max<uint64_t>(flags_.shape.stores / 10, 1));
  ASSIGN_OR_RETURN(Json out, RunSeconds(flags_.seconds));
  const pd::PlacementStats after = driver_->GetStats();
  const uint64_t moved_bytes = after.growth.completed.bytes - before.growth.completed.bytes;
  if (moved_bytes == 0)
    return InternalError("no replica has moved: {}", driver_->Diagnose().growth);
  out["running_moves"] = after.growth.running_moves;
  out["moved_mib_per_second"] = Ratio(moved_bytes >> 20, flags_.seconds);
  out["seconds_left"] = Ratio(after.growth.bytes_to_move, moved_bytes / flags_.seconds);
  return out;
}

absl::StatusOr<Json> Experiment::MeasureRepair() {
  stores_.Kill(StoreId{1});
  RETURN_IF_ERROR(RunSeconds(kDownAfterMs / 1'000).status());
  const uint64_t before = driver_->GetStats().replicas_replaced;
  ASSIGN_OR_RETURN(Json out, RunSeconds(flags_.seconds));
  const pd::PlacementStats after = driver_->GetStats();
  const uint64_t replaced = after.replicas_replaced - before;
  out["replicas_replaced_per_second"] = Ratio(replaced, flags_.seconds);
  out["seconds_left"] = Ratio(after.replicas_to_replace * flags_.seconds, replaced);
  return out;
}

// In the second after the start, all regions report.
absl::StatusOr<Json> Experiment::MeasureRestart() {
  driver_.reset();
  executor_.Clear();
  absl::Status opened;
  const uint64_t open_nanos = NanosOf([&] { opened = Open(); });
  RETURN_IF_ERROR(opened);
  ASSIGN_OR_RETURN(Json out, RunSeconds(1));
  out["open_ms"] = Millis(open_nanos);
  return out;
}

absl::StatusOr<Json> Experiment::Run() {
  const uint64_t own_bytes = ResidentBytes();
  RETURN_IF_ERROR(Open());
  Json out = Json::object();
  ASSIGN_OR_RETURN(out["first_reports"], RunSeconds(1));
  const uint64_t regions = driver_->GetStats().regions;
  if (regions != flags_.shape.regions) return InternalError("PD knows only {} regions", regions);
  ASSIGN_OR_RETURN(out["steady"], RunSeconds(flags_.seconds));
  const uint64_t pd_bytes = std::max(ResidentBytes(), own_bytes) - own_bytes;
  out["steady"]["memory_mib"] = pd_bytes >> 20;
  out["calls"] = MeasureCalls();
  ASSIGN_OR_RETURN(out["balance"], MeasureBalance());
  ASSIGN_OR_RETURN(out["repair"], MeasureRepair());
  ASSIGN_OR_RETURN(out["restart"], MeasureRestart());
  return out;
}

absl::Status Measure(const Flags& flags) {
  if (std::filesystem::exists(flags.directory) && !std::filesystem::is_empty(flags.directory)) {
    return FailedPreconditionError("{} is not empty; choose a new directory", flags.directory);
  }
  if (flags.shape.regions < 10 * flags.shape.stores) {
    return InvalidArgumentError("--regions must be at least ten times --stores");
  }
  RETURN_IF_ERROR(vfs::CreateDirectories(vfs::PosixFileSystem(), flags.directory));
  ASSIGN_OR_RETURN(const Json phases, Experiment(flags).Run());
  if (flags.wants_json) {
    fmt::print("{}\n", phases.dump());
    return absl::OkStatus();
  }
  for (const auto& phase : phases.items()) {
    fmt::print("{}\n", phase.key());
    for (const auto& figure : phase.value().items()) {
      fmt::print("  {:<32} {:>14.2f}\n", figure.key(), figure.value().get<double>());
    }
  }
  return absl::OkStatus();
}

int Main(int argc, char** argv) {
  Flags flags;
  CLI::App app("Runs the real PD against simulated stores, and prints what its work costs.");
  app.option_defaults()->always_capture_default();
  app.add_option("--dir", flags.directory, "A new directory for PD")->required();
  app.add_option("--stores", flags.shape.stores, "Stores at the start")
      ->check(CLI::Range(4, 1'000));
  app.add_option("--regions", flags.shape.regions, "Regions, each with three replicas")
      ->check(CLI::Range(40, 1'000'000));
  app.add_option("--region-bytes", flags.shape.region_bytes, "Mean size of a region")
      ->check(CLI::Range(1 << 20, 1 << 30));
  app.add_option("--awake", flags.shape.awake_part, "Part of the regions that report every 10 s")
      ->check(CLI::Range(0.0, 1.0));
  app.add_option("--seconds", flags.seconds, "Simulated time of each phase")
      ->check(CLI::Range(20, 3'600));
  app.add_option("--seed", flags.shape.seed, "Chooses the sizes, and the regions that are awake");
  app.add_flag("--json", flags.wants_json, "Print one JSON object");
  CLI11_PARSE(app, argc, argv);
  const absl::Status status = Measure(flags);
  if (!status.ok()) fmt::print(stderr, "nokv-scale: {}\n", StdView(status.message()));
  return status.ok() ? 0 : 1;
}

}  // namespace
}  // namespace nokv::scale

int main(int argc, char** argv) {
  try {
    return nokv::scale::Main(argc, argv);
  } catch (const std::exception& error) {
    std::fprintf(stderr, "nokv-scale: %s\n", error.what());
    return 1;
  }
}
