// Remembers the keys that the attempts of a transaction have used, and predicts the turn that the
// next attempt needs. The next attempt may use other keys, as in a queue. So the turn also has:
//
// - each scanned range in which a key was written, for writing;
// - after a conflict on a key outside the last turn, the prefix that this key shares with the
//   nearest key of that turn.
//
// If reads don't conflict, they join the turn only after such a conflict, because they would hold
// up unrelated writers.
//
// Thread-safety: none.
#pragma once

#include "percolator/client/commit.h"

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace nokv::client {

class Footprint {
 public:
  explicit Footprint(TurnKeys requested, bool do_reads_conflict = true)
      : keys_(std::move(requested)), needs_reads_(do_reads_conflict) {}

  // Keys beyond the limits are left out, which can only cost another conflict.
  void NoteRead(std::string_view key);
  void NoteScan(const KeyRange& range);
  void NoteWrite(std::string_view key);

  void NoteConflict(const std::string& key);

  const TurnKeys& NextTurn();

 private:
  bool HasRoom(size_t bytes, size_t bytes_max);

  TurnKeys keys_;
  bool needs_reads_;
  size_t bytes_ = 0;  // Approximate memory of `keys_`.
  std::vector<KeyRange> guesses_;
  bool may_guess_ = true;
  TurnKeys turn_;  // The last one, sorted.
};

}  // namespace nokv::client
