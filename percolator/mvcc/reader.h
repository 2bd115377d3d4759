// Reads the newest put or delete at or before a timestamp, unless a transaction with a lock on the
// key may still commit at or before that timestamp. Rollback and lock-only records are ignored.
//
// Thread-safety: none; a reader belongs to one thread and must not outlive its snapshot.
#pragma once

#include "engine/base/status.h"
#include "percolator/mvcc/empty_range.h"
#include "percolator/mvcc/record.h"
#include "percolator/mvcc/skipped_keys.h"
#include "percolator/mvcc/snapshot.h"
#include "percolator/mvcc/timestamp.h"
#include "percolator/mvcc/version_walk.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace nokv::mvcc {

inline constexpr size_t kIgnoredMax = 1024;  // Transactions that one read may ignore.

// The timestamp of a read, and the time that decides which values have expired. A snapshot read
// uses the snapshot's time, so that repeated reads agree. For a read of the newest versions the
// caller passes PD's current time, if the caller knows it.
struct ReadView {
  Timestamp at;
  std::optional<uint64_t> now_ms;
  // Start timestamps of transactions whose locks are ignored, because they commit above `at` or
  // never. The caller owns the memory.
  std::span<const uint64_t> ignored = {};
  // Limits the entry of `ignored` at the same position to locks with this tag (lock_tag.h). A
  // missing tag, or 0, matches all.
  std::span<const uint64_t> ignored_tags = {};

  static ReadView At(Timestamp at) { return {.at = at, .now_ms = at.millis()}; }

  // If `now_ms` is unset, only values that never expire can be read.
  static ReadView Newest(std::optional<uint64_t> now_ms) {
    return {.at = Timestamp::Max(), .now_ms = now_ms};
  }

  // Whether the reader must find out the status of the lock's transaction before it can read.
  bool IsBlockedBy(const LockRecord& lock) const;
};

struct Absent {};

struct Found {
  std::string value;
  uint64_t expiry_ms = 0;  // When the value expires, in Unix milliseconds; 0: never.
  Timestamp commit;
};

// The lock of a transaction blocks the read or write. The caller must find out the status of that
// transaction, then try again.
struct Blocked {
  std::string key;
  LockRecord lock;
};

using GetAnswer = std::variant<Absent, Found, Blocked>;

// User keys [start, end); an empty end has no bound. System keys begin with byte FF, so the `end`
// of a scan for a client must be at most "\xff".
struct ScanRequest {
  std::string start = {};
  std::string end = {};
  Direction direction = Direction::kForward;
  bool is_keys_only = false;
  SkippedKeys skipped = {};  // Their locks don't block the scan.

  // A page ends with the row that reaches `rows_max` or `bytes_max`, or after `records_max`
  // records. A record read together with a large value counts as several.
  uint32_t rows_max = 1024;
  size_t bytes_max = 1 << 20;  // Total size of keys and values.
  uint64_t records_max = 64 << 10;

  // If set, it is called before each key but the first. The page ends when it returns true.
  std::function<bool()> must_end = {};

  // Ranges that are empty in the snapshot, for the scan's view. They are in key order and don't
  // overlap. The scan skips them. The caller owns the memory.
  std::span<const EmptyRange> empty = {};
};

struct Row {
  std::string key;
  std::string value;  // Empty if `is_keys_only`.
  uint64_t expiry_ms = 0;
  Timestamp commit;
};

struct Page {
  std::vector<Row> rows;
  // The lock that ended the page. Its key comes after the last row in the direction of the scan.
  std::optional<Blocked> blocked;
  // Set if there may be more rows: `start` of the next request, or its `end` when scanning
  // backward. If nothing else in the request changes, the pages together have each row exactly
  // once.
  std::optional<std::string> resume;
  // The ranges of this page that later scans should skip, in the direction of the scan.
  std::vector<EmptyRange> empty = {};
};

class MvccReader {
 public:
  explicit MvccReader(const Snapshot& snapshot) : snapshot_(snapshot) {}

  // DataLoss for an invalid record, Unimplemented for a record of a newer version; the message
  // identifies the record. Unavailable for a value with an expiry if `now_ms` is unset. Failures of
  // the snapshot are returned unchanged.
  absl::StatusOr<GetAnswer> Get(std::string_view key, const ReadView& view);

  // InvalidArgument if a limit is zero.
  absl::StatusOr<Page> Scan(const ScanRequest& request, const ReadView& view);

  // Number of write records read so far. A record read together with a large value counts as
  // several.
  uint64_t records() const { return records_; }

 private:
  const Snapshot& snapshot_;
  uint64_t records_ = 0;
};

// Returns the lock on `user_key`. Unset if the key is not locked.
absl::StatusOr<std::optional<LockRecord>> GetLock(const Snapshot& snapshot,
                                                  std::string_view user_key);

// Loads the value of `put` from its write record or from the default family. `put` must be the
// record that `walk` returned last.
absl::StatusOr<std::string> LoadValue(const Snapshot& snapshot, std::string_view user_key,
                                      const VersionWalk& walk, const WriteHead& put);

}  // namespace nokv::mvcc
