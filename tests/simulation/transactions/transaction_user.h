// A user that runs one transaction after the other, and records its reads, its writes and its
// outcome.
//
// Uses the asynchronous operations below client::Transaction, which would block the only thread.
//
// Thread-safety: none; a world has one thread.
#pragma once

#include "percolator/client/client.h"
#include "tests/checker/transactions/options.h"
#include "tests/simulation/cluster/user.h"
#include "tests/simulation/transactions/transaction_recorder.h"
#include "tests/simulation/transactions/workload.h"

#include <absl/time/time.h>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace nokv::simulation {

struct TransactionUserOptions {
  transactions::Level level = transactions::Level::kSnapshot;
  absl::Duration think_max = absl::Milliseconds(10);  // Between transactions.
  absl::Duration timeout = absl::Seconds(8);          // For each step.
  uint64_t slow_one_in = 64;  // Transactions that read a snapshot of some seconds ago. 0: none.
  uint64_t kept_one_in = 2;   // Old snapshots that are protected from garbage collection. 0: none.
  bool repeats_commits = false;  // Half of them, and most repeats meet a refusal.
};

// Counts for all users of a world.
struct TransactionCounters {
  uint64_t conflicts = 0;      // Commits that failed because of other transactions.
  uint64_t too_old = 0;        // Reads whose snapshot had been deleted.
  uint64_t old_snapshots = 0;  // Snapshots that were read some seconds after they were taken.
  // The shortest time after which a transaction was told that its locks had expired.
  std::optional<absl::Duration> shortest_life = {};
};

class TransactionUser final : public User {
 public:
  // All arguments must outlive this object.
  TransactionUser(const UserContext& context, const TransactionUserOptions& options,
                  Workload& workload, TransactionRecorder& recorder, TransactionCounters& counters)
      : world_(context.world),
        host_(context.host),
        client_(context.client),
        options_(options),
        workload_(workload),
        recorder_(recorder),
        counters_(counters),
        number_(recorder.NewClient()) {}

  TransactionUser(const TransactionUser&) = delete;
  TransactionUser& operator=(const TransactionUser&) = delete;

  void Start() override { Later(); }

  void Rest() override { rests_ = true; }

  bool is_busy() const override { return is_busy_; }

  // Reads all keys in one transaction.
  void ReadAll() override;

 private:
  void Later();
  void Draw();
  void Run();  // Runs the plan with a new snapshot.
  void TakeSnapshot(const absl::StatusOr<mvcc::Timestamp>& drawn);

  void ReadNext();
  void ReadKeys(const std::vector<std::string>& keys);
  void ReadPage(client::KeyRange range, transactions::Operation scan);
  void Note(const std::string& key, const std::string& stored);

  void Commit();
  void CommitTwice(const client::CommitRequest& request);
  void TakeRepeat(const absl::StatusOr<client::CommitOutcome>& outcome,
                  transactions::Outcome before);
  void AddReads(client::CommitRequest& request) const;
  void TakeOutcome(const absl::StatusOr<client::CommitOutcome>& outcome, uint64_t sent_nanos);
  void Fail(const absl::Status& why);
  void End(transactions::Outcome outcome);
  void RunAgain();
  void Close(transactions::Outcome outcome);

  transactions::Transaction& record() { return recorder_.At(id_); }

  Random& random() { return world_.queue.random(); }

  // How far the machine's monotonic clock is behind the world's.
  absl::Duration ClockLag() const {
    return absl::Nanoseconds(
        static_cast<int64_t>(world_.queue.now_nanos() - client_.clock().MonotonicNanos()));
  }

  World& world_;
  const HostId host_;
  client::Client& client_;
  const TransactionUserOptions& options_;
  Workload& workload_;
  TransactionRecorder& recorder_;
  TransactionCounters& counters_;

  uint64_t number_;  // Client ID in the history. Changes after an unknown outcome.
  uint64_t drawn_ = 0;
  bool rests_ = false;
  bool is_busy_ = false;
  bool is_last_ = false;  // The last read, after recovery, must not fail.

  // The current transaction.
  Plan plan_;
  TransactionRecorder::Id id_ = 0;
  mvcc::Timestamp start_ = {};
  bool is_unknown_final_ = false;  // It can't commit after an unknown outcome was reported.
  bool is_kept_ = false;           // Garbage collection must keep the snapshot.
  size_t next_reading_ = 0;
  Found found_;
  absl::Duration lag_at_begin_;  // Of the transaction.
};

}  // namespace nokv::simulation
