// The requests that ClusterBackend sends to the cluster.
#include "gateway/cluster/cluster_backend.h"
#include "gateway/cluster/stored_object.h"

#include <algorithm>
#include <utility>

namespace nokv::cluster {
namespace {

// A gateway that dies during its turn delays the others for this time.
constexpr absl::Duration kStoreTurnLife = absl::Milliseconds(250);

// After this time, a command goes on without its turn at the store.
constexpr absl::Duration kStoreTurnPatience = absl::Milliseconds(600);

backend::AddOutcome ToOutcome(const client::AddOutcome& outcome) {
  if (const auto* sum = std::get_if<client::Sum>(&outcome)) return sum->value;
  switch (std::get<client::CannotAdd>(outcome)) {
    case client::CannotAdd::kOtherHeader:
      return backend::AddRefusal::kWrongType;
    case client::CannotAdd::kNotAnInteger:
      return backend::AddRefusal::kNotAnInteger;
    case client::CannotAdd::kOutOfRange:
      break;
  }
  return backend::AddRefusal::kOverflow;
}

}  // namespace

void ClusterBackend::Fulfil(Pipeline& pipeline, Command& command) {
  const CommandKeyspace& keyspace = command.keyspace;
  const bool reads_one_key = !keyspace.wants_scans() && keyspace.keys() <= 1 && !command.may_write;
  const bool reads = keyspace.wants_reads() || keyspace.wants_scans();
  const bool needs_snapshot = reads && !keyspace.snapshot() && !reads_one_key;
  if (keyspace.wants_snapshot() || needs_snapshot) {
    const std::string* const busy = BusyKeyOf(command);
    return busy == nullptr ? GetSnapshot(pipeline, command)
                           : TakeStoreTurn(pipeline, command, *busy);
  }
  if (!reads) return Add(pipeline, command);
  if (keyspace.wants_reads()) Read(pipeline, command);
  if (keyspace.wants_scans()) Scan(pipeline, command);
}

template <typename T, typename Take>
client::Done<T> ClusterBackend::Then(Pipeline& pipeline, Command& command, Take take) {
  command.is_fetching = true;
  ++command.requests;
  return [this, &pipeline, &command, take = std::move(take)](absl::StatusOr<T> result) {
    auto answer = [this, &pipeline, &command, take, result = std::move(result)]() mutable {
      if (result.ok()) {
        take(*std::move(result));
      } else {
        command.failure = result.status();
        pipeline.has_failed |=
            absl::IsUnavailable(command.failure) || absl::IsUnknown(command.failure);
      }
      if (--command.requests > 0) return;  // The last answer continues the pipeline.
      command.is_fetching = false;
      if (command.failure.ok() && !command.is_written && command.keyspace.has_requests()) {
        Fulfil(pipeline, command);
      } else {
        Advance(pipeline);
      }
    };
    Post(std::move(answer));
  };
}

void ClusterBackend::Post(Answer answer) {
  MutexLock lock(mutex_);
  answers_.push_back(std::move(answer));
  if (answers_.size() > 1) return;  // The thread of Execute() has been woken.
  has_answers_.SignalOne();
  if (wake_) wake_();
}

// Waits until the transactions of other gateways that came earlier have changed the key. The turn
// only avoids conflicts, so the command goes on after a failure too.
void ClusterBackend::TakeStoreTurn(Pipeline& pipeline, Command& command, const std::string& key) {
  command.store_turn = {.key = key, .owner = client_.RandomNumber() | 1};
  auto done = Then<client::Turn>(pipeline, command, [this, &pipeline, &command](client::Turn) {
    LetOthersJoin(pipeline, command);
    command.keyspace.WantSnapshot();
  });
  client_.TakeTurn({.key = key,
                    .owner = command.store_turn->owner,
                    .life = kStoreTurnLife,
                    .timeout = std::min(TimeLeft(pipeline), kStoreTurnPatience)},
                   [done](const absl::StatusOr<client::Turn>&) { done(client::Turn{}); });
}

void ClusterBackend::GetSnapshot(Pipeline& pipeline, Command& command) {
  client_.GetTimestamp(
      TimeLeft(pipeline),
      Then<mvcc::Timestamp>(pipeline, command, [&command](mvcc::Timestamp snapshot) {
        command.keyspace.SetSnapshot(snapshot);
      }));
}

// Gets one timestamp for all begun reads, and fetches them together. If PD doesn't answer in time,
// the reads are fetched one after the other instead, and no group of reads requests a timestamp for
// `snapshot_pause`. Otherwise each group would wait for PD.
void ClusterBackend::GetSnapshotsForRun(Pipeline& pipeline) {
  for (Command& command : pipeline.begun) command.is_fetching = command.keyspace.has_requests();
  auto take = [this, &pipeline](const absl::StatusOr<mvcc::Timestamp>& snapshot) {
    if (!snapshot.ok()) {
      snapshots_from_nanos_ =
          clock_.MonotonicNanos() +
          static_cast<uint64_t>(absl::ToInt64Nanoseconds(options_.snapshot_pause));
    }
    for (Command& command : pipeline.begun) {
      if (!std::exchange(command.is_fetching, false) || !snapshot.ok()) continue;
      command.keyspace.SetSnapshot(*snapshot);
      Read(pipeline, command);
    }
    Advance(pipeline);
  };
  client_.GetTimestamp(std::min(TimeLeft(pipeline), options_.snapshot_patience),
                       [this, take](const absl::StatusOr<mvcc::Timestamp>& snapshot) {
                         Post([take, snapshot] { take(snapshot); });
                       });
}

void ClusterBackend::NoteRead(Command& command, size_t bytes) {
  command.read_bytes += bytes;
  read_bytes_ += bytes;
}

void ClusterBackend::Read(Pipeline& pipeline, Command& command) {
  using Values = std::vector<std::optional<client::Value>>;
  std::vector<std::string> keys = command.keyspace.KeysToRead();
  const std::optional<mvcc::Timestamp>& snapshot = command.keyspace.snapshot();
  if (keys.size() == 1) {
    auto take = [this, &command](std::optional<client::Value> value) {
      if (value) NoteRead(command, value->bytes.size());
      Values values;
      values.push_back(std::move(value));
      command.keyspace.TakeReads(std::move(values));
    };
    client_.Get({.key = std::move(keys[0]),
                 .at = snapshot.value_or(mvcc::Timestamp::Max()),
                 .timeout = TimeLeft(pipeline)},
                Then<std::optional<client::Value>>(pipeline, command, take));
    return;
  }
  auto take = [this, &command](Values values) {
    for (const std::optional<client::Value>& value : values) {
      if (value) NoteRead(command, value->bytes.size());
    }
    command.keyspace.TakeReads(std::move(values));
  };
  client_.BatchGet({.keys = std::move(keys), .at = *snapshot, .timeout = TimeLeft(pipeline)},
                   Then<Values>(pipeline, command, take));
}

void ClusterBackend::Scan(Pipeline& pipeline, Command& command) {
  for (RangeScan* const scan : command.keyspace.wanted_scans()) {
    client::ScanRequest request = scan->NextRequest();
    request.at = *command.keyspace.snapshot();
    request.timeout = TimeLeft(pipeline);
    client_.Scan(
        std::move(request),
        Then<client::ScanPage>(pipeline, command, [this, &command, scan](client::ScanPage page) {
          for (const client::Row& row : page.rows) NoteRead(command, row.value.bytes.size());
          command.keyspace.TakePage(*scan, std::move(page));
        }));
  }
}

void ClusterBackend::Add(Pipeline& pipeline, Command& command) {
  const WantedAdd& wanted = *command.keyspace.wanted_add();
  client::AddRequest request{.key = wanted.key,
                             .delta = wanted.delta,
                             .header = CounterHeader(),
                             .timeout = TimeLeft(pipeline)};
  client_.Add(
      std::move(request),
      Then<client::AddOutcome>(pipeline, command, [&command](const client::AddOutcome& outcome) {
        command.keyspace.TakeSum(ToOutcome(outcome));
      }));
}

void ClusterBackend::Write(Pipeline& pipeline, Command& command) {
  // Only a write that depends on a read can conflict.
  if (command.keyspace.write()->snapshot && !TakeTurn(pipeline, command)) return;
  client::WriteRequest request = *command.keyspace.write();
  request.timeout = TimeLeft(pipeline);
  auto take = [this, &pipeline, &command](const client::WriteOutcome& outcome) {
    TakeWritten(pipeline, command,
                std::holds_alternative<client::Committed>(outcome)
                    ? Written{.is_committed = true}
                    : Written{.conflict_key = command.keyspace.write()->key});
  };
  client_.Write(std::move(request), Then<client::WriteOutcome>(pipeline, command, take));
}

// A transaction that waits for a region without a leader must not hold keys of other regions, or
// their clients would wait too. So it reads from regions that have failed before it asks for a turn
// or locks anything. Returns true if it waits for that.
bool ClusterBackend::AwaitRegions(Pipeline& pipeline, Command& command) {
  using Values = std::vector<std::optional<client::Value>>;
  if (command.has_awaited_regions) return false;
  std::vector<std::string> keys = client_.KeysInFailingRegions(*command.keyspace.commit());
  if (keys.empty()) return false;
  command.has_awaited_regions = true;
  client_.BatchGet(
      {.keys = std::move(keys), .at = *command.keyspace.snapshot(), .timeout = TimeLeft(pipeline)},
      Then<Values>(pipeline, command, [](const Values&) {}));
  return true;
}

void ClusterBackend::Commit(Pipeline& pipeline, Command& command) {
  if (AwaitRegions(pipeline, command) || !TakeTurn(pipeline, command)) return;
  client::CommitRequest request = *command.keyspace.commit();
  request.timeout = TimeLeft(pipeline);
  request.is_only_call = true;
  auto take = [this, &pipeline, &command](const client::CommitOutcome& outcome) {
    const auto* const conflict = std::get_if<client::Conflict>(&outcome);
    TakeWritten(pipeline, command,
                {.is_committed = std::holds_alternative<client::Committed>(outcome),
                 .conflict_key = conflict == nullptr ? "" : conflict->key});
  };
  client_.Commit(std::move(request), Then<client::CommitOutcome>(pipeline, command, take));
}

}  // namespace nokv::cluster
