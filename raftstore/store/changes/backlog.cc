#include "raftstore/store/changes/backlog.h"

#include "engine/base/crc32c.h"

#include <algorithm>
#include <utility>

namespace nokv::store {
namespace {

// Each page reads at least one block of each run.
constexpr size_t kBacklogRunsMax = 256;
constexpr size_t kBacklogBlockBytes = 16 << 10;
constexpr size_t kBlockFirstBytes = 80;

// After so many older versions of one key, a seek is cheaper than more steps.
constexpr int kOlderVersionsMax = 16;

}  // namespace

void CollectBlock(std::string_view block, const RowSet& rows, ReferenceSorter& sorter) {
  ForEachReference(block, [&](std::string_view reference) {
    if (!sorter.Wants(reference) || !rows.Contains(PrefixOf(reference))) return;
    if (sorter.Add(reference)) sorter.Halve();
  });
}

absl::Status Backlog::Collect(const RowSet& wanted, ReferenceSorter& sorter) const {
  const std::string from = sorter.after().substr(0, kBlockFirstBytes);
  std::string bytes;
  for (const Run& run : runs) {
    auto block = std::partition_point(run.begin(), run.end(),
                                      [&](const FileBlock& each) { return each.first < from; });
    if (block != run.begin()) --block;
    for (; block != run.end() && block->first <= sorter.through(); ++block) {
      bytes.resize(block->size_bytes);
      RETURN_IF_ERROR(file->Read(block->offset, bytes.size(), bytes.data()));
      if (Crc32c(bytes) != block->checksum) {
        return DataLossError("a temporary file has a wrong checksum at byte {}", block->offset);
      }
      CollectBlock(bytes, wanted, sorter);
    }
  }
  CollectBlock(rest, wanted, sorter);
  return absl::OkStatus();
}

BacklogScan::BacklogScan(RowSet rows, ReferenceSorter sorter, SpillFile spill)
    : sorter_(std::move(sorter)), spill_(std::move(spill)), may_spill_(spill_.files != nullptr) {
  backlog_.rows = std::move(rows);
}

absl::StatusOr<bool> BacklogScan::Step(const mvcc::Snapshot& snapshot, uint64_t records_max) {
  const uint64_t records_end = records_ + records_max;
  for (; range_ < backlog_.rows.ranges().size(); ++range_) {
    const RowRange& range = backlog_.rows.ranges()[range_];
    const std::unique_ptr<mvcc::Cursor> cursor =
        snapshot.NewCursor(mvcc::Family::kWrite, {.start = range.start, .end = range.end});
    cursor->Seek(std::exchange(resume_, std::nullopt).value_or(range.start));
    RETURN_IF_ERROR(ScanRange(*cursor, range, records_end));
    if (resume_.has_value()) return false;
  }
  return true;
}

absl::Status BacklogScan::ScanRange(mvcc::Cursor& cursor, const RowRange& range,
                                    uint64_t records_end) {
  std::string reference;
  std::string prefix;
  int older = 0;
  while (cursor.Valid() && (range.end.empty() || cursor.key() < range.end)) {
    if (records_ == records_end) {
      resume_ = cursor.key();
      break;
    }
    ++records_;
    ASSIGN_OR_RETURN(const mvcc::VersionKeyParts row, mvcc::SplitVersionKey(cursor.key()));
    if (row.timestamp.bits() > PassedTsOf(sorter_.after())) {
      const std::string_view head = cursor.value_head();
      RETURN_IF_ERROR(cursor.status());
      ASSIGN_OR_RETURN(const bool is_change, ReferToRow(reference, cursor.key(), head));
      const bool is_full = is_change && sorter_.Wants(reference) && sorter_.Add(reference);
      if (is_full && !Spill()) sorter_.Halve();
    } else if (row.prefix != prefix) {
      prefix = row.prefix;
      older = 0;
    } else if (++older == kOlderVersionsMax) {
      mvcc::AppendTimestamp(prefix, mvcc::Timestamp());
      cursor.Seek(prefix);
      continue;
    }
    cursor.Next();
  }
  return cursor.status();
}

// A failure only makes the backlog shorter.
bool BacklogScan::Spill() {
  may_spill_ = may_spill_ && backlog_.runs.size() < kBacklogRunsMax && WriteRun().ok();
  return may_spill_;
}

absl::Status BacklogScan::WriteRun() {
  const std::string directory(vfs::DirectoryOf(spill_.path));
  if (file_ == nullptr) {
    RETURN_IF_ERROR(spill_.files->CreateDirectory(directory));
    ASSIGN_OR_RETURN(file_, spill_.files->Create(spill_.path));
  }
  ASSIGN_OR_RETURN(const uint64_t free_bytes, spill_.files->FreeBytes(directory));
  if (free_bytes < spill_.free_bytes_min) return ResourceExhaustedError("the disk is nearly full");
  const std::vector<std::string_view> sorted = sorter_.Sorted();
  Backlog::Run run;
  std::string block;
  for (auto next = sorted.begin(); next != sorted.end(); block.clear()) {
    const std::string_view first = next->substr(0, kBlockFirstBytes);
    while (next != sorted.end() && block.size() < kBacklogBlockBytes) {
      PutLengthPrefixed(block, *next++);
    }
    RETURN_IF_ERROR(file_->Append(block));
    run.push_back({.first = std::string(first),
                   .offset = file_bytes_,
                   .size_bytes = static_cast<uint32_t>(block.size()),
                   .checksum = Crc32c(block)});
    file_bytes_ += block.size();
    backlog_.memory_bytes += sizeof(Backlog::FileBlock) + first.size();
  }
  backlog_.runs.push_back(std::move(run));
  sorter_.Clear();
  return absl::OkStatus();
}

absl::StatusOr<std::shared_ptr<const Backlog>> BacklogScan::Finish() {
  if (sorter_.size_bytes() > 4 * kBacklogBlockBytes) Spill();
  if (std::exchange(file_, nullptr) != nullptr) {
    auto opened = spill_.files->OpenRead(spill_.path);
    spill_.files->Remove(spill_.path).IgnoreError();  // The next start removes it then.
    ASSIGN_OR_RETURN(backlog_.file, std::move(opened));
  }
  for (const std::string_view each : sorter_.Sorted()) PutLengthPrefixed(backlog_.rest, each);
  backlog_.after = sorter_.after();
  backlog_.through = sorter_.through();
  backlog_.memory_bytes += backlog_.rest.capacity();
  for (const RowRange& range : backlog_.rows.ranges()) {
    backlog_.memory_bytes += sizeof(range) + range.start.size() + range.end.size();
  }
  return std::make_shared<const Backlog>(std::move(backlog_));
}

}  // namespace nokv::store
