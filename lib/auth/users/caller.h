// The caller of a gRPC call or an HTTP request, and its permissions at one moment.
//
// A failed check returns Unauthenticated if the caller has not authenticated, and otherwise
// PermissionDenied. The message names only keys that the caller has sent.
//
// Thread-safety: a constant value.
#pragma once

#include "engine/base/status.h"
#include "lib/auth/users/user_set.h"

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

namespace nokv::users {

// The callers that an endpoint admits.
enum class Access : uint8_t {
  kAnybody,
  kUsers,  // Also administrators and nodes. The endpoint then checks each key.
  kAdministratorsAndNodes,
  kAdministrators,
  kNodes,
};

class Caller {
 public:
  // A caller that has not authenticated, while authentication is enabled.
  Caller() = default;

  // A caller while authentication is disabled. It may do what an administrator may.
  static Caller Unchecked(bool is_node);
  static Caller Node();
  static Caller Of(std::shared_ptr<const Account> account);

  absl::Status Check(Access access) const;

  absl::Status CheckRead(std::string_view key) const;
  absl::Status CheckWrite(std::string_view key) const;

  // The range is as in KeyRanges::Covers().
  absl::Status CheckRead(std::string_view start, std::string_view end) const;
  absl::Status CheckWrite(std::string_view start, std::string_view end) const;

  // True unless the caller may use all keys, also the system's. Replies to such a caller must name
  // no key of others.
  bool is_restricted() const { return !is_node_ && !is_administrator_; }

  bool is_node() const { return is_node_; }

  // Null unless a user has authenticated.
  const Account* account() const { return account_.get(); }

  // `user "alice"`, `a node` or `anonymous`, for logs.
  std::string Describe() const;

 private:
  absl::Status Refusal(std::string_view action) const;

  std::shared_ptr<const Account> account_;
  bool is_node_ = false;
  bool is_administrator_ = false;
};

}  // namespace nokv::users
