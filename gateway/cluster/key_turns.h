// Lets the transactions of one gateway that use the same keys run one after the other.
//
// A transaction, or a command that reads and changes one key, gets a *turn* before it writes.
// During the turn, no other turn has any of its keys. Otherwise all transactions but one would
// conflict, and each would lock keys that the others need. Turns only save time: the stores detect
// conflicts, also with transactions of other gateways.
//
// Thread-safety: none.
#pragma once

#include <absl/functional/function_ref.h>

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <unordered_map>
#include <unordered_set>
#include <vector>

namespace nokv::cluster {

class KeyTurns {
 public:
  // True if nobody has a turn with one of the keys.
  bool AreFree(const std::vector<std::string>& keys) const;

  // Requests a turn for `owner`. Returns true if it begins now. Otherwise a later End() returns the
  // owner when its turn begins.
  bool Take(uint64_t owner, std::vector<std::string> keys);

  // Lets up to `owners_max` waiting owners share the turn of `owner`. They must need at least one
  // of its keys, and no keys of other turns. Returns them in order of arrival. End() will not
  // return them.
  std::vector<uint64_t> Join(uint64_t owner, size_t owners_max,
                             absl::FunctionRef<bool(uint64_t owner)> may_join);

  // The keys of a turn that has begun.
  const std::vector<std::string>& KeysOf(uint64_t owner) const { return keys_of_.at(owner); }

  // Withdraws the request of an owner whose turn has not begun.
  void Withdraw(uint64_t owner);

  // Ends the owner's turn. Returns the owners whose turns begin now, in order of arrival.
  std::vector<uint64_t> End(uint64_t owner);

 private:
  struct Waiter {
    uint64_t owner;
    std::vector<std::string> keys;
  };

  void Begin(uint64_t owner, std::vector<std::string> keys);

  std::unordered_set<std::string> taken_;
  std::unordered_map<uint64_t, std::vector<std::string>> keys_of_;  // By owner.
  std::deque<Waiter> waiting_;
};

}  // namespace nokv::cluster
