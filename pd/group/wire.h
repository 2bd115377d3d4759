// Translates between the types of Raft and of the engine, and those of proto/pd_group.proto.
//
// Thread-safety: pure functions.
#pragma once

#include "engine/base/status.h"
#include "engine/write_batch.h"
#include "lib/raft/message.h"
#include "proto/pd_group.pb.h"

#include <string>

namespace nokv::pd {

v1::LogEntry ToWire(const raft::Entry& entry);
raft::Entry FromWire(const v1::LogEntry& entry);

v1::RaftMessage ToWire(const raft::Message& message);
// Leaves `from` and `to` empty. Raft::Step() checks the rest.
raft::Message FromWire(const v1::RaftMessage& message);

// The data of a log entry that makes the changes of `batch`.
std::string EncodeRecords(const WriteBatch& batch);

// Adds the changes of a log entry to `batch`, or replaces `roster`. DataLoss if it can't be
// decoded.
absl::Status ApplyEntry(const raft::Entry& entry, WriteBatch& batch, v1::Roster& roster);

void SetError(const absl::Status& status, v1::MemberResponse& response);
absl::Status ErrorOf(const v1::MemberResponse& response);

}  // namespace nokv::pd
