#include "percolator/client/calls/region_call.h"

#include "lib/auth/users/refusal.h"
#include "percolator/client/routing/commands.h"
#include "percolator/client/routing/reactions.h"

#include <algorithm>
#include <utility>

namespace nokv::client {
namespace {

constexpr absl::Duration kPatienceWithDriver = absl::Milliseconds(300);
// After this many busy replies in a row, the client asks another peer.
constexpr int kBusyInARowMax = 2;
// After this many refusals of an epoch, the client asks PD for the route.
constexpr int kOldRoutesMax = 3;

// While a call looks for the leader, it waits for at most this time and a part of the time so far.
constexpr absl::Duration kSearchWait = absl::Milliseconds(5);
constexpr int kSearchTimePerWait = 8;

}  // namespace

using kv::v1::Command;
using kv::v1::CommandResult;

std::optional<Target> RegionCall::CachedTarget() {
  return goal_.is_before ? core_.cache.FindBefore(goal_.key) : core_.cache.Find(goal_.key);
}

void RegionCall::Locate() {
  if (!is_wanted()) return Fail(absl::CancelledError("the answer is no longer needed"));
  if (TimeLeft() == absl::ZeroDuration()) return TimeIsUp();
  const std::optional<Target> target = CachedTarget();
  const bool is_usable =
      target && core_.environment.cluster_id != 0 && (!target->is_doubtful || has_looked_up_);
  is_usable ? Send(*target) : LookUp(target);
}

// Asks PD for the route. If PD does not answer soon, the call uses the doubtful route `known`.
void RegionCall::LookUp(const std::optional<Target>& known) {
  std::string key = goal_.key;
  if (goal_.is_before) {
    key = known ? known->region->start_key() : core_.cache.KeyToLoadBefore(goal_.key);
  }
  uint64_t deadline_nanos = goal_.deadline_nanos;
  if (known) {
    deadline_nanos = std::min(deadline_nanos, core_.environment.DeadlineAfter(kPatienceWithDriver));
  }
  core_.routes.Load(std::move(key), deadline_nanos,
                    [self = shared_from_this(), wait = known ? Wait::kMoved : Wait::kDriver](
                        const absl::StatusOr<Loaded>& loaded) {
                      self->has_looked_up_ = true;
                      if (loaded.ok()) return self->Pause(Wait::kHint);
                      if (!absl::IsUnavailable(loaded.status())) {
                        return self->GiveUp(loaded.status());
                      }
                      if (self->attempts_ == 0) {
                        self->last_failure_ = StdView(loaded.status().message());
                      }
                      self->Pause(wait);
                    });
}

void RegionCall::Send(const Target& target) {
  Command command;
  Build(*target.region, &command);
  sent_ = command.request_case();
  const absl::Duration attempt_timeout = goal_.attempt_timeout > absl::ZeroDuration()
                                             ? goal_.attempt_timeout
                                             : core_.environment.options.attempt_timeout;
  const absl::Duration timeout = std::min(TimeLeft(), attempt_timeout);

  kv::v1::Context& context = ContextOf(command);
  context.set_cluster_id(core_.environment.cluster_id);
  context.set_region_id(target.region->id());
  *context.mutable_epoch() = target.region->epoch();
  *context.mutable_peer() = target.peer;
  context.set_timeout_ms(
      static_cast<uint32_t>(std::max<int64_t>(absl::ToInt64Milliseconds(timeout), 1)));
  context.set_may_use_system_keys(core_.environment.options.key_owner == mvcc::KeyOwner::kSystem);
  context.set_restore_id(core_.environment.options.restore_id);
  if (WriteDeadline* const deadline = write_deadline()) {
    context.set_deadline_ms(deadline->ForAttempt(core_, timeout));
  }

  ++attempts_;
  has_looked_up_ = false;
  const uint64_t attempt = core_.leaders.Begin(target, shared_from_this());
  core_.environment.dependencies.network.Call(
      target.address, std::move(command), timeout,
      core_.environment.gate->Wrap<absl::StatusOr<CommandResult>>(
          [self = shared_from_this(), target, attempt](absl::StatusOr<CommandResult> reply) {
            if (self->core_.leaders.End(attempt)) self->TakeReply(target, std::move(reply));
          }));
  Sent();
}

void RegionCall::TakeReply(const Target& target, absl::StatusOr<CommandResult> reply) {
  if (!reply.ok()) {
    if (!WasNotSent(reply.status())) NoteNoAnswer();
    // A refusal also changes the target, because the other stores may accept the next operation.
    const Reaction reaction = ReactToSilence(target, core_.cache);
    if (users::IsRefusal(reply.status())) {
      return GiveUp(reply.status());
    }
    // The network's message has the address.
    last_failure_ =
        fmt::format("store {}: {}", target.peer.store_id(), StdView(reply.status().message()));
    return Pause(reaction.wait, reaction.wait_min);
  }
  core_.cache.NoteAnswer(target.peer.store_id());
  if (reply->has_denied()) return GiveUp(DeniedError(reply->denied()));
  if (reply->has_unknown()) {
    NoteNoAnswer();
    last_failure_ = fmt::format("store {} at {}: {}", target.peer.store_id(), target.address,
                                reply->unknown().message());
    return Pause(Wait::kMoved);
  }
  if (!IsAnswer(sent_, *reply)) {
    NoteNoAnswer();
    return GiveUp(InternalError("{}: store {} at {} sent an answer of the wrong kind", Describe(),
                                target.peer.store_id(), target.address));
  }
  if (const errors::v1::RegionError* error = RegionErrorOf(*reply)) {
    last_failure_ = fmt::format("store {} at {}: {}", target.peer.store_id(), target.address,
                                client::Describe(*error));
    // Only an attempt that is admitted can tell what has become of the open one.
    const bool must_find_out = has_open_attempt_ && !settles_open_attempts();
    if (error->has_key_too_hot() && must_find_out) return Pause(Wait::kBusy);
    const WriteDeadline* const deadline = write_deadline();
    if (error->has_deadline_passed() && deadline != nullptr && !deadline->is_given()) {
      // PD's time is further than this client has estimated.
      return core_.timestamps.GetShared(
          goal_.deadline_nanos,
          [self = shared_from_this()](const auto&) { self->Pause(Wait::kStale); });
    }
    const Reaction reaction = ReactTo(*error, target, core_.cache);
    if (!reaction.failure.ok()) return GiveUp(reaction.failure);
    if (error->has_epoch_not_match()) NoteOldRoute();
    FollowBusy(*error, target);
    return Pause(reaction.wait, reaction.wait_min);
  }
  if (target.is_guess || target.is_failing) core_.cache.Confirm(target.region->id());
  const std::optional<Wait> wait = Accept({.result = *reply, .region = *target.region});
  if (wait) TryAgain(*wait);
}

// Like an attempt that has timed out, the abandoned one may still be executed.
void RegionCall::Abandon(uint64_t store_id) {
  NoteNoAnswer();
  last_failure_ = fmt::format("store {} did not answer, and no longer leads the region", store_id);
  Pause(Wait::kHint);
}

void RegionCall::NoteNoAnswer() {
  WriteDeadline* const deadline = write_deadline();
  if (deadline == nullptr) return;
  has_open_attempt_ = true;
  deadline->NoteOpenAttempt();
}

void RegionCall::TryAgain(Wait wait) {
  last_failure_ = "the key is locked by another transaction";
  Pause(wait);
}

// A store names the new regions as they were at the split, so its refusals lead through later
// splits only one at a time. PD is asked only once, because it may be away or behind.
void RegionCall::NoteOldRoute() {
  if (++old_routes_ != kOldRoutesMax) return;
  if (const std::optional<Target> next = CachedTarget()) core_.cache.Doubt(next->region->id());
}

// Tries the next peer if a store stays busy, because the store may no longer lead the region.
void RegionCall::FollowBusy(const errors::v1::RegionError& error, const Target& target) {
  busy_in_a_row_ = error.has_server_is_busy() ? busy_in_a_row_ + 1 : 0;
  if (busy_in_a_row_ < kBusyInARowMax) return;
  busy_in_a_row_ = 0;
  core_.cache.TryNext(target.region->id(), target.peer.id());
}

// An election takes from milliseconds to seconds. Waits that only double could take longer than it.
absl::Duration RegionCall::WaitLimit(Wait wait) {
  if (wait != Wait::kHint && wait != Wait::kMoved && wait != Wait::kUnreachable) {
    return absl::InfiniteDuration();
  }
  const uint64_t now_nanos = core_.environment.now_nanos();
  if (!searching_nanos_.has_value()) searching_nanos_ = now_nanos;
  return kSearchWait + absl::Nanoseconds(now_nanos - *searching_nanos_) / kSearchTimePerWait;
}

void RegionCall::Pause(Wait wait, absl::Duration delay_min) {
  const absl::Duration delay =
      std::max(backoff_.Next(wait, core_.environment.random, WaitLimit(wait)), delay_min);
  if (delay == absl::ZeroDuration()) return Locate();
  // Wakes up at the deadline at the latest, to report the failure in time.
  core_.environment.After(std::min(delay, TimeLeft()),
                          [self = shared_from_this()] { self->Locate(); });
}

void RegionCall::GiveUp(const absl::Status& status) {
  if (!has_open_attempt_ || settles_open_attempts()) return Fail(status);
  last_failure_ = StdView(status.message());
  TimeIsUp();
}

void RegionCall::TimeIsUp() {
  const std::string attempts = fmt::format("after {} {}; last error: {}", attempts_,
                                           attempts_ == 1 ? "attempt" : "attempts", last_failure_);
  if (has_open_attempt_) {
    const std::string text =
        fmt::format("{}: not known whether it was done, {}", Describe(), attempts);
    return Fail(absl::UnknownError(AbslView(text)));
  }
  Fail(UnavailableError("{}: gave up {}", Describe(), attempts));
}

absl::Duration RegionCall::TimeLeft() const {
  const uint64_t now_nanos = core_.environment.now_nanos();
  if (now_nanos >= goal_.deadline_nanos) return absl::ZeroDuration();
  return absl::Nanoseconds(static_cast<int64_t>(goal_.deadline_nanos - now_nanos));
}

}  // namespace nokv::client
