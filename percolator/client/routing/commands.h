// Access to the fields that all commands and results of kv.proto have: the context and the region
// error.
//
// Thread-safety: pure functions.
#pragma once

#include "engine/base/status.h"
#include "proto/kv.pb.h"

#include <string>

namespace nokv::client {

// Returns the context of the command's request, which must be set.
kv::v1::Context& ContextOf(kv::v1::Command& command);

// Returns null if `result` has no region error.
const errors::v1::RegionError* RegionErrorOf(const kv::v1::CommandResult& result);

// Returns true if `result` has the response type for `request`, and an outcome.
bool IsAnswer(kv::v1::Command::RequestCase request, const kv::v1::CommandResult& result);

absl::Status DeniedError(const kv::v1::Denied& denied);

// A refusal as text for error messages.
std::string Describe(const errors::v1::RegionError& error);

}  // namespace nokv::client
