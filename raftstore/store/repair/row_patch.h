// Replaces some rows of a replica with those of another store, while the replica goes on.
//
//   1. Begin to note which keys of the range applied entries change.
//   2. Read the rows from a replica that has applied at least as much.
//   3. Wait until this replica has applied as much as that one had.
//   4. In one write, delete the range, set these rows, and keep the present rows of the noted keys.
//
// Invariant: the write leaves exactly the rows that an intact replica has at this applied index. So
// it needs no record, sync or permission, and may be repeated or lost. The old rows are not read.
//
// Thread-safety: used only by the loop.
#pragma once

#include "raftstore/command/command.h"
#include "raftstore/store/peer/store_parts.h"
#include "raftstore/store/storage/rows.h"

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>

namespace nokv::store {

class RowPatch {
 public:
  struct Request {
    StoreId source = 0;
    mvcc::Family family = mvcc::Family::kDefault;
    std::string start = {};  // Encoded keys within the region. Neither is empty.
    std::string end = {};
    uint64_t bytes_max = 0;
  };

  // `peer` must outlive the patch.
  RowPatch(const StoreParts& parts, const Peer& peer, Request request);

  const Peer& peer() const { return peer_; }

  // Call before the changes of an entry are written.
  void NoteChanges(std::span<const command::ChangeView> changes);

  // Call in each round, until it fails or returns the key before which the rows were replaced.
  absl::StatusOr<std::optional<std::string>> Continue();

  // Lets the other store release its snapshot. Without this call, it does so after a timeout.
  void Close();

 private:
  using Response = absl::StatusOr<raft::v1::CopyResponse>;

  void Send(raft::v1::CopyRequest request);
  absl::Status Take(Response response);
  absl::Status Write(const std::string& end);
  absl::Status AddChangedRows(const RowRange& range, WriteBatch& batch) const;

  const StoreParts parts_;
  Shared& shared_;
  const Peer& peer_;
  const Request request_;
  const Region region_;  // When the patch began, like the next two.
  const raft::Index applied_;
  const uint64_t begun_nanos_;

  std::shared_ptr<std::optional<Response>> call_;  // Null unless a call is in progress.
  uint64_t open_due_nanos_ = 0;
  std::optional<raft::v1::OpenedCopy> opened_;
  std::optional<raft::v1::Rows> rows_;
  std::set<std::string> changed_;
  uint64_t changed_bytes_ = 0;
};

}  // namespace nokv::store
