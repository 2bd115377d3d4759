#include "gateway/cluster/pinned_key.h"

#include "gateway/cluster/injected_fault.h"

#include <utility>
#include <variant>

namespace nokv::cluster {
namespace {

// Commands ask for the time in advance for this long after one has used it.
constexpr absl::Duration kTimePrefetchPeriod = absl::Seconds(10);

mvcc::Timestamp VersionOf(const std::optional<client::Value>& value) {
  return value ? value->commit : mvcc::Timestamp();
}

}  // namespace

absl::Status PinnedKey::PinUnconfirmed(const std::string& key) {
  if (context_.clock.MonotonicNanos() < context_.prefetches_time_until_nanos) AskForTime();
  data_.Pin(key, {});
  if (std::optional<client::Value> known = context_.collections.TakeObject(key)) {
    data_.Assume(key, *std::move(known));
    Pin(key, Source::kMemory);
    return absl::OkStatus();
  }
  const SnapshotData::Row& row = data_.Want(key);
  data_.Request();
  while (!row.has_arrived) task_.Suspend();
  RETURN_IF_ERROR(row.status);
  Pin(key, Source::kUnconfirmedRead);
  return timestamp_ != nullptr && timestamp_->has_value() ? AwaitTime() : absl::OkStatus();
}

bool PinnedKey::PinConfirmed(const std::string& key) {
  const SnapshotData::Row* const row = data_.Find(key);
  if (row == nullptr || !row->value || row->value->expiry_ms != 0) return false;
  Pin(key, Source::kConfirmedRead);
  return true;
}

void PinnedKey::Pin(const std::string& key, Source source) {
  const std::optional<client::Value>& value = data_.Find(key)->value;
  check_ = {.key = key, .version = VersionOf(value)};
  expiry_ms_ = value ? value->expiry_ms : 0;
  source_ = source;
  data_.Pin(key, Injected(Fault::kRecordsAreNotGuarded) ? client::VersionCheck() : check_);
  if (Injected(Fault::kTimeIsEstimated)) {
    now_ms_ = context_.client.DriverMillis(absl::InfiniteDuration());
  }
}

void PinnedKey::AskForTime() {
  timestamp_ = task_.Ask<mvcc::Timestamp>(
      [this](auto done) { context_.client.GetTimestamp(deadline_.TimeLeft(), std::move(done)); });
}

// An estimate could be earlier than the command, and a lock would then expire too early.
absl::Status PinnedKey::AwaitTime() {
  if (timestamp_ == nullptr) AskForTime();
  while (!timestamp_->has_value()) task_.Suspend();
  ASSIGN_OR_RETURN(const mvcc::Timestamp now, timestamp_->value());
  if (now < check_.version || (expiry_ms_ != 0 && expiry_ms_ <= now.millis())) {
    return UnavailableError("not executed: the key has just changed");
  }
  now_ms_ = now.millis();
  return absl::OkStatus();
}

void PinnedKey::NoteUseOfTime() {
  context_.prefetches_time_until_nanos =
      context_.clock.MonotonicNanos() + Nanos(kTimePrefetchPeriod);
}

absl::StatusOr<Outcome> PinnedKey::Commit(std::vector<client::Mutation> mutations) {
  client::WriteIfRequest request{
      .mutations = std::move(mutations), .checks = {check_}, .timeout = deadline_.TimeLeft()};
  if (Injected(Fault::kVersionIsNotChecked)) request.checks[0] = {.key = check_.key + "absent"};
  const auto outcome = task_.Await<client::WriteOutcome>(
      [&](auto done) { context_.client.WriteIf(std::move(request), std::move(done)); });
  if (absl::IsUnimplemented(outcome.status())) return Replan::kNeedsSnapshot;
  RETURN_IF_ERROR(outcome.status());
  if (const auto* const committed = std::get_if<client::Committed>(&*outcome)) {
    return Done{committed->at};
  }
  // A remembered version may have been replaced long ago, so the key need not be busy.
  if (source_ == Source::kMemory) return Replan::kNeedsSnapshot;
  return Conflict{check_.key};
}

Outcome PinnedKey::Confirm() {
  if (source_ == Source::kConfirmedRead || Injected(Fault::kReplyIsNotConfirmed)) return Done{};
  // A read judges the expiry by the leader's estimate of the time, which may be late.
  if (expiry_ms_ != 0 && timestamp_ == nullptr) AskForTime();
  const std::optional<client::Value>& pinned = data_.Find(check_.key)->value;
  const auto newest = task_.Await<std::optional<client::Value>>([&](auto done) {
    context_.client.Get({.key = check_.key,
                         .timeout = deadline_.TimeLeft(),
                         .bytes_max = check_.key.size() + (pinned ? pinned->bytes.size() : 0)},
                        std::move(done));
  });
  if (absl::IsUnavailable(newest.status())) return Failed{newest.status()};
  if (!newest.ok() || VersionOf(*newest) != check_.version) return Replan::kNeedsSnapshot;
  if (expiry_ms_ != 0 && !AwaitTime().ok()) return Replan::kNeedsSnapshot;
  return Done{};
}

}  // namespace nokv::cluster
