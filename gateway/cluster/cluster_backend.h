// Runs Redis commands on a cluster: every command is atomic, and so is every MULTI block.
//
// Commands of different clients run concurrently, also those of different batches. So a region
// without a leader delays only the clients that use it. Commands of one client take effect in
// order: its consecutive reads are fetched together, at one timestamp, and its writes share a
// transaction, also with reads between them. Every other command waits until the client's earlier
// commands have finished.
// All handlers run inside Execute(), Continue() and Finish(), which one thread calls. Only reads
// and writes go to the cluster.
//
// Thread-safety: as Backend.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/executor.h"
#include "engine/base/mutex.h"
#include "gateway/backend/arena.h"
#include "gateway/backend/backend.h"
#include "gateway/cluster/busy_keys.h"
#include "gateway/cluster/command_keyspace.h"
#include "gateway/cluster/key_turns.h"
#include "gateway/cluster/script_time.h"
#include "percolator/client/client.h"

#include <absl/time/time.h>

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

namespace nokv::cluster {

struct ClusterOptions {
  // Time from a command's arrival to its reply. A command that takes longer fails, and the outcome
  // of a write may be unknown. Must be below 3 s, because clients then send the command again.
  absl::Duration command_timeout = absl::Milliseconds(2400);
  int conflicts_max = 100;       // Write conflicts after which a command fails.
  size_t reads_ahead_max = 256;  // Reads of one client that are fetched together.
  // Maximum age of the PD timestamp from which an expiry is computed.
  absl::Duration time_age_max = absl::Seconds(10);
  // Consecutive reads of a client use one timestamp. If PD doesn't return it within
  // `snapshot_patience`, the reads are fetched one after the other, and for `snapshot_pause` no
  // group of reads requests a timestamp.
  absl::Duration snapshot_patience = absl::Milliseconds(300);
  absl::Duration snapshot_pause = absl::Seconds(1);
};

class ClusterBackend final : public backend::Backend {
 public:
  // All arguments must outlive the backend. `client` must be for system keys
  // (mvcc::KeyOwner::kSystem). `executor` must be the one that runs the callbacks of `client`.
  ClusterBackend(client::Client& client, Executor& executor, Clock& clock,
                 const ClusterOptions& options)
      : client_(client), executor_(executor), clock_(clock), options_(options) {}

  // Begins the commands and returns. Continue() goes on with those that wait for the cluster.
  void Execute(backend::CommandBatch& commands, std::function<void()> done) override;

  bool may_overlap() const override { return true; }

  void SetWaker(std::function<void()> wake) override;

  void Continue() override;

  size_t held_bytes() const override { return read_bytes_; }

  // Waits until all batches are done. Call it on the thread of Execute().
  void Finish();

  bool has_other_writers() const override { return true; }

  // The keys of a cluster are not counted yet.
  backend::KeyCounts Counts(int /*database*/) const override { return {}; }

  uint64_t expired_keys() const override { return 0; }

 private:
  struct Command;
  struct Pipeline;
  struct Batch;
  using PlacedCommand = std::pair<Pipeline*, Command*>;

  static constexpr size_t kSharedMax = 256;  // The most commands that share a transaction.

  // A turn at the store of a busy key. It orders the transactions of all gateways.
  struct StoreTurn {
    std::string key;
    uint64_t owner = 0;
  };

  struct Written {
    bool is_committed = false;
    std::string conflict_key = {};  // Empty if it is not known.
  };

  // A command that has begun.
  struct Command {
    Command(uint64_t command_id, size_t command_index, bool command_may_write,
            backend::Arena& arena, std::optional<uint64_t> now_ms)
        : id(command_id),
          index(command_index),
          may_write(command_may_write),
          keyspace(arena, now_ms) {}

    const uint64_t id;
    const size_t index;  // The command's index in its batch.
    const bool may_write;
    uint64_t begun_nanos = 0;
    bool is_fetching = false;  // Waits for replies from the cluster, or for its turn.
    int requests = 0;          // Sent, but not answered yet.
    int shared_waits = 0;      // How often a shared run had to wait for data.
    size_t read_bytes = 0;     // Size of the values that it has read.
    bool is_written = false;   // Its change is committed.
    bool has_turn = false;     // It may use its keys (KeyTurns).
    std::optional<StoreTurn> store_turn = {};
    bool has_awaited_regions = false;
    std::vector<PlacedCommand> joined = {};  // Run after this one, in its transaction.
    size_t followers = 0;                    // The client's next commands in its transaction.
    bool runs_alone = false;                 // Neither joins nor is joined.
    int conflicts = 0;
    absl::Status failure = absl::OkStatus();
    CommandKeyspace keyspace;
  };

  // The commands of one client in a batch. Those from `next` on have not begun.
  struct Pipeline {
    Batch* batch = nullptr;
    std::vector<size_t> indices = {};
    size_t next = 0;
    size_t alone_until = 0;          // Commands before this index have no followers.
    std::deque<Command> begun = {};  // In order; only the first runs. Addresses are stable.
    bool has_failed = false;         // A command was not done in time.
    bool follows_failure = false;    // A command of an earlier batch was not done: send no request.
  };

  // A batch that is not done.
  struct Batch {
    // A batch usually has one client, so its memory is allocated in small pieces.
    static constexpr size_t kChunkBytes = 4 << 10;

    Batch(backend::CommandBatch& batch_commands, std::function<void()> batch_done)
        : commands(batch_commands), done(std::move(batch_done)) {}

    backend::CommandBatch& commands;
    std::function<void()> done;
    std::list<Batch>::iterator place = {};  // The batch's position in batches_.
    uint64_t deadline_nanos = 0;
    size_t unfinished = 0;  // Commands that have not finished.
    backend::Arena arena{kChunkBytes};
    std::unordered_map<uint64_t, Pipeline> pipelines = {};  // By client.
  };

  using Answer = std::function<void()>;

  void Advance(Pipeline& pipeline);
  void BeginRun(Pipeline& pipeline);
  bool MayJoin(const Pipeline& pipeline) const;
  void BeginNext(Pipeline& pipeline);
  void AddFollowers(Pipeline& pipeline, Command& command);
  std::span<const size_t> FollowersOf(const Pipeline& pipeline, const Command& command) const;
  bool RunOnce(Pipeline& pipeline, Command& command);
  void Fulfil(Pipeline& pipeline, Command& command);
  void GetSnapshot(Pipeline& pipeline, Command& command);
  void GetSnapshotsForRun(Pipeline& pipeline);
  void Read(Pipeline& pipeline, Command& command);
  void Scan(Pipeline& pipeline, Command& command);
  void Add(Pipeline& pipeline, Command& command);
  void Write(Pipeline& pipeline, Command& command);
  void Commit(Pipeline& pipeline, Command& command);
  bool AwaitRegions(Pipeline& pipeline, Command& command);
  bool TakeTurn(Pipeline& pipeline, Command& command);
  const std::string* BusyKeyOf(const Command& command);
  void TakeStoreTurn(Pipeline& pipeline, Command& command, const std::string& key);
  void LetOthersJoin(const Pipeline& pipeline, Command& command);
  void EndTurn(Command& command);
  void EndLateWaits();
  absl::Status RunHandlers(const Pipeline& pipeline, Command& command);
  absl::Status RunWithFollowers(const Pipeline& pipeline, const Command& command,
                                CommandKeyspace& keyspace);
  void Separate(Pipeline& pipeline, Command& command);
  void FinishJoined(const std::vector<PlacedCommand>& joined, const absl::Status& status);
  void TakeWritten(Pipeline& pipeline, Command& command, const Written& written);
  absl::Status MayAsk(const Pipeline& pipeline, const Command& command) const;
  uint64_t DeadlineOf(const backend::CommandBatch& commands) const;
  absl::Duration TimeLeft(const Pipeline& pipeline) const;

  void EndBatches();
  void NoteRead(Command& command, size_t bytes);

  // Returns a callback for the client library. On the thread of Execute(), the callback passes a
  // successful result to `take` and then continues the pipeline.
  template <typename T, typename Take>
  client::Done<T> Then(Pipeline& pipeline, Command& command, Take take);

  // Queues work for the thread of Execute(). May be called from any thread.
  void Post(Answer answer);

  client::Client& client_;
  Executor& executor_;
  Clock& clock_;
  const ClusterOptions options_;
  ScriptTime script_time_{options_.command_timeout};
  uint64_t snapshots_from_nanos_ = 0;  // No group of reads requests a timestamp before this time.

  std::list<Batch> batches_;
  std::vector<Batch*> finished_;  // Batches that are done. EndBatches() removes them.
  uint64_t next_command_ = 1;
  KeyTurns turns_;  // The owners are IDs of commands.
  BusyKeys busy_keys_;
  std::unordered_map<uint64_t, PlacedCommand> waiting_;  // Commands that wait for a turn, by ID.
  uint64_t late_waits_ended_nanos_ = 0;                  // When EndLateWaits() last ran.
  size_t read_bytes_ = 0;              // Size of the values that running commands have read.
  std::vector<backend::KeyUse> uses_;  // Kept to save allocations.

  Mutex mutex_;
  CondVar has_answers_;
  std::vector<Answer> answers_ ABSL_GUARDED_BY(mutex_);
  std::function<void()> wake_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace nokv::cluster
