#include "gateway/cluster/cluster_backend.h"

#include <algorithm>
#include <unordered_map>
#include <utility>

namespace nokv::cluster {
namespace {

// After so many conflicts, commands of one client no longer share a transaction.
constexpr int kSharedConflictsMax = 3;

// After so many waits for data, commands no longer share a transaction.
constexpr int kSharedWaitsMax = 8;

// Returns true if the cluster has refused a change, which is neither a timeout nor an unknown
// outcome. If several commands made the change together, some of them may succeed alone.
bool IsRefusal(const absl::Status& status) {
  return !status.ok() && !absl::IsUnavailable(status) && !absl::IsUnknown(status);
}

}  // namespace

void ClusterBackend::Execute(backend::CommandBatch& commands, std::function<void()> done) {
  if (commands.size() == 0) return done();
  Batch& batch = batches_.emplace_front(commands, std::move(done));
  batch.place = batches_.begin();
  batch.deadline_nanos = DeadlineOf(commands);
  batch.unfinished = commands.size();
  std::vector<Pipeline*> in_order;
  for (size_t i = 0; i < commands.size(); ++i) {
    const backend::Traits traits = commands.TraitsOf(i);
    const auto [found, is_new] = batch.pipelines.try_emplace(traits.client);
    if (is_new) {
      found->second.batch = &batch;
      found->second.follows_failure = traits.follows_failure;
      in_order.push_back(&found->second);
    }
    found->second.indices.push_back(i);
  }
  for (Pipeline* const pipeline : in_order) Advance(*pipeline);
  EndBatches();
}

void ClusterBackend::SetWaker(std::function<void()> wake) {
  MutexLock lock(mutex_);
  wake_ = std::move(wake);
}

void ClusterBackend::Continue() {
  std::vector<Answer> answers;
  {
    MutexLock lock(mutex_);
    answers.swap(answers_);
  }
  for (const Answer& answer : answers) answer();
  if (!waiting_.empty()) EndLateWaits();
  EndBatches();
}

void ClusterBackend::Finish() {
  while (true) {
    Continue();
    if (batches_.empty()) return;
    {
      MutexLock lock(mutex_);
      if (!answers_.empty()) continue;
    }
    if (executor_.HelpOnce()) continue;
    MutexLock lock(mutex_);
    while (answers_.empty()) has_answers_.Wait(mutex_);
  }
}

void ClusterBackend::EndBatches() {
  for (Batch* const batch : std::exchange(finished_, {})) {
    const std::function<void()> done = std::move(batch->done);
    batches_.erase(batch->place);
    done();
  }
}

// The deadline is `command_timeout` after the arrival of the oldest command, but at most 5/6 of the
// timeout from now. The rest is for commands of the same clients that arrive during this batch and
// have to wait for its end. Each batch gets at least 1/6 of the timeout, however long its commands
// have waited.
uint64_t ClusterBackend::DeadlineOf(const backend::CommandBatch& commands) const {
  const uint64_t now_nanos = clock_.MonotonicNanos();
  const auto timeout_nanos =
      static_cast<uint64_t>(absl::ToInt64Nanoseconds(options_.command_timeout));
  const uint64_t rest_nanos = timeout_nanos / 6;
  const uint64_t since_nanos = commands.waiting_since_nanos();
  const uint64_t answer_by_nanos = (since_nanos == 0 ? now_nanos : since_nanos) + timeout_nanos;
  return std::clamp(answer_by_nanos, now_nanos + rest_nanos,
                    now_nanos + timeout_nanos - rest_nanos);
}

void ClusterBackend::Advance(Pipeline& pipeline) {
  while (!pipeline.begun.empty() || pipeline.next < pipeline.indices.size()) {
    if (pipeline.begun.empty()) BeginRun(pipeline);
    Command& first = pipeline.begun.front();
    if (first.is_fetching || !RunOnce(pipeline, first)) return;
    if (first.has_turn) EndTurn(first);
    const uint64_t nanos = clock_.MonotonicNanos() - first.begun_nanos;
    Batch& batch = *pipeline.batch;
    batch.commands.NoteTime(first.index, nanos);
    for (const size_t index : FollowersOf(pipeline, first)) batch.commands.NoteTime(index, nanos);
    batch.unfinished -= 1 + first.followers;
    if (batch.unfinished == 0) finished_.push_back(&batch);
    const std::vector<PlacedCommand> joined = std::move(first.joined);
    const absl::Status status = first.failure;
    read_bytes_ -= first.read_bytes;
    pipeline.begun.pop_front();
    FinishJoined(joined, status);
  }
}

// Begins the next command. If it is a read, begins the reads after it too. All use one timestamp:
// if each used its own, a later read could return older data than an earlier one. If it is a write,
// the writes after it run in its transaction.
void ClusterBackend::BeginRun(Pipeline& pipeline) {
  BeginNext(pipeline);
  while (MayJoin(pipeline)) BeginNext(pipeline);
  Command& first = pipeline.begun.front();
  if (first.may_write) AddFollowers(pipeline, first);
  const bool may_ask = !pipeline.follows_failure && TimeLeft(pipeline) > absl::ZeroDuration();
  if (!first.keyspace.has_requests() || !may_ask) return;
  const bool has_several = pipeline.begun.size() > 1 && pipeline.begun[1].keyspace.has_requests();
  if (has_several && clock_.MonotonicNanos() >= snapshots_from_nanos_)
    return GetSnapshotsForRun(pipeline);
  Fulfil(pipeline, first);
}

// Returns true if the next command is a read that can be fetched together with those before it. No
// command may join after one without keys, such as SELECT, which may change the meaning of later
// commands.
bool ClusterBackend::MayJoin(const Pipeline& pipeline) const {
  if (pipeline.next == pipeline.indices.size() ||
      pipeline.begun.size() >= options_.reads_ahead_max) {
    return false;
  }
  const Command& last = pipeline.begun.back();
  return !last.may_write && last.keyspace.has_requests() &&
         !pipeline.batch->commands.TraitsOf(pipeline.indices[pipeline.next]).may_write;
}

// Begins the next command and requests the keys that it names. If it names one key and may write,
// it runs without this request, because it may not need to read the key.
void ClusterBackend::BeginNext(Pipeline& pipeline) {
  const backend::CommandBatch& batch = pipeline.batch->commands;
  const size_t index = pipeline.indices[pipeline.next++];
  const bool may_write = batch.TraitsOf(index).may_write;
  // Reads only display times, so an old estimate of PD's time is good enough.
  const absl::Duration age_max = may_write ? options_.time_age_max : absl::InfiniteDuration();
  Command& command = pipeline.begun.emplace_back(
      next_command_++, index, may_write, pipeline.batch->arena, client_.DriverMillis(age_max));
  command.keyspace.set_notes_expiries(batch.wants_expired_keys());
  command.begun_nanos = clock_.MonotonicNanos();
  uses_.clear();
  batch.NameKeys(index, &uses_);
  batch.NameBlockKeys(index, &uses_);
  if (may_write && uses_.size() == 1) return;
  for (const backend::KeyUse& use : uses_) {
    if (!use.is_blind) command.keyspace.Want(use.database, use.key);
  }
}

// Lets the writes after the command run in its transaction, and the reads between them. So a
// pipeline with hundreds of writes needs a few transactions.
void ClusterBackend::AddFollowers(Pipeline& pipeline, Command& command) {
  const backend::CommandBatch& batch = pipeline.batch->commands;
  const auto can_share = [&](size_t place) {
    return place < pipeline.indices.size() && batch.TraitsOf(pipeline.indices[place]).can_share;
  };
  const size_t place = pipeline.next - 1;
  if (place < pipeline.alone_until || !can_share(place)) return;
  for (size_t count = 1; count < kSharedMax && can_share(place + count); ++count) {
    if (batch.TraitsOf(pipeline.indices[place + count]).may_write) command.followers = count;
  }
  if (command.followers == 0) return;
  pipeline.next += command.followers;
  uses_.clear();
  batch.NameKeys(command.index, &uses_);
  for (const size_t index : FollowersOf(pipeline, command)) batch.NameKeys(index, &uses_);
  for (const backend::KeyUse& use : uses_) {
    if (!use.is_blind) command.keyspace.Want(use.database, use.key);
  }
  command.keyspace.WantSnapshot();
}

// A command with followers is the only one of its pipeline that has begun.
std::span<const size_t> ClusterBackend::FollowersOf(const Pipeline& pipeline,
                                                    const Command& command) const {
  return std::span(pipeline.indices).subspan(pipeline.next - command.followers, command.followers);
}

// Returns true if the command is finished. Otherwise it waits for the cluster or for its turn.
bool ClusterBackend::RunOnce(Pipeline& pipeline, Command& command) {
  if (command.is_written) return true;
  const bool is_shared = !command.joined.empty() || command.followers > 0;
  if (IsRefusal(command.failure) && is_shared) {
    command.failure = absl::OkStatus();
    Separate(pipeline, command);
    return false;
  }
  absl::Status status = command.failure;
  bool is_waiting = status.ok() && command.keyspace.has_requests();
  if (status.ok() && !is_waiting) {
    status = RunHandlers(pipeline, command);
    is_waiting = absl::IsCancelled(status) && command.keyspace.has_requests();
    // Each wait repeats all commands before it.
    const bool waits_often = is_waiting && is_shared && ++command.shared_waits > kSharedWaitsMax;
    if ((!status.ok() && !is_waiting && is_shared) || waits_often) {
      Separate(pipeline, command);
      return false;
    }
  }
  const bool has_change = command.keyspace.write() || command.keyspace.commit();
  const bool is_asking = is_waiting || (status.ok() && has_change);
  if (is_asking) status = MayAsk(pipeline, command);
  if (!status.ok()) {
    command.failure = status;
    backend::CommandBatch& batch = pipeline.batch->commands;
    batch.Fail(command.index, status);
    for (const size_t index : FollowersOf(pipeline, command)) batch.Fail(index, status);
    return true;
  }
  if (!is_asking) return true;
  if (is_waiting) {
    Fulfil(pipeline, command);
  } else if (command.keyspace.commit()) {
    Commit(pipeline, command);
  } else {
    Write(pipeline, command);
  }
  return false;
}

// Runs the command and those that share its transaction, like the commands of a MULTI block. They
// run even if an earlier one waits for data, so that all data is fetched together.
absl::Status ClusterBackend::RunHandlers(const Pipeline& pipeline, Command& command) {
  CommandKeyspace& keyspace = command.keyspace;
  keyspace.Begin(command.followers > 0 || !command.joined.empty());
  absl::Status status = RunWithFollowers(pipeline, command, keyspace);
  for (const auto& [place, joined] : command.joined) {
    if (!status.ok() && !absl::IsCancelled(status)) break;
    // A script could run for ever with the changes of a command that has not finished.
    if (!status.ok() && !place->batch->commands.TraitsOf(joined->index).can_share) break;
    status.Update(RunWithFollowers(*place, *joined, keyspace));
  }
  RETURN_IF_ERROR(status);
  return keyspace.End();
}

absl::Status ClusterBackend::RunWithFollowers(const Pipeline& pipeline, const Command& command,
                                              CommandKeyspace& keyspace) {
  backend::CommandBatch& batch = pipeline.batch->commands;
  const uint64_t now_nanos = clock_.MonotonicNanos();
  const uint64_t end_nanos =
      std::min(pipeline.batch->deadline_nanos, now_nanos + script_time_.NanosAt(now_nanos));
  batch.EndBy(end_nanos);
  absl::Status status = batch.Run(command.index, keyspace);
  if (absl::IsDeadlineExceeded(status)) {
    script_time_.NoteStopped(clock_.MonotonicNanos());
    // A script that got less than the full time may succeed later.
    if (end_nanos < now_nanos + script_time_.full_nanos()) {
      return UnavailableError("not executed: other commands left too little time for the script");
    }
  }
  for (const size_t index : FollowersOf(pipeline, command)) {
    if (!status.ok() && !absl::IsCancelled(status)) break;
    // A read that has run can't be postponed any more, even if the replies before it are large.
    if (absl::IsCancelled(status) && !batch.TraitsOf(index).may_write) break;
    status.Update(batch.Run(index, keyspace));
  }
  return status;
}

// Lets each command of a shared transaction run on its own: one of them can't be done, or together
// they are too large, conflict with others, or wait too often.
void ClusterBackend::Separate(Pipeline& pipeline, Command& command) {
  std::vector<PlacedCommand> commands = std::exchange(command.joined, {});
  commands.insert(commands.begin(), {&pipeline, &command});
  for (const auto& [place, separated] : commands) {
    place->alone_until = std::max(place->alone_until, place->next);
    place->next -= std::exchange(separated->followers, 0);
    separated->runs_alone = commands.size() > 1;
    separated->is_fetching = false;
    separated->keyspace.WantSnapshot();
    Fulfil(*place, *separated);
  }
}

// Finishes the joined commands with the status of their common transaction. If it was not done in
// time, those that have time left try again without it.
void ClusterBackend::FinishJoined(const std::vector<PlacedCommand>& joined,
                                  const absl::Status& status) {
  for (const auto& [pipeline, command] : joined) {
    command->is_fetching = false;
    if (absl::IsUnavailable(status) && TimeLeft(*pipeline) > absl::ZeroDuration()) {
      command->keyspace.WantSnapshot();
      Fulfil(*pipeline, *command);
      continue;
    }
    command->is_written = status.ok();
    command->failure = status;
    pipeline->has_failed |= absl::IsUnavailable(status) || absl::IsUnknown(status);
    Advance(*pipeline);
  }
}

// Returns an error if the command must not send a request any more. Such a command has certainly
// had no effect. After a timeout, the client's later writes are refused too: they would probably
// also time out, and delay all other clients.
absl::Status ClusterBackend::MayAsk(const Pipeline& pipeline, const Command& command) const {
  if (pipeline.follows_failure || (command.may_write && pipeline.has_failed)) {
    return UnavailableError("not executed: an earlier command was not finished in time");
  }
  if (TimeLeft(pipeline) == absl::ZeroDuration()) {
    return UnavailableError("not executed: this command or earlier ones used up the time");
  }
  return absl::OkStatus();
}

// Takes the outcome of a write. After a conflict nothing was written. The command runs again at a
// new snapshot, unless it has had too many conflicts.
void ClusterBackend::TakeWritten(Pipeline& pipeline, Command& command, const Written& written) {
  if (written.is_committed) {
    command.is_written = true;
    return;
  }
  if (!written.conflict_key.empty()) {
    busy_keys_.NoteConflict(written.conflict_key, clock_.MonotonicNanos());
  }
  ++command.conflicts;
  const bool is_patient =
      !command.keyspace.has_additions() && command.conflicts <= kSharedConflictsMax;
  if (command.followers > 0 && !is_patient) {
    command.failure = absl::AbortedError("conflicts with other writes");  // Separates them.
  } else if (command.conflicts <= options_.conflicts_max) {
    command.shared_waits = 0;  // At the new snapshot, all data is read again.
    command.keyspace.WantSnapshot();
  } else {
    command.failure = UnavailableError("gave up after {} conflicts with other writes to these keys",
                                       command.conflicts);
    pipeline.has_failed = true;
  }
}

absl::Duration ClusterBackend::TimeLeft(const Pipeline& pipeline) const {
  const uint64_t now_nanos = clock_.MonotonicNanos();
  const uint64_t deadline_nanos = pipeline.batch->deadline_nanos;
  if (now_nanos >= deadline_nanos) return absl::ZeroDuration();
  return absl::Nanoseconds(static_cast<int64_t>(deadline_nanos - now_nanos));
}

}  // namespace nokv::cluster
