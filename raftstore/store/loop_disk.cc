// Measures the speed of the disk, and tests a slow disk until it has recovered.
#include "raftstore/store/loop.h"
#include "raftstore/store/runtime/shortage.h"

#include <algorithm>

namespace nokv::store {

std::optional<uint64_t> Loop::DiskWaitMs() const {
  std::optional<uint64_t> since_nanos =
      disk_test_nanos_ ? disk_test_nanos_ : probes_.sync_began_nanos();
  if (!written_.empty()) {
    since_nanos = std::min(since_nanos.value_or(UINT64_MAX), written_.front().begun_nanos);
  }
  if (!since_nanos.has_value()) return std::nullopt;
  return MillisSince(*since_nanos);
}

void Loop::WatchDiskPace() {
  shared_.disk_pace.Look(DiskWaitMs());
  if (shared_.disk_pace.needs_syncs() && !DiskWaitMs().has_value()) TestDisk();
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
