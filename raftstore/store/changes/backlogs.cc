#include "raftstore/store/changes/backlogs.h"

#include <algorithm>
#include <utility>

namespace nokv::store {
namespace {

constexpr uint64_t kBacklogStepRecords = 16'384;  // Other reads get the thread between steps.
constexpr size_t kBacklogsMax = 128;              // Each may have an open file.
constexpr uint64_t kBacklogUnusedNanos = 30'000'000'000;
constexpr uint64_t kScanUnwantedNanos = 5'000'000'000;

}  // namespace

// Uses nothing of the store, which may be destroyed before the scan ends.
struct Backlogs::Running {
  Executor& executor;
  DB& db;
  Families families;
  std::unique_ptr<nokv::Snapshot> state;
  BacklogScan scan;
  std::shared_ptr<const std::atomic<bool>> is_cancelled;
  std::function<void(const absl::StatusOr<std::shared_ptr<const Backlog>>&, uint64_t records)> done;
};

Backlogs::Backlogs(const StoreParts& parts, OnScanned on_scanned)
    : parts_(parts), on_scanned_(std::move(on_scanned)) {
  vfs::FileSystem* const files = parts.dependencies.files;
  const std::string& directory = parts.dependencies.temporary_directory;
  if (files == nullptr || !files->Exists(directory)) return;
  for (const std::string& name : files->List(directory).value_or(std::vector<std::string>())) {
    files->Remove(vfs::JoinPath(directory, name)).IgnoreError();
  }
}

std::shared_ptr<const Backlog> Backlogs::Find(uint64_t group, const RowRange& rows,
                                              std::string_view after) {
  const auto found = std::find_if(kept_.begin(), kept_.end(), [&](const Kept& kept) {
    return kept.group == group && kept.backlog->after <= after && after < kept.backlog->through &&
           kept.backlog->rows.Contains(rows);
  });
  if (found == kept_.end()) return nullptr;
  found->used_nanos = parts_.shared.now_nanos;
  kept_.splice(kept_.begin(), kept_, found);
  return found->backlog;
}

void Backlogs::Scan(uint64_t group, RowSet rows, const std::string& after,
                    const std::string& through) {
  if (!has_room() && !IsScanning(group)) return;
  Shared& shared = parts_.shared;
  const auto [demand, is_new] = scanning_.try_emplace(group);
  demand->second.wanted_nanos = shared.now_nanos;
  if (!is_new) return;
  const std::string name = fmt::format("backlog-{}", ++shared.statistics.backlog_scans);
  const SpillFile spill{.files = parts_.dependencies.files,
                        .path = vfs::JoinPath(parts_.dependencies.temporary_directory, name),
                        .free_bytes_min = 2 * shared.options.disk_reserve_bytes};
  // The running scans get one half of the memory, and the kept backlogs the other.
  const ReferenceSorter sorter(after, through, shared.options.backlog_bytes_max / 2 / kScansMax);
  const auto done = [this, mailbox = parts_.mailbox, group](const auto& backlog, uint64_t records) {
    mailbox->Post([this, group, backlog, records] {
      parts_.shared.statistics.backlog_records += records;
      Keep(group, backlog);
    });
  };
  Continue(std::make_shared<Running>(Running{.executor = parts_.readers(),
                                             .db = shared.db,
                                             .families = parts_.families,
                                             .state = shared.db.NewSnapshot(),
                                             .scan = BacklogScan(std::move(rows), sorter, spill),
                                             .is_cancelled = demand->second.is_cancelled,
                                             .done = done}));
}

void Backlogs::Continue(const std::shared_ptr<Running>& running) {
  running->executor.Submit(Priority::kHigh, [running] {
    const LockIndex no_locks;
    const EngineSnapshot snapshot(running->db, running->families, no_locks, running->state.get());
    const absl::StatusOr<bool> is_done =
        *running->is_cancelled
            ? UnavailableError("the search of older versions was stopped; try again")
            : running->scan.Step(snapshot, kBacklogStepRecords);
    if (is_done.ok() && !*is_done) return Continue(running);
    absl::StatusOr<std::shared_ptr<const Backlog>> backlog = running->scan.Finish();
    if (!is_done.ok()) backlog = is_done.status();
    running->done(backlog, running->scan.records());
  });
}

void Backlogs::Keep(uint64_t group, const absl::StatusOr<std::shared_ptr<const Backlog>>& backlog) {
  scanning_.erase(group);
  if (backlog.ok()) kept_.push_front({group, parts_.shared.now_nanos, *backlog});
  Trim();
  on_scanned_(group, backlog.status());
}

void Backlogs::Drop(uint64_t group) {
  kept_.remove_if([group](const Kept& kept) { return kept.group == group; });
}

void Backlogs::Trim() {
  for (const auto& [group, demand] : scanning_) {
    // A slow consumer may come back, so its scan goes on unless others need the room.
    const bool is_wanted = parts_.shared.now_nanos - demand.wanted_nanos < kScanUnwantedNanos;
    if (!is_wanted && !has_room()) *demand.is_cancelled = true;
  }
  uint64_t bytes = 0;
  for (const Kept& kept : kept_) bytes += kept.backlog->memory_bytes;
  while (!kept_.empty()) {
    // The results of the latest scans stay in any case, so that each scan yields a page.
    const bool is_full =
        kept_.size() >
        (bytes > parts_.shared.options.backlog_bytes_max / 2 ? kScansMax : kBacklogsMax);
    if (!is_full && parts_.shared.now_nanos - kept_.back().used_nanos < kBacklogUnusedNanos) return;
    bytes -= kept_.back().backlog->memory_bytes;
    // Closing a large file may wait for the disk.
    parts_.readers().Submit(Priority::kHigh, [dropped = std::move(kept_.back().backlog)] {});
    kept_.pop_back();
  }
}

}  // namespace nokv::store
