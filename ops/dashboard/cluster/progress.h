// Follows repairs, the balance and new stores from one overview to the next, also across changes
// of PD's leader.
//
// Thread-safety: none.
#pragma once

#include "proto/pd.pb.h"

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string_view>
#include <utility>

namespace nokv::dashboard {

// A new leader needs some seconds to hear all stores and gateways. Until then, things that its
// status lacks may still exist.
inline constexpr uint64_t kYoungLeaderMs = 10'000;

struct Work {
  uint64_t splits = 0;
  uint64_t merges = 0;
  uint64_t moves = 0;
  uint64_t moved_bytes = 0;
  uint64_t repairs = 0;  // Replicas that were replaced.

  Work& operator+=(const Work& other);
};

class Progress {
 public:
  // `now_ms` is monotonic.
  void Observe(uint64_t now_ms, const pd::v1::OverviewResponse& overview);

  // The work between the last two overviews.
  const Work& latest() const { return latest_; }

  Work WithinHour(uint64_t now_ms) const;

  // After a repair or a balancing has ended, its count stays until the next one begins.
  bool is_repairing() const { return is_repairing_; }

  uint64_t replicas_done() const { return replicas_done_; }

  bool is_balancing() const { return is_balancing_; }

  uint64_t bytes_done() const { return bytes_done_; }

  // Returns the `state` of docs/reference/http-api.md for a store of the last overview.
  std::string_view StateOf(uint64_t store_id) const;

 private:
  struct Store {
    std::string_view state = "unknown";
    bool is_new = false;
    uint64_t seen_ms = 0;                    // When it first appeared.
    std::optional<uint64_t> filled_ms = {};  // When it last got replicas, or was about to.
  };

  void CountWork(uint64_t now_ms, const pd::v1::OverviewResponse& overview);
  void FollowRepair(const pd::v1::OverviewResponse& overview);
  void FollowBalance(uint64_t now_ms, const pd::v1::StatusResponse& status);
  void FollowStores(uint64_t now_ms, const pd::v1::OverviewResponse& overview);

  std::optional<uint64_t> observed_ms_;
  uint64_t pd_process_ = 0;
  Work totals_;  // The counts of `pd_process_`.
  Work latest_;
  std::deque<std::pair<uint64_t, Work>> minutes_;  // The work of each of the last 60 minutes.
  bool is_repairing_ = false;
  uint64_t replicas_done_ = 0;
  bool is_balancing_ = false;
  uint64_t moved_ms_ = 0;  // When a move was last seen.
  uint64_t bytes_done_ = 0;
  std::map<uint64_t, Store> stores_;
};

}  // namespace nokv::dashboard
