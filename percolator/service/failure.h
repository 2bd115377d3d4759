// Failures as clients of the service see them: a gRPC status code, a message for people, and a
// typed detail for programs.
//
// Thread-safety: pure functions.
#pragma once

#include "engine/base/status.h"
#include "lib/auth/users/caller.h"
#include "percolator/client/client.h"
#include "proto/txn.pb.h"

#include <string_view>

namespace nokv::txn {

// The status code follows from the reason.
absl::Status Failure(v1::ErrorReason reason, std::string_view message, std::string_view key = {});

// Translates a failure of the client library or the network. A failure that has a typed detail
// already is returned unchanged.
absl::Status Translate(const absl::Status& failure);

// Translates the result of a check of the caller. OK stays OK.
absl::Status TranslateRefusal(const absl::Status& refusal, std::string_view key = {});

// Returns a translated failure as the caller may see it. The store's client sees all keys, so its
// messages may name the border of a region, or the primary key of another transaction.
absl::Status FailureFor(const users::Caller& caller, const absl::Status& failure);

// Returns a failure as a reply in a stream has it.
v1::ErrorStatus ToMessage(const absl::Status& failure);

// Why a transaction was not committed; OK if it was.
absl::Status StatusOf(const client::CommitOutcome& outcome);

}  // namespace nokv::txn
