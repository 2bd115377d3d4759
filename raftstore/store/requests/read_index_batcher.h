// ReadIndex for all regions with one request (a *question*) to another store, without a clock.
//
// A store has a *mark*: a number that changes whenever one of its peers begins a newer term or is
// destroyed, and with each start. Each heartbeat reply names the mark under which its sender was in
// the reply's term. If the store later answers with the same mark, that peer is still in this term,
// so it has voted for no other leader. This is all that a heartbeat would prove.
//
//   kQuestion  `round` numbers the questions of the process in `sent_tick`.
//   kAnswer    Repeats both, and has the mark in `hint_term`, as a heartbeat reply does.
//
// Older programs name no mark, so they get no question.
//
// Invariant: only a question that was sent after a read had arrived confirms this read.
//
// Thread-safety: used only by the loop.
#pragma once

#include "raftstore/transport/envelope.h"

#include <absl/functional/function_ref.h>

#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

namespace nokv::store {

class ReadIndexBatcher {
 public:
  // A store that must answer a question from `number` on with `mark`.
  struct Witness {
    StoreId store = 0;
    uint64_t mark = 0;
    uint64_t number = 0;
  };

  enum class Verdict : uint8_t { kOpen, kConfirmed, kFailed };

  using Post = absl::FunctionRef<void(StoreId to, transport::Envelope signal)>;

  // Call once. `process` is a random number. Marks are odd, so that none is 0.
  void Start(uint64_t process) { mark_ = process_ = process | 1; }

  // --- As a follower's store.

  uint64_t mark() const { return mark_; }

  // Call before anything of a newer term leaves a peer.
  void ChangeMark() { mark_ += 2; }

  transport::Envelope AnswerTo(const transport::Envelope& question) const;

  // --- As a leader's store.

  // Takes the mark of a heartbeat reply, which may be 0.
  void NoteMark(StoreId store, uint64_t mark) { links_[store].mark = mark; }

  // Call when the store's connection has closed. Its next process may be an older program.
  void NoteLost(StoreId store) { NoteMark(store, 0); }

  // Returns the usual time until the store answers. nullopt if its mark is no longer `mark`.
  std::optional<uint64_t> DelayOf(StoreId store, uint64_t mark) const;

  // Makes SendQuestions() ask the store. TakeDue() names the region when there is a verdict.
  Witness Ask(StoreId store, RegionId region);

  // After kFailed, heartbeats of the region must confirm the reads.
  Verdict Judge(const Witness& witness) const;

  void TakeAnswer(StoreId from, const transport::Envelope& answer, uint64_t now_nanos);

  // Call in each round, after its messages. Gives up questions that have waited too long. Returns
  // the regions that must judge their witnesses, possibly several times.
  std::vector<RegionId> TakeDue(uint64_t now_nanos);

  // Returns the number of questions. A store has at most one open question.
  uint64_t SendQuestions(uint64_t now_nanos, Post post);

 private:
  struct Link {
    uint64_t mark = 0;  // The latest that the store has named. 0 while it can't be asked.
    uint64_t delay_nanos = 0;

    uint64_t open = 0;  // The number of the question without an answer, or 0.
    uint64_t asked_nanos = 0;
    std::vector<RegionId> asked = {};    // They wait for the open question.
    std::vector<RegionId> waiting = {};  // They wait for the next one.

    uint64_t answered = 0;
    uint64_t answered_mark = 0;
  };

  void MakeDue(std::vector<RegionId>& regions);

  uint64_t process_ = 0;
  uint64_t mark_ = 0;
  uint64_t questions_ = 0;
  std::map<StoreId, Link> links_;
  std::vector<RegionId> due_;
};

}  // namespace nokv::store
