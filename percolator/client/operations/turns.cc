#include "percolator/client/operations/turns.h"

#include "percolator/client/calls/operation.h"
#include "percolator/client/calls/range_call.h"
#include "percolator/client/cause.h"

#include <algorithm>
#include <utility>

namespace nokv::client {
namespace {

constexpr absl::Duration kNoticeTimeout = absl::Seconds(2);
constexpr size_t kNoticesAtOnce = 64;
constexpr size_t kCommittedKeysMax = 256;  // They only save commands, so copy no more.
constexpr uint64_t kOldTurnMs = 2000;      // Older stores can't extend a turn.

// Shorter than kKeepTurnsInterval, so that the owner has time left when it takes over.
constexpr absl::Duration kOwnKeepInterval = absl::Milliseconds(600);

// Extends or ends a turn in all regions. Failures don't matter, because turns expire.
struct TurnNotices {
  PlannedTurn turn;
  bool only_extends = false;
  std::vector<std::string> committed = {};  // Sorted. Their commit ends the turn in their regions.
  std::vector<KeyRange> waiting = {KeyRange{}};
  size_t under_way = 0;
  size_t calls = 0;

  bool IsEndedByCommit(const meta::v1::Region& region) const {
    const std::string* const old = turn.plan->OldKeyIn({region.start_key(), region.end_key()});
    if (old != nullptr) return std::binary_search(committed.begin(), committed.end(), *old);
    const auto next = std::lower_bound(committed.begin(), committed.end(), region.start_key());
    return next != committed.end() && Contains(region, *next);
  }
};

void SendNotices(Core& core, const std::shared_ptr<TurnNotices>& notices);

class TurnNotice final : public RangeCall {
 public:
  TurnNotice(Core& core, std::shared_ptr<TurnNotices> notices, KeyRange keys)
      : RangeCall(core, {.range = std::move(keys),
                         .deadline_nanos = core.environment.DeadlineAfter(kNoticeTimeout)}),
        notices_(std::move(notices)) {}

 private:
  void BuildForRange(kv::v1::Command* command) override {
    kv::v1::EndTurnsRequest& request = *command->mutable_end_turns();
    request.set_owner(notices_->turn.owner);
    if (notices_->only_extends) return request.set_only_extends(true);
    request.set_ends_all(true);
    if (const std::string* key = notices_->turn.plan->OldKeyIn(range())) request.add_keys(*key);
  }

  void TakeRest(KeyRange rest) override {
    notices_->waiting.push_back(std::move(rest));
    SendNotices(core_, notices_);
  }

  std::optional<Wait> Accept(const Answer&) override {
    Leave();
    return std::nullopt;
  }

  void Fail(const absl::Status&) override { Leave(); }

  void Leave() {
    --notices_->under_way;
    SendNotices(core_, notices_);
  }

  std::string Describe() const override { return "extension or end of a turn"; }

  const std::shared_ptr<TurnNotices> notices_;
};

void SendNotices(Core& core, const std::shared_ptr<TurnNotices>& notices) {
  while (!notices->waiting.empty() && notices->under_way < kNoticesAtOnce) {
    KeyRange keys = std::move(notices->waiting.back());
    notices->waiting.pop_back();
    std::optional<std::string> first = notices->turn.plan->FirstIn(keys);
    if (!first) continue;
    keys.start = *std::move(first);
    const std::optional<Target> target = core.cache.Find(keys.start);
    if (target && notices->IsEndedByCommit(*target->region)) {
      keys.start = target->region->end_key();
      const bool has_rest = !keys.start.empty() && (keys.end.empty() || keys.start < keys.end);
      if (has_rest) notices->waiting.push_back(std::move(keys));
      continue;
    }
    ++notices->under_way;
    std::make_shared<TurnNotice>(core, notices, std::move(keys))->Start(notices->calls++);
  }
}

void Notify(Core& core, TurnNotices notices) {
  if (notices.turn.plan == nullptr) return;
  SendNotices(core, std::make_shared<TurnNotices>(std::move(notices)));
}

// Extends a turn regularly while the object exists and has a plan.
void KeepWhileAlive(Core& core, const std::weak_ptr<PlannedTurn>& weak) {
  core.environment.After(kOwnKeepInterval, [&core, weak] {
    const std::shared_ptr<PlannedTurn> turn = weak.lock();
    if (turn == nullptr || turn->plan == nullptr) return;
    StartKeepTurns(core, *turn);
    KeepWhileAlive(core, weak);
  });
}

// One call of TakeTurns(). It asks the regions in key order, so that owners can't deadlock.
struct TurnWait {
  PlannedTurn turn;
  uint64_t deadline_nanos = 0;
  absl::Duration timeout;
  std::function<bool()> on_queued;
  const std::atomic<bool>* is_caller_gone = nullptr;
  Done<Turn> done;
  bool is_cancelled = false;
  decltype(Core::turn_waits)::iterator entry = {};

  void Finish(Core& core, const absl::Status& status) {
    core.turn_waits.erase(entry);
    if (!status.ok()) Notify(core, {.turn = turn});
    turn.plan = nullptr;
    End<Turn>(core, std::move(done), status.ok() ? absl::StatusOr<Turn>(Turn{}) : status);
  }
};

class RegionTurnCall final : public RegionCall {
 public:
  RegionTurnCall(Core& core, std::shared_ptr<TurnWait> wait, std::string key)
      : RegionCall(core, {.key = std::move(key), .deadline_nanos = wait->deadline_nanos}),
        wait_(std::move(wait)) {}

  static void Start(Core& core, const std::shared_ptr<TurnWait>& wait,
                    std::optional<std::string> key) {
    if (wait->is_cancelled) return wait->Finish(core, absl::CancelledError("the turn was ended"));
    if (!key) return wait->Finish(core, absl::OkStatus());
    std::make_shared<RegionTurnCall>(core, wait, *std::move(key))->Locate();
  }

 private:
  // A merge ends the turns of both regions, so ask again for the keys before the goal too.
  void Build(const meta::v1::Region& region, kv::v1::Command* command) override {
    part_ = {.start = region.start_key(), .end = region.end_key()};
    kv::v1::TakeTurnRequest& request = *command->mutable_take_turn();
    request.set_owner(wait_->turn.owner);
    wait_->turn.plan->Fill(part_, request);
    if (const std::string* const key = wait_->turn.plan->OldKeyIn(part_)) {
      request.set_key(*key);
      request.set_ttl_ms(kOldTurnMs);
    }
  }

  std::optional<Wait> Accept(const Answer& answer) override {
    const kv::v1::TakeTurnResponse& response = answer.result.take_turn();
    if (wait_->is_caller_gone != nullptr && *wait_->is_caller_gone) wait_->is_cancelled = true;
    if (response.has_queued()) {
      if (wait_->on_queued == nullptr || !wait_->on_queued()) return Wait::kNone;
      wait_->deadline_nanos = core_.environment.DeadlineAfter(wait_->timeout);
      Start(core_, wait_, goal().key);
    } else {
      response.key_error().has_locked() ? Settle(response.key_error()) : GoOn();
    }
    return std::nullopt;
  }

  // The leader paces the repeats. It also notices if others remove the lock after a failure here.
  void Settle(const errors::v1::KeyError& error) {
    core_.locks.Settle(MetLock(error), {.is_of_many_keys = true, .timeout = kKeepTurnsInterval},
                       [this, self = shared_from_this()](const absl::StatusOr<SettledLock>&) {
                         TryAgain(Wait::kNone);
                       });
  }

  void GoOn() {
    Start(core_, wait_,
          part_.end.empty() ? std::nullopt : wait_->turn.plan->FirstIn({.start = part_.end}));
  }

  // Older stores refuse a turn without `key`, and joined ranges may exceed a user's permissions.
  void Fail(const absl::Status& status) override {
    const bool is_refused =
        CauseOf(status) == Cause::kRefusedByStore || absl::IsPermissionDenied(status);
    is_refused ? GoOn() : wait_->Finish(core_, status);
  }

  bool is_wanted() const override { return !wait_->is_cancelled; }

  std::string Describe() const override {
    return fmt::format("wait for a turn on the keys from {} on", mvcc::ShowKey(goal().key));
  }

  const std::shared_ptr<TurnWait> wait_;
  KeyRange part_;
};

absl::Status CheckTurns(const TurnsRequest& request, mvcc::KeyOwner owner) {
  if (request.owner == 0) {
    return InvalidArgumentError("the owner of a turn must be a random number, not 0");
  }
  for (const auto* keys : {&request.keys.write_keys, &request.keys.read_keys}) {
    for (const std::string& key : *keys) RETURN_IF_ERROR(mvcc::CheckKey(key, owner));
  }
  for (const auto* ranges : {&request.keys.write_ranges, &request.keys.read_ranges}) {
    for (const KeyRange& range : *ranges) {
      if (std::max(range.start.size(), range.end.size()) <= mvcc::kUserKeyBytesMax + 1) continue;
      return InvalidArgumentError("a bound of a turn's range is too long; keys have up to {} bytes",
                                  mvcc::kUserKeyBytesMax);
    }
  }
  return absl::OkStatus();
}

}  // namespace

PlannedTurn PlanTurn(const Core& core, const TurnKeys& keys, uint64_t owner) {
  if (keys.empty() || owner == 0) return {};
  return {std::make_shared<TurnPlan>(keys, core.environment.options.key_owner), owner};
}

void StartTakeTurns(Core& core, const PlannedTurn& turn, TurnsRequest request, Done<Turn> done) {
  if (!Begin(core, CheckTurns(request, core.environment.options.key_owner), done)) return;
  if (turn.plan == nullptr) return End<Turn>(core, std::move(done), Turn{});
  const auto wait = std::make_shared<TurnWait>(
      TurnWait{.turn = turn,
               .deadline_nanos = core.environment.DeadlineAfter(request.timeout),
               .timeout = request.timeout,
               .on_queued = std::move(request.on_queued),
               .is_caller_gone = request.is_cancelled,
               .done = std::move(done)});
  wait->entry =
      core.turn_waits.emplace(turn.owner, std::shared_ptr<bool>(wait, &wait->is_cancelled));
  KeepWhileAlive(core, std::shared_ptr<PlannedTurn>(wait, &wait->turn));
  RegionTurnCall::Start(core, wait, turn.plan->FirstIn({}));
}

void StartKeepTurns(Core& core, const PlannedTurn& turn) {
  Notify(core, {.turn = turn, .only_extends = true});
}

void StartReleaseTurns(Core& core, const PlannedTurn& turn) {
  const auto [first, last] = core.turn_waits.equal_range(turn.owner);
  for (auto at = first; at != last; ++at) *at->second = true;
  Notify(core, {.turn = turn});
}

Done<CommitOutcome> KeepTurnDuring(Core& core, const PlannedTurn& turn,
                                   const CommitRequest& request, Done<CommitOutcome> done) {
  if (turn.plan == nullptr || request.keeps_turn) return done;
  const auto kept = std::make_shared<TurnNotices>(TurnNotices{.turn = turn});
  for (size_t i = 0; i < std::min(request.mutations.size(), kCommittedKeysMax); ++i) {
    kept->committed.push_back(request.mutations[i].key);
  }
  std::sort(kept->committed.begin(), kept->committed.end());
  KeepWhileAlive(core, std::shared_ptr<PlannedTurn>(kept, &kept->turn));
  return [&core, gate = core.environment.gate, kept,
          done = std::move(done)](absl::StatusOr<CommitOutcome> outcome) {
    gate->Enter([&] {
      if (!outcome.ok() || !std::holds_alternative<Committed>(*outcome)) kept->committed.clear();
      Notify(core, std::exchange(*kept, {}));
    });
    done(std::move(outcome));
  };
}

}  // namespace nokv::client
