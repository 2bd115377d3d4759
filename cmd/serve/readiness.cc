#include "cmd/serve/readiness.h"

namespace nokv::serve {
namespace {

constexpr uint64_t kDiskWaitMsMax = 5'000;
constexpr uint64_t kPdSilentMsMax = 5'000;

absl::Duration Millis(uint64_t ms) { return absl::Milliseconds(static_cast<int64_t>(ms)); }

std::string DiskText(const store::DiskReport& disk) {
  if (disk.available_bytes >= disk.reserve_bytes) {
    return "the disk has no space for the log, so this store refuses all writes; free space on it";
  }
  return fmt::format(
      "the disk is full: less than {} MiB are free, so this store refuses writes other than "
      "deletes; free space on it, or make it larger",
      disk.reserve_bytes >> 20);
}

std::string ShortfallText(const store::CatchUpReport::Replica& replica) {
  if (replica.shortfall == store::Shortfall::kLeader) {
    return fmt::format("region {} has no leader that this store knows of", replica.region);
  }
  return fmt::format("region {} is catching up: {}", replica.region,
                     replica.shortfall == store::Shortfall::kCopy
                         ? "this store needs a copy of it"
                         : "this store lacks some of its writes");
}

void AddCatchUpProblems(const store::CatchUpReport& report,
                        std::vector<daemon::Problem>& problems) {
  for (const store::CatchUpReport::Replica& replica : report.examples) {
    problems.push_back({.text = ShortfallText(replica)});
  }
  if (report.replicas_behind == report.examples.size()) return;
  problems.push_back(
      {.text = report.examples.empty()
                   ? "this store waits a moment, to learn whether it has missed any regions"
                   : fmt::format("more than {} replicas have not caught up",
                                 store::CatchUpReport::kExamplesMax)});
}

}  // namespace

// The texts must not contain numbers that change, because daemon::Problems identifies a problem by
// its text.
std::vector<daemon::Problem> ProblemsOf(const Overview& overview, const std::string& pd_address) {
  if (!overview.is_admitted) {
    return {{.text = fmt::format("PD at {} has not admitted this store yet", pd_address)}};
  }
  std::vector<daemon::Problem> problems;
  if (overview.disk.is_full) problems.push_back({.text = DiskText(overview.disk)});
  if (overview.disk.wait_ms > kDiskWaitMsMax) {
    problems.push_back(
        {.text = "the disk hangs: a write to the log has waited for more than 5 seconds",
         .age = Millis(overview.disk.wait_ms)});
  }
  AddCatchUpProblems(overview.catch_up, problems);
  return problems;
}

std::vector<daemon::Problem> NoticesOf(const Overview& overview, const std::string& pd_address) {
  if (overview.pd_silent_ms <= kPdSilentMsMax) return {};
  return {
      {.text = fmt::format("PD at {} does not answer or has no majority, so nothing can be written",
                           pd_address),
       .age = Millis(overview.pd_silent_ms)}};
}

}  // namespace nokv::serve
