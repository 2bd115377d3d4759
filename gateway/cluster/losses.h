// The conflicts of a client's next commands, and the turn that they need because of them:
//
// 1. After a conflict on one of their own keys, or after any two, they need a turn on all keys that
//    they have used in any attempt.
// 2. If they have lost three times, and the last time on yet another key, they need a turn on the
//    whole databases of their keys. Only commands that choose their keys as they run get so far.
// 3. If they have listed keys, and lost on a key that they have not used, they need a turn on the
//    listed databases.
//
// Thread-safety: none.
#pragma once

#include "gateway/backend/key_encoding.h"
#include "percolator/client/client.h"

#include <algorithm>
#include <bitset>
#include <iterator>
#include <string>
#include <utility>
#include <vector>

namespace nokv::cluster {

inline void SortUnique(std::vector<std::string>& keys) {
  std::ranges::sort(keys);
  keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
}

using Databases = std::bitset<backend::kAllDatabases>;

struct Loss {
  std::vector<std::string> used_keys = {};
  std::string key = {};     // The key with the conflict. Empty if it is not known.
  bool is_shared = false;   // The conflict may be that of another client.
  Databases unlocked = {};  // Those in which the commands have read without locks.
};

class Losses {
 public:
  int count() const { return count_; }

  bool needs_turn() const { return needs_turn_; }

  void Note(Loss loss) {
    ++count_;
    const bool was_known = std::ranges::binary_search(keys_, loss.key);
    if (keys_.size() > client::kTransactionKeysMax) keys_.clear();
    std::ranges::move(loss.used_keys, std::back_inserter(keys_));
    SortUnique(keys_);
    const bool is_own = std::ranges::binary_search(keys_, loss.key);
    needs_turn_ = is_own || !loss.is_shared || count_ >= client::kLossesBeforeTurn;
    if (!is_own) databases_ |= loss.unlocked;
    needs_databases_ |= count_ > client::kLossesBeforeTurn && is_own && !was_known;
  }

  void AddTo(client::TurnKeys& turn) const {
    Databases whole = databases_;
    for (const std::string& key : keys_) {
      const auto database = static_cast<size_t>(backend::DatabaseOf(key));
      if (needs_databases_) whole.set(database);
      if (!whole[database]) turn.write_keys.push_back(key);
    }
    for (int database = 0; database < backend::kAllDatabases; ++database) {
      if (!whole[static_cast<size_t>(database)]) continue;
      turn.write_ranges.push_back({.start = backend::SpaceStart(backend::kObjectSpace, database),
                                   .end = backend::SpaceEnd(backend::kObjectSpace, database)});
    }
  }

 private:
  int count_ = 0;
  bool needs_turn_ = false;
  bool needs_databases_ = false;
  Databases databases_;
  std::vector<std::string> keys_;  // Sorted.
};

}  // namespace nokv::cluster
