#include "gateway/cluster/collection_sweep.h"

#include "engine/base/codec.h"
#include "gateway/backend/key_encoding.h"
#include "gateway/cluster/stored_object.h"

#include <absl/cleanup/cleanup.h>

#include <optional>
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

}  // namespace

absl::Status CollectionSweep::Run(const std::function<bool()>& is_stopping) {
  ASSIGN_OR_RETURN(const mvcc::Timestamp now, client_.GetTimestamp(kTimeout));
  ASSIGN_OR_RETURN(const bool is_time, TakePeriod(now));
  std::optional<std::string> next = backend::SpaceStart(backend::kOwnerSpace, 0);
  while (is_time && next && !is_stopping()) {
    ASSIGN_OR_RETURN(const std::vector<std::string> unowned, FindUnowned(next, is_stopping));
    for (const std::string& owner : unowned) RETURN_IF_ERROR(Remove(owner, is_stopping));
  }
  return absl::OkStatus();
}

absl::StatusOr<std::vector<std::string>> CollectionSweep::FindUnowned(
    std::optional<std::string>& next, const std::function<bool()>& is_stopping) {
  // The GC lag may be shorter than the patience, as on a full disk. So keep a snapshot, and wait.
  ASSIGN_OR_RETURN(const mvcc::Timestamp past, client_.GetTimestamp(kTimeout));
  cluster_.KeepSnapshot(past);
  const absl::Cleanup drop = [&] { cluster_.DropSnapshot(past); };
  for (int i = 0; i < kPauses && !is_stopping(); ++i) {
    cluster_.clock().SleepFor(kPatience / kPauses);
  }
  std::vector<std::string> unowned;
  for (size_t seen = 0; next && seen < kOwnersPerSnapshot && !is_stopping();) {
    ASSIGN_OR_RETURN(client::ScanPage page, client_.Scan({.start = *next,
                                                          .end = PeriodKey(),
                                                          .at = past,
                                                          .rows_max = kOwnersPerPage,
                                                          .timeout = kTimeout}));
    for (client::Row& owner : page.rows) {
      if (is_stopping()) break;
      ASSIGN_OR_RETURN(bool is_owned, IsOwned(owner, past));
      if (!is_owned) {
        ASSIGN_OR_RETURN(is_owned, IsOwned(owner, mvcc::Timestamp::Max()));
      }
      if (!is_owned) unowned.push_back(std::move(owner.key));
    }
    seen += page.rows.size();
    next = std::move(page.resume);
  }
  return unowned;
}

absl::StatusOr<bool> CollectionSweep::TakePeriod(mvcc::Timestamp now) {
  ASSIGN_OR_RETURN(const std::optional<client::Value> last,
                   client_.Get({.key = PeriodKey(), .at = now, .timeout = kTimeout}));
  const auto period_ms = static_cast<uint64_t>(absl::ToInt64Milliseconds(kPeriod));
  if (last && last->bytes.size() == sizeof(uint64_t) &&
      now.millis() < LoadFixed<uint64_t>(last->bytes.data()) + period_ms) {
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

absl::StatusOr<bool> CollectionSweep::IsOwned(const client::Row& owner, mvcc::Timestamp at) {
  ASSIGN_OR_RETURN(const std::optional<client::Value> value,
                   client_.Get({.key = owner.value.bytes, .at = at, .timeout = kTimeout}));
  if (!value) return false;
  const absl::StatusOr<backend::Object> object = ToObject(*value);
  // If this program can't read the object, keep its records.
  return !object.ok() || object->collection == backend::CollectionOf(owner.key);
}

absl::Status CollectionSweep::Remove(const std::string& owner,
                                     const std::function<bool()>& is_stopping) {
  const backend::Collection collection = backend::CollectionOf(owner);
  while (true) {
    if (is_stopping()) return absl::OkStatus();
    ASSIGN_OR_RETURN(const mvcc::Timestamp now, client_.GetTimestamp(kTimeout));
    ASSIGN_OR_RETURN(client::ScanPage page,
                     client_.Scan({.start = backend::RecordKey(collection, {}),
                                   .end = backend::RecordsEnd(collection),
                                   .is_keys_only = true,
                                   .at = now,
                                   .rows_max = kRecordsPerStep,
                                   .timeout = kTimeout}));
    if (page.rows.empty()) break;
    client::CommitRequest request{.start = now, .timeout = kTimeout};
    for (client::Row& row : page.rows) {
      request.mutations.push_back(
          {.kind = client::Mutation::Kind::kDelete, .key = std::move(row.key)});
    }
    RETURN_IF_ERROR(client_.Commit(std::move(request)).status());
  }
  return client_
      .Write({.kind = client::WriteRequest::Kind::kDelete, .key = owner, .timeout = kTimeout})
      .status();
}

}  // namespace nokv::cluster
