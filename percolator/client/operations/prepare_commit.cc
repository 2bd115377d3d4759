#include "percolator/client/operations/prepare_commit.h"

#include "percolator/client/cause.h"
#include "percolator/client/client.h"
#include "percolator/client/key_ranges.h"

#include <xxhash.h>

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

namespace nokv::client {
namespace {

constexpr uint8_t kHashedTtlFlag = 0x80;

template <typename... Args>
absl::Status TooLargeError(fmt::format_string<Args...> format, Args&&... args) {
  return WithCause(Cause::kTooLarge, InvalidArgumentError(format, std::forward<Args>(args)...));
}

absl::Status CheckMutation(const Mutation& mutation, mvcc::KeyOwner owner) {
  RETURN_IF_ERROR(mvcc::CheckKey(mutation.key, owner));
  const size_t bytes = mutation.key.size() + mutation.value.size();
  if (bytes > kValueBytesMax) {
    return TooLargeError("key {} and its value have {} bytes; at most {} are allowed",
                         mvcc::ShowKey(mutation.key), bytes, kValueBytesMax);
  }
  const bool is_put =
      mutation.kind == Mutation::Kind::kPut || mutation.kind == Mutation::Kind::kInsert;
  if (!is_put && (!mutation.value.empty() || mutation.expiry_ms != 0 || mutation.ttl_ms != 0)) {
    return InvalidArgumentError(
        "key {} has a value or an expiry time, which only a put or an insert can have",
        mvcc::ShowKey(mutation.key));
  }
  if (mutation.ttl_ms > kTtlMillisMax || (mutation.ttl_ms != 0 && mutation.expiry_ms != 0)) {
    return InvalidArgumentError(
        "key {} can have either an expiry time, or a time to live of at most 1,000 years",
        mvcc::ShowKey(mutation.key));
  }
  return absl::OkStatus();
}

// `use` completes "the range ..." in messages.
absl::Status PrepareRange(KeyRange& range, mvcc::KeyOwner owner, std::string_view use) {
  // Scans by clients never include system keys.
  if (owner == mvcc::KeyOwner::kClient) EndBeforeSystemKeys(range);
  ShortenBound(range.start);
  ShortenBound(range.end);
  const size_t bound_bytes = std::max(range.start.size(), range.end.size());
  if (bound_bytes > mvcc::kUserKeyBytesMax) {
    return InvalidArgumentError("the bound of a range {} has {} bytes; keys have at most {}", use,
                                bound_bytes, mvcc::kUserKeyBytesMax);
  }
  if (!IsEmptyRange(range)) return absl::OkStatus();
  return InvalidArgumentError("the range {}, from {} to {}, is empty", use,
                              mvcc::ShowKey(range.start), mvcc::ShowKey(range.end));
}

absl::Status PrepareReads(CommitRequest& request, mvcc::KeyOwner owner) {
  const size_t conditions = request.checks.size() + request.delete_ranges.size();
  if (conditions > kTransactionKeysMax) {
    return TooLargeError("a transaction can have at most {} checks and deleted ranges, not {}",
                         kTransactionKeysMax, conditions);
  }
  for (const std::string& key : request.read_keys) RETURN_IF_ERROR(mvcc::CheckKey(key, owner));
  for (const VersionCheck& check : request.checks)
    RETURN_IF_ERROR(mvcc::CheckKey(check.key, owner));
  std::sort(request.read_keys.begin(), request.read_keys.end());
  for (KeyRange& range : request.read_ranges) {
    RETURN_IF_ERROR(PrepareRange(range, owner, "that was read"));
  }
  JoinRanges(request.read_ranges);
  return absl::OkStatus();
}

std::string_view FirstKeyOf(const KeyRange& range) {
  return std::max<std::string_view>(range.start, {"\0", 1});
}

// The primary must not depend on the keys that the ranges happen to have, or the caller couldn't
// ask for the outcome. So the first possible key has a mutation even if it has no value.
absl::Status PrepareDeletedRanges(CommitRequest& request, mvcc::KeyOwner owner) {
  if (request.delete_ranges.empty()) return absl::OkStatus();
  for (KeyRange& range : request.delete_ranges) {
    range.start = std::string(FirstKeyOf(range));
    RETURN_IF_ERROR(PrepareRange(range, owner, "to delete"));
  }
  JoinRanges(request.delete_ranges);
  const std::string& first = request.delete_ranges.front().start;
  bool has_primary = false;
  for (Mutation& mutation : request.mutations) {
    has_primary |= mutation.key <= first;
    if (!IsInRanges(request.delete_ranges, mutation.key)) continue;
    // The mutation applies to a key that was just deleted.
    if (mutation.kind == Mutation::Kind::kInsert) mutation.kind = Mutation::Kind::kPut;
    if (mutation.kind != Mutation::Kind::kPut) mutation.kind = Mutation::Kind::kDelete;
  }
  if (!has_primary) request.mutations.push_back({.kind = Mutation::Kind::kDelete, .key = first});
  return absl::OkStatus();
}

absl::Status CheckStartOf(const CommitRequest& request) {
  if (!request.takes_snapshot) {
    if (request.start.is_issued()) return absl::OkStatus();
    return InvalidArgumentError("{} is not a start timestamp from PD", request.start.bits());
  }
  const bool has_reads = !request.read_keys.empty() || !request.read_ranges.empty();
  if (request.start == mvcc::Timestamp() && !has_reads && request.turn.empty()) {
    return absl::OkStatus();
  }
  return InvalidArgumentError(
      "a commit with a new snapshot can't have a start timestamp, reads or a turn");
}

// Appends the number in little-endian order, on any machine.
template <typename Number>
void Append(Number number, std::string& bytes) {
  for (size_t i = 0; i < sizeof(Number); ++i) bytes.push_back(static_cast<char>(number >> 8 * i));
}

uint8_t NumberOf(Mutation::Kind kind) {
  switch (kind) {
    case Mutation::Kind::kPut:
      return 1;
    case Mutation::Kind::kDelete:
      return 2;
    case Mutation::Kind::kLock:
      return 3;
    case Mutation::Kind::kInsert:
      return 4;
    case Mutation::Kind::kCheckAbsent:
      return 5;
  }
  return 0;
}

}  // namespace

std::string PrimaryOf(const CommitRequest& request) {
  std::string_view primary;
  const auto take = [&](std::string_view key) {
    if (primary.empty() || key < primary) primary = key;
  };
  for (const Mutation& mutation : request.mutations) take(mutation.key);
  for (const KeyRange& range : request.delete_ranges) take(FirstKeyOf(range));
  if (primary.empty()) {
    for (const VersionCheck& check : request.checks) take(check.key);
  }
  return std::string(primary);
}

absl::Status Prepare(CommitRequest& request, mvcc::KeyOwner owner) {
  std::vector<Mutation>& mutations = request.mutations;
  RETURN_IF_ERROR(CheckStartOf(request));
  RETURN_IF_ERROR(PrepareDeletedRanges(request, owner));
  if (mutations.empty() && !request.checks.empty()) {
    mutations.push_back({.kind = Mutation::Kind::kLock, .key = PrimaryOf(request)});
  }
  if (mutations.empty()) {
    return InvalidArgumentError("a transaction that writes nothing needs no commit");
  }
  if (mutations.size() > kTransactionKeysMax) {
    return TooLargeError("a transaction can write at most {} keys; this one writes {}",
                         kTransactionKeysMax, mutations.size());
  }
  size_t bytes = 0;
  for (const Mutation& mutation : mutations) {
    RETURN_IF_ERROR(CheckMutation(mutation, owner));
    bytes += mutation.key.size() + mutation.value.size();
  }
  if (bytes > kTransactionBytesMax) {
    return TooLargeError(
        "a transaction can have at most {} bytes of keys and values; this one has {}",
        kTransactionBytesMax, bytes);
  }
  RETURN_IF_ERROR(PrepareReads(request, owner));
  std::sort(mutations.begin(), mutations.end(),
            [](const Mutation& a, const Mutation& b) { return a.key < b.key; });
  const auto twice =
      std::adjacent_find(mutations.begin(), mutations.end(),
                         [](const Mutation& a, const Mutation& b) { return a.key == b.key; });
  if (twice == mutations.end()) return absl::OkStatus();
  return InvalidArgumentError("key {} is written twice by one transaction",
                              mvcc::ShowKey(twice->key));
}

uint64_t HashOf(const std::vector<Mutation>& mutations, uint64_t seed) {
  XXH64_state_t* const state = XXH64_createState();
  XXH64_reset(state, seed);
  std::string head;
  for (const Mutation& mutation : mutations) {
    head.clear();
    const bool has_ttl = mutation.ttl_ms != 0;
    head.push_back(static_cast<char>(NumberOf(mutation.kind) | (has_ttl ? kHashedTtlFlag : 0)));
    Append(has_ttl ? mutation.ttl_ms : mutation.expiry_ms, head);
    Append(static_cast<uint32_t>(mutation.key.size()), head);
    Append(static_cast<uint32_t>(mutation.value.size()), head);
    XXH64_update(state, head.data(), head.size());
    XXH64_update(state, mutation.key.data(), mutation.key.size());
    XXH64_update(state, mutation.value.data(), mutation.value.size());
  }
  const uint64_t hash = XXH64_digest(state);
  XXH64_freeState(state);
  return hash == 0 ? 1 : hash;
}

uint64_t HashFor(const CommitRequest& request, uint64_t seed) {
  return HashOf(request.mutations, request.is_only_call || request.has_secret_hash ? seed : 0);
}

bool Writes(const CommitRequest& request, std::string_view key) {
  const auto found = std::partition_point(request.mutations.begin(), request.mutations.end(),
                                          [key](const Mutation& each) { return each.key < key; });
  return found != request.mutations.end() && found->key == key;
}

}  // namespace nokv::client
