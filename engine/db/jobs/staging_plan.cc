#include "engine/db/jobs/staging_plan.h"

#include "engine/db/state/stored_value.h"
#include "engine/log/segment.h"
#include "engine/log/value_file.h"
#include "engine/lsm/level_iterator.h"
#include "engine/lsm/value_order.h"

#include <algorithm>
#include <set>

namespace nokv {
namespace {

// A disk transfers about so many bytes in order in the time of one small read at a random place.
constexpr uint64_t kBytesPerRandomRead = 8 << 10;

// A staged byte is written and read again, and writing takes longer.
constexpr uint64_t kCostOfStagedByte = 3;

// A bucket has a piece in each run. Smaller pieces would be small random reads again.
constexpr uint64_t kPieceBytesMin = 16 << 10;

constexpr size_t kEntriesPlannedPerStep = 16 << 10;

bool IsInLog(uint32_t segment) { return segment < log::kFirstOwnSegment; }

// Like TablesToStage(), for the tables with so many quarters of the scans.
lsm::TableList TablesThatGain(const lsm::Version& version, const lsm::Family& family,
                              uint32_t scans, uint32_t quarters, const StagingLimits& limits) {
  const uint64_t bytes_max = limits.bucket_bytes * limits.buckets_max;
  lsm::TableList tables;
  std::set<uint32_t> segments;
  uint64_t values = 0;
  uint64_t bytes = 0;
  for (const lsm::TableRef& table : family.levels[lsm::kBottomLevel]) {
    if (bytes >= bytes_max) break;
    if (!lsm::IsNearlyWorthSorting(*table, scans, quarters)) continue;
    tables.push_back(table);
    for (const table::SegmentReference& reference : table->summary.segments) {
      if (!IsInLog(reference.segment)) continue;
      segments.insert(reference.segment);
      values += reference.values;
      bytes += reference.record_bytes;
    }
  }
  uint64_t cost = kCostOfStagedByte * bytes;
  for (const uint32_t segment : segments) cost += version.segments().at(segment).live_bytes;
  if (cost >= values * kBytesPerRandomRead) tables.clear();
  return tables;
}

// Whether `more` fits into one round, and has at most three times the bytes of `tables`.
bool MayReplace(const lsm::TableList& more, const lsm::TableList& tables,
                const StagingLimits& limits) {
  uint64_t bytes_max = 0;
  for (const lsm::TableRef& table : tables) bytes_max += 3 * table->value_bytes();
  uint64_t bytes = 0;
  uint64_t entries = 0;
  for (const lsm::TableRef& table : more) {
    bytes += table->value_bytes();
    entries += table->summary.entries;
  }
  return !more.empty() && bytes < std::min(bytes_max, limits.bucket_bytes * limits.buckets_max) &&
         entries * sizeof(StagingPlan::Place) <= limits.plan_bytes_max;
}

}  // namespace

StagingLimits StagingLimits::For(uint64_t memory_bytes) {
  const uint64_t bucket_bytes = std::clamp<uint64_t>(memory_bytes / 8, 64 << 10, 32 << 20);
  return {.bucket_bytes = bucket_bytes,
          .buckets_max = static_cast<uint32_t>(bucket_bytes / kPieceBytesMin),
          .plan_bytes_max = memory_bytes / 4};
}

lsm::TableList TablesToStage(const lsm::Version& version, const lsm::Family& family, uint32_t scans,
                             const StagingLimits& limits) {
  // A single export gives each table two quarters, and must not start staging.
  lsm::TableList tables = TablesThatGain(version, family, scans, /*quarters=*/3, limits);
  if (tables.empty()) return tables;
  // Tables that are left out now would soon need another pass, or a read for each value.
  lsm::TableList more = TablesThatGain(version, family, scans, /*quarters=*/1, limits);
  return MayReplace(more, tables, limits) ? more : tables;
}

StagingPlan::StagingPlan(const lsm::TableList& tables, const StagingLimits& limits)
    : limits_(limits), entries_(lsm::NewLevelIterator(tables, /*fill_cache=*/false)) {
  entries_->SeekToFirst();
}

absl::StatusOr<bool> StagingPlan::Step() {
  for (size_t left = kEntriesPlannedPerStep; entries_->Valid(); entries_->Next()) {
    if (left-- == 0) return false;
    const table::Entry& entry = entries_->entry();
    if (!entry.has_handle() || !IsInLog(entry.handle.segment)) continue;
    if (FitsDirectRead(StoredValue::Of(entry)) && !Add(entry.handle)) break;
  }
  RETURN_IF_ERROR(entries_->status());
  entries_.reset();
  for (const auto& [segment, places] : places_) segments_.push_back(segment);
  std::ranges::sort(segments_);
  return true;
}

bool StagingPlan::Add(const table::ValueHandle& handle) {
  static_assert(vfs::kDirectReadBytesMax <= UINT16_MAX);
  if (handle.ordinal == log::kLostOrdinal) return true;
  if (bytes_in_bucket_ + handle.record_bytes > limits_.bucket_bytes) {
    if (buckets() == limits_.buckets_max) return false;
    ++bucket_;
    bytes_in_bucket_ = 0;
  }
  Places& places = places_[handle.segment];
  if (handle.ordinal >= places.size()) {
    const size_t size = size_t{handle.ordinal} + 1;
    const uint64_t more_bytes = (size - places.size()) * sizeof(Place);
    if (memory_bytes_ + more_bytes > limits_.plan_bytes_max) return true;
    memory_bytes_ += more_bytes;
    places.resize(size);
  }
  places[handle.ordinal] = {.bucket = static_cast<uint16_t>(bucket_),
                            .record_bytes = static_cast<uint16_t>(handle.record_bytes)};
  bytes_in_bucket_ += handle.record_bytes;
  return true;
}

const StagingPlan::Place* StagingPlan::Find(const table::ValueHandle& handle) const {
  const auto found = places_.find(handle.segment);
  if (found == places_.end() || handle.ordinal >= found->second.size()) return nullptr;
  const Place& place = found->second[handle.ordinal];
  return place.record_bytes != 0 && place.record_bytes == handle.record_bytes ? &place : nullptr;
}

}  // namespace nokv
