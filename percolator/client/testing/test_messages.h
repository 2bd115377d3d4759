// Converts between kv.proto and the types of percolator/mvcc, for TestData.
//
// Thread-safety: pure functions.
#pragma once

#include "percolator/mvcc/commit.h"
#include "percolator/mvcc/conditions.h"
#include "percolator/mvcc/lock_tag.h"
#include "percolator/mvcc/mutation.h"
#include "percolator/mvcc/test_store.h"
#include "proto/kv.pb.h"

#include <variant>
#include <vector>

namespace nokv::client::test_messages {

using errors::v1::KeyError;

inline KeyError ErrorOf(const mvcc::Blocked& blocked) {
  KeyError error;
  error.set_key(blocked.key);
  errors::v1::Locked& locked = *error.mutable_locked();
  locked.set_primary_key(blocked.lock.primary);
  locked.set_start_ts(blocked.lock.start.bits());
  locked.set_ttl_ms(blocked.lock.ttl_ms);
  locked.set_min_commit_ts(blocked.lock.min_commit.bits());
  locked.set_txn_size(blocked.lock.txn_size);
  locked.set_mutations_hash(blocked.lock.mutations_hash);
  locked.set_author(blocked.lock.author);
  locked.set_tag(mvcc::TagOf(blocked.lock));
  return error;
}

inline KeyError ErrorOf(const mvcc::Conflict& conflict) {
  KeyError error;
  error.set_key(conflict.key);
  error.mutable_write_conflict()->set_conflict_start_ts(conflict.start.bits());
  error.mutable_write_conflict()->set_conflict_commit_ts(conflict.commit.bits());
  return error;
}

inline KeyError ErrorOf(const mvcc::Exists& exists) {
  KeyError error;
  error.set_key(exists.key);
  error.mutable_already_exists();
  return error;
}

inline KeyError ErrorOf(const mvcc::OtherMutations& other) {
  KeyError error;
  error.set_key(other.key);
  error.mutable_other_mutations();
  return error;
}

inline KeyError ErrorOf(const mvcc::RolledBack&) {
  KeyError error;
  error.mutable_rolled_back();
  return error;
}

inline KeyError ErrorOf(const mvcc::NoLock& missing) {
  KeyError error;
  error.set_key(missing.key);
  error.mutable_lock_not_found()->set_is_rolled_back(missing.is_rolled_back);
  return error;
}

// The response to a prewrite that failed, in one phase or two.
template <typename Answer>
kv::v1::PrewriteResponse Refusal(const Answer& answer) {
  kv::v1::PrewriteResponse response;
  std::visit(
      [&](const auto& obstacle) {
        if constexpr (requires { ErrorOf(obstacle); }) {
          *response.mutable_key_errors()->add_errors() = ErrorOf(obstacle);
        }
      },
      answer);
  REQUIRE(response.has_key_errors());
  return response;
}

inline std::vector<mvcc::Mutation> MutationsOf(const kv::v1::PrewriteRequest& request) {
  std::vector<mvcc::Mutation> mutations;
  for (const kv::v1::Mutation& mutation : request.mutations()) {
    mvcc::Mutation read{.key = mutation.key(),
                        .value = mutation.value(),
                        .expiry_ms = mutation.expiry_ms(),
                        .header = mutation.add_header(),
                        .delta = mutation.delta(),
                        .must_be_absent = mutation.must_be_absent()};
    if (mutation.kind() == kv::v1::MUTATION_KIND_DELETE) read.kind = mvcc::MutationKind::kDelete;
    if (mutation.kind() == kv::v1::MUTATION_KIND_ADD) read.kind = mvcc::MutationKind::kAdd;
    if (mutation.kind() == kv::v1::MUTATION_KIND_LOCK) read.kind = mvcc::MutationKind::kLock;
    if (mutation.kind() == kv::v1::MUTATION_KIND_CHECK_ABSENT) {
      read.kind = mvcc::MutationKind::kLock;
      read.must_be_absent = true;
    }
    mutations.push_back(read);
  }
  REQUIRE_OK(mvcc::CheckMutations(mutations, mvcc::KeyOwner::kSystem));
  return mutations;
}

inline mvcc::Conditions ConditionsOf(const kv::v1::PrewriteRequest& request) {
  mvcc::Conditions conditions;
  conditions.read_keys.assign(request.read_keys().begin(), request.read_keys().end());
  for (const kv::v1::KeyRange& range : request.read_ranges()) {
    conditions.read_ranges.push_back({.start = range.start_key(), .end = range.end_key()});
  }
  for (const kv::v1::VersionCheck& check : request.checks()) {
    conditions.versions.push_back(
        {.key = check.key(), .version = mvcc::Timestamp(check.version())});
  }
  return conditions;
}

}  // namespace nokv::client::test_messages
