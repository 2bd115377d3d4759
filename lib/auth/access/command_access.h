// The permissions that each command of kv.proto needs, and the parts of results that users must not
// see. README.md gives the reasons.
//
// Thread-safety: pure functions.
#pragma once

#include "engine/base/status.h"
#include "lib/auth/users/caller.h"
#include "proto/kv.pb.h"

#include <cstdint>
#include <string_view>

namespace nokv::access {

// Unauthenticated or PermissionDenied unless the caller may run the command.
absl::Status CheckCommand(const users::Caller& caller, const kv::v1::Command& command);

// Returns the number that stands for a user in locks and commit records: the first 8 bytes of the
// name's SHA-256, big-endian, with the highest bit set.
uint64_t AuthorOf(std::string_view name);

// Names the caller as the author of the command's transaction, so that a user can't act on the
// locks or commit records of others. The command must have passed CheckCommand().
void SetAuthor(const users::Caller& caller, kv::v1::Command& command);

// Removes all that tells a restricted caller about keys of others. `result` must belong to a
// command that has passed CheckCommand().
void HideFrom(const users::Caller& caller, kv::v1::CommandResult& result);

// Returns the result for a command that was not run because of `refusal`.
kv::v1::CommandResult DeniedResult(const absl::Status& refusal);

}  // namespace nokv::access
