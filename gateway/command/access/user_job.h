// The slow part of AUTH, HELLO, ACL SETUSER or ACL DELUSER. The client sleeps while another thread
// does it. Then the command runs again, and finds the job in its session.
//
// Thread-safety: the other thread owns the results until the event loop has set `is_done`.
#pragma once

#include "engine/base/status.h"
#include "security/sign_in/passwords.h"
#include "security/sign_in/sign_in.h"
#include "security/users/user_set.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

namespace nokv::command {

struct UserJob {
  // If this is set, the job changes users (users::Edit()). Otherwise it checks a password.
  std::function<absl::StatusOr<users::Change>(const users::UserSet&)> edit;
  std::string name;
  std::shared_ptr<const users::Account> account;  // Null if no user has that name.
  users::PasswordDigest digest;
  std::string address;

  // The results.
  users::Verdict verdict = users::Verdict::kBusy;
  absl::Status status;
  int64_t removed_users = 0;

  // Only the event loop uses these.
  bool is_started = false;
  bool is_done = false;
  bool ends_connection = false;  // The client's user is gone, but the client still gets its reply.
};

}  // namespace nokv::command
