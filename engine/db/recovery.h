// Reads a database from its directory, in the state in which the last process left it.
//
// 1. Refuse a directory that isn't a NoKV database, without changing it. Take the lock. Create the
//    database if there is none.
// 2. Fold the manifest into a version and open every file that it names.
// 3. Replay the log from the version's boundary into memtables.
// 4. Remove the segments after the recovered end of the log, highest first, and make that durable.
//    Only then seal the recovered segments, so that a second crash can't bring the rest back.
// 5. Unless the log was closed, write again what a failed sync may have missed.
// 6. Remove files that nothing refers to.
//
// Recover() does steps 1 to 3, which don't change an existing database. EndRecovery() does the
// rest, unless the database is read-only.
//
// Thread-safety: none; nobody else uses the database yet.
#pragma once

#include "engine/base/status.h"
#include "engine/db.h"
#include "engine/db/files/live_files.h"
#include "engine/db/state/current_manifest.h"
#include "engine/db/state/read_state.h"
#include "engine/log/replay.h"
#include "engine/log/segment.h"
#include "engine/lsm/version.h"
#include "engine/options.h"
#include "engine/vfs/file_system.h"

#include <cstdint>
#include <memory>
#include <vector>

namespace nokv {

class GroupsImpl;

// The result of recovery, which the database takes over. Members are destroyed in reverse order:
// tables need the block cache in `live_files`, and all files need the lock.
struct RecoveredState {
  std::unique_ptr<vfs::DirectoryLock> lock;
  std::unique_ptr<LiveFiles> live_files;
  std::vector<absl::Status> damaged_tables;
  std::unique_ptr<CurrentManifest> manifest;  // Not started.
  uint64_t database_id = 0;
  bool has_groups = false;
  std::shared_ptr<const lsm::Version> version;
  std::vector<std::shared_ptr<MemtableSet>> memtable_sets;  // Newest first; at least one.
  Sequence last_sequence = 0;

  log::ReplayResult replay;

  // For writing, set by EndRecovery(). The log continues with the segment `next_segment`. Its first
  // sync must cover `unsynced`, the replayed segments.
  uint32_t next_segment = 0;
  std::vector<std::shared_ptr<log::Segment>> unsynced;

  // Adds the next segment of the log to `files` and to the newest memtable set, or to a new one if
  // that is full.
  void AddSegment(const std::shared_ptr<log::Segment>& segment, const Options& options,
                  LiveFiles& files);
};

// Also fills `groups`, and all of `report` but the time and the removed files.
absl::StatusOr<RecoveredState> Recover(const Options& options, vfs::FileSystem& files,
                                       GroupsImpl& groups, RecoveryReport* report);

absl::Status EndRecovery(const Options& options, vfs::FileSystem& files, RecoveredState& state,
                         RecoveryReport* report);

}  // namespace nokv
