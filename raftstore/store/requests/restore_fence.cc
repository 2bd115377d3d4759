#include "raftstore/store/requests/restore_fence.h"

#include "raftstore/store/requests/forgotten.h"

#include <algorithm>
#include <utility>

namespace nokv::store {
namespace {

// The store ignores marks for this long after PD's reply. It must be below the time for which PD
// waits for a silent store (kConfirmationAwaitedMs in pd/model/restore.h).
constexpr uint64_t kReplyTrustedNanos = 3'000'000'000;

// A store that opens after a longer silence sets no `read_ts_min_`. The restore may have ended long
// ago, and the limit would break snapshots that are complete.
constexpr uint64_t kJustClosedNanos = 5'000'000'000;

constexpr size_t kEndedRestoresMax = 16;

// The other commands only end transactions, or show keys to administrators.
bool IsFenced(const Command& command) {
  switch (command.request_case()) {
    case Command::kGet:
    case Command::kBatchGet:
    case Command::kScan:
    case Command::kPrewrite:
    case Command::kCheckReads:
    case Command::kTakeTurn:
    case Command::kChanges:
      return true;
    default:
      return false;
  }
}

RegionError BeingRestored(uint64_t wanted_id, bool is_closed) {
  RegionError error;
  error.mutable_being_restored()->set_is_other_restore(wanted_id != 0);
  error.set_message(wanted_id == 0 ? "the cluster is closed: a restore or an import is not complete"
                    : is_closed    ? "the store is closed for another restore"
                                   : "the store knows no running restore");
  return error;
}

}  // namespace

void RestoreFence::Learn(RestoreStage stage, uint64_t asked_nanos) {
  // A PD that knows of no restore may have lost its records. So the marks still count.
  if (stage == RestoreStage() && id() == 0) return;
  if (stage.ts == RestoreStage::kUnordered) {
    const bool ends_ordered = stage.id == 0 && stage_.ts != RestoreStage::kFirst;
    stage.ts = stage.id == id() ? stage_.ts : ends_ordered ? stage_.ts + 1 : RestoreStage::kFirst;
  } else if (stage.ts < stage_.ts) {
    return;
  }
  asked_nanos_ = asked_nanos;
  NoteEnded(id());
  // A mark from before our request belongs to a finished restore, unless PD's reply names it.
  for (const auto& [store, mark] : std::exchange(marks_, {})) {
    if (mark.since_nanos < asked_nanos) NoteEnded(mark.id);
  }
  std::erase(ended_ids_, stage.id);
  if (std::exchange(stage_, stage).id == stage.id) return;
  earlier_permits_.emplace_back(permit_);
  permit_ = std::make_shared<char>();
}

void RestoreFence::NoteEnded(uint64_t id) {
  if (HasEnded(id)) return;
  if (ended_ids_.size() == kEndedRestoresMax) ended_ids_.pop_front();
  ended_ids_.push_back(id);
}

// The ID 0 counts as ended, because it closes nothing.
bool RestoreFence::HasEnded(uint64_t id) const {
  return id == 0 || std::find(ended_ids_.begin(), ended_ids_.end(), id) != ended_ids_.end();
}

void RestoreFence::NoteMark(StoreId from, uint64_t id, uint64_t now_nanos) {
  if (HasEnded(id)) {
    marks_.erase(from);
  } else if (Mark& mark = marks_[from]; mark.id != id) {
    mark = {.id = id, .since_nanos = now_nanos};
  }
}

bool RestoreFence::WasJustClosed(uint64_t asked_nanos) const {
  return id() != 0 && asked_nanos_.has_value() && asked_nanos - *asked_nanos_ < kJustClosedNanos;
}

bool RestoreFence::Confirm() {
  std::erase_if(earlier_permits_, [](const auto& permit) { return permit.expired(); });
  if (!is_durable() || !earlier_permits_.empty()) return false;
  return std::exchange(confirmed_, stage_) != stage_;
}

bool RestoreFence::MayHaveMissedRestore(uint64_t now_nanos) const {
  if (marks_.empty()) return false;
  return !asked_nanos_.has_value() || now_nanos - *asked_nanos_ >= kReplyTrustedNanos;
}

Refusal RestoreFence::Pass(Pending& pending, uint64_t now_nanos) {
  if (!IsFenced(pending.command)) return std::nullopt;
  const uint64_t wanted_id = ContextOf(pending.command)->restore_id();
  if (wanted_id != id() || (id() == 0 && MayHaveMissedRestore(now_nanos))) {
    return BeingRestored(wanted_id, id() != 0);
  }
  if (!pending.command.prewrite().mutations().empty()) {
    if (Refusal refusal = CheckSnapshot(pending.command)) return refusal;
  }
  pending.permit = permit_;
  return std::nullopt;
}

Refusal RestoreFence::CheckSnapshot(const Command& command) const {
  const uint64_t opened_ts = std::max(read_ts_min_, id() == 0 ? stage_.ts : 0);
  if (opened_ts <= RestoreStage::kFirst || !RefuseBelow(command, opened_ts).has_value())
    return std::nullopt;
  return BeingRestored(/*wanted_id=*/0, /*is_closed=*/false);
}

}  // namespace nokv::store
