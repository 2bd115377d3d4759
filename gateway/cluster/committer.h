// Writes the changes of a keyspace to the cluster, all or nothing. A single key is written without
// a transaction. A transaction also locks the keys that were only read, and checks the ranges that
// were listed.
//
// Collections with many changes are first stored out of sight (collection_builder.h). An old one is
// copied for that, but only if its changes don't fit into a transaction. The commit then needs a
// new snapshot, and so does that of a command which has run for long. All keys that were read must
// be the same there.
//
// Thread-safety: none.
#pragma once

#include "gateway/cluster/collection_builder.h"
#include "gateway/cluster/context.h"
#include "gateway/cluster/fibers/tasks.h"
#include "gateway/cluster/outcome.h"
#include "gateway/cluster/snapshot_data.h"
#include "gateway/cluster/store_turn.h"
#include "gateway/cluster/transaction_keyspace.h"

#include <absl/container/flat_hash_map.h>

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

namespace nokv::cluster {

// True if the key belongs to the clients. Others are not locked when they were only read.
bool IsClientKey(std::string_view encoded);

// True if the changes are too many to share a transaction with other commands.
bool IsLarge(const TransactionKeyspace& keyspace);

class Committer {
 public:
  // The arguments must outlive the committer.
  Committer(Context& context, Task& task, Deadline& deadline, const SnapshotData& data,
            TransactionKeyspace& keyspace)
      : context_(context),
        task_(task),
        deadline_(deadline),
        data_(data),
        keyspace_(keyspace),
        builder_(context, task, deadline) {}

  // Returns Done or Conflict. With `notes_expiries`, also stores a due record for each new expiry
  // (expired_keys.h).
  absl::StatusOr<Outcome> Commit(StoreTurn& turn, bool notes_expiries);

  std::vector<client::Mutation> Mutations(bool notes_expiries) const;

 private:
  using Entry = TransactionKeyspace::Entry;

  void AddUnlockedReads(client::CommitRequest& request) const;
  double WorkOf(const std::vector<client::Mutation>& mutations) const;
  absl::Status BuildLargeCollections(uint64_t turn_owner);
  bool MayTakeLong(mvcc::Timestamp start) const;
  void AddDueHash(const Entry& entry, std::vector<client::Mutation>& to) const;
  void AddObject(const Entry& entry, bool notes_expiries, std::vector<client::Mutation>& to) const;
  absl::StatusOr<Outcome> Write(client::Mutation mutation, mvcc::Timestamp start);
  absl::StatusOr<mvcc::Timestamp> ChooseStart();
  absl::Status CheckNoRestoreSince(mvcc::Timestamp snapshot);
  absl::StatusOr<const Entry*> FindChangedRead(mvcc::Timestamp snapshot);

  Context& context_;
  Task& task_;
  Deadline& deadline_;
  const SnapshotData& data_;
  TransactionKeyspace& keyspace_;
  CollectionBuilder builder_;
  absl::flat_hash_map<backend::Collection, backend::Collection> built_;  // By source.
};

}  // namespace nokv::cluster
