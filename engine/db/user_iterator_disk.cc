// The part of UserIterator that reads values from the disk, many at a time.
#include "engine/db/stored_value.h"
#include "engine/db/user_iterator.h"
#include "engine/vfs/direct_reads.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace nokv {

void UserIterator::FillFromDisk() {
  if (loaded_values_ >= kManyValues) has_read_many_ = true;
  const bool is_empty = count_ == 0;
  if (is_empty) ReserveRows(context_.bypass->is_on() ? kDirectRowsMax : kDiskFewRows);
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
