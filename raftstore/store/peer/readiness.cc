#include "raftstore/store/peer/readiness.h"

#include "engine/base/health_text.h"

#include <fmt/format.h>

namespace nokv::store {
namespace {

constexpr uint64_t kReadyDiskWaitMsMax = 5'000;

std::string FullDiskText(const DiskReport& disk) {
  if (disk.available_bytes >= disk.reserve_bytes) {
    return "the disk has no space for the log, so this store refuses all writes; free space on it";
  }
  return fmt::format(
      "the disk is full: less than {} MiB are free, so this store refuses writes other than "
      "deletes; free space on it, or make it larger",
      disk.reserve_bytes >> 20);
}

std::string ShortfallText(const CatchUpReport::Replica& replica) {
  if (replica.shortfall == Shortfall::kLeader) {
    return fmt::format("region {} has no leader that this store knows of", replica.region);
  }
  return fmt::format("region {} is catching up: {}", replica.region,
                     replica.shortfall == Shortfall::kCopy
                         ? "this store needs a Raft snapshot of it"
                         : "this store lacks some of its writes");
}

void AddCatchUpReasons(const CatchUpReport& report, std::vector<UnreadyReason>& reasons) {
  for (const CatchUpReport::Replica& replica : report.examples) {
    reasons.push_back({.text = ShortfallText(replica)});
  }
  if (report.replicas_behind == report.examples.size()) return;
  reasons.push_back(
      {.text = report.examples.empty()
                   ? "this store waits a moment, to learn whether it has missed any regions"
                   : fmt::format("more than {} replicas have not caught up",
                                 CatchUpReport::kExamplesMax)});
}

}  // namespace

std::string FaultText(const HealthFault& fault) {
  return fmt::format("this store {}; {}", DescribeFault(fault), HealthTextOf(fault.cause).advice);
}

std::vector<UnreadyReason> UnreadyReasons(const Report& report) {
  std::vector<UnreadyReason> reasons;
  if (report.disk.is_full) reasons.push_back({.text = FullDiskText(report.disk)});
  if (report.disk.wait_ms > kReadyDiskWaitMsMax) {
    reasons.push_back(
        {.text = "the disk hangs: a write to the log has waited for more than 5 seconds",
         .age_ms = report.disk.wait_ms});
  }
  for (const HealthFault& fault : report.health.reasons_to_avoid) {
    // The lines above name the disk, even if no other store is better off.
    if (fault.cause == HealthCause::kDiskFull || fault.cause == HealthCause::kDiskSlow) continue;
    reasons.push_back({.text = FaultText(fault)});
  }
  if (!report.missing_redundancy.empty()) reasons.push_back({.text = report.missing_redundancy});
  AddCatchUpReasons(report.catch_up, reasons);
  return reasons;
}

bool IsReady(const Report& report) {
  return report.is_admitted && report.why_not_ready.empty() && UnreadyReasons(report).empty();
}

}  // namespace nokv::store
