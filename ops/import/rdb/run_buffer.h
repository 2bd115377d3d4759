// Collects rows in a fixed amount of memory, and writes them as a run.
//
// Thread-safety: none.
#pragma once

#include "ops/backup/rows/row.h"
#include "ops/import/rdb/run_files.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string_view>

namespace nokv::backup {

class RunBuffer {
 public:
  // `size_bytes` must be less than 4 GiB.
  explicit RunBuffer(size_t size_bytes)
      : capacity_(size_bytes / sizeof(Entry)), memory_(new Entry[capacity_]) {}

  // Copies the row. Returns false if it doesn't fit.
  bool Add(const Row& row);

  bool empty() const { return rows_ == 0; }

  // Writes the rows in key order, and empties the buffer.
  absl::Status WriteSorted(RunWriter& writer);

 private:
  struct Entry {
    uint64_t word;  // 8 bytes of the key. The entries that are being sorted agree before them.
    uint32_t offset;
    uint32_t size;
  };

  char* bytes() const { return reinterpret_cast<char*>(memory_.get()); }

  std::string_view KeyOf(const Entry& entry) const;
  void Sort(std::span<Entry> entries, Entry* spare, size_t key_offset) const;

  // The packed rows are at the front. Two entries for each row stay free behind them, for sorting.
  const size_t capacity_;
  const std::unique_ptr<Entry[]> memory_;
  size_t used_bytes_ = 0;
  size_t rows_ = 0;
};

}  // namespace nokv::backup
