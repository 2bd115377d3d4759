#include "gateway/cluster/collection_sweep.h"

#include "engine/base/codec.h"
#include "gateway/backend/key_encoding.h"
#include "gateway/cluster/context.h"
#include "gateway/cluster/stored_object.h"

#include <absl/cleanup/cleanup.h>

#include <algorithm>
#include <array>
#include <optional>
#include <string_view>
#include <utility>
#include <variant>

namespace nokv::cluster {
namespace {

constexpr absl::Duration kTimeout = absl::Seconds(2);  // Also limits how long a shutdown waits.
constexpr uint32_t kOwnersPerPage = 1000;
constexpr size_t kOwnersPerSnapshot = 50'000;  // A snapshot delays garbage collection.
constexpr uint32_t kRecordsPerStep = 1000;
constexpr int kPauses = 100;

// The key of the record with the time of the last sweep. It is after the keys of all owner records.
std::string PeriodKey() { return {backend::kSystemByte, backend::kOwnerSpace, '\xff'}; }

uint64_t SweepMillis(absl::Duration duration) {
  return static_cast<uint64_t>(absl::ToInt64Milliseconds(duration));
}

}  // namespace

absl::Status CollectionSweep::Run(const std::function<bool()>& is_stopping) {
  ASSIGN_OR_RETURN(const mvcc::Timestamp now, client_.GetTimestamp(kTimeout));
  if (now.millis() < due_ms_) return absl::OkStatus();
  ASSIGN_OR_RETURN(const bool is_time, TakePeriod(now));
  if (!is_time) return absl::OkStatus();
  Progress progress{.next = backend::SpaceStart(backend::kOwnerSpace, 0)};
  while (progress.next && !is_stopping()) {
    const absl::StatusOr<std::vector<client::Row>> unowned = FindUnowned(progress, is_stopping);
    Postpone(now, progress);
    RETURN_IF_ERROR(unowned.status());
    for (const client::Row& owner : *unowned) RETURN_IF_ERROR(Remove(owner, is_stopping));
  }
  if (is_stopping()) return absl::OkStatus();
  due_ms_ = std::min(progress.expiry_ms, now.millis() + SweepMillis(kIdlePeriod));
  return absl::OkStatus();
}

// If the write fails, the next sweep only comes earlier.
void CollectionSweep::Postpone(mvcc::Timestamp begun, const Progress& progress) {
  const absl::Duration delay = static_cast<int64_t>(progress.regions) * kTimePerRegion - kPeriod;
  if (delay <= absl::ZeroDuration()) return;
  client::WriteRequest request{.key = PeriodKey(), .timeout = kTimeout};
  PutFixed<uint64_t>(request.value, begun.millis() + SweepMillis(delay));
  client_.Write(std::move(request)).IgnoreError();
}

absl::StatusOr<std::vector<client::Row>> CollectionSweep::FindUnowned(
    Progress& progress, const std::function<bool()>& is_stopping) {
  std::optional<std::string>& next = progress.next;
  // The GC lag may be shorter than the patience, as on a full disk. So keep a snapshot, and wait.
  ASSIGN_OR_RETURN(const mvcc::Timestamp past, client_.GetTimestamp(kTimeout));
  cluster_.KeepSnapshot(past);
  const absl::Cleanup drop = [&] { cluster_.DropSnapshot(past); };
  for (int i = 0; i < kPauses && !is_stopping(); ++i) {
    cluster_.clock().SleepFor(kPatience / kPauses);
  }
  std::vector<client::Row> unowned;
  for (size_t seen = 0; next && seen < kOwnersPerSnapshot && !is_stopping();) {
    ASSIGN_OR_RETURN(client::ScanPage page, client_.Scan({.start = *next,
                                                          .end = PeriodKey(),
                                                          .at = past,
                                                          .rows_max = kOwnersPerPage,
                                                          .timeout = kTimeout,
                                                          .page_time = kPageTime}));
    for (client::Row& owner : page.rows) {
      if (is_stopping()) break;
      ASSIGN_OR_RETURN(bool is_owned, IsOwned(owner, past, progress));
      if (!is_owned) {
        ASSIGN_OR_RETURN(is_owned, IsOwned(owner, mvcc::Timestamp::Max(), progress));
      }
      if (!is_owned) unowned.push_back(std::move(owner));
    }
    seen += page.rows.size();
    next = std::move(page.resume);
  }
  return unowned;
}

absl::StatusOr<bool> CollectionSweep::TakePeriod(mvcc::Timestamp now) {
  ASSIGN_OR_RETURN(const std::optional<client::Value> last,
                   client_.Get({.key = PeriodKey(), .at = now, .timeout = kTimeout}));
  if (last && last->bytes.size() == sizeof(uint64_t) &&
      now.millis() < LoadFixed<uint64_t>(last->bytes.data()) + SweepMillis(kPeriod)) {
    return false;
  }
  client::WriteRequest request{.key = PeriodKey(), .snapshot = now, .timeout = kTimeout};
  PutFixed<uint64_t>(request.value, now.millis());
  const absl::StatusOr<client::WriteOutcome> outcome = client_.Write(std::move(request));
  // A full disk needs the sweep most.
  if (absl::IsResourceExhausted(outcome.status())) return true;
  RETURN_IF_ERROR(outcome.status());
  return std::holds_alternative<client::Committed>(*outcome);
}

absl::StatusOr<bool> CollectionSweep::IsOwned(const client::Row& owner, mvcc::Timestamp at,
                                              Progress& progress) {
  ASSIGN_OR_RETURN(const std::optional<client::Value> value,
                   client_.Get({.key = owner.value.bytes, .at = at, .timeout = kTimeout}));
  // Owner records are in the order of the slots, and so are most of their objects.
  const std::array<std::string_view, 1> keys = {owner.value.bytes};
  const uint64_t region = cluster_.Locate(keys).front().region;
  if (std::exchange(progress.last_region, region) != region) ++progress.regions;
  if (!value) return false;
  const absl::StatusOr<backend::Object> object = ToObject(*value);
  // If this program can't read the object, keep its records.
  if (object.ok() && object->collection != backend::CollectionOf(owner.key)) return false;
  if (value->expiry_ms != 0) progress.expiry_ms = std::min(progress.expiry_ms, value->expiry_ms);
  return true;
}

absl::Status CollectionSweep::Remove(const client::Row& owner,
                                     const std::function<bool()>& is_stopping) {
  const backend::Collection collection = backend::CollectionOf(owner.key);
  std::optional<std::string> next = backend::RecordKey(collection, {});
  while (true) {
    if (is_stopping()) return absl::OkStatus();
    ASSIGN_OR_RETURN(const mvcc::Timestamp now, client_.GetTimestamp(kTimeout));
    ASSIGN_OR_RETURN(const std::optional<client::Value> present,
                     client_.Get({.key = owner.key, .at = now, .timeout = kTimeout}));
    if (!present || present->commit != owner.value.commit) return absl::OkStatus();
    if (!next) {
      return client_
          .Write({.kind = client::WriteRequest::Kind::kDelete,
                  .key = owner.key,
                  .snapshot = now,
                  .timeout = kTimeout})
          .status();
    }
    ASSIGN_OR_RETURN(client::ScanPage page, client_.Scan({.start = *next,
                                                          .end = backend::RecordsEnd(collection),
                                                          .is_keys_only = true,
                                                          .at = now,
                                                          .rows_max = kRecordsPerStep,
                                                          .timeout = kTimeout,
                                                          .page_time = kPageTime}));
    client::CommitRequest request{.start = now, .timeout = kTimeout, .is_only_call = true};
    for (client::Row& row : page.rows) {
      request.mutations.push_back(
          {.kind = client::Mutation::Kind::kDelete, .key = std::move(row.key)});
    }
    if (!request.mutations.empty()) {
      ASSIGN_OR_RETURN(const client::CommitOutcome outcome, client_.Commit(std::move(request)));
      if (!std::holds_alternative<client::Committed>(outcome)) continue;
    }
    next = std::move(page.resume);
  }
}

}  // namespace nokv::cluster
