#include "tests/simulation/cluster/cluster_run.h"

#include "tests/simulation/cluster/verdict.h"

#include <algorithm>
#include <string>

namespace nokv::simulation {
namespace {

constexpr absl::Duration kInspectEvery = absl::Seconds(5);
constexpr uint64_t kStartingSecondsMax = 20;
constexpr uint64_t kHealingSecondsMax = 30;
constexpr uint64_t kTurnoverHealingSecondsMax = 120;  // PD replaces replicas, too.
constexpr uint64_t kCopiedBytesMax = 4 << 20;         // Fast clients write a few MiB.
constexpr uint64_t kReadingSecondsMax = 60;

}  // namespace

void ClusterRun::AwaitTransactions() {
  cluster_.StartServers();
  for (uint64_t second = 0; second < kStartingSecondsMax; ++second) {
    world().queue.RunFor(absl::Seconds(1));
    cluster_.Inspect();
    world().queue.RunFor(absl::Milliseconds(100));
    if (cluster_.has_transactions()) break;
  }
  if (!cluster_.has_transactions()) world().oracle.Violate("a new cluster does no transactions");
  is_started_ = true;
}

void ClusterRun::Work(uint64_t seconds) {
  nemesis_.Begin();
  is_started_ ? cluster_.StartClients() : cluster_.Start();
  reshaper_.Begin(absl::Seconds(seconds));
  absl::Duration left = absl::Seconds(seconds);
  while (left > absl::ZeroDuration() && is_well()) {
    const absl::Duration step = std::min(left, kInspectEvery);
    world().queue.RunFor(step);
    left -= step;
    cluster_.Inspect();
  }
  nemesis_.End();
  reshaper_.End();
  supervisor_.End();
  for (uint64_t client = 1; client <= cluster_.clients(); ++client) cluster_.client(client).Rest();
}

// Waits until the cluster is healthy. Only keep-alive detects half-open streams, and until then a
// region may lose its leader again. So the cluster must still be healthy after that time.
void ClusterRun::Heal() {
  const auto keepalive = static_cast<uint64_t>(absl::ToInt64Seconds(NetworkOptions{}.keepalive));
  const uint64_t copy_seconds = kCopiedBytesMax / cluster_.options().store.copy_bytes_per_second;
  const uint64_t seconds_max =
      moves_replicas_ ? kTurnoverHealingSecondsMax + copy_seconds : kHealingSecondsMax;
  std::string missing = "everything";
  for (uint64_t second = 1; second <= seconds_max && is_well(); ++second) {
    cluster_.Inspect();
    world().queue.RunFor(absl::Seconds(1));
    missing = cluster_.WhatIsMissing();
    if (missing.empty()) missing = administrator_.WhatIsMissing();
    if (missing.empty()) missing = supervisor_.WhatIsMissing();
    if (!missing.empty()) healing_seconds_ = static_cast<double>(second);
    if (const std::string faults = VerdictOf(cluster_).faults; missing.empty() && !faults.empty()) {
      missing = "a status without this: " + faults;
    }
    if (missing.empty() && second > keepalive + 1) return;
  }
  world().oracle.Violate(
      fmt::format("{} s after the last harm there is not yet {}", seconds_max, missing));
}

void ClusterRun::Read() {
  if (!is_well()) return;
  cluster_.client(1).ReadAll();
  for (uint64_t second = 0; second < kReadingSecondsMax && !cluster_.client(1).is_idle();
       ++second) {
    world().queue.RunFor(absl::Seconds(1));
  }
  if (!cluster_.client(1).is_idle()) world().oracle.Violate("the last reads do not end");
}

}  // namespace nokv::simulation
