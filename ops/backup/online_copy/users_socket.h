// Lets `nokv user` and `nokv auth` reach the users of a running gateway, through the socket in its
// directory (checkpoint_socket.h). A process that may connect could also change the files.
//
// Lines are short, so users travel in pieces of hex digits:
//
//   "users"                  -> "0 " version   The gateway takes a copy of its users.
//   "users-get"              -> "0 " piece     The next piece of the copy; empty after the last.
//   "users-put " piece       -> "0 "           The next piece of a change.
//   "users-change " version  -> "0 "           Makes the change, as UserStore::Write() does.
//
//   pieces = (key value)*    Rows (lib/auth/users/user_store.h). Each string has its size before
//                            it. An empty value deletes the row.
//
// Thread-safety: none.
#pragma once

#include "engine/base/status.h"
#include "engine/vfs/posix_io.h"
#include "lib/auth/users/audit_log.h"
#include "lib/auth/users/user_store.h"

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>

namespace nokv::online_copy {

inline constexpr std::string_view kUsersRequest = "users";  // All four requests begin with this.

struct GatewayUsers {
  users::UserStore* store = nullptr;  // Null refuses the requests.
  users::AuditLog* audit = nullptr;   // May be null.
};

// The gateway's side of one connection.
class UserRequests {
 public:
  absl::StatusOr<std::string> Answer(const GatewayUsers& gateway, std::string_view request);

 private:
  absl::Status Change(const GatewayUsers& gateway, std::string_view version_text);

  std::string copy_;
  size_t sent_bytes_ = 0;
  std::string change_;
};

// `socket` is from ConnectTo(). Calls return Unimplemented if the gateway is too old for them.
std::unique_ptr<users::UserStore> NewGatewayUserStore(vfs::FileDescriptor socket);

}  // namespace nokv::online_copy
