// The records of the three families: write records, lock records and value records.
//
// A record has exactly one encoding: decoding it and encoding it again gives the same bytes.
// Decoding accepts any input and never reads past its end. Formats and upgrade rule: README.md.
//
// Thread-safety: pure functions and values.
#pragma once

#include "engine/base/status.h"
#include "percolator/mvcc/key_codec.h"
#include "percolator/mvcc/timestamp.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace nokv::mvcc {

// The highest record version that this program reads. Each record is written in the lowest version
// that has all its fields. A mutations hash needs version 2, an author version 3 (README.md).
inline constexpr uint8_t kRecordVersion = 3;
inline constexpr size_t kShortValueBytesMax = 255;    // In a lock record.
inline constexpr size_t kInlineValueBytesMax = 4096;  // In a write record.
inline constexpr size_t kValueBytesMax = 64 << 20;    // Servers set a lower limit of their own.

// Identifies a transaction. Two attempts with the same start and different mutations or authors
// are two transactions, and at most one of them commits.
struct TransactionName {
  Timestamp start = {};
  uint64_t mutations_hash = 0;  // 0: a one-phase write that `start` alone identifies.
  uint64_t author = 0;          // Identifies the user. 0: not known.

  // An unknown author matches all, because a transaction may span an upgrade, or the moment at
  // which authentication is enabled. Then only some of its requests and records have the author.
  bool MayBeBy(uint64_t other) const { return author == 0 || other == 0 || author == other; }

  bool operator==(const TransactionName&) const = default;
};

enum class WriteKind : uint8_t {
  kPut = 1,
  kDelete = 2,
  kLockOnly = 3,  // The transaction only checked that nobody changed the key.
  kRollback = 4,  // The transaction that started at this timestamp never commits.
};

// Whether readers see records of this kind. Readers skip all other kinds.
constexpr bool IsVersion(WriteKind kind) {
  return kind == WriteKind::kPut || kind == WriteKind::kDelete;
}

// The record that a committed or rolled-back transaction leaves on a key.
struct WriteRecord {
  WriteKind kind = WriteKind::kPut;
  Timestamp start = {};
  // Another transaction started at this record's commit timestamp and was rolled back. That
  // transaction's rollback record would have the same key as this record, so this flag replaces it.
  bool overlaps_rollback = false;
  // For a put: when the value expires, in Unix milliseconds; 0: never.
  uint64_t expiry_ms = 0;
  // For a put: the value. Unset if it is in the default family, at `start`.
  std::optional<std::string_view> value = {};
  uint64_t mutations_hash = 0;  // Only in the record of the primary key.
  uint64_t author = 0;          // Only with a hash.

  bool operator==(const WriteRecord&) const = default;
};

// A write record without its value. This is enough for conflict checks and keys-only scans.
struct WriteHead {
  WriteKind kind = WriteKind::kPut;
  Timestamp start = {};
  bool overlaps_rollback = false;
  uint64_t expiry_ms = 0;
  bool has_value = false;  // For a put: the value is in the record.
  uint64_t mutations_hash = 0;
  uint64_t author = 0;

  bool operator==(const WriteHead&) const = default;
};

// InvalidArgument for an invalid record. README.md has the limits.
absl::StatusOr<std::string> EncodeWrite(const WriteRecord& record);

// DataLoss if `bytes` is not a write record, Unimplemented if it has a newer version. The value
// points into `bytes`.
absl::StatusOr<WriteRecord> DecodeWrite(std::string_view bytes);

inline constexpr size_t kWriteHeadBytesMax = 3 + 8 + 8 + 8 + 8 + 2;

// The size of a write record without its value, at most kWriteHeadBytesMax. 0 if `bytes` is not a
// complete record.
size_t WriteHeadBytes(std::string_view bytes);

// Decodes a write record without its value. `bytes` is the whole record, or only its first
// WriteHeadBytes(). Fails like DecodeWrite().
absl::StatusOr<WriteHead> DecodeWriteHead(std::string_view bytes);

enum class LockKind : uint8_t { kPut = 1, kDelete = 2, kLockOnly = 3 };

std::string_view KindName(LockKind kind);

// The lock of a transaction on a key, from the prewrite until the commit or rollback.
struct LockRecord {
  LockKind kind = LockKind::kPut;
  std::string primary = {};  // The user key that decides for the whole transaction.
  Timestamp start = {};
  uint32_t ttl_ms = 0;        // Counted from `start`. The owner extends it.
  Timestamp min_commit = {};  // The lowest allowed commit timestamp; 0: any after `start`.
  uint32_t txn_size = 0;      // Number of keys in the transaction, for clients that find the lock.
  uint64_t expiry_ms = 0;     // See WriteRecord.
  std::optional<std::string> short_value = {};
  uint64_t mutations_hash = 0;  // Hash of the transaction's mutations.
  uint64_t author = 0;          // Only with a hash.

  // Whether a reader at `timestamp` must find out the status of the transaction before it can read.
  bool Blocks(Timestamp timestamp) const {
    return kind != LockKind::kLockOnly && start <= timestamp && min_commit <= timestamp;
  }

  bool IsOf(const TransactionName& transaction) const {
    return start == transaction.start && mutations_hash == transaction.mutations_hash &&
           transaction.MayBeBy(author);
  }

  // Whether the lock has expired at `now`, a timestamp from PD. The owner of an expired lock counts
  // as dead.
  bool HasRunOut(Timestamp now) const { return start.millis() + ttl_ms <= now.millis(); }

  bool operator==(const LockRecord&) const = default;
};

absl::StatusOr<std::string> EncodeLock(const LockRecord& record);
absl::StatusOr<LockRecord> DecodeLock(std::string_view bytes);

// InvalidArgument if `value` is longer than kValueBytesMax.
absl::StatusOr<std::string> EncodeValue(std::string_view value);

// Returns a view into `bytes`.
absl::StatusOr<std::string_view> DecodeValue(std::string_view bytes);

}  // namespace nokv::mvcc
