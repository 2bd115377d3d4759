// The request to commit a transaction, with all its mutations, and the possible outcomes. The start
// timestamp identifies the transaction.
//
// The same start and mutations can be committed again, from this process or another one. Nothing is
// written twice. If the transaction was committed before, the result has the same commit timestamp.
// If it failed before, it fails again, maybe for another reason. The protocol is in
// percolator/README.md.
//
// Thread-safety: values.
#pragma once

#include "percolator/mvcc/skipped_keys.h"
#include "percolator/mvcc/timestamp.h"

#include <absl/time/time.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace nokv::client {

// Limits of one transaction. Above them the commit fails with InvalidArgument and writes nothing.
inline constexpr size_t kTransactionKeysMax = 100'000;
inline constexpr size_t kTransactionBytesMax = 64 << 20;  // Keys and values together.
// A commit checks so many read keys and ranges at most. Above that it joins close ones to ranges,
// so it also conflicts with writes between them.
inline constexpr size_t kTransactionReadsMax = 100'000;

inline constexpr uint64_t kTtlMillisMax = uint64_t{1000} * 365 * 24 * 3600 * 1000;  // 1,000 years.

struct Mutation {
  enum class Kind : uint8_t {
    kPut,
    kInsert,  // A put that fails with AlreadyExists if the key has a value.
    kDelete,
    // Writes nothing, but conflicts if another transaction has changed the key since the start.
    kLock,
    kCheckAbsent,  // Like kLock, but also fails with AlreadyExists if the key has a value.
  };

  Kind kind = Kind::kPut;
  std::string key = {};
  std::string value = {};  // For a put or insert.
  // For a put or insert: when the key expires, in Unix milliseconds by PD's clock; 0: never.
  // A date before September 2001 gets InvalidArgument, because it is probably a duration.
  uint64_t expiry_ms = 0;
  uint64_t ttl_ms = 0;  // Instead of `expiry_ms`: the key expires this long after Commit() begins.

  bool operator==(const Mutation&) const = default;
};

// Keys [start, end); an empty end has no bound.
struct KeyRange {
  std::string start = {};
  std::string end = {};

  bool operator==(const KeyRange&) const = default;
};

// The keys that begin with `prefix`.
KeyRange PrefixRange(std::string_view prefix);

// The keys of a transaction's turn, in any order. They may overlap.
struct TurnKeys {
  std::vector<std::string> write_keys = {};
  std::vector<KeyRange> write_ranges = {};
  std::vector<std::string> read_keys = {};  // Turns that only read a key share it.
  std::vector<KeyRange> read_ranges = {};

  bool empty() const {
    return write_keys.empty() && write_ranges.empty() && read_keys.empty() && read_ranges.empty();
  }
};

// A condition of a commit: the key's value was committed at `version`; 0: it has no value.
struct VersionCheck {
  std::string key = {};
  mvcc::Timestamp version = {};
};

// Reads of a caller for which time stands still, as in a Redis script. An expiry is no conflict.
struct FrozenReads {
  mvcc::Timestamp at = {};         // Their snapshot, which may be older than the commit's start.
  mvcc::SkippedKeys skipped = {};  // Keys in the ranges that were not read.
};

struct CommitRequest {
  // Snapshot of the reads, from GetTimestamp(). It identifies the transaction, so a commit
  // timestamp gets InvalidArgument.
  mvcc::Timestamp start = {};
  std::vector<Mutation> mutations = {};  // At least one, in any order. Each key only once.

  // The commit fails with a conflict if any key in `read_keys` or `read_ranges` has changed since
  // `start`. False ignores them.
  bool is_serializable = true;
  std::vector<std::string> read_keys = {};
  std::vector<KeyRange> read_ranges = {};

  uint64_t turn_owner = 0;  // The commit ends this owner's turns. 0: none.
  absl::Duration timeout = absl::Seconds(10);

  // Set this only if no other call commits the same transaction, in any process. If the commit
  // fails with Unavailable, the client then removes its locks instead of letting them expire.
  bool is_only_call = false;

  // Makes the transaction's hash a secret of this client. This protects a commit with a node's
  // certificate from users who guess its mutations. No other client can repeat such a commit.
  // `is_only_call` has this effect too.
  bool has_secret_hash = false;

  // All keys of the turn of `turn_owner`. The commit keeps the turn while it runs, and ends it with
  // any outcome.
  TurnKeys turn = {};
  bool keeps_turn = false;  // The commit uses the turn, but neither extends nor ends it.
  // The caller takes a turn after conflicts, so other turns need not pause for it. With
  // `is_only_call`, a commit that meets a turn conflicts instead of waiting.
  bool will_take_turn = false;

  std::vector<VersionCheck> checks = {};  // See Conflict::is_failed_check.
  // Deleted before the mutations apply. Their keys count for the limits of the transaction.
  std::vector<KeyRange> delete_ranges = {};

  // Instead of `start`, reads and a turn: the client takes the snapshot, and tries again after a
  // conflict, unless a check has failed.
  bool takes_snapshot = false;

  // If not 0, a commit that may have locks at its `timeout` is answered with Unknown, and goes on
  // for this time. Then it is rolled back. So it leaves no locks, and others can still repeat it.
  // Until then, a read doesn't show the final outcome.
  absl::Duration finish_timeout = absl::ZeroDuration();
  // The client keeps this object while it has the mutations, which may be after the answer.
  std::shared_ptr<void> memory = {};

  // Only for a node that commits for a user: `Context.author` of kv.proto.
  uint64_t author = 0;
  // Only for a node that commits for a caller with a deadline of its own, in Unix milliseconds by
  // PD's clock. After it the write fails (Cause::kRolledBack). Unknown is then reported at once, so
  // that caller must wait for its deadline before it reads.
  uint64_t deadline_ms = 0;

  std::optional<FrozenReads> frozen_reads = {};  // Describes `read_keys` and `read_ranges`.
};

// The key whose record decides the commit: the smallest key of the mutations, or start of a deleted
// range. A commit that has only checks locks its smallest checked key.
std::string PrimaryOf(const CommitRequest& request);

// An insert failed because its key has a value. Nothing was written.
struct AlreadyExists {
  std::string key;
};

// Another client rolled the transaction back, normally because its locks had expired. Nothing was
// written.
struct Aborted {};

// A request for the outcome of a transaction.
struct StatusRequest {
  std::string primary = {};  // See PrimaryOf().
  mvcc::Timestamp start = {};
  // Roll the transaction back if it has not committed. Then the answer is never InProgress.
  bool must_end = false;
  absl::Duration timeout = absl::Seconds(10);
};

// A request to resolve the locks on keys [start, end) of one region; an empty end means the
// region's end.
struct OldLocksRequest {
  std::string start = {};
  std::string end = {};
  mvcc::Timestamp started_before = {};
  absl::Duration timeout = absl::Seconds(10);
};

// The transaction's locks are alive, or it has not begun to commit.
struct InProgress {};

}  // namespace nokv::client
