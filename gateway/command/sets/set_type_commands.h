// Declares the handlers of the commands for sets, for set_family.cc. (set_command.cc has SET.)
//
// Thread-safety: as Call.
#pragma once

#include "gateway/command/command.h"
#include "gateway/types/set.h"

#include <optional>
#include <string_view>

namespace nokv::command {

// set_type_commands.cc
absl::Status SAdd(Call& call);
absl::Status SCard(Call& call);
absl::Status SIsMember(Call& call);
absl::Status SMIsMember(Call& call);
absl::Status SMembers(Call& call);
absl::Status SMove(Call& call);
absl::Status SPop(Call& call);
absl::Status SRandMember(Call& call);
absl::Status SRem(Call& call);
absl::Status SScan(Call& call);

// set_algebra_commands.cc
absl::Status SDiff(Call& call);
absl::Status SDiffStore(Call& call);
absl::Status SInter(Call& call);
absl::Status SInterCard(Call& call);
absl::Status SInterStore(Call& call);
absl::Status SUnion(Call& call);
absl::Status SUnionStore(Call& call);

// Returns the set at the key; it is empty if the key is absent. Returns nullopt if it has replied
// with WRONGTYPE.
absl::StatusOr<std::optional<types::Set>> FindSet(Call& call, std::string_view key);

}  // namespace nokv::command
