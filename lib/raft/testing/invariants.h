// The safety properties of Raft, checked after every step of a test cluster. Records only the first
// violation.
//
//   election safety        at most one leader in a term
//   one vote               a peer votes for one candidate in a term, even across crashes
//   leader append-only     a leader neither changes nor removes an entry of its log
//   log matching           entries with equal index and term are equal, and so are earlier entries
//   leader completeness    a leader has every entry that was committed in an earlier term
//   state machine safety   all peers apply the same entry at the same index, in order
//   durability             a committed entry is on the disks of a quorum
//   one change at a time   a leader proposes a change only after it has applied the previous one
//   monotony               terms and commit indexes of a peer never decrease while it runs
//
// Thread-safety: none.
#pragma once

#include "lib/raft/testing/node.h"

#include <absl/container/inlined_vector.h>

#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace nokv::raft::testing {

class Invariants {
 public:
  // Returns the disk of a peer, running or not; null if the peer is not in the cluster.
  using DiskOf = std::function<const MemoryDisk*(PeerId)>;

  explicit Invariants(DiskOf disk_of) : disk_of_(std::move(disk_of)) {}

  // Call this after each input to `node` and the following Drain(), with the effects of both.
  void AfterStep(const Node& node, const Effects& effects);

  // Call this after the node has restarted from its disk.
  void AfterRestart(const Node& node);

  // Describes the first violation; empty if there is none.
  const std::string& violation() const { return violation_; }

  // Tests use these counts to check that elections and commits happened.
  uint64_t elections() const { return leaders_.size(); }

  Index committed() const { return committed_.size() - 1; }

 private:
  struct Known {  // An entry that some peer's log contains.
    Term term = 0;
    Term previous_term = 0;
    uint64_t digest = 0;
  };

  struct Committed {
    Term term = 0;
    uint64_t digest = 0;
    Term in_term = 0;  // The lowest term of a peer that knew about the commit.
  };

  struct Seen {  // The state of a peer after its last step.
    Term term = 0;
    Role role = Role::kFollower;
    Index commit = 0;
    Index applied = 0;
    Index first = 1;                    // Index of the first entry in `terms`.
    std::vector<Term> terms;            // The terms of its log entries.
    std::vector<Index> config_changes;  // Indexes of the configuration changes in its log.
  };

  void Violate(std::string text);
  void CheckRole(const Node& node, const Seen& seen);
  void CheckLog(const Node& node, Seen& seen);
  void CheckEntry(const Node& node, const Entry& entry, Term previous_term, Seen& seen);
  void CheckCommit(const Node& node, const Effects& effects, const Seen& seen);
  void CheckApplied(const Node& node, const Effects& effects, Seen& seen);
  bool IsDurable(Index index, Term term, const std::vector<PeerId>& voters) const;

  DiskOf disk_of_;
  std::string violation_;
  std::map<Term, PeerId> leaders_;
  std::map<std::pair<PeerId, Term>, PeerId> votes_;
  std::vector<absl::InlinedVector<Known, 2>> known_;                                // By index.
  std::vector<Committed> committed_ = std::vector<Committed>(kBootstrapIndex + 1);  // By index.
  std::map<PeerId, Seen> seen_;
};

}  // namespace nokv::raft::testing
