// The state behind a Transaction: its snapshot, reads, writes and turn.
//
// Thread-safety: as Transaction. Another thread may call Rollback() at any time.
#pragma once

#include "engine/base/mutex.h"
#include "percolator/client/footprint.h"
#include "percolator/client/read_set.h"
#include "percolator/client/transaction.h"
#include "percolator/client/transaction_turn.h"
#include "percolator/client/write_buffer.h"

#include <algorithm>
#include <set>

namespace nokv::client {

// Any outcome but Committed becomes a status, as described at Transaction::Commit().
absl::StatusOr<mvcc::Timestamp> CommitTimestampOf(const absl::StatusOr<CommitOutcome>& outcome);

// Returns 0 without a time to live.
absl::StatusOr<uint64_t> TtlMillisOf(const PutOptions& options);

// Refuses to delete a range without bounds, which is more likely a mistake than meant.
absl::Status CheckIsBounded(const KeyRange& range);

class Transaction::State {
 public:
  State(Client& client, Executor& executor, const TransactionOptions& options)
      : client_(client),
        executor_(executor),
        options_(options),
        deadline_nanos_(client.clock().MonotonicNanos() +
                        static_cast<uint64_t>(absl::ToInt64Nanoseconds(
                            std::clamp(options.timeout, absl::ZeroDuration(), absl::Hours(24))))),
        start_(options.read_at.value_or(mvcc::Timestamp())) {
    if (start_ != mvcc::Timestamp()) client_.KeepSnapshot(start_);
  }

  ~State() {
    if (start_ != mvcc::Timestamp()) client_.DropSnapshot(start_);
  }

  State(const State&) = delete;
  State& operator=(const State&) = delete;

  absl::StatusOr<std::optional<std::string>> Get(std::string_view key);
  absl::StatusOr<std::vector<std::optional<std::string>>> BatchGet(std::vector<std::string> keys);
  // The caller passes the part of the page that it uses to NoteRange().
  absl::StatusOr<ScanPage> Scan(const RangeRequest& request);
  void NoteRange(KeyRange range);
  absl::StatusOr<uint64_t> DeleteRange(const KeyRange& range, Iterator& rows);
  absl::Status LockForUpdate(const std::vector<std::string>& keys);

  // Checks that the write is allowed. Returns its expiry by PD's clock in Unix ms; 0 without `ttl`.
  absl::StatusOr<uint64_t> CheckWrite(std::string_view key, std::string_view value,
                                      const PutOptions& options);
  absl::StatusOr<mvcc::Timestamp> Commit();
  absl::Status Rollback();

  WriteBuffer writes;
  Footprint* footprint = nullptr;  // Set by RunTransaction().

  mvcc::Timestamp start() const { return start_; }

 private:
  enum class Phase : uint8_t { kOpen, kCommitting, kOver };

  // Starts an operation and waits for its answer, or until another thread rolls back the
  // transaction.
  template <typename T, typename Start>
  absl::StatusOr<T> Call(Start&& start);

  absl::Status CheckOpen();
  absl::Status TakeSnapshot();
  absl::Status TakeFirstTurn(const std::vector<std::string>& for_update);
  absl::Status AwaitTurn(const TurnKeys& keys,
                         const std::function<void(uint64_t, Done<Turn>)>& ask);
  void NoteRead(std::string_view key, const std::optional<Value>& value);
  absl::StatusOr<mvcc::Timestamp> EndCommit(absl::StatusOr<mvcc::Timestamp> outcome);
  void GiveTurnsBack();
  absl::Duration TimeLeft() const;

  bool checks_reads() const {
    return options_.isolation == Isolation::kSerializable && !options_.read_at;
  }

  Client& client_;
  Executor& executor_;
  const TransactionOptions options_;
  const uint64_t deadline_nanos_;

  mvcc::Timestamp start_;  // Zero until the snapshot is taken.
  ReadSet reads_;
  const std::shared_ptr<TransactionTurn> turn_ = std::make_shared<TransactionTurn>(client_);
  bool has_turn_ = false;  // It has asked for one.
  bool has_time_ = false;  // It has got a timestamp for its expiries.
  std::set<std::string> for_update_;

  Mutex mutex_;
  Phase phase_ ABSL_GUARDED_BY(mutex_) = Phase::kOpen;
  std::function<void()> cancel_ ABSL_GUARDED_BY(mutex_);  // Cancels the current call.
  std::string primary_ ABSL_GUARDED_BY(mutex_);           // Set when the commit is sent.
  // Start timestamp; set when the commit is sent.
  mvcc::Timestamp committing_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace nokv::client
