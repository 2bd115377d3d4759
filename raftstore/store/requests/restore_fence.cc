#include "raftstore/store/requests/restore_fence.h"

#include <utility>

namespace nokv::store {
namespace {

// How long PD's reply counts for more than the marks of other stores. Must be below the time for
// which PD waits for a silent store (kConfirmationAwaitedMs in pd/model/restore.h).
constexpr uint64_t kReplyTrustedNanos = 3'000'000'000;

// The other commands only end transactions, or show keys to administrators.
bool IsFenced(const Command& command) {
  switch (command.request_case()) {
    case Command::kGet:
    case Command::kBatchGet:
    case Command::kScan:
    case Command::kPrewrite:
    case Command::kCheckReads:
    case Command::kTakeTurn:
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

void RestoreFence::Learn(uint64_t id, uint64_t asked_nanos) {
  asked_nanos_ = asked_nanos;
  closed_stores_.clear();
  if (std::exchange(id_, id) == id) return;
  earlier_permits_.emplace_back(permit_);
  permit_ = std::make_shared<char>();
}

void RestoreFence::NoteMark(StoreId from, bool is_sender_closed) {
  if (is_sender_closed) {
    closed_stores_.insert(from);
  } else {
    closed_stores_.erase(from);
  }
}

bool RestoreFence::Confirm() {
  std::erase_if(earlier_permits_, [](const auto& permit) { return permit.expired(); });
  if (durable_id_ != id_ || !earlier_permits_.empty()) return false;
  return std::exchange(confirmed_id_, id_) != id_;
}

bool RestoreFence::MayHaveMissedRestore(uint64_t now_nanos) const {
  if (closed_stores_.empty()) return false;
  return !asked_nanos_.has_value() || now_nanos - *asked_nanos_ >= kReplyTrustedNanos;
}

Refusal RestoreFence::Pass(Pending& pending, uint64_t now_nanos) {
  if (!IsFenced(pending.command)) return std::nullopt;
  const uint64_t wanted_id = ContextOf(pending.command)->restore_id();
  if (wanted_id != id_ || (id_ == 0 && MayHaveMissedRestore(now_nanos))) {
    return BeingRestored(wanted_id, is_closed());
  }
  pending.permit = permit_;
  return std::nullopt;
}

}  // namespace nokv::store
