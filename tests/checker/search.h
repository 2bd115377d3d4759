// Searches for a valid order of one key's operations.
//
// Thread-safety: none.
#pragma once

#include "tests/checker/history.h"
#include "tests/checker/model.h"
#include "tests/checker/seen_set.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <vector>

namespace nokv::checker {

class Search {
 public:
  enum class Result : uint8_t { kFound, kNone, kLimit };

  // Called regularly with the bytes in use. False ends the search.
  using MayGoOn = std::function<bool(size_t memory_bytes)>;

  // `operations` are those of one key, sorted by call. `actions` are the same operations, compiled
  // for the model.
  Search(const History& operations, const std::vector<Action>& actions, const Model& model,
         MayGoOn may_go_on);

  Result Run() { return Run(kNone); }

  uint64_t steps() const { return steps_; }

  // After kNone: the operation whose end no order can pass.
  size_t stuck() const { return events_[furthest_].operation; }

  // After kNone: a valid order that gets as far as possible. Searches again, up to the end of
  // operation stuck().
  std::vector<size_t> LongestOrder();

 private:
  // Calls and ends are numbered from 1 in order of time. 0 is both ends of the linked list.
  struct Event {
    size_t operation = 0;
    bool is_end = false;
    uint32_t next = 0;
    uint32_t previous = 0;
  };

  // An operation that has a place in the order, and the state before this operation.
  struct Taken {
    size_t operation;
    uint64_t state_before;
    bool is_forced;  // Nothing else needs to be tried in its place.
    bool unseen_before;
    Time latest_call_before;
  };

  // The next choice to try in one configuration: first the known operations of the list, from
  // `event` on, then those of unknown outcome, from unknowns_[unknown] on.
  struct Choice {
    uint32_t event = 0;
    size_t unknown = 0;
    bool is_known = true;
  };

  static constexpr uint32_t kNone = 0;

  Result Run(uint32_t stop_at);
  void Restart();
  void SortEvents();

  void Unlink(uint32_t event);
  void Relink(uint32_t event);

  void Take(size_t operation, uint64_t next_state, bool is_forced);
  void Untake();

  // Whether unknowns_[u] may still get a place.
  bool IsOpen(size_t u) const;

  // Whether a place for this operation would be too late for an open one of unknown outcome.
  bool ClosesUnknown(size_t operation) const;

  // Places all observations that fit, then returns the first choice.
  Choice Enter();

  // Goes back to the last step that had a choice; false if there is none.
  bool GoBack(Choice* choice);

  // Places the operation if it fits. True if that gives a new configuration.
  bool Try(size_t operation);

  // The next operation to try; false if the configuration has no more.
  bool NextCandidate(Choice* choice, size_t* operation) const;

  bool Remember();

  const History& operations_;
  const std::vector<Action>& actions_;
  const Model& model_;
  const MayGoOn may_go_on_;

  std::vector<Event> events_;
  std::vector<uint32_t> call_event_;  // Indexed by operation.
  std::vector<uint32_t> end_event_;   // By operation; 0: unknown outcome.
  std::vector<size_t> bit_;       // For each operation: its number among the known or the unknown.
  std::vector<size_t> unknowns_;  // Operations of unknown outcome, by call.
  std::vector<size_t> twin_;      // For each unknown: an earlier identical one, or itself.

  uint64_t state_ = 0;
  // The last step was an operation of unknown outcome, and nothing has seen its effect yet.
  bool has_unseen_ = false;
  Time latest_call_ = 0;  // Of the operations that have a place.
  size_t known_left_ = 0;
  std::vector<Taken> taken_;
  std::vector<uint64_t> known_bits_;
  std::vector<uint64_t> unknown_bits_;
  size_t first_word_ = 0;  // All bits in the words before it are set.
  size_t end_word_ = 0;    // All bits in this word and later ones are 0.

  SeenSet seen_;
  std::vector<uint64_t> buffer_;
  uint64_t steps_ = 0;
  uint32_t furthest_ = 0;  // The latest end event that an order could not pass.
};

}  // namespace nokv::checker
