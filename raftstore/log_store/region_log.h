// The durable log of one region, with the interface that its Raft core needs.
//
// Thread-safety: like the core, a RegionLog may be used by only one thread at a time. Several of
// them may share the engine.
#pragma once

#include "engine/groups.h"
#include "lib/raft/log_reader.h"
#include "lib/region/region.h"
#include "raftstore/log_store/region_state.h"

#include <memory>
#include <optional>
#include <vector>

namespace nokv::log_store {

// Creates snapshots of regions for peers that need compacted entries.
class SnapshotSource {
 public:
  virtual ~SnapshotSource() = default;

  // See raft::LogReader::SnapshotFor.
  virtual std::shared_ptr<const raft::Snapshot> SnapshotFor(RegionId region, raft::PeerId peer) = 0;
};

class RegionLog final : public raft::LogReader {
 public:
  // `snapshots` may be null; then SnapshotFor() always returns null.
  RegionLog(const Groups& groups, RegionId region, SnapshotSource* snapshots, RegionState state)
      : groups_(groups), region_(region), snapshots_(snapshots), state_(std::move(state)) {}

  raft::Index first_index() const override;
  raft::Index last_index() const override;
  std::optional<raft::Term> TermAt(raft::Index index) const override;
  absl::Status ReadEntries(raft::Index first, raft::Index end, uint64_t bytes_max,
                           std::vector<raft::Entry>& out) const override;
  std::shared_ptr<const raft::Snapshot> SnapshotFor(raft::PeerId peer) const override;

  RegionId region() const { return region_; }

  const raft::HardState& hard_state() const { return state_.hard_state; }

  // The snapshot after which the log starts. Null once the state machine contains it.
  std::shared_ptr<const raft::Snapshot> pending_snapshot() const;

 private:
  friend class LogStore;

  const Groups& groups_;
  const RegionId region_;
  SnapshotSource* const snapshots_;
  RegionState state_;
};

}  // namespace nokv::log_store
