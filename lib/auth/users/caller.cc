#include "lib/auth/users/caller.h"

#include <utility>

namespace nokv::users {

Caller Caller::Unchecked(bool is_node) {
  Caller caller;
  caller.is_node_ = is_node;
  caller.is_administrator_ = true;
  return caller;
}

Caller Caller::Node() {
  Caller caller;
  caller.is_node_ = true;
  return caller;
}

Caller Caller::Of(std::shared_ptr<const Account> account) {
  Caller caller;
  caller.is_administrator_ = account->user.is_administrator;
  caller.account_ = std::move(account);
  return caller;
}

absl::Status Caller::Check(Access access) const {
  switch (access) {
    case Access::kAnybody:
      return absl::OkStatus();
    case Access::kUsers:
      return account_ != nullptr || !is_restricted() ? absl::OkStatus() : Refusal("do this");
    case Access::kAdministratorsAndNodes:
      if (is_node_) return absl::OkStatus();
      [[fallthrough]];
    case Access::kAdministrators:
      return is_administrator_ ? absl::OkStatus() : Refusal("do this; it needs an administrator");
    case Access::kNodes:
      break;
  }
  if (is_node_) return absl::OkStatus();
  return {account_ == nullptr ? absl::StatusCode::kUnauthenticated
                              : absl::StatusCode::kPermissionDenied,
          "only the nodes of the cluster may do this; it needs TLS with a node's certificate"};
}

absl::Status Caller::CheckRead(std::string_view key) const {
  if (!is_restricted() || (account_ && account_->readable.Covers(key))) return absl::OkStatus();
  return Refusal(fmt::format("read the key {}; an administrator can grant it", Quoted(key)));
}

absl::Status Caller::CheckWrite(std::string_view key) const {
  if (!is_restricted() || (account_ && account_->writable.Covers(key))) return absl::OkStatus();
  return Refusal(fmt::format("write the key {}; an administrator can grant it", Quoted(key)));
}

absl::Status Caller::CheckRead(std::string_view start, std::string_view end) const {
  if (!is_restricted() || (account_ && account_->readable.Covers(start, end))) {
    return absl::OkStatus();
  }
  return Refusal(fmt::format("read all keys from {} to {}; keep the range within a granted prefix",
                             Quoted(start), end.empty() ? "the end" : Quoted(end)));
}

absl::Status Caller::CheckWrite(std::string_view start, std::string_view end) const {
  if (!is_restricted() || (account_ && account_->writable.Covers(start, end))) {
    return absl::OkStatus();
  }
  return Refusal(fmt::format("write all keys from {} to {}; keep the range within a granted prefix",
                             Quoted(start), end.empty() ? "the end" : Quoted(end)));
}

std::string Caller::Describe() const {
  if (account_ != nullptr) return "user " + Quoted(account_->user.name);
  return is_node_ && !is_administrator_ ? "a node" : "anonymous";
}

absl::Status Caller::Refusal(std::string_view action) const {
  if (account_ == nullptr && !is_node_) {
    return absl::UnauthenticatedError(
        "the database requires credentials; authenticate with a password or a user's certificate");
  }
  return PermissionDeniedError("{} may not {}", Describe(), action);
}

}  // namespace nokv::users
