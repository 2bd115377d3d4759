#include "raftstore/store/requests/read_job.h"

#include "percolator/mvcc/key_codec.h"
#include "raftstore/store/requests/plain_reads.h"
#include "raftstore/store/requests/request.h"
#include "raftstore/store/requests/txn_reads.h"

#include <absl/cleanup/cleanup.h>

#include <algorithm>
#include <iterator>
#include <utility>

namespace nokv::store {
namespace {

constexpr size_t kScanLocksMax = 4'096;
constexpr uint64_t kLikelyValueBytes = 4 << 10;

// Maximum number of locks that a job copies. A check of reads or a search for locks reads at most
// kLocksReadMax locks, and then returns where to continue, which takes one lock more. All of these
// must be copied: only a lock's value shows whether the lock matters, and the index has no values.
constexpr size_t kLocksCopiedMax = kLocksReadMax + 1;

void CopyLock(const LockIndex& from, std::string_view key, LockIndex& to) {
  const std::string prefix = mvcc::KeyPrefix(key);
  if (from.Contains(prefix)) to.Set(prefix);
}

// The locked keys in [start, end). An empty `end` has no bound.
struct LockRange {
  LockIndex::Keys::const_iterator begin;
  LockIndex::Keys::const_iterator end;
};

LockRange FindRange(const LockIndex& locks, std::string_view start, std::string_view end) {
  const LockIndex::Keys& keys = locks.keys();
  if (!end.empty() && start >= end) return {keys.end(), keys.end()};
  return {keys.lower_bound(mvcc::KeyPrefix(start)),
          end.empty() ? keys.end() : keys.lower_bound(mvcc::KeyPrefix(end))};
}

void CopySeenLocks(const LockRange& range, size_t& left, LockIndex& to) {
  for (auto key = range.begin; key != range.end && left > 0; ++key, --left) to.Set(key->first);
}

void CopyCheckedLocks(const LockIndex& from, ReadJob& job) {
  const kv::v1::CheckReadsRequest& request = job.pending->command.check_reads();
  for (const std::string& key : request.keys()) CopyLock(from, key, job.locks);
  size_t left = kLocksCopiedMax;
  for (const kv::v1::KeyRange& range : request.ranges()) {
    const std::string& end = range.end_key().empty() ? job.region.end_key : range.end_key();
    CopySeenLocks(FindRange(from, range.start_key(), end), left, job.locks);
  }
}

void CopySearchedLocks(const LockIndex& from, ReadJob& job) {
  const kv::v1::ScanLocksRequest& request = job.pending->command.scan_locks();
  const std::string& region_end = job.region.end_key;
  const bool ends_earlier =
      !request.end_key().empty() && (region_end.empty() || request.end_key() < region_end);
  size_t left = kLocksCopiedMax;
  CopySeenLocks(FindRange(from, std::max(request.start_key(), job.region.start_key),
                          ends_earlier ? request.end_key() : region_end),
                left, job.locks);
}

// Copies the locks in the order of the scan. If there are too many, the scan ends before the first
// one that is left out.
absl::Status CopyScannedLocks(const LockIndex& from, ReadJob& job) {
  mvcc::ScanRequest& scan = job.scan;
  const bool is_forward = scan.direction == mvcc::Direction::kForward;
  auto [begin, end] = FindRange(from, scan.start, scan.end);
  for (size_t copied = 0; begin != end; ++copied) {
    const std::string& lock = (is_forward ? begin++ : --end)->first;
    if (copied == kScanLocksMax) {
      ASSIGN_OR_RETURN(const std::string key, mvcc::DecodeUserKey(lock));
      job.cut = is_forward ? key : mvcc::NextUserKey(key);
      (is_forward ? scan.end : scan.start) = job.cut;
      return absl::OkStatus();
    }
    job.locks.Set(lock);
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status PrepareRead(const LockIndex& locks, const StoreOptions& options, ReadJob& job) {
  const Command& command = job.pending->command;
  switch (command.request_case()) {
    case Command::kGet:
      CopyLock(locks, command.get().key(), job.locks);
      return absl::OkStatus();
    case Command::kBatchGet:
      for (const std::string& key : command.batch_get().keys()) CopyLock(locks, key, job.locks);
      return absl::OkStatus();
    case Command::kScan:
      job.scan = ScanWithin(command.scan(), job.region, options);
      return CopyScannedLocks(locks, job);
    case Command::kCheckReads:
      CopyCheckedLocks(locks, job);
      return absl::OkStatus();
    case Command::kScanLocks:
      CopySearchedLocks(locks, job);
      return absl::OkStatus();
    case Command::kInspectKey:
      CopyLock(locks, command.inspect_key().key(), job.locks);
      return absl::OkStatus();
    default:
      return InternalError("the command can't be served outside the loop");
  }
}

std::vector<mvcc::EmptyRange> FindEmptyRanges(const EmptyRanges& known, const Command& command,
                                              const mvcc::ReadView& view, const Region& region,
                                              const StoreOptions& options) {
  if (known.empty()) return {};
  if (command.has_scan()) return known.Find(ScanWithin(command.scan(), region, options), view);
  // The transaction has read these ranges at its start. If it sends them out of order, or too many,
  // the check only skips less.
  const auto start = mvcc::ReadView::At(mvcc::Timestamp(command.check_reads().start_ts()));
  std::vector<mvcc::EmptyRange> all;
  for (const kv::v1::KeyRange& range : command.check_reads().ranges()) {
    if (all.size() >= options.keys_max) break;
    if (!all.empty() && range.start_key() < all.back().end) continue;
    std::vector<mvcc::EmptyRange> found =
        known.Find({.start = range.start_key(), .end = range.end_key()}, start);
    std::move(found.begin(), found.end(), std::back_inserter(all));
  }
  return all;
}

uint64_t LikelyAnswerBytes(const Command& command, const StoreOptions& options) {
  if (command.has_scan()) {
    const uint64_t wanted = command.scan().bytes_max();
    return wanted == 0 ? options.page_bytes_max : std::min(wanted, options.page_bytes_max);
  }
  const auto keys = static_cast<uint64_t>(std::max(command.batch_get().keys_size(), 1));
  return std::min(keys * kLikelyValueBytes, options.answer_bytes_max);
}

absl::StatusOr<CommandResult> ServeJob(const ReadJob& job, const EngineSnapshot& snapshot,
                                       const StoreOptions& options, Clock& clock,
                                       ReadFindings& findings) {
  const Command& command = job.pending->command;
  const uint64_t begun_nanos = clock.MonotonicNanos();
  const uint64_t deadline_nanos = job.pending->deadline_nanos;
  if (begun_nanos >= deadline_nanos) return UnavailableError("the deadline has passed");
  mvcc::MvccReader reader(snapshot);
  const absl::Cleanup count = [&] { findings.records = reader.records(); };
  if (command.has_get()) return ServeGet(command, job.view, reader);
  if (command.has_batch_get()) {
    const auto is_late = [&] { return clock.MonotonicNanos() >= deadline_nanos; };
    return ServeBatchGet(command, job.view,
                         {.answer_bytes_max = options.answer_bytes_max, .is_late = is_late},
                         reader);
  }
  if (!command.has_scan()) return ServeTxnRead(command, job.region, snapshot, job.empty);
  mvcc::ScanRequest scan = job.scan;
  scan.empty = job.empty;
  const uint64_t page_end_nanos =
      begun_nanos + static_cast<uint64_t>(absl::ToInt64Nanoseconds(options.page_time));
  scan.must_end = [&clock, page_end_nanos] { return clock.MonotonicNanos() >= page_end_nanos; };
  ASSIGN_OR_RETURN(CommandResult answer,
                   ServeScan(command, job.view, scan, reader, findings.empty));
  if (!job.cut.empty() && answer.scan().has_page() && answer.scan().page().next_key().empty()) {
    answer.mutable_scan()->mutable_page()->set_next_key(job.cut);
  }
  return answer;
}

}  // namespace nokv::store
