#include "ops/import/follow/shipper.h"

#include "ops/backup/embedded/embedded_rows.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace nokv::backup {
namespace {

constexpr size_t kShippedBytesMax = 8 << 20;

// Keeps only the last change of each key.
void KeepLastChanges(std::vector<RowChange>* changes) {
  std::reverse(changes->begin(), changes->end());
  std::stable_sort(changes->begin(), changes->end(),
                   [](const RowChange& a, const RowChange& b) { return a.key < b.key; });
  const auto is_same = [](const RowChange& a, const RowChange& b) { return a.key == b.key; };
  changes->erase(std::unique(changes->begin(), changes->end(), is_same), changes->end());
}

bool IsFreeFor(const FollowOptions& options, const std::string& source) {
  return !source.empty() && options.cluster->check({.source = source}).ok();
}

}  // namespace

absl::Status CheckClusterIsFree(const FollowOptions& options, const RestoreRecord& record) {
  if (IsFreeFor(options, record.previous_source)) return absl::OkStatus();
  return options.cluster->check({.source = record.source.empty() ? "redis" : record.source,
                                 .starts_over = options.starts_over});
}

Shipper::Shipper(const FollowOptions& options, const CopyDatabase& copy, uint64_t offset,
                 Progress& progress)
    : options_(options),
      copy_(copy),
      progress_(progress),
      applied_offset_(offset),
      repeater_(*options.executor) {
  repeater_.Start([this] { return Step(); });
}

std::optional<uint64_t> Shipper::shipped_offset() const {
  if (!is_copied_.load()) return std::nullopt;
  return shipped_offset_.load();
}

absl::StatusOr<bool> Shipper::is_finished() const {
  if (!has_ended_.load()) return false;
  RETURN_IF_ERROR(outcome_);
  return true;
}

absl::Status Shipper::Advance(uint64_t bytes) {
  progress_.Advance(bytes).IgnoreError();
  if (!repeater_.is_stopped().load()) return absl::OkStatus();
  return absl::CancelledError("the import has ended");
}

bool Shipper::Step() {
  absl::StatusOr<bool> is_open = false;
  if (is_copied_.load()) {
    is_open = ShipPage();
  } else if (absl::Status status = restore_ == nullptr ? Begin() : CopyRows(); !status.ok()) {
    is_open = std::move(status);
  }
  // The outbox keeps the changes for as long as the cluster is away.
  if (options_.follows &&
      (absl::IsUnavailable(is_open.status()) || absl::IsDeadlineExceeded(is_open.status()))) {
    const std::string_view cause = StdView(is_open.status().message());
    progress_.Say(fmt::format("{}; trying again", cause.substr(0, cause.find('\n'))));
    options_.clock.SleepFor(absl::Seconds(1));
    return true;
  }
  if (is_open.ok() && !*is_open) return true;
  outcome_ = is_open.status();
  has_ended_.store(true);
  return false;
}

absl::Status Shipper::Begin() {
  ASSIGN_OR_RETURN(record_, ReadRestoreRecord(copy_));
  if (record_.source.empty()) {
    record_.source = fmt::format("redis {:x} {:x}", options_.seed, options_.clock.MonotonicNanos());
  }
  RETURN_IF_ERROR(WriteRestoreRecord(copy_, record_));  // A killed run may not have synced it.
  ASSIGN_OR_RETURN(const uint64_t timestamp, HighestCollectionId(copy_.db));
  // The rows of an earlier full copy must go: its collections had the same IDs.
  const RestoreOptions restore{
      .source = record_.source,
      .description = "the import of " + options_.source.address.Name().substr(0, 200),
      .timestamp = timestamp,
      .starts_over = options_.starts_over || IsFreeFor(options_, record_.previous_source)};
  ASSIGN_OR_RETURN(restore_, options_.cluster->begin(restore, *this));
  return absl::OkStatus();
}

// An earlier run may have written some ranges from an older state. The outbox has all keys that
// have changed since, because nothing leaves it before this function has succeeded.
absl::Status Shipper::CopyRows() {
  progress_.BeginStep("preparing the rows for the cluster", 0);
  ASSIGN_OR_RETURN(const std::unique_ptr<RowSource> rows, RowsOf(copy_.db));
  RETURN_IF_ERROR(WriteRestoreRecord(copy_, record_));  // Syncs: see ShipKeys().
  RETURN_IF_ERROR(restore_->Copy(*rows, *this));
  is_copied_.store(true);
  return absl::OkStatus();
}

// Returns true when it has opened the cluster.
absl::StatusOr<bool> Shipper::ShipPage() {
  const bool should_finish = should_finish_.load();
  const uint64_t applied_offset = applied_offset_.load();
  ASSIGN_OR_RETURN(const OutboxPage page, ReadOutbox(copy_, next_record_));
  if (!page.numbers.empty()) {
    RETURN_IF_ERROR(ShipKeys(page));
    RETURN_IF_ERROR(RemoveFromOutbox(copy_, page));
    next_record_ = page.numbers.back() + 1;
  }
  shipped_offset_.store(page.is_last ? std::max(applied_offset, page.offset) : page.offset);
  if (page.is_last && should_finish) {
    RETURN_IF_ERROR(restore_->Finish(*this));
    return true;
  }
  if (page.numbers.empty()) options_.clock.SleepFor(absl::Milliseconds(10));
  return false;
}

// The log is synced before each change of the cluster. Otherwise a power cut here could leave rows
// there that no record of the outbox names.
absl::Status Shipper::ShipKeys(const OutboxPage& page) {
  if (!page.ranges.empty()) RETURN_IF_ERROR(WriteRestoreRecord(copy_, record_));
  for (const KeyRange& range : page.ranges) RETURN_IF_ERROR(restore_->DeleteRange(range));
  for (auto key = page.keys.begin(); key != page.keys.end();) {
    std::vector<RowChange> changes;
    for (size_t bytes = 0; key != page.keys.end() && bytes < kShippedBytesMax; ++key) {
      const size_t first = changes.size();
      RETURN_IF_ERROR(AppendRowChanges(copy_.db, *key, &changes));
      for (const RowChange& change : std::span(changes).subspan(first)) {
        bytes += sizeof(change) + change.key.size() + (change.value ? change.value->size() : 0);
      }
    }
    KeepLastChanges(&changes);
    RETURN_IF_ERROR(WriteRestoreRecord(copy_, record_));
    RETURN_IF_ERROR(restore_->Write(changes));
  }
  return absl::OkStatus();
}

}  // namespace nokv::backup
