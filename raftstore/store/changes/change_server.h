// Serves KvChanges. README.md has the design, and kv.proto the contract.
//
// A call waits in its watcher. Each event that may concern it only puts the watcher into a queue,
// and Advance() then decides from the present state. So a needless event costs only time.
//
// Thread-safety: used only by the loop. Reader threads answer the calls that they have read.
#pragma once

#include "raftstore/store/changes/backlogs.h"
#include "raftstore/store/changes/page_reader.h"
#include "raftstore/store/changes/recent_commits.h"
#include "raftstore/store/changes/watcher_table.h"
#include "raftstore/store/resolve/resolver.h"

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace nokv::store {

class ChangeServer {
 public:
  ChangeServer(const StoreParts& parts, Resolver& resolver);

  void Serve(std::unique_ptr<Pending> pending);

  // Call after a row of the write family was set in the engine.
  void NoteWritten(Peer& peer, std::string_view key, std::string_view record);

  // Call at the end of each round, with the result of Resolver::Update().
  void Run(bool has_resolver_news);

  // True if another round should follow at once.
  bool has_work() const;

  // Adds a lock that holds watchers back now, unless `report` has an older obstacle. This covers
  // the watches of client libraries, which report to nobody.
  void ReportLock(pd::v1::WatchReport& report) const;

 private:
  using Covered = std::shared_ptr<const WatchedKeys>;

  struct Read {
    ChangesCall call;
    Covered covered;
    PagePlan plan;
    bool has_failed = false;
  };

  // The highest values among the covered regions of a watcher.
  struct Limits {
    uint64_t gc_limit_ts = 0;
    uint64_t unindexed_ts = 0;
  };

  uint64_t FutureTs() const;
  uint64_t UnindexedTs(const Peer& peer) const;
  Limits LimitsOf(const Watcher& watcher) const;
  Resolution Resolve(const Watcher& watcher, uint64_t wanted_ts);
  bool can_read() const;

  void Advance(uint64_t id);
  void AdvanceHint(Watcher& watcher, const WatchedKeys& covered);
  void AdvancePage(Watcher& watcher, const Covered& covered);
  uint64_t WantedTs(Watcher& watcher) const;
  bool MoveCursor(Watcher& watcher, const Covered& covered, uint64_t resolved_ts);
  bool AddBacklogs(const Watcher& watcher, PagePlan& plan);
  void TakeScanned(uint64_t group, const absl::Status& status);
  void NoteLock(const Resolution& resolution);
  void SubmitReads();
  void TakeBack(Read& read);

  const StoreParts& parts_;
  Shared& shared_;
  Resolver& resolver_;
  RecentCommits recent_;
  Backlogs backlogs_;
  WatcherTable watchers_;
  std::string reference_;    // A buffer.
  uint64_t present_ts_ = 0;  // The newest commit that was not far in the future.
  uint64_t large_ts_ = 0;    // The newest commit whose value is not in its write record.
  uint64_t last_call_ = 0;
  uint64_t sweep_nanos_ = 0;    // When the next sweep is due.
  uint64_t swept_version_ = 0;  // The resolver's coverage at the last sweep.

  // The lock that made calls overdue, and when it did so first and last.
  Resolution held_;
  uint64_t held_since_nanos_ = 0;
  uint64_t held_nanos_ = 0;

  WatcherQueue due_;
  // Watchers that wait for the resolver, a reader thread, room for a scan, or their group's scan.
  WatcherQueue resolving_;
  WatcherQueue unread_;
  WatcherQueue unscanned_;
  std::map<uint64_t, WatcherQueue> scanning_;

  std::vector<Read> reads_;  // The batch of this round.
  size_t running_batches_ = 0;
};

}  // namespace nokv::store
