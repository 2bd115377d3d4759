// Comparisons of a region's replicas, and the quarantine of replicas that differ.
#include "raftstore/store/compare/region_hashes.h"
#include "raftstore/store/peer/peer.h"

namespace nokv::store {
namespace {

// A quarantine counts as ended if its store was silent for this long. The store repeats its report
// every second.
constexpr uint64_t kQuarantineNanos = 5'000'000'000;
// CompareAgain() waits for `compare_interval` divided by this number.
constexpr int kRetryPart = 24;

}  // namespace

std::optional<raft::Index> Peer::ProposeComparison() {
  command::EntryBuilder builder;
  builder.AddCompareRows(core_.region.epoch.version, RegionHashes::kMethod);
  const absl::StatusOr<raft::Index> index =
      core_.raft->Propose({raft::Payload(builder.Take())}, core_.raft->term());
  if (!index.ok()) return std::nullopt;
  return *index;
}

void Peer::CompareAgain() {
  const absl::Duration pause = shared_.options.compare_interval / kRetryPart;
  compared = {
      .due_nanos = shared_.now_nanos + static_cast<uint64_t>(absl::ToInt64Nanoseconds(pause)),
      .changed_at = core_.raft->applied()};
}

void Peer::Quarantine() {
  core_.is_quarantined = true;
  core_.raft->StopCampaigning();
  // Stop serving. Otherwise waiting commands would use the wrong rows while the leadership is
  // transferred.
  leading_ != 0 ? LoseLeadership() : reads_.DismissAll();
}

void Peer::NoteQuarantined(raft::PeerId member) {
  std::erase_if(quarantined_nanos_,
                [this](const auto& noted) { return !IsInQuarantine(noted.first); });
  quarantined_nanos_[member] = shared_.now_nanos;
  CompareAgain();
}

bool Peer::IsInQuarantine(raft::PeerId member) const {
  const auto noted = quarantined_nanos_.find(member);
  return noted != quarantined_nanos_.end() && shared_.now_nanos - noted->second < kQuarantineNanos;
}

bool Peer::CanSpare(raft::PeerId member) const {
  size_t voters = 0;
  size_t others = 0;
  for (const nokv::Peer& peer : core_.region.peers) {
    if (peer.role != PeerRole::kVoter) continue;
    ++voters;
    const bool is_there = peer.id == core_.raft->id() || HasCaughtUp(peer.id);
    if (peer.id != member && is_there) ++others;
  }
  return 2 * others > voters;
}

}  // namespace nokv::store
