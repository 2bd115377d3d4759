// Starts to read the values of one scan from the disk.
//
// Usually each value needs a request of its own. But if the scan uses values in the order in which
// a file has them, one large request does the work of many small ones. It has half the size of what
// was already read in this order, but 16 to 128 KiB. So a short scan reads little in vain. If the
// scan's length is known and the file is in key order, a request has the estimated size of the
// rest.
//
// Thread-safety: none.
#pragma once

#include "engine/db/state/stored_value.h"
#include "engine/log/value_log_reader.h"

#include <cstddef>
#include <cstdint>
#include <optional>

namespace nokv {

class OrderedReads {
 public:
  // Tells how many rows the scan needs from the next value on. 0 if that is not known.
  void Expect(size_t rows) { expected_rows_ = rows; }

  // Works like StartReadStored(), for the next value of the scan.
  bool Start(const log::ValueLogReader& reader, const StoredValue& stored);

  // Answers like Start(), but starts no read.
  bool IsOnDisk(const log::ValueLogReader& reader, const table::ValueHandle& handle);

  // How many of the values so far follow another one in their file.
  size_t followers() const { return followers_; }

  // How many of them were part of the request for an earlier value.
  size_t included() const { return included_; }

 private:
  struct Record {
    const log::ValueLogReader* reader = nullptr;  // Only compared.
    uint64_t begin = 0;
    uint64_t end = 0;

    // Whether `next` is this record or follows soon. What is between them may be dead, or belong to
    // keys that the scan doesn't need.
    bool IsFollowedBy(const Record& next) const {
      constexpr uint64_t kGapBytes = 16 << 10;
      return reader == next.reader && next.begin >= begin && next.begin <= end + kGapBytes;
    }
  };

  // Notes the next value. Returns how many bytes from its start the system must be asked about: 0
  // if `was_on_disk_` is the answer, and none if the value is not in order.
  std::optional<uint32_t> BytesInOrder(const log::ValueLogReader& reader,
                                       const table::ValueHandle& handle);

  size_t expected_rows_ = 0;
  size_t followers_ = 0;
  size_t included_ = 0;
  Record single_;               // The last value with a request of its own.
  Record ordered_;              // The last value in the order of its file.
  uint64_t ordered_bytes_ = 0;  // Requested so far for values in this order.
  uint64_t requested_end_ = 0;  // Where the last request for them ends.
  bool was_on_disk_ = false;    // The answer to it.
};

}  // namespace nokv
