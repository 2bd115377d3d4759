// Builds the protobuf responses of kv.proto and the errors of errors.proto.
//
// Thread-safety: pure functions.
#pragma once

#include "lib/region/region.h"
#include "percolator/mvcc/commit.h"
#include "percolator/mvcc/one_phase.h"
#include "percolator/mvcc/reader.h"
#include "proto/errors.pb.h"
#include "proto/kv.pb.h"

#include <absl/time/time.h>

#include <cstdint>
#include <string_view>
#include <variant>

namespace nokv::store {

using errors::v1::KeyError;
using errors::v1::RegionError;
using kv::v1::Command;
using kv::v1::CommandResult;

// --- Refusals, in the response type that belongs to the command.

CommandResult Refuse(const Command& command, RegionError error);
CommandResult RefuseKey(const Command& command, KeyError error);

// --- Region errors: a wrong route, or a problem of the store.

RegionError ClusterIdMismatch(uint64_t wanted, uint64_t actual);
RegionError StoreNotMatch(uint64_t wanted, uint64_t actual);
RegionError RegionNotFound(RegionId region);
RegionError NotLeader(const Region& region, PeerId leader);
RegionError EpochNotMatch(const Region& region);
RegionError KeyNotInRegion(const Region& region, std::string_view key);
RegionError ServerIsBusy(std::string_view what, absl::Duration wait);
RegionError Sealed(const Region& region, absl::Duration wait);  // Clients see ServerIsBusy.
RegionError StaleCommand(const Region& region);
RegionError DiskFull(uint64_t available_bytes, uint64_t wanted_bytes);
RegionError FollowersFull(RegionId region);  // A DiskFull without numbers.
RegionError KeyTooHot(std::string_view key, uint64_t writes_per_second_max);
RegionError EntryTooLarge(RegionId region, uint64_t bytes, uint64_t bytes_max);

RegionError ClusterVersionTooLow(uint32_t cluster_version, uint32_t needed_version);

// Returns a region error without a reason. It means that no store will serve the command in this
// form.
RegionError NotServed(std::string_view why);

// --- Key errors.

KeyError Locked(const mvcc::Blocked& blocked);
KeyError WriteConflict(const mvcc::Conflict& conflict, mvcc::Timestamp start);
KeyError RolledBackError(std::string_view key, mvcc::Timestamp start);
KeyError CommitTsTooSmall(std::string_view key, uint64_t commit_ts, uint64_t min_commit_ts);
KeyError CannotAddError(const mvcc::CannotAdd& cannot);
KeyError AlreadyExists(const mvcc::Exists& exists);
KeyError OtherMutationsError(const mvcc::OtherMutations& other, mvcc::Timestamp start);
KeyError LockNotFound(const mvcc::NoLock& missing, mvcc::Timestamp start);

// Converts what stopped a write to an error: a lock, a conflict, an existing value, or other
// mutations. Anything else counts as a rollback of the transaction on `key`.
template <typename Answer>
KeyError ObstacleError(const Answer& answer, std::string_view key, mvcc::Timestamp start) {
  if (const auto* blocked = std::get_if<mvcc::Blocked>(&answer)) return Locked(*blocked);
  if (const auto* conflict = std::get_if<mvcc::Conflict>(&answer)) {
    return WriteConflict(*conflict, start);
  }
  if (const auto* exists = std::get_if<mvcc::Exists>(&answer)) return AlreadyExists(*exists);
  if (const auto* other = std::get_if<mvcc::OtherMutations>(&answer)) {
    return OtherMutationsError(*other, start);
  }
  return RolledBackError(key, start);
}

// --- Results.

kv::v1::KeyValue ToProto(std::string_view key, mvcc::Found found);

}  // namespace nokv::store
