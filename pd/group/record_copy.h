// Copies PD's records from the leader in pages, for a member that lacks entries of the log.
//
// The pages show different moments, and each overwrites its range at once. That is safe, also in a
// crash: a page has only committed values, and log entries only set and delete whole records. So
// once the member has applied all entries after the start of the copy, or after its old position,
// each record is right. It leads only after that.
//
// Thread-safety: none.
#pragma once

#include "engine/base/status.h"
#include "engine/db.h"
#include "lib/raft/message.h"
#include "proto/pd_group.pb.h"

#include <cstdint>
#include <optional>
#include <string>

namespace nokv::pd {

// Fills the records and the end of `page`.
absl::Status ReadPage(DB& db, const std::string& start_key, uint64_t page_bytes,
                      v1::RecordPage& page);

class RecordCopy {
 public:
  // `committed` is this member's commit index. It must have applied all entries up to it.
  RecordCopy(raft::PeerId source, raft::Index committed) : source_(source), committed_(committed) {}

  raft::PeerId source() const { return source_; }

  const std::string& next_key() const { return next_key_; }

  bool is_complete() const { return first_.has_value() && next_key_.empty(); }

  // False if the member has got entries since the start. They may overwrite newer records.
  bool IsValid(raft::Index committed) const { return committed == committed_; }

  // Takes the page that begins at next_key(). False if it can't be used, and the copy must end.
  bool Accept(const v1::RecordPage& page);

  // The message that tells Raft about the complete copy.
  raft::Message SnapshotFor(raft::PeerId self) const;

 private:
  const raft::PeerId source_;
  const raft::Index committed_;
  std::optional<v1::RecordPage> first_;  // Without its records.
  std::string next_key_;
};

}  // namespace nokv::pd
