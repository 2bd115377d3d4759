#include "cmd/serve/readiness.h"

namespace nokv::serve {
namespace {

// A ready store may lack up to this many committed entries in a region.
constexpr uint64_t kLagMax = 1'024;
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
  if (overview.regions_without_leader > kPeersShownMax) {
    problems.push_back({.text = fmt::format("more than {} regions have no leader that this store "
                                            "knows of",
                                            kPeersShownMax)});
  }
  for (const store::PeerStatus& peer : overview.peers) {
    if (peer.leader == 0) {
      problems.push_back({.text = fmt::format("region {} has no leader that this store knows of",
                                              peer.region.id)});
    } else if (peer.lag > kLagMax) {
      problems.push_back({.text = fmt::format("region {} is catching up: it lacks more than {} "
                                              "entries",
                                              peer.region.id, kLagMax)});
    } else if (peer.may_need_copy) {
      problems.push_back({.text = fmt::format("region {} is catching up: its leader has not sent "
                                              "the entries yet that it lacks",
                                              peer.region.id)});
    }
  }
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
