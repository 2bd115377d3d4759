#include "gateway/cluster/expired_keys.h"

#include "gateway/backend/big_endian.h"
#include "gateway/cluster/context.h"

#include <algorithm>
#include <atomic>
#include <memory>
#include <optional>
#include <utility>
#include <variant>

namespace nokv::cluster {
namespace {

constexpr absl::Duration kStepTimeout = absl::Seconds(2);  // Also limits how long a shutdown waits.
constexpr uint64_t kRetryMs = 10'000;  // Each failed retry delays other keys by kStepTimeout.
constexpr size_t kPrefixBytes = 2 + sizeof(uint64_t);

// The key may also be the border of a region, which can end within the time.
uint64_t ExpiryIn(std::string_view due_key) {
  std::string time(due_key.substr(2, sizeof(uint64_t)));
  time.resize(sizeof(uint64_t));
  return backend::LoadBigEndian(time);
}

// Whether a retry may succeed. It can't if the version is already collected, for example.
bool IsTemporary(const absl::Status& error) {
  return absl::IsUnavailable(error) || absl::IsResourceExhausted(error) ||
         client::IsUndetermined(error);
}

}  // namespace

uint64_t EndOfPart(uint64_t from_ms, uint64_t now_ms) {
  constexpr uint64_t kPartMs = 30'000;
  if (now_ms <= from_ms + kPartMs) return now_ms;
  return from_ms + std::max(kPartMs, (now_ms - from_ms) / 8);
}

std::string DueStart(uint64_t expiry_ms) {
  std::string key(kPrefixBytes, backend::kSystemByte);
  key[1] = backend::kDueSpace;
  backend::PutBigEndian(key.data() + 2, expiry_ms, sizeof(expiry_ms));
  return key;
}

client::Mutation DueRecord(uint64_t expiry_ms, std::string_view object_key) {
  const auto life_ms = static_cast<uint64_t>(absl::ToInt64Milliseconds(ExpiredKeys::kLife));
  return {.kind = client::Mutation::Kind::kPut,
          .key = DueStart(expiry_ms).append(object_key),
          .expiry_ms = expiry_ms > UINT64_MAX - life_ms ? 0 : expiry_ms + life_ms};
}

absl::StatusOr<ExpiredPage> ExpiredKeys::Take() {
  if (unknown_) return ResolveUnknown();
  ASSIGN_OR_RETURN(const mvcc::Timestamp now, waiting_client_.GetTimestamp(kStepTimeout));
  const uint64_t end_ms = EndOfPart(ExpiryIn(next_), now.millis());
  ASSIGN_OR_RETURN(const client::ScanPage page, waiting_client_.Scan({.start = next_,
                                                                      .end = DueStart(end_ms),
                                                                      .is_keys_only = true,
                                                                      .at = now,
                                                                      .rows_max = kKeysPerCall,
                                                                      .timeout = kStepTimeout,
                                                                      .page_time = kPageTime}));
  Removal removal{.start = now, .due_keys = {}};
  for (const client::Row& row : page.rows) removal.due_keys.push_back(row.key);
  if (!removal.due_keys.empty()) {
    ASSIGN_OR_RETURN(const bool is_removed, Remove(removal));
    // After a conflict, another gateway has removed some of the records, and reports their keys.
    // The next call finds the others.
    if (!is_removed) return ExpiredPage{};
  }
  next_ = page.resume.value_or(DueStart(end_ms));
  std::vector<std::string> due_keys;
  if (now.millis() >= retry_ms_) {
    due_keys.swap(unread_);
    retry_ms_ = now.millis() + kRetryMs;
  }
  due_keys.insert(due_keys.end(), removal.due_keys.begin(), removal.due_keys.end());
  return ExpiredPage{.keys = KeepExpired(std::move(due_keys)),
                     .has_more = page.resume.has_value() || end_ms < now.millis()};
}

absl::StatusOr<bool> ExpiredKeys::Remove(const Removal& removal) {
  client::CommitRequest request{
      .start = removal.start, .timeout = kStepTimeout, .is_only_call = true};
  for (const std::string& key : removal.due_keys) {
    request.mutations.push_back({.kind = client::Mutation::Kind::kDelete, .key = key});
  }
  const absl::StatusOr<client::CommitOutcome> outcome = waiting_client_.Commit(std::move(request));
  if (client::IsUndetermined(outcome.status())) unknown_ = removal;
  if (!outcome.ok()) return outcome.status();
  return std::holds_alternative<client::Committed>(*outcome);
}

absl::StatusOr<ExpiredPage> ExpiredKeys::ResolveUnknown() {
  const absl::StatusOr<client::TransactionStatus> outcome =
      waiting_client_.GetStatus({.primary = unknown_->due_keys.front(),
                                 .start = unknown_->start,
                                 .must_end = true,
                                 .timeout = kStepTimeout});
  if (IsTemporary(outcome.status())) return outcome.status();
  Removal removal = *std::exchange(unknown_, std::nullopt);
  // If it was rolled back, the next search finds the records again.
  ExpiredPage found{.keys = {}, .has_more = true};
  if (outcome.ok() && std::holds_alternative<client::Committed>(*outcome)) {
    found.keys = KeepExpired(std::move(removal.due_keys));
  }
  return found;
}

std::vector<backend::DecodedKey> ExpiredKeys::KeepExpired(std::vector<std::string> due_keys) {
  std::vector<backend::DecodedKey> keys;
  if (due_keys.empty()) return keys;
  const std::vector<KeyState> states = ReadStates(due_keys);
  for (size_t i = 0; i < due_keys.size(); ++i) {
    if (states[i] == KeyState::kExpired) {
      auto key = backend::DecodeObjectKey(std::string_view(due_keys[i]).substr(kPrefixBytes));
      if (key) keys.push_back(*std::move(key));
    } else if (states[i] == KeyState::kUnread && unread_.size() < kKeysPerCall) {
      unread_.push_back(std::move(due_keys[i]));
    }
  }
  return keys;
}

// Returns for each due record whether its key has expired at that time. Reads the key as it was in
// the last millisecond before: it has expired if it still had this expiry.
std::vector<ExpiredKeys::KeyState> ExpiredKeys::ReadStates(
    const std::vector<std::string>& due_keys) {
  struct Answers {
    explicit Answers(size_t count) : states(count), left(count) {}

    std::vector<std::atomic<KeyState>> states;
    std::atomic<size_t> left;
  };

  const auto answers = std::make_shared<Answers>(due_keys.size());
  const auto read_all = [&](const client::Done<bool>& done) {
    for (size_t i = 0; i < due_keys.size(); ++i) {
      const uint64_t expiry_ms = ExpiryIn(due_keys[i]);
      auto take = [answers, i, expiry_ms,
                   done](const absl::StatusOr<std::optional<client::Value>>& value) {
        if (IsTemporary(value.status())) {
          answers->states[i] = KeyState::kUnread;
        } else if (value.ok() && *value && (*value)->expiry_ms == expiry_ms) {
          answers->states[i] = KeyState::kExpired;
        }
        if (--answers->left == 0) done(true);
      };
      client_.Get({.key = due_keys[i].substr(kPrefixBytes),
                   .at = mvcc::Timestamp::FromParts(expiry_ms - 1, 0),
                   .timeout = kStepTimeout},
                  std::move(take));
    }
  };
  client::Await<bool>(executor_, read_all).IgnoreError();
  return {answers->states.begin(), answers->states.end()};
}

}  // namespace nokv::cluster
