#include "raftstore/store/peer/witnesses.h"

#include <algorithm>
#include <optional>
#include <utility>

namespace nokv::store {

void Witnesses::NoteReply(const Member& member) {
  const auto known = std::find_if(members_.begin(), members_.end(),
                                  [&](const Member& other) { return other.store == member.store; });
  (known == members_.end() ? members_.emplace_back() : *known) = member;
}

Witnesses::List Witnesses::Ask(PeerCore& core) const {
  const raft::Raft& raft = *core.raft;
  const raft::Configuration& configuration = raft.configuration();
  // Before an entry of its own term, a leader may not know all committed entries.
  if (!raft.may_evaluate() || raft.has_lease()) return {};
  if (configuration.is_joint() || !configuration.IsVoter(raft.id())) return {};
  ReadIndexBatcher& read_index_batcher = core.shared.read_index_batcher;
  absl::InlinedVector<std::pair<uint64_t, StoreId>, 4> by_delay;
  for (const Member& member : members_) {
    const std::optional<uint64_t> delay = read_index_batcher.DelayOf(member.store, member.mark);
    if (!delay.has_value() || !configuration.IsVoter(member.id)) continue;
    if (core.shared.ticks - member.heard_tick > core.shared.options.election_ticks) continue;
    by_delay.emplace_back(*delay, member.store);
  }
  const size_t needed = configuration.voters.size() / 2;
  if (by_delay.size() < needed) return {};
  std::sort(by_delay.begin(), by_delay.end());
  List asked;
  for (size_t i = 0; i < needed; ++i) {
    asked.push_back(read_index_batcher.Ask(by_delay[i].second, core.region.id));
  }
  return asked;
}

ReadIndexBatcher::Verdict Witnesses::Judge(const PeerCore& core, const List& asked) {
  using Verdict = ReadIndexBatcher::Verdict;
  Verdict all = Verdict::kConfirmed;
  for (const ReadIndexBatcher::Witness& witness : asked) {
    const Verdict verdict = core.shared.read_index_batcher.Judge(witness);
    if (verdict == Verdict::kFailed) return verdict;
    if (verdict == Verdict::kOpen) all = verdict;
  }
  return all;
}

}  // namespace nokv::store
