// One attempt to do the runs of one or more clients: gets a snapshot, runs the commands one after
// the other, and commits their changes together. Then tells each pipeline what has happened.
//
// If a command fails, is large, or keeps others waiting, only the commands before it are committed.
// It is then tried again alone. So a command fails only in a transaction of its own, unless the
// outcome of a commit is unknown.
//
// Thread-safety: none.
#pragma once

#include "gateway/cluster/context.h"
#include "gateway/cluster/dry_runs.h"
#include "gateway/cluster/fetcher.h"
#include "gateway/cluster/fibers/tasks.h"
#include "gateway/cluster/key_owners.h"
#include "gateway/cluster/outcome.h"
#include "gateway/cluster/pinned_key.h"
#include "gateway/cluster/pipeline.h"
#include "gateway/cluster/shared/stored_scripts.h"
#include "gateway/cluster/snapshot_data.h"
#include "gateway/cluster/store_turn.h"
#include "gateway/cluster/transaction_keyspace.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace nokv::cluster {

struct Member {
  Pipeline* pipeline = nullptr;
  Run run = {};
};

struct TransactionPlan {
  uint64_t id = 0;  // For KeyOwners.
  std::vector<Member> members = {};
  size_t commands = 0;
  uint64_t deadline_nanos = UINT64_MAX;
  bool takes_turn = false;  // The transaction first waits for a turn at the stores.
  size_t latecomers = 0;    // Runs that have come for its keys since it began.
  std::vector<uint64_t> written_regions = {};  // Only if runs of these regions may join it.
};

class Transaction final : private Fetcher {
 public:
  // The arguments must outlive the transaction, which must live until the task ends.
  Transaction(Context& context, KeyOwners& owners, Task& task, const TransactionPlan& plan);

  Outcome Execute();

  // True if the commands have had much to do, or have waited for the turn of such commands.
  bool is_long() const { return deadline_.was_extended() || slices_ >= kLongSlices; }

 private:
  static constexpr size_t kLongSlices = 10;

  // A command, and its place in `plan_.members`.
  struct Placed {
    size_t member = 0;
    size_t index = 0;
  };

  void AddMembers();
  Outcome RunAndCommit();
  bool TakeStoreTurn();
  bool MayPin() const;
  Outcome GiveUpPin(const absl::Status& error) const;
  std::optional<Replan> TakeSnapshot();
  bool ShouldRegroup() const;
  bool NeedsSnapshot() const;
  std::optional<Outcome> RunCommands(TransactionKeyspace& keyspace);
  Outcome Commit(TransactionKeyspace& keyspace);
  std::optional<Outcome> TakeUnnamedKeys(const TransactionKeyspace& keyspace);
  bool SharesFailingRegion(const TransactionKeyspace& keyspace) const;
  Outcome OutcomeOf(const absl::Status& error) const;
  void LearnKeys();
  void AdoptCache(TransactionKeyspace& keyspace);
  void NoteCollections(TransactionKeyspace& keyspace, const Done& done);
  void NoteObject(const TransactionKeyspace::Entry& entry, const Done& done);
  void Settle(const Outcome& outcome);
  void SettleMember(size_t member, size_t commands, const Outcome& outcome);

  void NoteProgress();
  void DoDryRun();
  void AwaitMost();
  absl::Status CheckPatience() const;
  void Pause(void (Task::*pause)());
  backend::CommandBatch& BatchOf(size_t command) const;
  std::optional<uint64_t> NowMs() const;

  bool is_dry_run() const override { return false; }

  absl::Status RequireSnapshot() override;
  absl::Status RequireRecords(size_t records) override;
  absl::Status RequireTime() override;

  bool may_read_newest() const override;

  absl::Status Await(absl::FunctionRef<bool()> has_arrived) override;
  absl::Status Step(size_t steps) override;
  absl::StatusOr<std::optional<backend::AddOutcome>> Add(const std::string& key,
                                                         int64_t delta) override;
  void RefreshEstimate() override;
  absl::StatusOr<bool> WasAnySet(std::span<const backend::AbsentKey> keys) override;

  backend::ScriptStore* script_store() override { return &scripts_; }

  uint64_t waited_nanos() const override { return task_.waited_nanos() + dry_run_nanos_; }

  Context& context_;
  KeyOwners& owners_;
  Task& task_;
  const TransactionPlan& plan_;
  Deadline deadline_;
  SnapshotData data_;
  std::vector<Placed> commands_;  // Those that are still in the transaction.
  absl::Status refusal_;          // Why there can be no more requests.
  StoreTurn turn_;
  PinnedKey pinned_;
  StoredScripts scripts_{context_, task_, deadline_, *this};
  bool keeps_snapshot_ = false;
  bool wants_snapshot_ = false;  // See RequireSnapshot().
  bool wants_time_ = false;      // The same for RequireTime().

  size_t current_ = 0;  // The running command; after the last one, the size of `commands_`.
  uint64_t current_since_nanos_ = 0;
  size_t steps_ = 0;  // Of the present run of the commands.
  size_t steps_checked_ = 0;
  size_t slices_ = 0;          // How often the commands have let others run.
  uint64_t progress_ = 0;      // Of `data_`, after the last wait.
  bool is_repeating_ = false;  // That wait has brought nothing new.
  DryRuns dry_runs_;
  uint64_t dry_run_nanos_ = 0;
  std::optional<backend::AddOutcome> sum_;  // The store adds once, however often the command runs.

  // These are valid during a run of the commands, and its commit.
  backend::Collection adopted_;  // Its cache is that of an earlier transaction.
  const TransactionKeyspace* keyspace_ = nullptr;
  std::vector<std::pair<size_t, const TransactionKeyspace::Entry*>> used_;  // By which member.

  std::vector<std::vector<std::string>> learned_;  // By member.
  std::vector<Databases> unlocked_;                // By member: see Loss.
  std::optional<size_t> troubled_;                 // The member whose command was left out.
};

}  // namespace nokv::cluster
