// Records what writers commit and what watches deliver, and compares the two.
//
// The committed history never comes from a watch. It comes from the replies to writers, and for
// unknown outcomes from the stores' engines.
//
// Thread-safety: none; a world has one thread.
#pragma once

#include "percolator/client/watch/watch.h"
#include "tests/simulation/cluster/cluster.h"

#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace nokv::simulation {

// One call of Client::Watch().
struct Stream {
  client::WatchRequest request = {};
  std::vector<client::WatchBatch> batches = {};
  absl::Status failure = {};

  mvcc::Timestamp resolved() const {
    return batches.empty() ? request.after : batches.back().resolved;
  }

  bool is_complete() const { return !batches.empty() && batches.back().is_last; }

  uint64_t changes() const;
};

// The rows of a mirror or a scan, which must be those of the snapshot at `at`.
struct SeenRows {
  client::KeyRange range = {};
  mvcc::Timestamp at = {};
  std::vector<std::pair<std::string, mvcc::Timestamp>> versions = {};  // In key order.
};

class WatchHistory {
 public:
  struct Attempt {
    std::vector<client::Mutation> changes = {};  // Puts and deletes, in key order.
    mvcc::Timestamp commit = {};                 // 0 unless it is known to be committed.
  };

  // From now on, looks for the records of attempts without an outcome, before GC can delete them.
  void SearchOutcomes(Cluster& cluster);

  // Call before a write is sent. It needs at least one put or delete.
  void Begin(mvcc::Timestamp start, std::vector<client::Mutation> mutations);

  // Call if the outcome is known. `commit` is 0 if nothing was written.
  void End(mvcc::Timestamp start, mvcc::Timestamp commit);

  // Commits and records a transaction. `done` gets 0 unless it is known to be committed.
  void Commit(client::Client& client, client::CommitRequest request,
              std::function<void(mvcc::Timestamp commit)> done);

  Stream& NewStream(client::WatchRequest request) {
    return streams_.emplace_back(Stream{.request = std::move(request)});
  }

  void Add(SeenRows rows) { seen_.push_back(std::move(rows)); }

  const std::deque<Stream>& streams() const { return streams_; }

  uint64_t snapshots() const { return seen_.size(); }

  // Returns the first difference from the committed history, or "".
  std::string FindViolation() const;

 private:
  void SearchIn(DB& db);

  std::map<mvcc::Timestamp, Attempt> attempts_;  // By start.
  std::set<mvcc::Timestamp> open_;
  std::deque<Stream> streams_;
  std::vector<SeenRows> seen_;
  absl::Status refusal_;
};

}  // namespace nokv::simulation
