// The interface through which background jobs (flush, compaction, collection and repair) use
// the database.
//
// Thread-safety: the functions of JobHost are safe.
#pragma once

#include "engine/base/clock.h"
#include "engine/db/files/cache_bypass.h"
#include "engine/db/files/damage_list.h"
#include "engine/db/files/disk_space.h"
#include "engine/db/files/live_files.h"
#include "engine/db/state/counters.h"
#include "engine/db/state/current_state.h"
#include "engine/db/state/read_state.h"
#include "engine/groups.h"
#include "engine/log/writer.h"
#include "engine/lsm/compaction_job.h"
#include "engine/lsm/version_edit.h"
#include "engine/options.h"
#include "engine/vfs/file_system.h"

#include <cstdint>
#include <memory>
#include <span>
#include <vector>

namespace nokv {

// Values of a segment that a job copies to another file. Garbage collection keeps their segment and
// their ordinals, and sorting gives them new ones.
struct MovedValues {
  uint32_t segment = 0;
  uint32_t new_segment = segment;
  std::vector<uint32_t> ordinals = {};      // Ascending, unless they are sorted.
  std::vector<uint32_t> new_ordinals = {};  // Empty, unless they are sorted.
  std::vector<uint64_t> hashes = {};        // For each value: PointTable::HashOf() its key.
};

// Implemented by DBImpl. Callers must not hold a lock.
class JobHost {
 public:
  // Makes `edit` durable and visible. `flushed`, if set, is the oldest memtable set, whose content
  // is now in the tables of the edit. If the call fails, the edit is not in the manifest after a
  // shortage (IsShortage()), but may be there after any other error.
  virtual absl::Status Install(const lsm::VersionEdit& edit, const MemtableSet* flushed) = 0;

  // As Install(). After the edit, new files contain the values in `moved`.
  virtual absl::Status InstallMoved(const lsm::VersionEdit& edit,
                                    std::span<const MovedValues> moved) = 0;

  // Queues a background step that removes the files made obsolete by installed edits.
  virtual void PurgeSoon() = 0;

  // Enlarges the point table if it is crowded.
  virtual void MakeRoomForPoints() = 0;

  // Flushes the active memtables although they aren't full, if their deletions slow readers down or
  // keep much space in use.
  virtual void FlushIfUseful() = 0;

  // True while the database is being closed: jobs then stop with a Cancelled error.
  virtual bool IsClosing() const = 0;

  // True if the disk is full or there are few writes. Jobs then do more to free disk space.
  virtual bool WantsSpace() const = 0;

  // True if the disk is full, or if IsUrgent() of throttle.h is true.
  virtual bool IsUrgent() const = 0;

  // Call this for an edit that moves the log boundary from `first` to `boundary`. Adds to `edit`
  // the log segments that must be kept because they contain records of groups. Then syncs the log,
  // so that a power cut can't undo the records on which this choice is based.
  virtual absl::Status HoldForGroups(uint32_t first, uint32_t boundary, lsm::VersionEdit* edit) = 0;

  // Frees the segments that groups no longer need. If there are none, copies the live records of
  // the oldest segment to the end of the log, if that is worthwhile. The segment can then be freed
  // next time. Returns true if there may be more to do.
  virtual absl::StatusOr<bool> ReleaseGroupSegments() = 0;

  // Called when a job has failed, before the next job of the same kind may begin.
  virtual void NoteJobFailure(const absl::Status& status) = 0;

 protected:
  ~JobHost() = default;
};

// Further functions for RepairTask. Callers must not hold a lock.
class RepairHost {
 public:
  // Writes the manifest and CURRENT again, from memory.
  virtual absl::Status ReplaceManifest() = 0;

  // Does one step to make memtables and groups leave a segment. After kDone, only tables and
  // damaged entries of groups still keep it.
  enum class Vacating { kGoesOn, kAwaitsFlush, kDone };
  virtual absl::StatusOr<Vacating> Vacate(uint32_t segment) = 0;

  virtual std::vector<LostEntry> LostEntriesIn(uint32_t segment) = 0;

  // True if newer writes hide this version of a table from all readers.
  virtual bool IsHidden(uint16_t family, std::string_view key, Sequence sequence) = 0;

  // As JobHost::Install(), for an edit that may drop visible versions.
  virtual absl::Status InstallSalvaged(const lsm::VersionEdit& edit) = 0;

 protected:
  ~RepairHost() = default;
};

// The parts of the database that jobs use. All of them outlive the jobs.
struct JobContext {
  JobHost& host;
  RepairHost& repair;
  DamageList& damage;
  const Options& options;
  vfs::FileSystem& files;
  Clock& clock;
  Counters& counters;
  const CacheBypass& bypass;
  CurrentState& state;
  DiskSpace& space;
  LiveFiles& live_files;
  log::Writer& log;
  const Groups& groups;
  uint64_t database_id;
  bool has_groups;
  uint32_t log_version;
};

inline constexpr size_t kEntriesPerStep = 4096;

inline lsm::OutputOptions OutputFor(const JobContext& context, uint16_t family, uint32_t level) {
  lsm::OutputOptions output;
  output.files = &context.files;
  output.directory = context.options.directory;
  output.next_number = [&files = context.live_files] { return files.NextNumber(); };
  output.builder.block_bytes_target = context.options.block_bytes_target;
  output.builder.compress = context.options.compression != Compression::kNone;
  output.table_bytes_target = context.options.table_bytes_target;
  output.column_family = family;
  output.level = level;
  return output;
}

}  // namespace nokv
