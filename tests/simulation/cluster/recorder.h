// Records the operations of all clients of a world. The checker gets this history in the end.
//
// Thread-safety: none; a world has one thread.
#pragma once

#include "tests/checker/history.h"
#include "tests/simulation/event_queue.h"

#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

namespace nokv::simulation {

class Recorder {
 public:
  using Id = size_t;

  explicit Recorder(EventQueue& queue) : queue_(queue) {}

  // The operation begins now.
  Id Begin(checker::Operation operation);

  // For setting the results, before End().
  checker::Operation& At(Id id) { return records_[id].operation; }

  // The operation ends now, with these results.
  void End(Id id);

  // The outcome is unknown.
  void Forget(Id id) { Settle(id, State::kUnknown); }

  // Like Forget(), but the operation can't happen from now on.
  void ReportUnknown(Id id) {
    At(id).reported = queue_.now_nanos();
    Forget(id);
  }

  // The operation certainly had no effect, and returned nothing.
  void Drop(Id id) { Settle(id, State::kDropped); }

  // All operations that were not dropped. Those that have not ended have an unknown outcome.
  checker::History TakeHistory() const;

  size_t begun() const { return records_.size(); }

  size_t ended() const { return ended_; }

  size_t forgotten() const { return forgotten_; }

  size_t dropped() const { return dropped_; }

  size_t open() const { return begun() - ended_ - forgotten_ - dropped_; }

 private:
  enum class State : uint8_t { kOpen, kEnded, kUnknown, kDropped };

  struct Record {
    checker::Operation operation;
    State state = State::kOpen;
  };

  void Settle(Id id, State state);

  EventQueue& queue_;
  std::vector<Record> records_;
  size_t ended_ = 0;
  size_t forgotten_ = 0;
  size_t dropped_ = 0;
};

}  // namespace nokv::simulation
