// Declares the handlers of the commands for hashes, for hash_family.cc.
//
// Thread-safety: as Call.
#pragma once

#include "gateway/command/command.h"
#include "gateway/types/hash.h"

#include <optional>
#include <string_view>

namespace nokv::command {

// field_expiry_commands.cc
absl::Status HExpire(Call& call);  // Also HEXPIREAT, HPEXPIRE and HPEXPIREAT.
absl::Status HGetDel(Call& call);
absl::Status HGetEx(Call& call);
absl::Status HPersist(Call& call);
absl::Status HSetEx(Call& call);
absl::Status HTtl(Call& call);  // Also HPTTL, HEXPIRETIME and HPEXPIRETIME.

// hash_commands.cc
absl::Status HDel(Call& call);
absl::Status HExists(Call& call);
absl::Status HGet(Call& call);
absl::Status HIncrBy(Call& call);
absl::Status HIncrByFloat(Call& call);
absl::Status HLen(Call& call);
absl::Status HMGet(Call& call);
absl::Status HSet(Call& call);  // Also HMSET.
absl::Status HSetNx(Call& call);
absl::Status HStrLen(Call& call);

// hash_scan_commands.cc
absl::Status HGetAll(Call& call);
absl::Status HKeys(Call& call);
absl::Status HRandField(Call& call);
absl::Status HScan(Call& call);
absl::Status HVals(Call& call);

// Replies with an error and returns false if a name or a value is too long to be stored.
bool CheckFieldsFit(Call& call, std::span<const std::string_view> words);

// Returns the hash at the key; it is empty if the key is absent. Returns nullopt if it has replied
// with WRONGTYPE.
absl::StatusOr<std::optional<types::Hash>> FindHash(Call& call, std::string_view key);

}  // namespace nokv::command
