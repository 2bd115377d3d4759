#include "gateway/cluster/transaction.h"

#include "gateway/backend/hot_key_error.h"
#include "gateway/backend/key_encoding.h"
#include "gateway/cluster/committer.h"
#include "gateway/cluster/injected_fault.h"
#include "gateway/cluster/stored_object.h"
#include "percolator/client/cause.h"

#include <absl/container/flat_hash_set.h>

#include <algorithm>
#include <utility>

namespace nokv::cluster {
namespace {

constexpr size_t kReadBytesPerCommand = 1 << 10;  // In addition to the share of the clients.

// With so many changes, the later commands get a transaction of their own.
constexpr size_t kEnoughChanges = 8 << 10;
constexpr size_t kEnoughBytes = 2 << 20;

constexpr size_t kLearnedKeysMax = 4096;

// With more commands, the round trips are a small part of a transaction's time.
constexpr size_t kRegroupedCommandsMax = 128;

// Returns the key of the object to which a stored key belongs. That is the key itself, unless it is
// the key of a record.
std::string_view ObjectKeyOf(std::string_view stored, const TransactionKeyspace& keyspace) {
  for (const TransactionKeyspace::Entry& entry : keyspace.entries()) {
    if (!entry.object || !entry.object->collection) continue;
    if (stored.starts_with(backend::RecordKey(entry.object->collection, {}))) return entry.key;
  }
  return stored;
}

// True if the change creates or drops a collection, or makes one expire earlier. A small value that
// is written without a read may replace a collection too, but that waits for a later sweep. Such
// garbage can't pile up, because each new collection causes a sweep.
bool ConcernsSweep(const TransactionKeyspace::Entry& entry, const SnapshotData& data) {
  if (!entry.is_changed) return false;
  if (!entry.object && !entry.is_read) return true;  // For example FLUSHALL.
  const SnapshotData::Row* const row = data.Find(entry.key);
  const client::Value* const before = row != nullptr && row->value ? &*row->value : nullptr;
  const bool had_collection = before != nullptr && CollectionIn(*before).id != 0;
  if (!entry.object || !entry.object->collection) return had_collection;
  if (!had_collection || CollectionIn(*before) != entry.object->collection) return true;
  return entry.object->expiry_ms != 0 &&
         (before->expiry_ms == 0 || VersionExpiryOf(*entry.object) < before->expiry_ms);
}

// A large commit may copy the collections that it changes.
bool NeedsSweep(const TransactionKeyspace& keyspace, const SnapshotData& data) {
  const auto concerns = [&data](const TransactionKeyspace::Entry& entry) {
    return ConcernsSweep(entry, data);
  };
  return IsLarge(keyspace) || std::ranges::any_of(keyspace.entries(), concerns);
}

// If a store has refused a write because its key is too hot, names the Redis key instead of the
// stored one.
absl::Status NameHotKey(const absl::Status& status, const TransactionKeyspace& keyspace) {
  const std::optional<client::TooHotKey> refused = client::TooHotKeyOf(status);
  if (!refused) return status;
  const std::optional<backend::DecodedKey> decoded =
      backend::DecodeObjectKey(ObjectKeyOf(refused->key, keyspace));
  return backend::HotKeyError(decoded ? decoded->key : refused->key,
                              refused->writes_per_second_max);
}

}  // namespace

Transaction::Transaction(Context& context, KeyOwners& owners, Task& task,
                         const TransactionPlan& plan)
    : context_(context),
      owners_(owners),
      task_(task),
      plan_(plan),
      deadline_(context, plan.members.front().pipeline->admission(), plan.deadline_nanos),
      data_(context, task, deadline_,
            {.bytes = context.admission.ReadShare(plan.members.size()) +
                      plan.commands * kReadBytesPerCommand,
             .turn = plan.commands == 1 ? &plan.members.front().pipeline->admission() : nullptr}),
      refusal_(plan.members.front().pipeline->refusal()),
      turn_(context, task),
      pinned_(context, task, deadline_, data_) {
  commands_.reserve(plan.commands);
  AddMembers();
}

// Adds the commands of the plan's members that the transaction doesn't have yet.
void Transaction::AddMembers() {
  const size_t first = learned_.size();
  learned_.resize(plan_.members.size());
  unlocked_.resize(plan_.members.size());
  for (size_t i = first; i < plan_.members.size(); ++i) {
    const Member& member = plan_.members[i];
    for (const size_t index : member.pipeline->Next(member.run.commands)) {
      commands_.push_back({.member = i, .index = index});
    }
  }
}

Outcome Transaction::Execute() {
  Outcome outcome = plan_.takes_turn && !TakeStoreTurn() ? Replan::kClientGone : RunAndCommit();
  if (keeps_snapshot_) context_.client.DropSnapshot(data_.snapshot().value());
  while (scripts_.has_offers()) task_.Suspend();
  const Replan* const replan = std::get_if<Replan>(&outcome);
  if (replan != nullptr && *replan == Replan::kNeedsSnapshot) {
    plan_.members.front().pipeline->NoteNeedOfSnapshot();
    context_.snapshot_keys.NoteConflict(data_.pinned_key(), context_.clock.MonotonicNanos());
  }
  if (replan == nullptr || *replan != Replan::kLatecomers) Settle(outcome);
  return outcome;
}

// The result holds for all of `commands_`.
Outcome Transaction::RunAndCommit() {
  wants_snapshot_ = NeedsSnapshot();
  if (const Run& run = plan_.members.front().run; wants_snapshot_ && run.may_write && MayPin()) {
    wants_snapshot_ = false;
    const absl::Status pinned = pinned_.PinUnconfirmed(run.keys.front());
    if (!pinned.ok()) return GiveUpPin(pinned);
    if (ShouldRegroup()) return Replan::kLatecomers;
  }
  while (true) {
    if (std::exchange(wants_snapshot_, false)) {
      if (data_.is_pinned()) return Replan::kNeedsSnapshot;
      if (const std::optional<Replan> replan = TakeSnapshot()) return *replan;
    }
    if (std::exchange(wants_time_, false)) {
      if (const absl::Status status = pinned_.AwaitTime(); !status.ok()) return GiveUpPin(status);
    }
    TransactionKeyspace keyspace(context_, data_, *this, NowMs());
    keyspace_ = &keyspace;
    AdoptCache(keyspace);
    const std::optional<Outcome> stopped = RunCommands(keyspace);
    if (wants_snapshot_ || wants_time_) continue;
    if (!stopped) {
      Outcome outcome = Commit(keyspace);
      const Done* const done = std::get_if<Done>(&outcome);
      done != nullptr ? NoteCollections(keyspace, *done) : LearnKeys();
      return outcome;
    }
    if (const auto* const failed = std::get_if<Failed>(&*stopped); failed && data_.is_pinned()) {
      return GiveUpPin(failed->error);
    }
    if (current_ == commands_.size()) return *stopped;
    troubled_ = commands_[current_].member;
    commands_.resize(std::max<size_t>(current_, 1));
    if (current_ == 0) return *stopped;
  }
}

// A region without a majority would leave the outcome of a write unknown, but fails a confirmed
// read.
bool Transaction::MayPin() const {
  const Run& run = plan_.members.front().run;
  if (plan_.commands > 1 || !run.may_pin || plan_.takes_turn) return false;
  const std::string_view key = run.keys.front();
  return !context_.snapshot_keys.HasAny(run.keys, context_.clock.MonotonicNanos()) &&
         !context_.client.Locate({&key, 1}).front().is_failing;
}

// The error may come from a stale version or an older store, so it counts only if the time is up.
Outcome Transaction::GiveUpPin(const absl::Status& error) const {
  const bool is_late = deadline_.TimeLeft() < context_.options.command_timeout / 8;
  if (is_late && absl::IsUnavailable(error)) return Failed{error};
  return Replan::kNeedsSnapshot;
}

// Handlers can pass on only a Status. Cancelled is that of SnapshotData::Share. Aborted means
// that a write has given way to a turn.
Outcome Transaction::OutcomeOf(const absl::Status& error) const {
  if (absl::IsCancelled(error)) return Replan::kAdmission;
  if (absl::IsAborted(error)) return Conflict{};
  const absl::Status named = NameHotKey(error, *keyspace_);
  if (plan_.commands == 1 || absl::IsUnknown(named) || absl::IsDeadlineExceeded(named)) {
    return Failed{named};
  }
  return RunAlone{named};
}

// The commit locks the keys that were only read, so the turn can't share them. The key of an object
// stands for its records too. Returns false if a client has given up.
bool Transaction::TakeStoreTurn() {
  client::TurnKeys keys;
  for (const Member& member : plan_.members) {
    keys.write_keys.insert(keys.write_keys.end(), member.run.keys.begin(), member.run.keys.end());
    member.pipeline->losses().AddTo(keys);
  }
  if (keys.empty()) return true;
  SortUnique(keys.write_keys);
  bool goes_on = true;
  turn_.Take(std::move(keys), deadline_.TimeLeft() * 2 / 3, [&] {
    deadline_.Extend();
    for (const Member& member : plan_.members) {
      member.pipeline->Prolong();
      goes_on &= member.pipeline->refusal().ok();
    }
    return goes_on;
  });
  return goes_on;
}

// A single command with one key may need none: it reads the newest version, writes blindly, or lets
// the store add. Single reads of one key share the newest version, because they all came before it
// is read.
bool Transaction::NeedsSnapshot() const {
  const Run& first = plan_.members.front().run;
  if (first.is_single_read) return false;
  if (plan_.commands > 1) return !first.keys.empty() || !first.wanted.empty();
  const bool must_read = first.may_write && !first.is_addition && !first.wanted.empty();
  return must_read || first.wanted.size() > 1;
}

// After a failure the commands run all the same, because some may need no data.
std::optional<Replan> Transaction::TakeSnapshot() {
  if (!refusal_.ok()) return std::nullopt;
  const bool only_reads = plan_.commands > 1 && !plan_.members.front().run.may_write;
  const absl::Duration timeout =
      only_reads ? std::min(deadline_.TimeLeft(), context_.options.patience) : deadline_.TimeLeft();
  const absl::StatusOr<mvcc::Timestamp> snapshot = task_.Await<mvcc::Timestamp>(
      [&](auto done) { context_.client.GetTimestamp(timeout, std::move(done)); });
  refusal_ = snapshot.status();
  if (only_reads && absl::IsUnavailable(refusal_)) return Replan::kNoTimestamp;
  if (!snapshot.ok()) return std::nullopt;
  if (ShouldRegroup()) return Replan::kLatecomers;
  data_.SetSnapshot(*snapshot);
  for (const Member& member : plan_.members) {
    for (const std::string& key : member.run.wanted) data_.Want(key);
  }
  data_.Request();
  AwaitMost();
  return std::nullopt;
}

// The clients of a busy key send their next commands just after the next transaction has begun. A
// new timestamp for all costs much less than a second transaction. The latecomers can't use the old
// one, because it lacks writes that were acknowledged before they came.
bool Transaction::ShouldRegroup() const {
  const Member& first = plan_.members.front();
  const bool has_run = keyspace_ != nullptr;
  if (has_run || plan_.takes_turn || first.run.sharing == Sharing::kNone) return false;
  return plan_.commands < kRegroupedCommandsMax && plan_.latecomers > plan_.members.size() / 4 &&
         first.pipeline->TakeRegrouping();
}

std::optional<uint64_t> Transaction::NowMs() const {
  if (data_.snapshot()) return data_.snapshot()->millis();
  if (data_.is_pinned()) return pinned_.now_ms();
  // Reads only display times, so an estimate of PD's time is good enough. A write needs a
  // timestamp: after a pause of this machine, the estimate is behind, and its key would expire
  // early.
  if (plan_.members.front().run.may_write) return std::nullopt;
  return context_.client.DriverMillis(absl::InfiniteDuration());
}

backend::CommandBatch& Transaction::BatchOf(size_t command) const {
  const Placed& placed = commands_[std::min(command, commands_.size() - 1)];
  return plan_.members[placed.member].pipeline->batch();
}

// Returns nullopt if the changes are ready for the commit.
std::optional<Outcome> Transaction::RunCommands(TransactionKeyspace& keyspace) {
  const uint64_t end_nanos = context_.clock.MonotonicNanos() + Nanos(context_.options.patience / 3);
  steps_ = steps_checked_ = 0;
  used_.clear();
  for (current_ = 0; current_ < commands_.size(); ++current_) {
    current_since_nanos_ = context_.clock.MonotonicNanos();
    const bool has_enough = keyspace.changes() >= kEnoughChanges ||
                            keyspace.changed_bytes() >= kEnoughBytes ||
                            current_since_nanos_ > end_nanos;
    if (has_enough && current_ > 0) {
      commands_.resize(current_);
      break;
    }
    const Placed& command = commands_[current_];
    keyspace.BeginCommand(current_);
    const absl::Status status = BatchOf(current_).Run(command.index, keyspace);
    for (const TransactionKeyspace::Entry* const entry : keyspace.TakeUsed()) {
      used_.emplace_back(command.member, entry);
    }
    unlocked_[command.member] |= keyspace.TakeUnlocked();
    if (!status.ok()) return OutcomeOf(status);
    if (plan_.commands > 1 && IsLarge(keyspace)) return RunAlone{};
    if (Injected(Fault::kReadJoinsSentRequest) || Injected(Fault::kWriteJoinsOldSnapshot)) {
      AddMembers();
    }
  }
  absl::Status status = keyspace.End();
  // A change must fail if another client has changed what was read.
  if (status.ok() && data_.keys() > 0 && keyspace.has_changes()) {
    const auto& entries = keyspace.entries();
    const bool is_pinned = entries.size() == 1 && entries.front().key == data_.pinned_key();
    if (!is_pinned || IsLarge(keyspace)) status = RequireSnapshot();
  }
  if (!status.ok()) return OutcomeOf(status);
  return std::nullopt;
}

// Notes which keys each member has used, for its next attempt.
void Transaction::LearnKeys() {
  absl::flat_hash_set<std::pair<size_t, const TransactionKeyspace::Entry*>> seen;
  for (const auto& use : used_) {
    const bool is_wanted = use.second->is_changed || IsClientKey(use.second->key);
    if (is_wanted && seen.insert(use).second) learned_[use.first].push_back(use.second->key);
  }
}

// Takes only one cache, because dry runs can't use it. With more of them, each collection would
// wait for its records by itself.
void Transaction::AdoptCache(TransactionKeyspace& keyspace) {
  adopted_ = {};
  if (!context_.collections.has_caches() || !(data_.snapshot() || data_.is_pinned())) return;
  for (const Member& member : plan_.members) {
    if (!member.run.may_write) continue;
    for (const std::string& key : member.run.keys) {
      const SnapshotData::Row* const row = data_.Find(key);
      if (row == nullptr || !row->value) continue;
      KnownCollections::Cache cache = context_.collections.TakeCache(key, *row->value);
      if (cache == nullptr) continue;
      adopted_ = CollectionIn(*row->value);
      *keyspace.CacheOf(adopted_) = std::move(cache);
      return;
    }
  }
}

// Call this only after a success, because the caches include the changes.
void Transaction::NoteCollections(TransactionKeyspace& keyspace, const Done& done) {
  for (const TransactionKeyspace::Entry& entry : keyspace.entries()) {
    const backend::Collection collection =
        entry.object ? entry.object->collection : backend::Collection();
    context_.collections.Note(entry.key, collection);
    if (!collection || !plan_.members.front().run.may_write) continue;
    if (entry.is_changed) NoteObject(entry, done);
    // Changes of records are stored only together with their object.
    if (!entry.is_changed && keyspace.record_changes().size() > 0) continue;
    KnownCollections::Cache cache = std::move(*keyspace.CacheOf(collection));
    if (cache == nullptr) continue;
    const mvcc::Timestamp version =
        entry.is_changed ? done.version : data_.Find(entry.key)->value.value().commit;
    context_.collections.KeepCache(entry.key, version, std::move(cache));
  }
}

// If several clients use the key, the next command should read it, so that others can join it
// meanwhile. A large commit may have stored the object with another collection.
void Transaction::NoteObject(const TransactionKeyspace::Entry& entry, const Done& done) {
  context_.collections.TakeObject(entry.key);
  if (plan_.commands > 1 || plan_.latecomers > 0 || plan_.takes_turn || IsLarge(*keyspace_)) return;
  client::WriteRequest put = PutRequest({}, entry.object.value());
  context_.collections.KeepObject(
      entry.key,
      {.bytes = std::move(put.value), .commit = done.version, .expiry_ms = put.expiry_ms});
}

// Returns an outcome if such a key has another owner, or if several clients would wait for its
// region. That is a conflict for a long command, which might meet another such key each time.
std::optional<Outcome> Transaction::TakeUnnamedKeys(const TransactionKeyspace& keyspace) {
  // A command with more keys would not learn them all, and could never wait for its turn.
  if (keyspace.entries().size() >= kLearnedKeysMax) return std::nullopt;
  std::vector<std::string_view> unnamed;
  for (const TransactionKeyspace::Entry& entry : keyspace.entries()) {
    if (!IsClientKey(entry.key) || owners_.OwnerOf(entry.key) == plan_.id) continue;
    if (!owners_.Take(plan_.id, entry.key) && !turn_.Covers(entry.key)) {
      return is_long() ? Outcome(Conflict{entry.key}) : Replan::kUnnamedKeys;
    }
    if (plan_.members.size() > 1) unnamed.push_back(entry.key);
  }
  if (std::ranges::any_of(context_.client.Locate(unnamed), &client::KeyPlace::is_failing)) {
    return Replan::kUnnamedKeys;
  }
  return std::nullopt;
}

// The records of a collection can be in other regions than its object. True if several clients
// would wait for such a region because of one of them.
bool Transaction::SharesFailingRegion(const TransactionKeyspace& keyspace) const {
  if (plan_.members.size() == 1 || keyspace.record_changes().size() == 0) return false;
  std::vector<std::string_view> keys;
  for (const auto& change : keyspace.record_changes().sorted()) keys.push_back(change.first);
  return std::ranges::any_of(context_.client.Locate(keys), &client::KeyPlace::is_failing);
}

Outcome Transaction::Commit(TransactionKeyspace& keyspace) {
  if (!keyspace.has_changes()) return data_.is_pinned() ? pinned_.Confirm() : Done{};
  if (!refusal_.ok()) return OutcomeOf(refusal_);
  NoteProgress();
  if (deadline_.has_passed()) {
    return OutcomeOf(UnavailableError("not executed: the time is used up"));
  }
  if (const std::optional<Outcome> outcome = TakeUnnamedKeys(keyspace)) return *outcome;
  if (SharesFailingRegion(keyspace)) return RunAlone{};
  Committer committer(context_, task_, deadline_, data_, keyspace);
  const bool notes_expiries = BatchOf(0).wants_expired_keys();
  const absl::StatusOr<Outcome> outcome = data_.is_pinned()
                                              ? pinned_.Commit(committer.Mutations(notes_expiries))
                                              : committer.Commit(turn_, notes_expiries);
  // A commit that has failed may have built collections, or may have happened all the same.
  if (NeedsSweep(keyspace, data_)) ++context_.writes;
  if (!outcome.ok()) return OutcomeOf(outcome.status());
  const auto* const conflict = std::get_if<Conflict>(&*outcome);
  if (conflict == nullptr) return *outcome;
  return Conflict{std::string(ObjectKeyOf(conflict->key, keyspace))};
}

void Transaction::Settle(const Outcome& outcome) {
  const bool is_done = std::holds_alternative<Done>(outcome);
  std::vector<size_t> commands(plan_.members.size());
  for (const Placed& command : commands_) ++commands[command.member];
  for (size_t i = 0; i < commands.size(); ++i) {
    Pipeline& pipeline = *plan_.members[i].pipeline;
    if (commands[i] > 0) SettleMember(i, commands[i], outcome);
    if (troubled_ == i && plan_.commands > 1) {
      // If the commands before the troubled one were not done, they come first.
      pipeline.Separate(Sharing::kNone, is_done ? 1 : commands[i]);
    } else if ((troubled_ || data_.has_many_bytes()) && commands[i] == 0) {
      pipeline.Separate(Sharing::kSameKeys);
    } else if (is_done && commands[i] > 0 && commands[i] < plan_.members[i].run.commands) {
      pipeline.Separate(Sharing::kSameRegions, 2 * commands[i]);  // More were too much work.
    }
  }
}

void Transaction::SettleMember(size_t member, size_t commands, const Outcome& outcome) {
  Pipeline& pipeline = *plan_.members[member].pipeline;
  if (std::holds_alternative<Done>(outcome)) {
    pipeline.NoteDone(commands);
  } else if (const auto* const failed = std::get_if<Failed>(&outcome)) {
    pipeline.Fail(commands, failed->error);
  } else if (const auto* const alone = std::get_if<RunAlone>(&outcome)) {
    const bool is_late = context_.clock.MonotonicNanos() >= pipeline.deadline_nanos();
    if (is_late && absl::IsUnavailable(alone->error)) return pipeline.Refuse(alone->error);
    pipeline.Separate(Sharing::kNone, plan_.members.size() > 1 ? commands : commands / 2);
  } else {  // Replan or Conflict.
    std::vector<std::string>& keys = learned_[member];
    const auto first_keys = std::span(keys).first(std::min(keys.size(), kLearnedKeysMax));
    pipeline.Learn({first_keys.begin(), first_keys.end()}, commands);
    if (is_long() || pipeline.admission().IsNeeded(0)) pipeline.RestartTimeout();
    if (const auto* const conflict = std::get_if<Conflict>(&outcome)) {
      pipeline.NoteConflict(commands, {.used_keys = std::move(keys),
                                       .key = conflict->key,
                                       .is_shared = plan_.members.size() > 1,
                                       .unlocked = unlocked_[member]});
    }
  }
}

}  // namespace nokv::cluster
