// Checks commands: are they for this store and region, and can they be served?
//
// Commands are not trusted. If these functions accept a command, its keys lie in the region, its
// sender may use them, its sizes are within the limits, and this store serves such commands.
//
// Thread-safety: pure functions.
#pragma once

#include "lib/region/region.h"
#include "percolator/mvcc/one_phase.h"
#include "percolator/mvcc/reader.h"
#include "raftstore/store/requests/answers.h"
#include "raftstore/store/runtime/options.h"
#include "raftstore/store/storage/ident.h"

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace nokv::store {

// The error to answer with, or nothing if the command is accepted.
using Refusal = std::optional<RegionError>;

// Null for an empty command.
const kv::v1::Context* ContextOf(const Command& command);

// Checks that the command is for this cluster and store.
Refusal CheckStore(const kv::v1::Context& context, const Ident& ident);

// Checks the peer and the region's epoch. Call it only on the leader: other peers may have an old
// epoch.
Refusal CheckRegion(const kv::v1::Context& context, const Region& region, PeerId peer);

// Checks that the command's deadline allows a commit at this timestamp.
Refusal CheckDeadline(const Command& command, mvcc::Timestamp commit);

// Checks that the sender of the context may use the key.
Refusal CheckOwner(std::string_view key, const kv::v1::Context& context);

// Checks that the sender of the context may use the key, and that the key lies in the region.
Refusal CheckKey(std::string_view key, const kv::v1::Context& context, const Region& region);

using Keys = google::protobuf::RepeatedPtrField<std::string>;

// Checks every key, and that there is at least one and no more than `options` allow.
Refusal CheckKeys(const Keys& keys, const kv::v1::Context& context, const Region& region,
                  const StoreOptions& options);

// Checks a get, a batch get or a scan: keys, numbers and the timestamp.
Refusal CheckRead(const Command& command, const Region& region, const StoreOptions& options);

// Returns Timestamp::Max() for a read of the newest state.
mvcc::Timestamp ReadTimestamp(const Command& command);

// The transactions whose locks a read ignores. The lists point into the command.
struct Ignored {
  std::span<const uint64_t> starts;
  std::span<const uint64_t> tags;
};

Ignored IgnoredTransactions(const Command& command);

// Refuses a read that ignores too many transactions.
Refusal CheckIgnored(const Command& command);

// Converts a scan that CheckRead() accepted, and limits its range to the region.
mvcc::ScanRequest ScanWithin(const kv::v1::ScanRequest& request, const Region& region,
                             const StoreOptions& options);

// Checks and converts a mutation. The result points into the request.
std::variant<mvcc::Mutation, RegionError> ReadMutation(const kv::v1::Mutation& mutation);

// Checks and converts a prewrite: distinct keys of the region, and sizes within the limits.
std::variant<std::vector<mvcc::Mutation>, RegionError> ReadMutations(
    const kv::v1::PrewriteRequest& request, const Region& region, const StoreOptions& options);

// Checks and converts a one-phase write. The result points into the request.
std::variant<mvcc::OnePhase, RegionError> ReadWrite(const kv::v1::PrewriteRequest& request,
                                                    const Region& region,
                                                    const StoreOptions& options);

}  // namespace nokv::store
