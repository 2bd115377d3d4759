// The part of UserIterator that reads values from the disk, many at a time.
#include "engine/base/memory_reads.h"
#include "engine/db/scan/user_iterator.h"
#include "engine/db/state/stored_value.h"
#include "engine/vfs/direct_reads.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace nokv {

void UserIterator::FillFromDisk() {
  if (loaded_values_ >= kManyValues) has_read_many_ = true;
  const bool is_empty = count_ == 0;
  if (is_empty) {
    const size_t direct_rows = std::clamp(ExpectedRows(), kDirectRowsMax, kDirectExpectedRowsMax);
    ReserveRows(context_.bypass->is_on() ? direct_rows : kDiskFewRows);
  }
  if (passed_ == 0) return BeginFromDisk();
  ahead_ = std::max(ahead_, kFewRows);
  if (is_direct_) {
    if (is_empty) FillDirectly();
    return;
  }
  ahead_ = std::min(ahead_, kDiskFewRows);
  // Prepare several rows at once, so that their values are read from the disk together. Otherwise
  // each step would wait for the disk. `many_rows_` replaces `few_rows_` once that is empty.
  if (many_rows_ != nullptr && count_ <= ahead_ / 2) {
    const size_t rows = ExpectedRows() > 0 ? std::min(ExpectedRows(), kDiskFewRows) : ahead_;
    uint64_t bytes = 0;
    while (count_ < rows && bytes < kBatchBytesMax && PrepareRow()) {
      bytes += RowAt(count_ - 1).stored_bytes();
    }
  }
  for (; fetched_ < count_; ++fetched_) Prefetch(RowAt(fetched_));
}

// Many readers use only one row after a seek, so a single read starts for it. But a direct read of
// its neighbours costs little more, if the thread's last scan suggests that they are needed.
void UserIterator::BeginFromDisk() {
  wants_many_ = std::exchange(has_read_many_, false);
  if (!PrepareRow()) return;
  Row& row = RowAt(fetched_++);
  is_direct_ = row.reader != nullptr && !row.is_part && context_.bypass->NoteScanFrom(row.handle);
  Prefetch(row);
  if (is_direct_ && (wants_many_ || ExpectedRows() > 0)) FillDirectly();
}

// A batch has as many requests as another scan has rows. Values in the order of their file share a
// request, so the batch may have more rows if the scan is expected to be long.
void UserIterator::FillDirectly() {
  size_t requests_max = std::clamp(ahead_, kFewRows, kDiskFewRows);
  size_t rows_max = std::min(std::max(ahead_, wants_many_ ? kDirectRowsFirst : 0), row_slots_);
  if (ExpectedRows() > 0) requests_max = rows_max = std::min(ExpectedRows(), row_slots_);
  const size_t followers_before = reads_.followers();
  const auto requests = [&] { return count_ - (reads_.followers() - followers_before); };
  uint64_t bytes = 0;
  while (count_ < rows_max && requests() < requests_max && bytes < kBatchBytesMax && PrepareRow()) {
    Row& row = RowAt(fetched_++);
    bytes += row.stored_bytes();
    Prefetch(row);
  }
}

bool UserIterator::StartRead(Row& row) {
  if (row.reader == nullptr) return row.memtables->StartRead(*row.version);
  const StoredValue stored{row.key.view(), row.is_part, row.handle, row.part};
  if (!is_direct_ || !FitsDirectRead(stored)) return reads_.Start(*row.reader, stored);
  if (!reads_.IsOnDisk(*row.reader, row.handle)) return false;
  row.direct = Direct::kWanted;
  return true;
}

bool UserIterator::AskAbout(Row& row) {
  const size_t rows_before = (static_cast<size_t>(&row - rows_) - first_) & (row_slots_ - 1);
  // A scan with an upper bound may have far fewer rows than its user would take.
  const bool is_open = direction_ == Direction::kForward && options_.upper_bound.empty();
  const size_t rows = is_open ? ExpectedRows() : 0;
  reads_.Expect(rows - std::min(rows, rows_before));
  const size_t included = reads_.included();
  const bool is_on_disk = StartRead(row);
  // With much more data than memory, a request counts once. Otherwise two scans of cached rows
  // would look like a database in memory, and the next scans would wait for page faults.
  const bool is_counted = reads_.included() > included && context_.bypass->is_on();
  if (is_on_disk || !is_counted) context_.read_ahead->Note(is_on_disk);
  return is_on_disk;
}

void UserIterator::CopyNeighbours() {
  if (!MemoryReads::AllowsLogValue()) return;
  const log::ValueLogReader& reader = *RowAt(0).reader;
  const uint64_t begin = reader.OffsetOf(RowAt(0).handle.ordinal);
  uint64_t size = 0;
  size_t rows = 0;
  for (; rows < fetched_; ++rows) {
    const Row& row = RowAt(rows);
    if (row.reader != &reader || row.is_part || row.direct != Direct::kNo) break;
    const uint64_t at = log::AlignRecord(size);
    if (reader.OffsetOf(row.handle.ordinal) != begin + at) break;
    if (at + row.handle.record_bytes > vfs::kDirectReadBytesMax) break;
    size = at + row.handle.record_bytes;
  }
  if (rows < 2) return;
  std::string scratch;
  const auto bytes = reader.CopyAt(begin, static_cast<uint32_t>(size), &scratch);
  if (!bytes.ok()) return;  // Each row is then read alone, and reports its own error.
  for (size_t i = 0, at = 0; i < rows; ++i) {
    Row& row = RowAt(i);
    row.bytes.assign(bytes->substr(at, row.handle.record_bytes));
    row.direct = Direct::kDone;
    at += log::AlignRecord(row.handle.record_bytes);
  }
}

void UserIterator::ReadWantedRows() {
  std::vector<vfs::DirectRead> reads;
  reads.reserve(count_);
  for (size_t i = 0; i < count_; ++i) {
    Row& row = RowAt(i);
    if (row.direct != Direct::kWanted) continue;
    reads.push_back(DirectReadOf(*row.reader, row.handle, &row.bytes));
  }
  vfs::DirectReads(std::move(reads)).Finish();
  for (size_t i = 0; i < count_; ++i) {
    Row& row = RowAt(i);
    if (row.direct != Direct::kWanted) continue;
    row.direct = row.bytes.empty() ? Direct::kNo : Direct::kDone;
  }
}

}  // namespace nokv
