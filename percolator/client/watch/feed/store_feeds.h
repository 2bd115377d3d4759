// Finds the stores that lead the keys of one watch, keeps a call waiting at each, and passes their
// pages to a merger.
//
// Thread-safety: none; used only under the client's lock (gate.h).
#pragma once

#include "percolator/client/backoff.h"
#include "percolator/client/calls/core.h"
#include "percolator/client/watch/feed/change_merger.h"

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

namespace nokv::client {

class StoreFeeds : public std::enable_shared_from_this<StoreFeeds> {
 public:
  // `request` must outlive this object. `on_news` runs when the merger may have advanced, when
  // Ask() has work, or with a final failure. It never runs inside a function of this class.
  StoreFeeds(Core& core, const WatchRequest& request,
             std::function<void(const absl::Status&)> on_news);

  // Sends the calls that are due. If `is_stalled`, it also looks for a new leader of the slowest
  // keys, because the old one may hang.
  void Ask(bool is_stalled);

  // Says why the slowest keys don't advance.
  std::string Obstacle() const;

  ChangeMerger& merger() { return merger_; }

 private:
  struct Feed {
    uint64_t coverage = 0;  // See ChangesPage.
    uint64_t call = 0;      // The number of the waiting call, or 0.
    bool has_goal = false;  // That call has a `reach_ts`.
    bool is_pausing = false;
    Backoff backoff = {};
    std::string obstacle = {};
  };

  struct Call {
    uint64_t store = 0;
    uint64_t number = 0;
    ChangePosition after = {};
    bool only_checks = false;  // Only the coverage counts, because no more changes are wanted.
  };

  void Search(const std::string& key);
  bool AddStoresOf(const std::string& key);
  void AskStore(uint64_t store, Feed& feed);
  absl::Status Take(const Call& call, absl::StatusOr<kv::v1::ChangesResponse> response);
  void Pause(uint64_t store, absl::Duration delay);

  Core& core_;
  const WatchRequest& request_;
  const std::function<void(const absl::Status&)> on_news_;
  uint64_t version_due_nanos_;
  kv::v1::ChangesRequest common_;  // The fields that all calls have.
  ChangeMerger merger_;
  std::map<uint64_t, Feed> feeds_;  // By store ID.
  uint64_t calls_ = 0;
  std::optional<std::string> searched_key_;
  absl::Duration search_period_;
  uint64_t next_search_nanos_ = 0;  // For the same key.
  bool is_loading_route_ = false;
};

}  // namespace nokv::client
