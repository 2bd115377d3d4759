// The steps that a parsed request takes, in a call of its own or in a stream.
//
// Thread-safety: safe.
#pragma once

#include "lib/net/grpc/authorizer.h"
#include "percolator/service/operations.h"
#include "percolator/service/permissions.h"

#include <string_view>
#include <type_traits>

namespace nokv::txn {

// Only these requests have large responses, and they can be repeated.
template <typename Request>
inline constexpr bool kReturnsValues =
    std::is_same_v<Request, v1::GetRequest> || std::is_same_v<Request, v1::BatchGetRequest> ||
    std::is_same_v<Request, v1::BeginAndGetRequest>;

// Like CheckPermitted(), and logs a refusal.
template <typename Request>
absl::Status Authorize(const net::Pass& pass, const Request& request) {
  absl::Status refusal = CheckPermitted(pass.caller(), request);
  if (!refusal.ok()) pass.NoteRefusal(refusal);
  return refusal;
}

// Empty unless a user has authenticated.
inline std::string_view UserOf(const net::Pass& pass) {
  const users::Account* const account = pass.caller().account();
  return account == nullptr ? std::string_view() : std::string_view(account->user.name);
}

}  // namespace nokv::txn
