// Finds out which committed entry contains which writes of this leader.
//
// A proposal is identified by index *and* term, because another leader's entry may replace it at
// the same index. When an entry is committed, it is compared with the proposals, oldest first:
//   - The proposal has an older term: it is lost. Terms never fall along a log, so no entry of the
//     older term can be committed at or after this entry.
//   - The proposal has the same term and index: the entry is this proposal.
//   - Otherwise the outcome of the proposal is still open.
//
// Thread-safety: none. Each region has its own object.
#pragma once

#include "lib/raft/entry.h"
#include "raftstore/store/requests/latches.h"

#include <deque>
#include <optional>
#include <vector>

namespace nokv::store {

struct Proposal {
  raft::Index index = 0;
  raft::Term term = 0;
  std::vector<WriteId> writes;  // One for each command of the entry, in order.
};

class Proposals {
 public:
  // Adds a proposal. It must be later than all earlier ones, by term and then by index.
  void Add(Proposal proposal);

  // Call when the entry at `index` and `term` is committed. If this peer proposed it, returns the
  // proposal. Moves proposals that can never be committed to `lost`.
  std::optional<Proposal> Resolve(raft::Index index, raft::Term term, std::vector<Proposal>& lost);

  bool empty() const { return waiting_.empty(); }

  const std::deque<Proposal>& waiting() const { return waiting_; }

 private:
  std::deque<Proposal> waiting_;
};

}  // namespace nokv::store
