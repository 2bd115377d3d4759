#include "pd/group/member_log.h"

#include "pd/group/membership_plan.h"
#include "pd/group/wire.h"
#include "pd/storage/records.h"

#include <algorithm>

namespace nokv::pd {
namespace {

constexpr std::string_view kMemberStateKey = "~s";
constexpr uint32_t kMemberStateVersion = 1;
constexpr uint64_t kLogBytesKept = 32 << 20;

std::string KeyOfEntry(raft::Index index) {
  std::string key = "~l";
  for (int shift = 56; shift >= 0; shift -= 8) key.push_back(static_cast<char>(index >> shift));
  return key;
}

}  // namespace

v1::MemberState BootstrapState(const v1::Roster& roster, raft::Term term) {
  v1::MemberState state;
  state.set_member_id(roster.members(0).id());
  *state.mutable_roster() = roster;
  state.set_term(term);
  state.set_truncated_term(term);
  state.set_truncated_index(raft::kBootstrapIndex);
  state.set_last_index(raft::kBootstrapIndex);
  state.set_commit(raft::kBootstrapIndex);
  state.set_applied(raft::kBootstrapIndex);
  return state;
}

void ResetMember(v1::MemberState state, WriteBatch& batch) {
  state.set_version(kMemberStateVersion);
  batch.DeleteRange(KeyOfEntry(0), KeyOfEntry(UINT64_MAX));
  batch.Set(kMemberStateKey, state.SerializeAsString());
}

absl::StatusOr<std::optional<v1::MemberState>> ReadMemberState(DB& db) {
  ASSIGN_OR_RETURN(const std::optional<std::string> value, db.Get(kMemberStateKey));
  std::optional<v1::MemberState> state;
  if (!value.has_value()) return state;
  if (!state.emplace().ParseFromString(*value)) {
    return DataLossError("the state of this PD member can't be decoded");
  }
  if (state->version() == kMemberStateVersion) return state;
  return UnimplementedError("the state of this PD member has version {}; use a newer program",
                            state->version());
}

absl::StatusOr<std::unique_ptr<MemberLog>> MemberLog::Load(DB& db, const v1::MemberState& state) {
  std::unique_ptr<MemberLog> log(new MemberLog(state));
  for (raft::Index index = log->first_index(); index <= state.last_index(); ++index) {
    ASSIGN_OR_RETURN(const std::optional<std::string> value, db.Get(KeyOfEntry(index)));
    v1::LogEntry entry;
    if (!value.has_value() || !entry.ParseFromString(*value) || entry.index() != index) {
      return DataLossError("entry {} of PD's log is missing or damaged", index);
    }
    log->Append(FromWire(entry));
  }
  return log;
}

raft::InitialState MemberLog::initial_state() const {
  const bool has_records = state_.truncated_index() > 0;
  return {.hard_state = {.term = state_.term(), .vote = state_.vote(), .commit = state_.commit()},
          .applied = state_.applied(),
          .configuration = has_records ? ConfigurationOf(state_.roster()) : raft::Configuration()};
}

bool MemberLog::HasPendingChange() const {
  return std::any_of(entries_.begin(), entries_.end(), [this](const raft::Entry& entry) {
    return entry.index > state_.applied() && entry.kind == raft::EntryKind::kConfigChange;
  });
}

absl::Status MemberLog::Stage(const raft::Ready& ready) {
  for (const raft::Entry& entry : ready.committed) {
    RETURN_IF_ERROR(ApplyEntry(entry, staged_, *state_.mutable_roster()));
    state_.set_applied(entry.index);
  }
  if (const raft::Snapshot* const snapshot = ready.snapshot.get()) {
    if (!state_.mutable_roster()->ParseFromString(std::string(snapshot->data.view()))) {
      return DataLossError("the members at entry {} of PD's log can't be decoded", snapshot->index);
    }
    staged_.DeleteRange(KeyOfEntry(0), KeyOfEntry(UINT64_MAX));
    state_.set_truncated_index(snapshot->index);
    state_.set_truncated_term(snapshot->term);
    state_.set_last_index(snapshot->index);
    state_.set_applied(snapshot->index);
  }
  for (const raft::Entry& entry : ready.entries) {
    staged_.Set(KeyOfEntry(entry.index), ToWire(entry).SerializeAsString());
    state_.set_last_index(entry.index);
  }
  if (ready.hard_state.has_value()) {
    state_.set_term(ready.hard_state->term);
    state_.set_vote(ready.hard_state->vote);
    state_.set_commit(ready.hard_state->commit);
  }
  return absl::OkStatus();
}

void MemberLog::StagePage(std::string_view start_key, const v1::RecordPage& page) {
  staged_.DeleteRange(start_key.empty() ? kRecordsBegin : start_key,
                      page.end_key().empty() ? kRecordsEnd : page.end_key());
  for (const v1::Record& record : page.records()) staged_.Set(record.key(), record.value());
}

void MemberLog::StageTruncation(raft::Index applied, uint64_t entries_kept) {
  // A staged snapshot replaces the whole log anyway.
  if (state_.truncated_index() != truncated_.index) return;
  const auto exceeds = [&](uint64_t quarters) {
    return applied - truncated_.index > entries_kept * quarters / 4 ||
           size_bytes_ > kLogBytesKept * quarters / 4;
  };
  if (applied <= truncated_.index || !exceeds(5)) return;
  while (truncated_.index < applied && exceeds(4)) {
    size_bytes_ -= raft::SizeBytes(entries_.front());
    truncated_ = {.index = entries_.front().index, .term = entries_.front().term};
    entries_.pop_front();
  }
  staged_.DeleteRange(KeyOfEntry(0), KeyOfEntry(first_index()));
  state_.set_truncated_index(truncated_.index);
  state_.set_truncated_term(truncated_.term);
}

WriteBatch MemberLog::TakeWrite() {
  staged_.Set(kMemberStateKey, state_.SerializeAsString());
  return std::exchange(staged_, {});
}

void MemberLog::Complete(const raft::Ready& ready) {
  if (ready.snapshot != nullptr) {
    KeepFirst(0);
    truncated_ = {.index = ready.snapshot->index, .term = ready.snapshot->term};
  }
  if (ready.entries.empty()) return;
  KeepFirst(ready.entries.front().index - first_index());
  for (const raft::Entry& entry : ready.entries) Append(entry);
}

void MemberLog::Append(raft::Entry entry) {
  size_bytes_ += raft::SizeBytes(entry);
  entries_.push_back(std::move(entry));
}

void MemberLog::KeepFirst(size_t count) {
  for (; entries_.size() > count; entries_.pop_back()) {
    size_bytes_ -= raft::SizeBytes(entries_.back());
  }
}

std::optional<raft::Term> MemberLog::TermAt(raft::Index index) const {
  if (index == truncated_.index) return truncated_.term;
  if (index < truncated_.index || index > last_index()) return std::nullopt;
  return entries_[index - first_index()].term;
}

absl::Status MemberLog::ReadEntries(raft::Index first, raft::Index end, uint64_t bytes_max,
                                    std::vector<raft::Entry>& out) const {
  uint64_t bytes = 0;
  for (raft::Index index = first; index < end; ++index) {
    const raft::Entry& entry = entries_[index - first_index()];
    bytes += raft::SizeBytes(entry);
    if (bytes > bytes_max && index > first) break;
    out.push_back(entry);
  }
  return absl::OkStatus();
}

}  // namespace nokv::pd
