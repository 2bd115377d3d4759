#include "engine/db/jobs/value_staging.h"

#include "engine/db/state/stored_value.h"
#include "engine/lsm/value_order.h"

#include <deque>
#include <tuple>
#include <utility>
#include <vector>

namespace nokv {
namespace {

constexpr uint64_t kBytesCopiedTogether = 960 << 10;  // They fit into one queue of direct reads.

}  // namespace

bool ValueStaging::ComesBefore(const std::optional<lsm::Compaction>& due,
                               const lsm::Version& version) {
  if (plan_ && (!due || !MayGoOn(version))) End();
  if (!due || due->sorted_bytes == 0) return false;
  // Tables are sorted in the order of their families and keys.
  const std::string& first_key = due->inputs.front()->summary.smallest_key;
  if (std::tie(column_family_, last_key_) < std::tie(due->column_family, first_key)) End();
  if (!plan_ && MayBegin(version)) Begin(due->column_family, version);
  return plan_ && !is_ready_;
}

bool ValueStaging::HasFreeBytes(uint64_t bytes) const {
  const absl::StatusOr<uint64_t> free = context_.files.FreeBytes(context_.options.directory);
  return free.ok() && *free >= bytes && !context_.space.is_full();
}

bool ValueStaging::MayBegin(const lsm::Version& version) const {
  // Values of a store share their records. Sorting without scans must do with the usual space.
  if (!context_.bypass.is_on() || context_.has_groups) return false;
  if (context_.options.sorted_after_scans == 0 || owed_bytes_ > 0) return false;
  return HasFreeBytes(2 * version.live_value_bytes());
}

bool ValueStaging::MayGoOn(const lsm::Version& version) const {
  return version.family(column_family_) != nullptr && HasFreeBytes(version.live_value_bytes() / 2);
}

void ValueStaging::Begin(uint16_t column_family, const lsm::Version& version) {
  const uint32_t scans = context_.options.sorted_after_scans;
  const lsm::TableList tables =
      TablesToStage(version, *version.family(column_family), scans, limits_);
  if (tables.empty()) return;
  for (const lsm::TableRef& table : tables) lsm::MakeWorthSorting(*table, scans);
  plan_.emplace(tables, limits_);
  column_family_ = column_family;
  last_key_ = tables.back()->summary.largest_key;
  done_segments_ = next_ordinal_ = 0;
  owed_bytes_ = limits_.bucket_bytes;  // So that it isn't tried again at once after a failure.
}

bool ValueStaging::Step() {
  if (!MayGoOn(*context_.state.version()) || !(files_ ? StepCopies() : StepPlan()).ok()) End();
  return plan_ && !is_ready_;
}

absl::Status ValueStaging::StepPlan() {
  ASSIGN_OR_RETURN(const bool is_complete, plan_->Step());
  Charge(plan_->memory_bytes() + 2 * kBytesCopiedTogether +
         StagingFiles::MemoryBytesFor(plan_->buckets(), limits_.bucket_bytes));
  if (is_complete) files_.emplace(context_, plan_->buckets(), limits_.bucket_bytes);
  return absl::OkStatus();
}

// The batches of a step start together, so that they don't each wait behind the reads of scans.
absl::Status ValueStaging::StepCopies() {
  const auto version = context_.state.version();  // Keeps the files open.
  const auto has_more = [this] { return done_segments_ < plan_->segments().size(); };
  std::deque<Batch> batches;
  while (has_more() && batches.size() < kBytesPerStep / kBytesCopiedTogether) {
    StartNext(*version, batches.emplace_back());
  }
  for (; !batches.empty(); batches.pop_front()) RETURN_IF_ERROR(Copy(batches.front()));
  if (has_more()) return absl::OkStatus();
  RETURN_IF_ERROR(files_->FinishWriting());
  is_ready_ = true;
  return absl::OkStatus();
}

// Starts to read the next records of one segment. Garbage collection may have moved them since the
// last step, or freed those that have died.
void ValueStaging::StartNext(const lsm::Version& version, Batch& batch) {
  const uint32_t segment = plan_->segments()[done_segments_];
  const StagingPlan::Places& places = plan_->PlacesOf(segment);
  const auto space = version.segments().find(segment);
  const bool is_live = space != version.segments().end() && space->second.reader != nullptr;
  std::vector<vfs::DirectRead> reads;
  uint32_t ordinal = next_ordinal_;
  for (uint64_t bytes = 0; ordinal < places.size() && bytes < kBytesCopiedTogether; ++ordinal) {
    const table::ValueHandle handle{segment, ordinal, places[ordinal].record_bytes};
    if (!is_live || handle.record_bytes == 0) continue;
    if (space->second.reader->OffsetOf(ordinal) == 0) continue;
    std::string& record = batch.records.emplace_back(handle, std::string()).second;
    reads.push_back(DirectReadOf(*space->second.reader, handle, &record));
    bytes += handle.record_bytes;
  }
  const bool is_done = ordinal == places.size();
  if (is_done) ++done_segments_;
  next_ordinal_ = is_done ? 0 : ordinal;
  batch.reads.emplace(std::move(reads));
}

absl::Status ValueStaging::Copy(Batch& batch) {
  batch.reads->Finish();
  for (const auto& [handle, record] : batch.records) {
    if (record.empty()) continue;  // The sorter reads it again, and reports the error.
    owed_bytes_ += record.size() / 2;
    RETURN_IF_ERROR(files_->Add(plan_->Find(handle)->bucket, handle, record));
  }
  return absl::OkStatus();
}

void ValueStaging::End() {
  plan_.reset();
  files_.reset();
  is_ready_ = false;
  Charge(0);
}

void ValueStaging::Charge(uint64_t bytes) {
  const uint64_t before = std::exchange(charged_bytes_, bytes);
  if (bytes == before) return;
  context_.live_files.cache().Charge(static_cast<int64_t>(bytes) - static_cast<int64_t>(before));
}

bool ValueStaging::Has(const table::ValueHandle& handle) const {
  const StagingPlan::Place* const place = is_ready_ ? plan_->Find(handle) : nullptr;
  return place != nullptr && files_->Has(place->bucket);
}

std::string_view ValueStaging::Take(const table::ValueHandle& handle) {
  if (!is_ready_) return {};
  // Most values are in the bucket of the one before. Asking the plan would miss the CPU cache.
  if (const std::string_view record = files_->FindLoaded(handle); !record.empty()) return record;
  const StagingPlan::Place* const place = plan_->Find(handle);
  return place == nullptr ? std::string_view() : files_->Find(place->bucket, handle);
}

}  // namespace nokv
