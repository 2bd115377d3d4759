// Watches the speed of the disk. A store with a slow disk gives up its leaderships, and tests the
// disk until it has recovered.
#include "raftstore/store/loop.h"
#include "raftstore/store/runtime/shortage.h"

#include <algorithm>

namespace nokv::store {
namespace {

// A region accepts no writes during a transfer, so one that fails is not repeated at once.
constexpr uint64_t kLooksBetweenTransfers = 5;

}  // namespace

std::optional<uint64_t> Loop::DiskWaitMs() const {
  std::optional<uint64_t> since_nanos = disk_test_nanos_;
  if (!written_.empty()) {
    since_nanos = std::min(since_nanos.value_or(UINT64_MAX), written_.front().begun_nanos);
  }
  if (!since_nanos.has_value()) return std::nullopt;
  return MillisSince(*since_nanos);
}

void Loop::WatchDiskPace() {
  const bool was_slow = shared_.disk_pace.is_slow();
  shared_.disk_pace.Look(DiskWaitMs());
  if (shared_.disk_pace.is_slow() != was_slow) heartbeats_.ReportStoreSoon();
  if (shared_.disk_pace.needs_syncs() && !DiskWaitMs().has_value()) TestDisk();
  if (!shared_.disk_pace.is_slow()) {
    slow_looks_ = 0;
    return;
  }
  if (slow_looks_++ % kLooksBetweenTransfers != 0) return;
  for (Peer* const peer : peers_.In(WorkList::kLeading)) {
    if (!peer->raft().is_leader() || peer->raft().transferring_to() != raft::kNobody) continue;
    const raft::PeerId successor = peer->Successor();
    if (successor == raft::kNobody) continue;
    peers_.Touch(*peer);
    peer->raft().TransferLeadership(successor).IgnoreError();
  }
}

// Without writes of clients, nothing else would show that the disk has recovered.
void Loop::TestDisk() {
  const absl::Status status = WriteIdent(written_ident_, {.never_wait = true});
  if (IsShortage(status)) return;
  if (!status.ok()) return Fail(status);
  disk_test_nanos_ = shared_.now_nanos;
  AfterSync([this, begun_nanos = shared_.now_nanos] {
    shared_.disk_pace.NoteSync(MillisSince(begun_nanos));
    disk_test_nanos_.reset();
  });
}

}  // namespace nokv::store
