// Runs a single command on one version of one key, instead of a snapshot (README.md, "One key").
//
// The version may be stale. But a store returns records only while it has this version of their
// object, so the command sees a state that the key has really had. The reply counts only after the
// leader has confirmed the version: in the write, or else in a read.
//
// Thread-safety: none.
#pragma once

#include "gateway/cluster/context.h"
#include "gateway/cluster/fibers/tasks.h"
#include "gateway/cluster/outcome.h"
#include "gateway/cluster/snapshot_data.h"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace nokv::cluster {

class PinnedKey {
 public:
  // The arguments must outlive this object.
  PinnedKey(Context& context, Task& task, const Deadline& deadline, SnapshotData& data)
      : context_(context), task_(task), deadline_(deadline), data_(data) {}

  // Pins the version that the gateway remembers, or else that of an unconfirmed read.
  absl::Status PinUnconfirmed(const std::string& key);

  // Pins the newest version, which the command has read. Returns false if it has not, or if the
  // key expires: only a snapshot judges that exactly.
  bool PinConfirmed(const std::string& key);

  // PD's time at a moment after the command's arrival, if it is known.
  std::optional<uint64_t> now_ms() const { return now_ms_; }

  // Sets now_ms(). Fails if the key didn't have the pinned version at that time.
  absl::Status AwaitTime();

  // Call this if the command has used the time. The next ones then ask for it in advance.
  void NoteUseOfTime();

  // These return Done only if the key still has the pinned version.
  Outcome Confirm();
  absl::StatusOr<Outcome> Commit(std::vector<client::Mutation> mutations);

 private:
  enum class Source : uint8_t { kMemory, kUnconfirmedRead, kConfirmedRead };

  void Pin(const std::string& key, Source source);
  void AskForTime();

  Context& context_;
  Task& task_;
  const Deadline& deadline_;
  SnapshotData& data_;
  client::VersionCheck check_;
  uint64_t expiry_ms_ = 0;
  Source source_ = Source::kMemory;
  Future<mvcc::Timestamp> timestamp_;
  std::optional<uint64_t> now_ms_;
};

}  // namespace nokv::cluster
