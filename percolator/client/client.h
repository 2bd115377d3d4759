// The client of a cluster. It sends each request to the store that leads the key's region, and
// retries until it gets a reply or the timeout has passed.
//
// Every operation returns immediately. It calls `done` once, on an executor, never inside the call.
// A write ends in one of three ways: with an outcome, with a status which says that nothing was
// written, or undetermined. Undetermined means that an attempt got no reply before the timeout.
// A read that begins afterwards shows the final outcome (README.md, "Outcomes").
//
// Thread-safety: safe. The destructor drops operations in flight. After the destructor, no object
// in `Dependencies` is called. But a callback that began earlier on another thread may still be
// running.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/executor.h"
#include "engine/base/status.h"
#include "percolator/client/commit.h"
#include "percolator/mvcc/key_codec.h"
#include "percolator/mvcc/skipped_keys.h"
#include "percolator/mvcc/timestamp.h"

#include <absl/time/time.h>

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace nokv::pd {

class PdClient;

}  // namespace nokv::pd

namespace nokv::errors::v1 {
class KeyError;
}

namespace nokv::kv::v1 {
class KeyHistory;
}

namespace nokv::client {

class Gate;
class KvNetwork;
class Timer;
class WatchStream;
struct Core;
struct WatchRequest;

template <typename T>
using Done = std::function<void(absl::StatusOr<T>)>;

inline constexpr absl::Duration kDefaultTimeout = absl::Seconds(10);
inline constexpr size_t kValueBytesMax = 6 << 20;
inline constexpr size_t kBatchKeysMax = 64 << 10;
inline constexpr size_t kHeaderBytesMax = 64;

// The dependencies of a client, which must outlive it. The network, PD's client and the timer run
// callbacks on their own executors. `executor` runs the callbacks of operations that end
// immediately.
struct Dependencies {
  KvNetwork& network;
  pd::PdClient& pd;
  Timer& timer;
  Clock& clock;
  Executor& executor;
};

using Seams = Dependencies;  // Deprecated name.

struct ClientOptions {
  uint64_t seed = 1;  // Must differ between clients: use EntropySeed().
  // kSystem also allows keys that begin with byte FF. Only parts of NoKV itself use them.
  mvcc::KeyOwner key_owner = mvcc::KeyOwner::kClient;
  // A store that does not answer within this time counts as dead, and the client asks another peer.
  absl::Duration attempt_timeout = absl::Seconds(3);
  size_t operations_max = 64 << 10;  // Concurrent operations; more are refused.
  size_t regions_max = 64 << 10;     // Cached routes.
  // Only for the program that restores a cluster: the ID with which it has closed the cluster.
  uint64_t restore_id = 0;
  // Large writes wait their turn while so many of their bytes are in flight. The timeout doesn't
  // run while this queue moves (README.md, "Large writes"). 0: nothing waits.
  size_t write_bytes_max = 0;
};

struct Value {
  std::string bytes;
  mvcc::Timestamp commit;
  uint64_t expiry_ms = 0;  // When the key expires, in Unix milliseconds; 0: never.

  bool operator==(const Value&) const = default;
};

struct GetRequest {
  std::string key = {};
  // Max() reads the newest value, linearizably. A timestamp from PD reads its snapshot.
  mvcc::Timestamp at = mvcc::Timestamp::Max();
  absl::Duration timeout = kDefaultTimeout;
  // Limit for the size of key and value. Above it, the operation fails (Cause::kTooLarge).
  size_t bytes_max = SIZE_MAX;
  // Instead of `at`: saves a round trip, but the value may be stale. Use it only to prepare a
  // WriteIf(). The read fails if it meets a lock or an older store.
  bool is_unconfirmed = false;
  // If this has a key, an unconfirmed read fails unless it sees this version in the same region.
  VersionCheck guard = {};
};

struct BatchGetRequest {
  std::vector<std::string> keys = {};  // In any order. Duplicates are allowed.
  mvcc::Timestamp at = {};
  // Limit for the total size of the keys and values found. Above it, the operation fails.
  size_t bytes_max = SIZE_MAX;
  absl::Duration timeout = kDefaultTimeout;
  bool is_unconfirmed = false;  // These two are as in GetRequest.
  VersionCheck guard = {};
};

// Scans keys [start, end); an empty end has no bound. It skips system keys unless the client's
// `key_owner` is kSystem.
struct ScanRequest {
  std::string start = {};
  std::string end = {};
  bool is_reverse = false;
  bool is_keys_only = false;
  mvcc::Timestamp at = {};
  uint32_t rows_max = 1024;  // A page ends with the row that reaches one of these two limits.
  size_t bytes_max = 1 << 20;
  absl::Duration timeout = kDefaultTimeout;
  mvcc::SkippedKeys skipped = {};  // A hint: older stores return these keys too.
  // After this time, a page that has passed many regions or deleted keys ends below its limits,
  // even without rows. With a time well below `timeout`, no range is too long for a scan.
  absl::Duration page_time = absl::InfiniteDuration();
  bool is_unconfirmed = false;  // These two are as in GetRequest.
  VersionCheck guard = {};
};

struct Row {
  std::string key;
  Value value;

  bool operator==(const Row&) const = default;
};

struct InspectRequest {
  std::string key = {};
  uint32_t versions_max = 100;  // Limit. The newest versions are returned.
  absl::Duration timeout = kDefaultTimeout;
};

struct ScanPage {
  std::vector<Row> rows;
  // Set if there may be more rows: `start` of the next request, or its `end` if `is_reverse`.
  std::optional<std::string> resume;
};

struct WriteRequest {
  enum class Kind : uint8_t { kPut, kDelete };

  Kind kind = Kind::kPut;
  std::string key = {};
  std::string value = {};  // For a put.
  // For a put: when the key expires, in Unix milliseconds by PD's clock; 0: never.
  uint64_t expiry_ms = 0;
  // Unset: a blind write, which overwrites any value. Set: the timestamp at which the caller read
  // the key. The write conflicts if the key has changed after that timestamp. Each write needs its
  // own timestamp: InvalidArgument if another write has used this one.
  std::optional<mvcc::Timestamp> snapshot = {};
  absl::Duration timeout = kDefaultTimeout;
  uint64_t ttl_ms = 0;  // Instead of `expiry_ms`: the key expires this long after the call.
  // For a blind write: an ID from GetWriteIds(). With it, any client can repeat the write.
  mvcc::Timestamp id = {};
  // Without `id`: a blind write that meets the turn of a transaction conflicts instead of waiting.
  bool will_take_turn = false;
  uint64_t deadline_ms = 0;  // As in CommitRequest.
};

// Puts and deletes without a snapshot. They are written if all checks hold at the commit timestamp.
struct WriteIfRequest {
  std::vector<Mutation> mutations = {};   // At least one, without `ttl_ms`. Each key only once.
  std::vector<VersionCheck> checks = {};  // At least one.
  absl::Duration timeout = kDefaultTimeout;
};

struct Committed {
  mvcc::Timestamp at;
};

// Nothing was written: another write changed the key after the snapshot. A transaction also fails
// with this if an older transaction that has not committed is in its way. Then `other_commit` is 0.
struct Conflict {
  mvcc::Timestamp other_commit;
  std::string key = {};          // For a transaction: the key with the conflict, if known.
  bool is_failed_check = false;  // The key has another version than its VersionCheck names.
};

using WriteOutcome = std::variant<Committed, Conflict>;
using CommitOutcome = std::variant<Committed, Conflict, AlreadyExists, Aborted>;
using TransactionStatus = std::variant<Committed, Aborted, InProgress>;

// Adds to an integer that is stored as decimal text after `header`. An absent key counts as 0.
struct AddRequest {
  std::string key = {};
  int64_t delta = 0;
  std::string header = {};
  absl::Duration timeout = kDefaultTimeout;
  mvcc::Timestamp id = {};      // As in WriteRequest.
  bool will_take_turn = false;  // As in WriteRequest, but the addition fails with Aborted.
  uint64_t deadline_ms = 0;     // As in CommitRequest.
};

struct Sum {
  int64_t value = 0;
  mvcc::Timestamp commit;
};

// Why an add failed. Nothing was written.
enum class CannotAdd : uint8_t { kOtherHeader, kNotAnInteger, kOutOfRange };

using AddOutcome = std::variant<Sum, CannotAdd>;

// A request for a turn to change a hot key. Turns only decide the order of transactions: see
// percolator/README.md, "Hot keys".
struct TurnRequest {
  std::string key = {};
  uint64_t owner = 0;                      // Random ID of the transaction.
  absl::Duration life = absl::Seconds(2);  // Maximum duration of the turn.
  // Whether `owner` has turns on other keys. If so, a long wait counts as a deadlock.
  bool has_other_turns = false;
  absl::Duration timeout = kDefaultTimeout;
};

struct Turn {};

// A transaction asks for a turn after it has lost so many conflicts.
inline constexpr int kLossesBeforeTurn = 2;

// How often the owner of a turn calls KeepTurns().
inline constexpr absl::Duration kKeepTurnsInterval = absl::Seconds(1);

// A request for one turn on all keys of a transaction.
struct TurnsRequest {
  TurnKeys keys = {};
  uint64_t owner = 0;  // Random ID of the attempt.
  absl::Duration timeout = kDefaultTimeout;
  // Called when a leader says that the owner still waits behind others. If it returns true, the
  // timeout begins again. It runs under the client's lock, so it must not call the client.
  std::function<bool()> on_queued = {};
  // If this becomes true, the operation soon fails. It must exist until `done` is called.
  const std::atomic<bool>* is_cancelled = nullptr;
};

struct WriteIds {
  std::vector<mvcc::Timestamp> ids;
  absl::Duration life;  // Begin no write with these IDs after this time.
};

struct CountRequest {
  KeyRange range = {};
  mvcc::Timestamp at = {};
  absl::Duration timeout = kDefaultTimeout;
  const std::atomic<bool>* is_cancelled = nullptr;  // As in TurnsRequest.
};

struct DeletePartRequest {
  KeyRange range = {};
  absl::Duration timeout = kDefaultTimeout;
};

struct DeletedPart {
  uint64_t keys = 0;
  std::optional<std::string> resume;  // Set if there may be more keys: the next range's start.
};

struct SettleRequest {
  mvcc::Timestamp reader = {};   // A live transaction will commit only above this. 0 for a writer.
  bool is_of_many_keys = false;  // Settles all locks of the transaction in the key's region.
  absl::Duration timeout = kDefaultTimeout;
};

struct SettledLock {
  bool is_gone = false;
  mvcc::Timestamp min_commit = {};  // Unless the lock is gone: the earliest commit of its owner.
};

// The region of a key, as far as the client knows it.
struct KeyPlace {
  uint64_t region = 0;      // 0: it is not known.
  bool is_failing = false;  // It may have no leader, because its last command has failed.
};

struct RangeLeader {
  KeyRange range;
  uint64_t store_id = 0;
  std::string address;
};

// Whether `status` means that an attempt to write got no reply in time. The attempt may have
// succeeded. A read that begins afterwards shows whether it has, and the answer never changes.
inline bool IsUndetermined(const absl::Status& status) {
  return status.code() == absl::StatusCode::kUnknown;
}

// Whether `status` means that the cluster is closed until a restore or an import is complete.
bool IsBeingRestored(const absl::Status& status);

class Client {
 public:
  Client(const Dependencies& dependencies, const ClientOptions& options);
  ~Client();

  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;

  // All operations can fail with these statuses:
  // - InvalidArgument: the request is invalid.
  // - Unavailable: the timeout has passed.
  // - ResourceExhausted: too many operations are in flight, a disk is full, or a key gets too many
  //   writes.
  // - FailedPrecondition: the store or PD belongs to another cluster, or the timestamp is below the
  //   GC limit.
  // - Unauthenticated: the client's password or certificate is missing or wrong.
  // - PermissionDenied: its user may not read or write a key.

  // Returns nullopt if the key is absent at that timestamp.
  void Get(GetRequest request, Done<std::optional<Value>> done);

  // Returns one result for each key, in the order of `keys`, all from one snapshot.
  void BatchGet(BatchGetRequest request, Done<std::vector<std::optional<Value>>> done);

  // Pages read at the same timestamp form one snapshot.
  void Scan(ScanRequest request, Done<ScanPage> done);

  // Follows the changes of key ranges: see watch/watch.h. The result may outlive the client.
  std::unique_ptr<WatchStream> Watch(WatchRequest request);

  // A cheap watch of one key, until `owner` is destroyed. Read the key after each call of `hint`.
  // If `is_watched`, the next change calls it again; otherwise poll. A hint can be lost, so always
  // keep a slow poll. The destructors of `owner` and `hint` must not call the client.
  void HintChanges(std::string key, std::weak_ptr<void> owner,
                   std::function<void(bool is_watched)> hint);

  void Write(WriteRequest request, Done<WriteOutcome> done);

  void Add(AddRequest request, Done<AddOutcome> done);

  // Unimplemented if one command can't do it, as with several regions or an older store. Then
  // nothing was written: use Commit().
  void WriteIf(WriteIfRequest request, Done<WriteOutcome> done);

  // Returns up to `count` IDs for blind writes and additions, and at least one.
  void GetWriteIds(uint32_t count, absl::Duration timeout, Done<WriteIds> done);

  // Counts the keys of a snapshot, in a range of any size. The timeout applies to each page.
  void Count(CountRequest request, Done<uint64_t> done);

  // Deletes the first keys of a range, in bounded memory. It never conflicts, and is not atomic.
  // It leaves system keys alone. After any failure, some of the keys may be deleted.
  void DeletePart(DeletePartRequest request, Done<DeletedPart> done);

  // Commits a transaction that made its reads at `start`. A CommitOutcome is final for all calls
  // with this request. So is a refusal for a full disk, a hot key or a restore. Other statuses
  // except Unknown mean only that this call has written nothing (README.md, "Outcomes").
  void Commit(CommitRequest request, Done<CommitOutcome> done);

  // If the keys of `request` lie in several regions, returns one key of each region that may have
  // no leader, because its last command has failed. A commit would keep the keys of the other
  // regions locked while it waits for these. Sends no request.
  std::vector<std::string> KeysInFailingRegions(const CommitRequest& request);

  // Returns a place for each key. Sends no request.
  std::vector<KeyPlace> Locate(std::span<const std::string_view> keys);

  // Returns the known leaders of the keys' regions, each region once. Sends no request.
  std::vector<RangeLeader> LeadersOf(std::vector<std::string_view> keys);

  // Asks whether a transaction has committed, and ends it if its locks have expired.
  void GetStatus(StatusRequest request, Done<TransactionStatus> done);

  // Waits for a turn to change the key, in order of arrival. Aborted after a deadlock, when
  // transactions wait for each other's turns. Unlike TakeTurns(), it doesn't hold up other writes.
  void TakeTurn(TurnRequest request, Done<Turn> done);

  // Ends the owner's turns (TakeTurn()) on the keys. Reports no failure, because turns expire
  // anyway.
  void EndTurns(std::vector<std::string> keys, uint64_t owner);

  // Waits until the owner has its turn on all the keys, and earlier writes of them have ended. Take
  // the snapshot afterwards. Owners that call this once never wait for each other in a circle.
  // After a failure the owner has no turn. A region that refuses the turn is left out.
  void TakeTurns(TurnsRequest request, Done<Turn> done);

  // Extends a turn once. A turn that isn't extended ends within 3 s.
  void KeepTurns(const TurnKeys& keys, uint64_t owner);

  // Ends a turn without a commit, or stops waiting for it.
  void ReleaseTurns(const TurnKeys& keys, uint64_t owner);

  // Returns the versions and the lock of a key. System keys are allowed.
  void InspectKey(InspectRequest request, Done<kv::v1::KeyHistory> done);

  // For garbage collection: ends expired transactions that started before `started_before`, and
  // resolves their locks in the region of `start`. Returns the number of locks resolved.
  void ResolveOldLocks(OldLocksRequest request, Done<size_t> done);

  // For stores, which serve KvSettleLock with it: commits or removes the lock in `locked` if its
  // transaction has ended or expired.
  void SettleLock(const errors::v1::KeyError& locked, const SettleRequest& request,
                  Done<SettledLock> done);

  // Protects the versions that are visible at `snapshot` from garbage collection. Each call needs
  // one call of DropSnapshot(). Without this protection, old versions stay for PD's GC lag, 10
  // minutes by default.
  void KeepSnapshot(mvcc::Timestamp snapshot);
  void DropSnapshot(mvcc::Timestamp snapshot);

  // Like KeepSnapshot(), until the result is destroyed or `life` has passed. The result may outlive
  // the client.
  std::shared_ptr<void> LeaseSnapshot(mvcc::Timestamp snapshot, absl::Duration life);

  // Gets a timestamp that is greater than every timestamp handed out before the call.
  void GetTimestamp(absl::Duration timeout, Done<mvcc::Timestamp> done);

  // Old name of GetTimestamp().
  void DrawTimestamp(absl::Duration timeout, Done<mvcc::Timestamp> done) {
    GetTimestamp(timeout, std::move(done));
  }

  // PD's time in Unix milliseconds, estimated from the latest timestamp. The cluster uses this
  // time, not that of any host, to decide what has expired. Unset if the client has received no
  // timestamp within `age_max`.
  std::optional<uint64_t> DriverMillis(absl::Duration age_max);

  // For `TurnRequest::owner`, and for random seeds.
  uint64_t RandomNumber();

  Clock& clock() const;

  Timer& timer() const;

  pd::PdClient& pd() const;

  // 0 until PD has answered this client.
  uint64_t ClusterId();

  // InvalidArgument for a key that this client can't use.
  absl::Status CheckKey(std::string_view key) const;

 private:
  std::shared_ptr<Gate> gate_;
  std::unique_ptr<Core> core_;
};

}  // namespace nokv::client
