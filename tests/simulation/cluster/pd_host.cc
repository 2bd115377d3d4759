#include "tests/simulation/cluster/pd_host.h"

#include <algorithm>
#include <utility>

namespace nokv::simulation {

PdHost::PdHost(World& world, std::vector<Region> regions, std::optional<absl::Duration> gc_lag,
               std::optional<absl::Duration> down_after, absl::Duration merge_after)
    : machine_(world, kDriverHost),
      regions_(std::move(regions)),
      gc_lag_(gc_lag),
      down_after_(down_after),
      merge_after_(merge_after) {}

PdHost::~PdHost() {
  if (is_up()) Stop(Death::kProcess);
}

void PdHost::Start() {
  World& world = machine_.world();
  running_ = std::make_unique<Process>(machine_);
  pd::PlacementOptions options{.directory = "/pd", .cluster_id = cluster_id_};
  // Regions change only when a test asks for it.
  options.merge_after = merge_after_;
  options.balances_replicas = false;
  if (gc_lag_) options.gc.lag_ms = static_cast<uint64_t>(absl::ToInt64Milliseconds(*gc_lag_));
  if (down_after_) {
    pd::LivenessOptions& liveness = options.liveness;
    liveness.down_after_ms = static_cast<uint64_t>(absl::ToInt64Milliseconds(*down_after_));
    liveness.disconnected_after_ms =
        std::min(liveness.disconnected_after_ms, liveness.down_after_ms);
  }
  absl::StatusOr<std::unique_ptr<pd::PlacementDriver>> pd =
      pd::PlacementDriver::Open(options, {.files = running_->files,
                                          .clock = running_->clock,
                                          .random = running_->random,
                                          .executor = running_->executor,
                                          .database_executor = running_->disk_executor});
  if (!pd.ok()) {
    return world.oracle.Violate("PD does not open: " + pd.status().ToString());
  }
  running_->pd = *std::move(pd);
  cluster_id_ = running_->pd->cluster_id();
  if (const auto made = running_->pd->Bootstrap(regions_); !made.ok()) {
    return world.oracle.Violate("PD takes no regions: " + made.status().ToString());
  }
  running_->service = std::make_unique<pd::Service>(*running_->pd, running_->executor);
  world.services.pd = running_->service.get();
  world.calls.Listen(machine_.host(), kPdAddress);
  Tick();
}

void PdHost::Stop(Death death) {
  machine_.world().services.pd = nullptr;
  machine_.BeginDeath(*running_, death);
  running_.reset();
  machine_.EndDeath(death);
}

void PdHost::JumpClock(int64_t millis) {
  machine_.JumpClock(millis);
  if (is_up()) running_->clock.JumpWall(millis);
}

void PdHost::StallDisk(absl::Duration duration) {
  if (is_up()) running_->disk_executor.Stall(duration);
}

void PdHost::Tick() {
  machine_.world().queue.After(machine_.host(), absl::Seconds(1), [this] { Tick(); });
  running_->pd->Tick();
}

}  // namespace nokv::simulation
