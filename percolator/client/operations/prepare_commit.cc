#include "percolator/client/operations/prepare_commit.h"

#include "percolator/client/cause.h"
#include "percolator/client/client.h"

#include <xxhash.h>

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

namespace nokv::client {
namespace {

constexpr char kFirstSystemByte = '\xff';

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
  if (!is_put && (!mutation.value.empty() || mutation.expiry_ms != 0)) {
    return InvalidArgumentError(
        "key {} has a value or an expiry time, which only a put or an insert can have",
        mvcc::ShowKey(mutation.key));
  }
  return absl::OkStatus();
}

absl::Status PrepareReads(CommitRequest& request, mvcc::KeyOwner owner) {
  const size_t reads = request.read_keys.size() + request.read_ranges.size();
  if (reads > kTransactionReadsMax) {
    return TooLargeError("a serializable transaction can read at most {} keys and ranges, not {}",
                         kTransactionReadsMax, reads);
  }
  for (const std::string& key : request.read_keys) RETURN_IF_ERROR(mvcc::CheckKey(key, owner));
  std::sort(request.read_keys.begin(), request.read_keys.end());
  for (KeyRange& range : request.read_ranges) {
    // Scans by clients never include system keys. So end the checked range before them.
    const bool reaches_system = range.end.empty() || range.end.front() == kFirstSystemByte;
    if (owner == mvcc::KeyOwner::kClient && reaches_system) range.end.assign(1, kFirstSystemByte);
    const size_t bound_bytes = std::max(range.start.size(), range.end.size());
    if (bound_bytes > mvcc::kUserKeyBytesMax) {
      return InvalidArgumentError(
          "the bound of a range that was read has {} bytes; keys have at most {}", bound_bytes,
          mvcc::kUserKeyBytesMax);
    }
    if (!range.end.empty() && range.start >= range.end) {
      return InvalidArgumentError("the range that was read, from {} to {}, is empty",
                                  mvcc::ShowKey(range.start), mvcc::ShowKey(range.end));
    }
  }
  return absl::OkStatus();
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

absl::Status Prepare(CommitRequest& request, mvcc::KeyOwner owner) {
  std::vector<Mutation>& mutations = request.mutations;
  if (!request.start.is_issued()) {
    return InvalidArgumentError("{} is not a start timestamp from PD", request.start.bits());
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
    head.push_back(static_cast<char>(NumberOf(mutation.kind)));
    Append(mutation.expiry_ms, head);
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

}  // namespace nokv::client
