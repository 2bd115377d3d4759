#include "percolator/service/requests.h"

#include "percolator/mvcc/key_codec.h"
#include "percolator/service/failure.h"
#include "percolator/service/operations.h"

#include <string_view>
#include <utility>
#include <vector>

namespace nokv::txn {
namespace {

absl::Status InvalidFor(const std::string& key, std::string_view fault) {
  return Failure(v1::ERROR_REASON_INVALID_REQUEST,
                 fmt::format("key {}: {}", mvcc::ShowKey(key), fault), key);
}

absl::Status CheckTtl(const std::string& key, uint64_t ttl_ms) {
  if (ttl_ms > 0 && ttl_ms <= client::kTtlMillisMax) return absl::OkStatus();
  return InvalidFor(
      key, fmt::format("ttl_ms is {}; 1 to {} are allowed", ttl_ms, client::kTtlMillisMax));
}

absl::StatusOr<client::Mutation::Kind> KindOf(const v1::Mutation& mutation) {
  switch (mutation.kind()) {
    case v1::MUTATION_KIND_PUT:
    case v1::MUTATION_KIND_PUT_WITH_TTL:
      return client::Mutation::Kind::kPut;
    case v1::MUTATION_KIND_DELETE:
      return client::Mutation::Kind::kDelete;
    case v1::MUTATION_KIND_LOCK:
      return client::Mutation::Kind::kLock;
    case v1::MUTATION_KIND_CHECK_ABSENT:
      return client::Mutation::Kind::kCheckAbsent;
    case v1::MUTATION_KIND_INSERT:
    case v1::MUTATION_KIND_INSERT_WITH_TTL:
      return client::Mutation::Kind::kInsert;
    default:
      return Failure(
          v1::ERROR_REASON_INVALID_REQUEST,
          fmt::format("key {} has a mutation of kind {}, which this store does not support",
                      mvcc::ShowKey(mutation.key()), static_cast<int>(mutation.kind())),
          mutation.key());
  }
}

absl::Status CheckFields(const v1::Mutation& mutation) {
  const v1::MutationKind kind = mutation.kind();
  const bool has_expiry = kind == v1::MUTATION_KIND_PUT || kind == v1::MUTATION_KIND_INSERT;
  const bool has_ttl =
      kind == v1::MUTATION_KIND_PUT_WITH_TTL || kind == v1::MUTATION_KIND_INSERT_WITH_TTL;
  const std::string& key = mutation.key();
  if (!mutation.value().empty() && !has_expiry && !has_ttl) {
    return InvalidFor(key, "only a put or an insert can have a value");
  }
  if (mutation.expiry_ms() != 0 && !has_expiry) {
    return InvalidFor(key, "expiry_ms needs the kind PUT or INSERT");
  }
  if (mutation.ttl_ms() != 0 && !has_ttl) {
    return InvalidFor(key, "ttl_ms needs the kind PUT_WITH_TTL or INSERT_WITH_TTL");
  }
  if (mutation.version() != 0 && kind != v1::MUTATION_KIND_CHECK_VERSION) {
    return InvalidFor(key, "version needs a mutation of its own, of the kind CHECK_VERSION");
  }
  if (!mutation.end_key().empty() && kind != v1::MUTATION_KIND_DELETE_RANGE) {
    return InvalidFor(key, "end_key needs the kind DELETE_RANGE");
  }
  return has_ttl ? CheckTtl(key, mutation.ttl_ms()) : absl::OkStatus();
}

absl::Status MoveMutation(const client::Client& client, v1::Mutation& from,
                          client::CommitRequest& to) {
  std::string& key = *from.mutable_key();
  if (from.kind() == v1::MUTATION_KIND_DELETE_RANGE) {
    RETURN_IF_ERROR(CheckFields(from));
    if (key.empty() && from.end_key().empty()) {
      return Failure(
          v1::ERROR_REASON_INVALID_REQUEST,
          "DELETE_RANGE has neither key nor end_key; to delete all keys, let key be one zero byte");
    }
    to.delete_ranges.push_back({.start = std::move(key), .end = from.end_key()});
    return absl::OkStatus();
  }
  RETURN_IF_ERROR(CheckKey(client, key));
  if (from.kind() == v1::MUTATION_KIND_CHECK_VERSION) {
    RETURN_IF_ERROR(CheckFields(from));
    to.checks.push_back({.key = std::move(key), .version = mvcc::Timestamp(from.version())});
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(const client::Mutation::Kind kind, KindOf(from));
  RETURN_IF_ERROR(CheckFields(from));
  to.mutations.push_back({.kind = kind,
                          .key = std::move(key),
                          .value = std::move(*from.mutable_value()),
                          .expiry_ms = from.expiry_ms(),
                          .ttl_ms = from.ttl_ms()});
  return absl::OkStatus();
}

}  // namespace

std::vector<client::KeyRange> RangesOf(
    const google::protobuf::RepeatedPtrField<v1::KeyRange>& from) {
  std::vector<client::KeyRange> ranges;
  for (const v1::KeyRange& range : from) {
    const bool is_empty = range.start_key().starts_with('\xff') ||
                          (!range.end_key().empty() && range.start_key() >= range.end_key());
    if (!is_empty) ranges.push_back({.start = range.start_key(), .end = range.end_key()});
  }
  return ranges;
}

absl::Status CheckKey(const client::Client& client, const std::string& key) {
  const absl::Status status = client.CheckKey(key);
  if (status.ok()) return status;
  return Failure(v1::ERROR_REASON_INVALID_KEY, StdView(status.message()), key);
}

absl::Status CheckWrite(const client::Client& client, const v1::WriteRequest& request) {
  RETURN_IF_ERROR(CheckKey(client, request.key()));
  if (!request.has_put() && !request.remove() && !request.has_add()) {
    return InvalidFor(request.key(), "the write has no change; set put, remove or add");
  }
  const size_t bytes = request.key().size() + request.put().size();
  if (bytes > client::kValueBytesMax) {
    return Failure(v1::ERROR_REASON_TOO_LARGE,
                   fmt::format("the key and its value have {} bytes; at most {} are allowed", bytes,
                               client::kValueBytesMax),
                   request.key());
  }
  if (request.ttl_ms() == 0) return absl::OkStatus();
  if (!request.has_put()) return InvalidFor(request.key(), "only a put can have ttl_ms");
  return CheckTtl(request.key(), request.ttl_ms());
}

absl::StatusOr<client::TurnKeys> KeysOf(const client::Client& client, const v1::Turn& turn) {
  const int count = turn.write_keys_size() + turn.write_ranges_size() + turn.read_keys_size() +
                    turn.read_ranges_size();
  if (count > kTurnKeysMax) {
    return Failure(
        v1::ERROR_REASON_TOO_LARGE,
        fmt::format(
            "a turn can have at most {} keys and ranges, not {}; cover the keys with a range",
            kTurnKeysMax, count));
  }
  if (count > 0 && turn.owner() == 0) {
    return Failure(v1::ERROR_REASON_INVALID_REQUEST,
                   "the turn has no owner; pass the turn that BeginAndGet has returned");
  }
  for (const std::string& key : turn.write_keys()) RETURN_IF_ERROR(CheckKey(client, key));
  for (const std::string& key : turn.read_keys()) RETURN_IF_ERROR(CheckKey(client, key));
  return client::TurnKeys{.write_keys = {turn.write_keys().begin(), turn.write_keys().end()},
                          .write_ranges = RangesOf(turn.write_ranges()),
                          .read_keys = {turn.read_keys().begin(), turn.read_keys().end()},
                          .read_ranges = RangesOf(turn.read_ranges())};
}

absl::Status MoveCommit(const client::Client& client, v1::CommitRequest& from,
                        client::CommitRequest& to) {
  if (from.new_snapshot() &&
      (from.start_ts() != 0 || from.has_reads() || from.turn().owner() != 0)) {
    return Failure(v1::ERROR_REASON_INVALID_REQUEST,
                   "a commit with new_snapshot can't have start_ts, reads or a turn");
  }
  to.start = mvcc::Timestamp(from.start_ts());
  to.takes_snapshot = from.new_snapshot();
  to.mutations.reserve(static_cast<size_t>(from.mutations_size()));
  for (v1::Mutation& mutation : *from.mutable_mutations()) {
    RETURN_IF_ERROR(MoveMutation(client, mutation, to));
  }
  for (std::string& key : *from.mutable_reads()->mutable_keys()) {
    RETURN_IF_ERROR(CheckKey(client, key));
    to.read_keys.push_back(std::move(key));
  }
  to.read_ranges = RangesOf(from.reads().ranges());
  return absl::OkStatus();
}

}  // namespace nokv::txn
