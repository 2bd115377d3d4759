#include "percolator/client/operations/planned_commit.h"

#include "percolator/client/calls/operation.h"
#include "percolator/client/calls/steps.h"
#include "percolator/client/cause.h"
#include "percolator/client/key_ranges.h"
#include "percolator/client/operations/prepare_commit.h"
#include "percolator/client/operations/turns.h"
#include "percolator/mvcc/injected_fault.h"

#include <algorithm>
#include <memory>
#include <utility>

namespace nokv::client {
namespace {

constexpr size_t kChecksPerRead = 1024;
constexpr size_t kCheckedBytesPerRead = 8 << 20;  // Above the largest key and value.
constexpr uint32_t kPlannedKeysPerPage = 4096;

// A small request can delete many keys. This limit for all commits is above the largest one.
constexpr size_t kRangeBytesOfClientMax = 128 << 20;

bool HasTtl(const CommitRequest& request) {
  return std::any_of(request.mutations.begin(), request.mutations.end(),
                     [](const Mutation& mutation) { return mutation.ttl_ms != 0; });
}

// One commit at `request.start`. Each step goes on with the next one, or ends the commit.
class PlannedCommit final : public Steps<PlannedCommit, CommitOutcome> {
 public:
  PlannedCommit(Core& core, CommitRequest request, Done<CommitOutcome> done)
      : Steps(core, request.timeout, std::move(done)), request_(std::move(request)) {}

  void Start() {
    KeepSnapshot(request_.start);
    if (!std::exchange(request_.is_serializable, true)) {
      request_.read_keys.clear();
      request_.read_ranges.clear();
    }
    ReadChecks();
  }

 private:
  using Values = std::vector<std::optional<Value>>;

  void ReadChecks() {
    if (checked_ == request_.checks.size()) return ScanRanges({});
    BatchGetRequest batch{
        .at = request_.start, .bytes_max = kCheckedBytesPerRead, .timeout = TimeLeft()};
    const size_t end = std::min(request_.checks.size(), checked_ + checks_per_read_);
    for (size_t i = checked_; i < end; ++i) batch.keys.push_back(request_.checks[i].key);
    StartBatchGet(core_, std::move(batch), Then(&PlannedCommit::Compare));
  }

  void Compare(absl::StatusOr<Values>& values) {
    if (CauseOf(values.status()) == Cause::kTooLarge && checks_per_read_ > 1) {
      checks_per_read_ /= 4;
      return ReadChecks();
    }
    if (!values.ok()) return Fail(values.status());
    for (const std::optional<Value>& value : *values) {
      const VersionCheck& check = request_.checks[checked_++];
      const mvcc::Timestamp found = value ? value->commit : mvcc::Timestamp();
      if (found != check.version) {
        return Finish(CommitOutcome(
            Conflict{.other_commit = found, .key = check.key, .is_failed_check = true}));
      }
      // The prewrite notices a change of a written key, but not its expiry.
      if (!Writes(request_, check.key) || (value && value->expiry_ms != 0)) {
        request_.read_keys.push_back(check.key);
      }
    }
    ReadChecks();
  }

  void ScanRanges(const std::optional<std::string>& resume) {
    if (scanned_ == request_.delete_ranges.size()) return ReadClock();
    const KeyRange& range = request_.delete_ranges[scanned_];
    StartScan(core_,
              {.start = resume.value_or(range.start),
               .end = range.end,
               .is_keys_only = true,
               .at = request_.start,
               .rows_max = kPlannedKeysPerPage,
               .timeout = TimeLeft()},
              Then(&PlannedCommit::TakeKeys));
  }

  void TakeKeys(absl::StatusOr<ScanPage>& page) {
    if (!page.ok()) return Fail(page.status());
    for (Row& row : page->rows) {
      if (Writes(request_, row.key)) {
        found_written_.push_back(std::move(row.key));
        continue;
      }
      deleted_bytes_ += row.key.size();
      held_bytes_ += row.key.size() + sizeof(Mutation);
      core_.range_bytes += row.key.size() + sizeof(Mutation);
      deleted_.push_back(std::move(row.key));
    }
    const KeyRange& range = request_.delete_ranges[scanned_];
    const absl::Status fits =
        CheckDeletedRange(range, request_.mutations.size() + deleted_.size(), deleted_bytes_);
    if (!fits.ok()) return Finish(fits);
    if (core_.range_bytes > kRangeBytesOfClientMax) {
      return Finish(ResourceExhaustedError(
          "too many large ranges are being deleted; repeat the commit later"));
    }
    if (!page->resume) {
      ++scanned_;
      if (!mvcc::Injected(mvcc::Fault::kDeleteRangeMissesInsert)) {
        request_.read_ranges.push_back(range);
      }
    }
    ScanRanges(page->resume);
  }

  // A time to live counts from a timestamp of this call, never from an estimate.
  void ReadClock() {
    if (request_.takes_snapshot || !HasTtl(request_)) return Commit(request_.start.millis());
    StartGetTimestamp(core_, TimeLeft(), Then(&PlannedCommit::TakeTime));
  }

  void TakeTime(absl::StatusOr<mvcc::Timestamp>& now) {
    now.ok() ? Commit(now->millis()) : Fail(now.status());
  }

  // Returns the keys of deletes in the ranges that have nothing to delete, in order. They are only
  // locked, or a watch would report the key that Prepare() has chosen as the primary.
  std::vector<std::string> AbsentDeletes() const {
    std::vector<std::string> absent;
    for (const Mutation& mutation : request_.mutations) {
      if (mutation.kind == Mutation::Kind::kDelete &&
          IsInRanges(request_.delete_ranges, mutation.key) &&
          !std::ranges::binary_search(found_written_, mutation.key)) {
        absent.push_back(mutation.key);
      }
    }
    return absent;
  }

  // Sorting and hashing can take long, so they run without the lock. `core_` may be gone then.
  void Commit(uint64_t now_ms) {
    const std::shared_ptr<Gate> gate = core_.environment.gate;
    gate->Leave(
        [this, self = shared_from_this(), gate, now_ms, options = core_.environment.options] {
          const std::vector<std::string> absent = AbsentDeletes();
          for (std::string& key : std::exchange(deleted_, {})) {
            request_.mutations.push_back({.kind = Mutation::Kind::kDelete, .key = std::move(key)});
          }
          request_.checks.clear();
          request_.delete_ranges.clear();
          const absl::Status check = Prepare(request_, options.key_owner);
          const uint64_t hash = HashFor(request_, options.seed);
          for (Mutation& mutation : request_.mutations) {
            if (mutation.ttl_ms != 0) mutation.expiry_ms = now_ms + mutation.ttl_ms;
            // The hash comes first, because a repeat at an older store must get the same one.
            if (std::ranges::binary_search(absent, mutation.key)) {
              mutation.kind = Mutation::Kind::kLock;
            }
          }
          gate->Enter([&] {
            request_.timeout = TimeLeft();
            StartCommit(core_, check, std::move(request_), hash, Then(&PlannedCommit::TakeOutcome));
          });
        });
  }

  void TakeOutcome(absl::StatusOr<CommitOutcome>& outcome) { Finish(std::move(outcome)); }

  void Finish(absl::StatusOr<CommitOutcome> outcome) {
    core_.range_bytes -= held_bytes_;
    Steps::Finish(std::move(outcome));
  }

  // A refused read says nothing about an earlier call, which may have committed.
  void Fail(const absl::Status& status) {
    const bool is_too_old = CauseOf(status) == Cause::kSnapshotTooOld;
    if (request_.is_only_call || !(is_too_old || IsBeingRestored(status))) return Finish(status);
    const std::string text = fmt::format("it is not known whether transaction {} was committed: {}",
                                         request_.start.bits(), StdView(status.message()));
    if (!is_too_old) return Finish(absl::UnknownError(AbslView(text)));
    Finish(WithCause(Cause::kOutcomeForgotten,
                     FailedPreconditionError("{}; read the keys to find out", text)));
  }

  CommitRequest request_;
  size_t checked_ = 0;
  size_t checks_per_read_ = kChecksPerRead;
  size_t scanned_ = 0;                      // Complete ranges.
  std::vector<std::string> deleted_;        // Keys of the ranges that have no mutation yet.
  std::vector<std::string> found_written_;  // Those that have one, in order.
  size_t deleted_bytes_ = 0;
  size_t held_bytes_ = 0;  // Its part of Core::range_bytes.
};

// A commit with `takes_snapshot`: one transaction after the other, until one has no conflict.
class RepeatedCommit final : public Steps<RepeatedCommit, CommitOutcome> {
 public:
  RepeatedCommit(Core& core, CommitRequest request, Done<CommitOutcome> done)
      : Steps(core, request.timeout, std::move(done)), request_(std::move(request)) {
    request_.takes_snapshot = false;
    request_.is_only_call = true;
    request_.will_take_turn = true;
  }

  void Start() {
    if (losses_ < kLossesBeforeTurn) return TakeSnapshot();
    TurnKeys turn{.write_ranges = request_.delete_ranges};
    for (const Mutation& mutation : request_.mutations) turn.write_keys.push_back(mutation.key);
    for (const VersionCheck& check : request_.checks) turn.read_keys.push_back(check.key);
    request_.turn_owner = core_.environment.random.Next() | 1;
    turn_ = PlanTurn(core_, turn, request_.turn_owner);
    StartTakeTurns(core_, turn_, {.owner = request_.turn_owner, .timeout = TimeLeft()},
                   Then(&RepeatedCommit::TakeTurn));
  }

 private:
  // A turn only avoids conflicts, so the commit goes on without one.
  void TakeTurn(absl::StatusOr<Turn>& turn) {
    if (!turn.ok() && TimeLeft() == absl::ZeroDuration()) return Finish(turn.status());
    TakeSnapshot();
  }

  void TakeSnapshot() { StartGetTimestamp(core_, TimeLeft(), Then(&RepeatedCommit::Attempt)); }

  void Attempt(absl::StatusOr<mvcc::Timestamp>& start) {
    Done<CommitOutcome> done =
        KeepTurnDuring(core_, turn_, request_, Then(&RepeatedCommit::TakeOutcome));
    if (!Begin(core_, start.status(), done)) return;
    request_.start = *start;
    request_.timeout = TimeLeft();
    std::make_shared<PlannedCommit>(core_, request_, std::move(done))->Start();
  }

  void TakeOutcome(absl::StatusOr<CommitOutcome>& outcome) {
    if (!outcome.ok()) return Finish(std::move(outcome));
    const auto* conflict = std::get_if<Conflict>(&*outcome);
    const bool has_lost = conflict != nullptr ? !conflict->is_failed_check
                                              : std::holds_alternative<Aborted>(*outcome);
    if (!has_lost) return Finish(std::move(outcome));
    ++losses_;
    const absl::Duration pause = backoff_.Next(Wait::kConflict, core_.environment.random);
    if (pause >= TimeLeft()) return Finish(std::move(outcome));
    core_.environment.After(pause, [self = shared_from_this()] { self->Start(); });
  }

  CommitRequest request_;
  PlannedTurn turn_;
  int losses_ = 0;
  Backoff backoff_;
};

}  // namespace

bool NeedsPlan(const CommitRequest& request) {
  return request.takes_snapshot || !request.checks.empty() || !request.delete_ranges.empty() ||
         HasTtl(request);
}

void StartPlannedCommit(Core& core, CommitRequest request, Done<CommitOutcome> done) {
  if (!Begin(core, absl::OkStatus(), done)) return;
  if (request.takes_snapshot) {
    return std::make_shared<RepeatedCommit>(core, std::move(request), std::move(done))->Start();
  }
  std::make_shared<PlannedCommit>(core, std::move(request), std::move(done))->Start();
}

}  // namespace nokv::client
