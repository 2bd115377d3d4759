// The steps that a parsed request takes, in a call of its own or in a stream.
//
// Thread-safety: safe.
#pragma once

#include "lib/net/grpc/authorizer.h"
#include "percolator/service/operations.h"
#include "percolator/service/permissions.h"

#include <type_traits>
#include <utility>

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

struct CallSetting {
  client::Client& client;
  const users::Caller& caller;
  absl::Duration timeout;
  size_t answer_bytes_max = 0;
};

template <typename Request, typename Response>
void RunCall([[maybe_unused]] Operation<Request, Response>* run, const CallSetting& setting,
             Request request, std::type_identity_t<client::Done<Response>> done) {
  client::Client& client = setting.client;
  if constexpr (kReturnsValues<Request>) {
    ReadUpTo(client, std::move(request), setting.answer_bytes_max, setting.timeout,
             std::move(done));
  } else if constexpr (requires { RunAs(client, request, "", setting.timeout, done); }) {
    const users::Account* const account = setting.caller.account();
    RunAs(client, std::move(request), account == nullptr ? "" : account->user.name, setting.timeout,
          std::move(done));
  } else {
    run(client, std::move(request), setting.timeout, std::move(done));
  }
}

}  // namespace nokv::txn
