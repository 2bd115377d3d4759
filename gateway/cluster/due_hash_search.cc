#include "gateway/cluster/due_hash_search.h"

#include "engine/base/codec.h"
#include "gateway/cluster/context.h"
#include "gateway/cluster/expired_keys.h"
#include "gateway/cluster/stored_object.h"

#include <algorithm>
#include <atomic>
#include <memory>
#include <utility>
#include <variant>

namespace nokv::cluster {
namespace {

constexpr absl::Duration kDueHashTimeout = absl::Seconds(2);  // A shutdown waits this long.
constexpr uint32_t kDueHashesPerPage = 256;
constexpr uint64_t kPassOverlapMs = 3000;
constexpr uint64_t kFullPassPeriodMs = 60'000;

// Returns the fields of a hash that had ended before its record was committed, or else 0.
uint64_t FieldsEndedBeforeCommit(const client::Value& record) {
  Decoder decoder(record.bytes);
  uint64_t expiry_ms = 0;
  uint64_t fields = 0;
  const bool ends = decoder.Varint(&expiry_ms) && decoder.Varint(&fields);
  return ends && expiry_ms < record.commit.millis() ? fields : 0;
}

}  // namespace

client::Mutation DueHashRecord(std::string_view object_key, const backend::Object& hash) {
  client::Mutation record{.key = backend::DueHashKey(hash.fields.first_ms, object_key)};
  if (hash.ends_with_fields()) {
    PutVarint(record.value, hash.expiry_ms);
    PutVarint(record.value, hash.fields.count);
  }
  return record;
}

absl::StatusOr<DueHashPage> DueHashSearch::Next() {
  ASSIGN_OR_RETURN(const mvcc::Timestamp now, waiting_client_.GetTimestamp(kDueHashTimeout));
  const uint64_t now_ms = now.millis();
  if (next_.empty()) {
    const bool is_full = now_ms >= full_pass_ms_;
    if (is_full) full_pass_ms_ = now_ms + kFullPassPeriodMs;
    next_ = backend::DueHashBound(is_full ? 0 : next_pass_ms_);
    next_pass_ms_ = now_ms - std::min(now_ms, kPassOverlapMs);
    has_failed_ = false;
  }
  const uint64_t end_ms =
      has_failed_ ? EndOfPart(backend::DecodeDueHashKey(next_).expiry_ms, now_ms) : now_ms;
  const absl::StatusOr<client::ScanPage> records =
      waiting_client_.Scan({.start = next_,
                            .end = backend::DueHashBound(end_ms),
                            .at = now,
                            .rows_max = kDueHashesPerPage,
                            .timeout = kDueHashTimeout,
                            .page_time = kPageTime});
  has_failed_ |= !records.ok();
  RETURN_IF_ERROR(records.status());
  ASSIGN_OR_RETURN(DueHashPage page, Examine(records->rows, now));
  next_ = records->resume.value_or(end_ms < now_ms ? backend::DueHashBound(end_ms) : "");
  page.has_more = !next_.empty();
  return page;
}

absl::StatusOr<DueHashPage> DueHashSearch::Examine(const std::vector<client::Row>& records,
                                                   mvcc::Timestamp now) {
  std::vector<client::GetRequest> reads;
  reads.reserve(records.size());
  for (const client::Row& record : records) {
    reads.push_back({.key = backend::DecodeDueHashKey(record.key).object_key, .at = now});
  }
  const Objects objects = Read(std::exchange(reads, {}));
  DueHashPage page;
  const auto report = [&page](std::string_view object_key, uint64_t ended_fields) {
    std::optional<backend::DecodedKey> key = backend::DecodeObjectKey(object_key);
    if (key) page.hashes.push_back({*std::move(key), ended_fields});
  };
  std::vector<uint64_t> ended;  // The fields, for each of `reads`.
  client::CommitRequest removal{.start = now, .timeout = kDueHashTimeout, .is_only_call = true};
  for (size_t i = 0; i < records.size(); ++i) {
    const backend::DecodedExpiry due = backend::DecodeDueHashKey(records[i].key);
    next_pass_ms_ = std::min(next_pass_ms_, due.expiry_ms);
    if (!objects[i]) continue;
    if (objects[i]->fields.first_ms == due.expiry_ms) {
      report(due.object_key, 0);
      continue;
    }
    removal.mutations.push_back({.kind = client::Mutation::Kind::kDelete, .key = records[i].key});
    // A slow commit may have stored the hash after its first expiry.
    const mvcc::Timestamp then =
        std::max(mvcc::Timestamp::FromParts(due.expiry_ms, 0), records[i].value.commit);
    reads.push_back({.key = due.object_key, .at = then});
    ended.push_back(FieldsEndedBeforeCommit(records[i].value));
  }
  if (reads.empty()) return page;
  ASSIGN_OR_RETURN(const client::CommitOutcome outcome, waiting_client_.Commit(std::move(removal)));
  if (!std::holds_alternative<client::Committed>(outcome)) return page;
  const Objects earlier = Read(reads);
  for (size_t i = 0; i < reads.size(); ++i) {
    const std::optional<backend::Object>& hash = earlier[i];
    if (hash && hash->ends_with_fields() && hash->expiry_ms < now.millis()) {
      ended[i] = hash->fields.count;
    }
    if (ended[i] > 0) report(reads[i].key, ended[i]);
  }
  return page;
}

// Each key has a request of its own, so that a region without a leader fails only its keys.
DueHashSearch::Objects DueHashSearch::Read(std::vector<client::GetRequest> requests) {
  if (requests.empty()) return {};
  const auto objects = std::make_shared<Objects>(requests.size());
  const auto left = std::make_shared<std::atomic<size_t>>(requests.size());
  const auto read_all = [&](const client::Done<bool>& done) {
    for (size_t i = 0; i < requests.size(); ++i) {
      auto take = [objects, left, i,
                   done](const absl::StatusOr<std::optional<client::Value>>& value) {
        absl::StatusOr<backend::Object> object = backend::Object();
        if (value.ok() && *value) object = ToObject(**value);
        if (value.ok() && object.ok()) (*objects)[i].emplace(*object).payload = {};
        if (--*left == 0) done(true);
      };
      requests[i].timeout = kDueHashTimeout;
      client_.Get(std::move(requests[i]), std::move(take));
    }
  };
  client::Await<bool>(executor_, read_all).IgnoreError();
  return *objects;
}

}  // namespace nokv::cluster
