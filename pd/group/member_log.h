// A member's Raft log, and the writes that keep its directory in step with Raft.
//
// The log is short, so all of it is also in memory, and Raft never waits for the disk. Behind PD's
// records, the database has:
//
//   "~l" index (8 bytes, big-endian)   a v1::LogEntry
//   "~s"                               a v1::MemberState
//
// Each write is atomic, is synced, and contains the state. Entries outside of the range that the
// state names are ignored.
//
// Thread-safety: none.
#pragma once

#include "engine/base/status.h"
#include "engine/db.h"
#include "lib/raft/log_reader.h"
#include "lib/raft/raft.h"
#include "lib/raft/ready.h"
#include "proto/pd_group.pb.h"

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace nokv::pd {

// The state of a member that is its group's only one. `roster` has just this member.
v1::MemberState BootstrapState(const v1::Roster& roster, raft::Term term);

// Adds a write of `state` to `batch`, which also deletes the log.
void ResetMember(v1::MemberState state, WriteBatch& batch);

// Returns nullopt for the directory of a single PD.
absl::StatusOr<std::optional<v1::MemberState>> ReadMemberState(DB& db);

class MemberLog final : public raft::LogReader {
 public:
  static absl::StatusOr<std::unique_ptr<MemberLog>> Load(DB& db, const v1::MemberState& state);

  // Includes the changes that are staged.
  const v1::MemberState& state() const { return state_; }

  raft::InitialState initial_state() const;

  // True if an entry that is not applied yet changes the members.
  bool HasPendingChange() const;

  // Adds the writes of `ready` to the next write, and applies its committed entries in it. The data
  // of a snapshot is the encoded roster.
  absl::Status Stage(const raft::Ready& ready);

  // Replaces the records from `start_key` to the end of the page.
  void StagePage(std::string_view start_key, const v1::RecordPage& page);

  // Truncates the log if it has many more than `entries_kept` entries up to `applied`.
  void StageTruncation(raft::Index applied, uint64_t entries_kept);

  WriteBatch TakeWrite();

  // Call this when the write with `ready` is done.
  void Complete(const raft::Ready& ready);

  raft::Index first_index() const override { return truncated_.index + 1; }

  raft::Index last_index() const override { return truncated_.index + entries_.size(); }

  std::optional<raft::Term> TermAt(raft::Index index) const override;
  absl::Status ReadEntries(raft::Index first, raft::Index end, uint64_t bytes_max,
                           std::vector<raft::Entry>& out) const override;

  // The member that needs a snapshot copies the records itself.
  std::shared_ptr<const raft::Snapshot> SnapshotFor(raft::PeerId) const override { return nullptr; }

 private:
  explicit MemberLog(const v1::MemberState& state)
      : state_(state),
        truncated_{.index = state.truncated_index(), .term = state.truncated_term()} {}

  void Append(raft::Entry entry);
  void KeepFirst(size_t count);

  v1::MemberState state_;
  WriteBatch staged_;
  raft::Entry truncated_;  // The entry before `entries_`, without its data.
  std::deque<raft::Entry> entries_;
  uint64_t size_bytes_ = 0;
};

}  // namespace nokv::pd
