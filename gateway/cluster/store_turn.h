// A transaction's turn on its keys at the stores (percolator/README.md, "Hot keys"). A turn only
// avoids conflicts, so a transaction that gets none goes on without it.
//
// The thread of the client library keeps the turn, because a command can compute for seconds in one
// piece. The turn ends with the transaction, whose deadline moves only while it makes progress.
//
// Thread-safety: none.
#pragma once

#include "gateway/cluster/context.h"
#include "gateway/cluster/fibers/tasks.h"

#include <absl/functional/function_ref.h>

#include <cstdint>
#include <memory>
#include <string>

namespace nokv::cluster {

class StoreTurn {
 public:
  // The arguments must outlive this object.
  StoreTurn(Context& context, Task& task) : context_(context), task_(task) {}

  ~StoreTurn() { Release(); }

  StoreTurn(const StoreTurn&) = delete;
  StoreTurn& operator=(const StoreTurn&) = delete;

  // Waits for the turn. `write_keys` must be sorted. Gives up after `timeout`, unless a store has
  // answered that a live turn is ahead. From then on it calls `goes_on` at each tick and at the
  // end, and gives up if that returns false.
  void Take(client::TurnKeys keys, absl::Duration timeout, absl::FunctionRef<bool()> goes_on);

  bool is_held() const { return held_ != nullptr; }

  // 0 without a turn.
  uint64_t owner() const;

  bool Covers(const std::string& key) const;

  // Lets the commit keep and end the turn, if there is one.
  void PassTo(client::CommitRequest& request);

 private:
  class Held;

  void Release();

  Context& context_;
  Task& task_;
  std::shared_ptr<Held> held_;
};

}  // namespace nokv::cluster
