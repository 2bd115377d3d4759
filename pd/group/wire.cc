#include "pd/group/wire.h"

#include "engine/base/check.h"
#include "pd/storage/records.h"

#include <algorithm>
#include <cstdint>

namespace nokv::pd {

v1::LogEntry ToWire(const raft::Entry& entry) {
  v1::LogEntry wire;
  wire.set_index(entry.index);
  wire.set_term(entry.term);
  wire.set_changes_members(entry.kind == raft::EntryKind::kConfigChange);
  wire.set_data(std::string(entry.data.view()));
  return wire;
}

raft::Entry FromWire(const v1::LogEntry& entry) {
  return {.index = entry.index(),
          .term = entry.term(),
          .kind = entry.changes_members() ? raft::EntryKind::kConfigChange : raft::EntryKind::kData,
          .data = raft::Payload(entry.data())};
}

v1::RaftMessage ToWire(const raft::Message& message) {
  v1::RaftMessage wire;
  wire.set_type(static_cast<uint32_t>(message.type));
  wire.set_reject(message.reject);
  wire.set_force(message.force);
  wire.set_term(message.term);
  wire.set_log_index(message.log_index);
  wire.set_log_term(message.log_term);
  wire.set_commit(message.commit);
  wire.set_hint(message.hint);
  wire.set_hint_term(message.hint_term);
  wire.set_round(message.round);
  wire.set_sent_tick(message.sent_tick);
  for (const raft::Entry& entry : message.entries) *wire.add_entries() = ToWire(entry);
  return wire;
}

raft::Message FromWire(const v1::RaftMessage& message) {
  raft::Message result{
      .type = static_cast<raft::MessageType>(std::min<uint32_t>(message.type(), UINT8_MAX)),
      .reject = message.reject(),
      .force = message.force(),
      .term = message.term(),
      .log_index = message.log_index(),
      .log_term = message.log_term(),
      .commit = message.commit(),
      .hint = message.hint(),
      .hint_term = message.hint_term(),
      .round = message.round(),
      .sent_tick = message.sent_tick()};
  for (const v1::LogEntry& entry : message.entries()) result.entries.push_back(FromWire(entry));
  return result;
}

std::string EncodeRecords(const WriteBatch& batch) {
  v1::Records records;
  batch.ForEach([&records](const Change& change) {
    NOKV_CHECK(change.kind != ChangeKind::kDeleteRange);
    if (change.kind == ChangeKind::kDelete) {
      records.add_removed_keys(std::string(change.key));
      return;
    }
    v1::Record& record = *records.add_records();
    record.set_key(std::string(change.key));
    record.set_value(std::string(change.value));
  });
  return records.SerializeAsString();
}

absl::Status ApplyEntry(const raft::Entry& entry, WriteBatch& batch, v1::Roster& roster) {
  const auto damaged = [&entry] {
    return DataLossError("entry {} of PD's log can't be decoded", entry.index);
  };
  if (entry.kind == raft::EntryKind::kConfigChange) {
    ASSIGN_OR_RETURN(const raft::ConfigChange change, raft::DecodeConfigChange(entry.data.view()));
    return roster.ParseFromString(change.context) ? absl::OkStatus() : damaged();
  }
  v1::Records records;
  if (!records.ParseFromString(std::string(entry.data.view()))) return damaged();
  for (const std::string& key : records.removed_keys()) {
    if (key < kRecordsBegin || key >= kRecordsEnd) return damaged();
    batch.Delete(key);
  }
  for (const v1::Record& record : records.records()) {
    if (record.key() < kRecordsBegin || record.key() >= kRecordsEnd) return damaged();
    batch.Set(record.key(), record.value());
  }
  return absl::OkStatus();
}

void SetError(const absl::Status& status, v1::MemberResponse& response) {
  response.set_error_code(static_cast<uint32_t>(status.code()));
  response.set_error_message(std::string(StdView(status.message())));
}

absl::Status ErrorOf(const v1::MemberResponse& response) {
  return {static_cast<absl::StatusCode>(response.error_code()), response.error_message()};
}

}  // namespace nokv::pd
