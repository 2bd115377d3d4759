// Flushes the oldest memtable set: writes it to tables of level 0 and installs them with one edit
// for all column families. A table that absorbs all others of its family goes to the bottom level.
//
// Log records are made durable before the tables that refer to them. Readers don't see the new
// tables until the edit is installed.
//
// Thread-safety: none. Only one step of the task runs at a time.
#pragma once

#include "engine/db/jobs/background_job.h"

#include <cstdint>
#include <memory>
#include <set>
#include <vector>

namespace nokv {

class FlushTask {
 public:
  explicit FlushTask(const JobContext& context) : context_(context) {}

  bool has_begun() const { return memtables_ != nullptr; }

  // Begins to flush the oldest memtable set. Requires that a set waits for a flush.
  absl::Status Begin();

  // Call after Begin(). Does a limited part of the work, and returns true once the edit is
  // installed. After a failure the new tables are removed, unless the manifest may refer to them.
  absl::StatusOr<bool> Step();

  // After Begin(): true if the flush writes so many small tables that compactions, which merge one
  // column family at a time, would fall behind.
  bool WantsToAbsorb() const;

  // Makes each small new table replace the small tables of its family. Call it before the first
  // step. No other job may change tables until the flush has ended.
  void Absorb() { absorbs_ = true; }

 private:
  bool IsSmall(uint16_t family) const;
  // Takes all of `tables` if they are small together, and otherwise the newest ones of level 0.
  lsm::TableList TakeSmallTables(uint16_t family, lsm::Family& tables);
  void StartFamily(uint16_t family);
  void FinishFamily();
  absl::Status Install();
  // Adds the segments that the new tables refer to to `edit->segments`. Returns the segments that
  // neither tables nor groups need.
  std::vector<uint32_t> DivideSegments(lsm::VersionEdit* edit) const;
  void AddOlderSegments(const std::set<uint32_t>& referenced, lsm::VersionEdit* edit) const;
  void Discard();

  const JobContext context_;
  std::shared_ptr<MemtableSet> memtables_;
  uint32_t boundary_ = 0;  // The first segment after the memtable set.
  std::vector<Sequence> snapshots_;
  Sequence oldest_transaction_ = 0;
  std::vector<uint16_t> families_;
  size_t next_family_ = 0;
  std::unique_ptr<lsm::CompactionJob> job_;  // Writes the tables of families_[next_family_].
  bool absorbs_ = false;
  std::vector<lsm::DeletedTable> absorbed_;
  std::vector<lsm::NewTable> tables_;
  lsm::VersionEdit held_;              // Contains the segments that must be kept for groups.
  double family_replaced_share_ = 0;   // Share of the keys of `job_` that replace older entries.
  uint64_t family_deleted_bytes_ = 0;  // See lsm::TableFile::deleted_value_bytes.
  size_t keys_ = 0;                    // Keys in the memtables written so far.
  double replaced_keys_ = 0;           // Estimate of how many of them replace older entries.
};

}  // namespace nokv
