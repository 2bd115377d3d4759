#include "percolator/client/client.h"

#include "engine/base/expiry_date.h"
#include "percolator/client/calls/core.h"
#include "percolator/client/calls/operation.h"
#include "percolator/client/cause.h"
#include "percolator/client/key_ranges.h"
#include "percolator/client/operations/planned_commit.h"
#include "percolator/client/operations/prepare_commit.h"
#include "percolator/client/operations/turns.h"
#include "proto/kv.pb.h"

#include <algorithm>
#include <set>
#include <utility>

namespace nokv::client {

bool IsBeingRestored(const absl::Status& status) {
  return CauseOf(status) == Cause::kBeingRestored;
}

Client::Client(const Dependencies& dependencies, const ClientOptions& options)
    : gate_(std::make_shared<Gate>(dependencies.executor)),
      core_(std::make_unique<Core>(dependencies, options, gate_)) {}

Client::~Client() { gate_->Close(); }

void Client::Get(GetRequest request, Done<std::optional<Value>> done) {
  gate_->EnterFromUser([&] { StartGet(*core_, std::move(request), std::move(done)); });
}

void Client::BatchGet(BatchGetRequest request, Done<std::vector<std::optional<Value>>> done) {
  gate_->EnterFromUser([&] { StartBatchGet(*core_, std::move(request), std::move(done)); });
}

void Client::Scan(ScanRequest request, Done<ScanPage> done) {
  gate_->EnterFromUser([&] { StartScan(*core_, std::move(request), std::move(done)); });
}

void Client::Write(WriteRequest request, Done<WriteOutcome> done) {
  gate_->EnterFromUser([&] { StartWrite(*core_, std::move(request), std::move(done)); });
}

void Client::GetWriteIds(uint32_t count, absl::Duration timeout, Done<WriteIds> done) {
  gate_->EnterFromUser([&] { StartGetWriteIds(*core_, count, timeout, std::move(done)); });
}

void Client::WriteIf(WriteIfRequest request, Done<WriteOutcome> done) {
  gate_->EnterFromUser([&] { StartWriteIf(*core_, std::move(request), std::move(done)); });
}

void Client::Add(AddRequest request, Done<AddOutcome> done) {
  gate_->EnterFromUser([&] { StartAdd(*core_, std::move(request), std::move(done)); });
}

void Client::Commit(CommitRequest request, Done<CommitOutcome> done) {
  if (!request.turn.empty()) {
    const PlannedTurn turn = PlanTurn(*core_, request.turn, request.turn_owner);
    gate_->EnterFromUser([&] { done = KeepTurnDuring(*core_, turn, request, std::move(done)); });
  }
  // Sorting and hashing a large transaction takes long, so do it without the client's lock.
  JoinManyReads(request.read_keys, request.read_ranges);
  const mvcc::KeyOwner owner = core_->environment.options.key_owner;
  absl::Status check = Prepare(request, owner);
  for (const Mutation& mutation : request.mutations) {
    if (IsEarlyExpiry(mutation.expiry_ms) && owner == mvcc::KeyOwner::kClient) {
      check.Update(CheckExpiryDate(mutation.expiry_ms, clock().WallMillis()));
    }
  }
  if (check.ok() && NeedsPlan(request)) {
    return gate_->EnterFromUser(
        [&] { StartPlannedCommit(*core_, std::move(request), std::move(done)); });
  }
  const uint64_t hash = check.ok() ? HashFor(request, core_->environment.options.seed) : 0;
  gate_->EnterFromUser(
      [&] { StartCommit(*core_, check, std::move(request), hash, std::move(done)); });
}

std::vector<std::string> Client::KeysInFailingRegions(const CommitRequest& request) {
  std::vector<std::string> keys;
  std::set<uint64_t> regions;
  gate_->EnterFromUser([&] {
    std::optional<Target> target;
    for (const Mutation& mutation : request.mutations) {
      if (target && Contains(*target->region, mutation.key)) continue;
      target = core_->cache.Find(mutation.key);
      const bool is_new = regions.insert(target ? target->region->id() : 0).second;
      if (is_new && target && target->is_failing) keys.push_back(mutation.key);
    }
  });
  if (regions.size() < 2) keys.clear();
  return keys;
}

std::vector<KeyPlace> Client::Locate(std::span<const std::string_view> keys) {
  std::vector<KeyPlace> places(keys.size());
  if (keys.empty()) return places;
  gate_->EnterFromUser([&] {
    std::optional<Target> target;
    for (size_t i = 0; i < keys.size(); ++i) {
      if (!target || !Contains(*target->region, keys[i])) target = core_->cache.Find(keys[i]);
      if (target) places[i] = {.region = target->region->id(), .is_failing = target->is_failing};
    }
  });
  return places;
}

std::vector<RangeLeader> Client::LeadersOf(std::vector<std::string_view> keys) {
  std::sort(keys.begin(), keys.end());
  std::vector<RangeLeader> leaders;
  gate_->EnterFromUser([&] {
    std::optional<Target> target;
    for (const std::string_view key : keys) {
      if (target && Contains(*target->region, key)) continue;
      target = core_->cache.Find(key);
      if (!target || target->is_guess || target->is_failing) continue;
      leaders.push_back({.range = {target->region->start_key(), target->region->end_key()},
                         .store_id = target->peer.store_id(),
                         .address = target->address});
    }
  });
  return leaders;
}

void Client::GetStatus(StatusRequest request, Done<TransactionStatus> done) {
  gate_->EnterFromUser([&] { StartGetStatus(*core_, std::move(request), std::move(done)); });
}

void Client::TakeTurn(TurnRequest request, Done<Turn> done) {
  gate_->EnterFromUser([&] { StartTakeTurn(*core_, std::move(request), std::move(done)); });
}

void Client::EndTurns(std::vector<std::string> keys, uint64_t owner) {
  std::sort(keys.begin(), keys.end());
  gate_->EnterFromUser([&] { StartEndTurns(*core_, std::move(keys), owner); });
}

void Client::TakeTurns(TurnsRequest request, Done<Turn> done) {
  const PlannedTurn turn = PlanTurn(*core_, request.keys, request.owner);
  gate_->EnterFromUser([&] { StartTakeTurns(*core_, turn, std::move(request), std::move(done)); });
}

void Client::KeepTurns(const TurnKeys& keys, uint64_t owner) {
  const PlannedTurn turn = PlanTurn(*core_, keys, owner);
  gate_->EnterFromUser([&] { StartKeepTurns(*core_, turn); });
}

void Client::ReleaseTurns(const TurnKeys& keys, uint64_t owner) {
  const PlannedTurn turn = PlanTurn(*core_, keys, owner);
  gate_->EnterFromUser([&] { StartReleaseTurns(*core_, turn); });
}

void Client::KeepSnapshot(mvcc::Timestamp snapshot) {
  gate_->EnterFromUser([&] { core_->gc_hold.Add(snapshot); });
}

void Client::DropSnapshot(mvcc::Timestamp snapshot) {
  gate_->EnterFromUser([&] { core_->gc_hold.Remove(snapshot); });
}

std::shared_ptr<void> Client::LeaseSnapshot(mvcc::Timestamp snapshot, absl::Duration life) {
  std::shared_ptr<void> owner = std::make_shared<bool>();
  gate_->EnterFromUser([&] { core_->gc_hold.AddLease(snapshot, owner, life); });
  return owner;
}

uint64_t Client::RandomNumber() {
  uint64_t number = 0;
  gate_->EnterFromUser([&] { number = core_->environment.random.Next(); });
  return number;
}

absl::Status Client::CheckKey(std::string_view key) const {
  return mvcc::CheckKey(key, core_->environment.options.key_owner);
}

Clock& Client::clock() const { return core_->environment.dependencies.clock; }

Timer& Client::timer() const { return core_->environment.dependencies.timer; }

pd::PdClient& Client::pd() const { return core_->environment.dependencies.pd; }

uint64_t Client::ClusterId() {
  uint64_t id = 0;
  gate_->EnterFromUser([&] { id = core_->environment.cluster_id; });
  return id;
}

void Client::InspectKey(InspectRequest request, Done<kv::v1::KeyHistory> done) {
  gate_->EnterFromUser([&] { StartInspectKey(*core_, std::move(request), std::move(done)); });
}

void Client::ResolveOldLocks(OldLocksRequest request, Done<size_t> done) {
  gate_->EnterFromUser([&] { StartResolveOldLocks(*core_, std::move(request), std::move(done)); });
}

void Client::SettleLock(const errors::v1::KeyError& locked, const SettleRequest& request,
                        Done<SettledLock> done) {
  gate_->EnterFromUser([&] {
    if (!Begin(*core_, absl::OkStatus(), done)) return;
    core_->locks.Settle(MetLock(locked), request,
                        [&core = *core_, done = std::move(done)](absl::StatusOr<SettledLock> lock) {
                          End<SettledLock>(core, done, std::move(lock));
                        });
  });
}

void Client::GetTimestamp(absl::Duration timeout, Done<mvcc::Timestamp> done) {
  gate_->EnterFromUser([&] { StartGetTimestamp(*core_, timeout, std::move(done)); });
}

std::optional<uint64_t> Client::DriverMillis(absl::Duration age_max) {
  std::optional<uint64_t> millis;
  gate_->EnterFromUser([&] {
    Environment& environment = core_->environment;
    const uint64_t now_nanos = environment.now_nanos();
    if (environment.pd_clock.IsFresh(age_max, now_nanos)) {
      millis = environment.pd_clock.Millis(now_nanos);
    }
  });
  return millis;
}

void StartGetTimestamp(Core& core, absl::Duration timeout, Done<mvcc::Timestamp> done) {
  if (!Begin(core, absl::OkStatus(), done)) return;
  core.timestamps.Get(core.environment.DeadlineAfter(timeout),
                      [&core, done = std::move(done)](absl::StatusOr<mvcc::Timestamp> timestamp) {
                        End<mvcc::Timestamp>(core, done, std::move(timestamp));
                      });
}

absl::Status StatusOf(const errors::v1::KeyError& error) {
  using errors::v1::KeyError;
  const std::string key = mvcc::ShowKey(error.key());
  switch (error.reason_case()) {
    case KeyError::kSnapshotTooOld:
      return WithCause(Cause::kSnapshotTooOld,
                       FailedPreconditionError("key {}: the versions of timestamp {} are already "
                                               "deleted; reads work from timestamp {} on",
                                               key, error.snapshot_too_old().read_ts(),
                                               error.snapshot_too_old().safe_point_ts()));
    case KeyError::kOtherMutations:
      return WithCause(
          Cause::kOtherMutations,
          InvalidArgumentError("key {}: start timestamp {} was already used for other "
                               "mutations, or by another user; ask for its status before you "
                               "begin a new transaction",
                               key, error.other_mutations().start_ts()));
    case KeyError::kOutcomeForgotten:
      return WithCause(
          Cause::kOutcomeForgotten,
          FailedPreconditionError(
              "key {}: it is no longer known whether transaction {} was committed, because it "
              "began before {}; read the keys to find out",
              key, error.outcome_forgotten().start_ts(), error.outcome_forgotten().gc_limit_ts()));
    case KeyError::kDeadlock: {
      const std::string text =
          fmt::format("key {}: deadlock: transactions wait for each other", key);
      return absl::AbortedError(AbslView(text));
    }
    case KeyError::kRolledBack:
      return FailedPreconditionError(
          "key {}: another client rolled back the write with start timestamp {}", key,
          error.rolled_back().start_ts());
    default:
      return InternalError("key {}: the store sent key error {}, which is not expected here", key,
                           static_cast<int>(error.reason_case()));
  }
}

}  // namespace nokv::client
