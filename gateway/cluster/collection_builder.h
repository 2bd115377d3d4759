// Stores the records of a large collection out of sight, in many transactions. One more transaction
// then publishes the collection, because it writes the object that refers to it.
//
// Until then, the collection's owner is a *lease*: an object among its own records, which expires
// unless it is renewed. So the sweep of any gateway keeps the records while they are being stored,
// and removes them if they are never published (collection_sweep.h).
//
// Thread-safety: none.
#pragma once

#include "gateway/backend/collection.h"
#include "gateway/cluster/context.h"
#include "gateway/cluster/fibers/tasks.h"
#include "gateway/cluster/transaction_keyspace.h"

#include <cstdint>
#include <utility>
#include <vector>

namespace nokv::cluster {

class CollectionBuilder {
 public:
  // The arguments must outlive the builder.
  CollectionBuilder(Context& context, Task& task, Deadline& deadline)
      : context_(context), task_(task), deadline_(deadline) {}

  // Pairs of a source and a target. A target is a new collection, and may be its own source.
  using Copies = std::vector<std::pair<backend::Collection, backend::Collection>>;

  // Stores the records that each source has in the keyspace as those of its target. A failure
  // changes nothing that clients can see; it is Aborted after a conflict. Call this once.
  absl::Status Build(const TransactionKeyspace& keyspace, mvcc::Timestamp snapshot,
                     const Copies& copies, uint64_t turn_owner);

  bool empty() const { return built_.empty(); }

  // Adds the removal of the leases to the transaction that publishes the collections. Fails if they
  // are about to expire.
  absl::Status EndLeases(client::CommitRequest& request) const;

 private:
  absl::Status Copy(const TransactionKeyspace& keyspace, mvcc::Timestamp snapshot,
                    const backend::Collection& source, const backend::Collection& target);
  absl::Status Add(client::Mutation mutation);
  absl::Status Flush();
  absl::Status RenewLeases(std::vector<client::Mutation> more);
  absl::StatusOr<mvcc::Timestamp> GetTimestamp();
  absl::StatusOr<mvcc::Timestamp> Commit(mvcc::Timestamp start,
                                         std::vector<client::Mutation> mutations);

  Context& context_;
  Task& task_;
  Deadline& deadline_;
  uint64_t turn_owner_ = 0;  // The ranges of its turn may include the records.
  std::vector<backend::Collection> built_;
  uint64_t leases_end_ms_ = UINT64_MAX;
  std::vector<client::Mutation> piece_;
  size_t piece_bytes_ = 0;
};

}  // namespace nokv::cluster
