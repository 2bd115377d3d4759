#include "tests/simulation/cluster/supervisor.h"

#include "raftstore/store/peer/readiness.h"

#include <utility>

namespace nokv::simulation {
namespace {

constexpr absl::Duration kProbeInterval = absl::Milliseconds(500);
constexpr uint64_t kSupervisedMachinesMax = 7;

}  // namespace

void Supervisor::Begin() {
  for (uint64_t number = 1; number <= cluster_.stores(); ++number) awaited_.insert(number);
  Poll();
}

void Supervisor::Poll() {
  cluster_.world().queue.After(kWorld, kProbeInterval, [this] { Poll(); });
  if (!is_over_) Act();
  for (const uint64_t number : awaited_) {
    if (!cluster_.store(number).is_up()) continue;
    cluster_.store(number).Inspect([this, number](const store::Report& report) {
      if (store::IsReady(report)) awaited_.erase(number);
    });
  }
}

void Supervisor::Act() {
  const bool is_ready = awaited_.empty();
  if (old_volume_.has_value() && random().OneIn(is_ready ? 4 : 40)) return ReturnDisk();
  if (is_ready) return ReplaceMachine();
  if (last_ != 0 && random().OneIn(100)) {
    ++disks_emptied_;
    cluster_.RenewStore(last_);
  }
}

void Supervisor::ReplaceMachine() {
  const uint64_t number = 1 + random().Uniform(cluster_.stores());
  if (cluster_.is_turned_off(number)) return;
  ++disks_emptied_;
  old_volume_.reset();
  cluster_.TurnOffStore(number);
  if (cluster_.stores() < kSupervisedMachinesMax && random().OneIn(5)) {
    cluster_.AddStore();
    return Await(cluster_.stores());
  }
  old_volume_ = cluster_.store(number).SaveVolume();
  cluster_.RenewStore(number);
  Await(number);
}

void Supervisor::ReturnDisk() {
  ++disks_returned_;
  cluster_.KillStore(last_, Death::kProcess, kProbeInterval);
  cluster_.store(last_).Mount(*std::exchange(old_volume_, std::nullopt));
  Await(last_);
}

void Supervisor::Await(uint64_t store) {
  last_ = store;
  awaited_.insert(store);
}

std::string Supervisor::WhatIsMissing() const {
  return awaited_.empty() ? "" : fmt::format("a ready store on machine {}", *awaited_.begin());
}

}  // namespace nokv::simulation
