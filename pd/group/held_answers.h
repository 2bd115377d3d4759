// Answers of a leader that may not be sent yet.
//
// An answer waits for two things. A majority must confirm that the member still led after the call
// began, by a read index. And the log entry on which the answer depends must be
// committed. The `Router` limits the number of calls, and so that of their answers.
//
// Thread-safety: none.
#pragma once

#include "engine/base/status.h"
#include "lib/raft/entry.h"

#include <cstdint>
#include <functional>
#include <map>
#include <utility>
#include <vector>

namespace nokv::pd {

// Gets OK if the answer may be sent, and Cancelled if the term has ended.
using Release = std::function<void(const absl::Status&)>;

class HeldAnswers {
 public:
  // Holds an answer whose leader is confirmed.
  void Hold(raft::Index index, Release release) { confirmed_.emplace(index, std::move(release)); }

  // Returns the context for Raft::ReadIndex().
  uint64_t HoldUntilConfirmed(raft::Index index, Release release) {
    unconfirmed_.try_emplace(++last_context_, index, std::move(release));
    return last_context_;
  }

  void Confirm(uint64_t context) {
    auto node = unconfirmed_.extract(context);
    if (!node.empty()) Hold(node.mapped().first, std::move(node.mapped().second));
  }

  void TakeCommitted(raft::Index committed, std::vector<Release>& out) {
    while (!confirmed_.empty() && confirmed_.begin()->first <= committed) {
      out.push_back(std::move(confirmed_.extract(confirmed_.begin()).mapped()));
    }
  }

  void TakeAll(std::vector<Release>& out) {
    while (!unconfirmed_.empty()) Confirm(unconfirmed_.begin()->first);
    TakeCommitted(raft::kCountMax, out);
  }

 private:
  uint64_t last_context_ = 0;
  std::map<uint64_t, std::pair<raft::Index, Release>> unconfirmed_;
  std::multimap<raft::Index, Release> confirmed_;
};

}  // namespace nokv::pd
