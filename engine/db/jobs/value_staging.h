// Lets the sorter get its values with large reads, if much more of them wait than fit into memory.
//
// The values of a table are scattered over the whole log, so the sorter needs a read for each, and
// a disk does few reads in a second. *Staging* reads the log once, in order, and copies the records
// of all waiting tables to temporary files, grouped by ranges of keys (staging_files.h).
//
// The copies only save time. The sorter checks them, and reads from the log whatever is missing or
// damaged. So after any failure, staging just ends.
//
// Thread-safety: none. Only the running compaction uses it.
#pragma once

#include "engine/db/jobs/background_job.h"
#include "engine/db/jobs/staging_files.h"
#include "engine/db/jobs/staging_plan.h"
#include "engine/lsm/compaction_picker.h"
#include "engine/vfs/direct_reads.h"

#include <algorithm>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace nokv {

class ValueStaging {
 public:
  // One step stages this many bytes, or sorts this many staged bytes.
  static constexpr uint64_t kBytesPerStep = 4 << 20;

  explicit ValueStaging(const JobContext& context)
      : context_(context), limits_(StagingLimits::For(context.options.memory_bytes)) {}

  ~ValueStaging() { End(); }

  // Call this with the compaction that is due, if any. Begins or ends staging. Returns true if
  // Step() should be called first.
  bool ComesBefore(const std::optional<lsm::Compaction>& due, const lsm::Version& version);

  // Does a bounded part of the work. Returns true if there is more.
  bool Step();

  // Removes the files and frees the memory.
  void End();

  bool is_ready() const { return is_ready_; }

  bool Has(const table::ValueHandle& handle) const;

  // Returns the unchecked record, valid until the next call, or nothing. Call it in key order.
  std::string_view Take(const table::ValueHandle& handle);

  // Call this for each value that is sorted, staged or not.
  void NoteSorted(const table::ValueHandle& handle) {
    owed_bytes_ -= std::min<uint64_t>(owed_bytes_, handle.record_bytes);
  }

 private:
  // Records of one segment that are being read.
  struct Batch {
    std::deque<std::pair<table::ValueHandle, std::string>> records;
    std::optional<vfs::DirectReads> reads;
  };

  bool HasFreeBytes(uint64_t bytes) const;
  bool MayBegin(const lsm::Version& version) const;
  bool MayGoOn(const lsm::Version& version) const;
  void Begin(uint16_t column_family, const lsm::Version& version);
  absl::Status StepPlan();
  absl::Status StepCopies();
  void StartNext(const lsm::Version& version, Batch& batch);
  absl::Status Copy(Batch& batch);
  // Takes this much of the memory budget from the block cache.
  void Charge(uint64_t bytes);

  const JobContext context_;
  const StagingLimits limits_;
  std::optional<StagingPlan> plan_;
  std::optional<StagingFiles> files_;  // Made when the plan is complete.
  bool is_ready_ = false;              // All records are in the files.
  uint16_t column_family_ = 0;
  std::string last_key_;
  size_t done_segments_ = 0;
  uint32_t next_ordinal_ = 0;  // In the next segment.
  uint64_t charged_bytes_ = 0;
  // Staging may end before its copies are used. To limit the bytes that are written in vain, it
  // begins again only after this many more bytes were sorted.
  uint64_t owed_bytes_ = 0;
};

}  // namespace nokv
