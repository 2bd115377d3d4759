// Runs the scans for backlogs on reader threads, and keeps their results while they are used.
// Watchers of the same ranges form a *group*, which shares its backlogs and has one scan at a time.
//
// Thread-safety: used only by the loop.
#pragma once

#include "raftstore/store/changes/backlog.h"
#include "raftstore/store/peer/store_parts.h"

#include <atomic>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <string>

namespace nokv::store {

class Backlogs {
 public:
  static constexpr size_t kScansMax = 4;

  using OnScanned = std::function<void(uint64_t group, const absl::Status& status)>;

  // Removes the files that an earlier process has left.
  Backlogs(const StoreParts& parts, OnScanned on_scanned);

  // Returns a backlog with the next changes of `rows` after the position, or null.
  std::shared_ptr<const Backlog> Find(uint64_t group, const RowRange& rows, std::string_view after);

  bool has_room() const { return scanning_.size() < kScansMax; }

  bool IsScanning(uint64_t group) const { return scanning_.contains(group); }

  // Does nothing without room, or if the group has a scan. The database must now have all changes
  // of `rows` between the positions. Repeat the call while the scan is wanted.
  void Scan(uint64_t group, RowSet rows, const std::string& after, const std::string& through);

  void Drop(uint64_t group);

  // Drops unused backlogs, and the least recently used ones above the limits. Cancels scans that
  // are no longer wanted.
  void Trim();

 private:
  struct Running;

  struct Demand {
    uint64_t wanted_nanos = 0;
    std::shared_ptr<std::atomic<bool>> is_cancelled = std::make_shared<std::atomic<bool>>(false);
  };

  struct Kept {
    uint64_t group = 0;
    uint64_t used_nanos = 0;
    std::shared_ptr<const Backlog> backlog;
  };

  static void Continue(const std::shared_ptr<Running>& running);
  void Keep(uint64_t group, const absl::StatusOr<std::shared_ptr<const Backlog>>& backlog);

  const StoreParts& parts_;
  const OnScanned on_scanned_;
  std::map<uint64_t, Demand> scanning_;  // By group.
  std::list<Kept> kept_;                 // The most recently used one is first.
};

}  // namespace nokv::store
