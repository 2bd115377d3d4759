// The slow part of AUTH, HELLO or ACL. The client sleeps while another thread does it. Then the
// command runs again, and finds the job in its session.
//
// Thread-safety: the other thread owns the results until the event loop has set `is_done`.
#pragma once

#include "engine/base/status.h"
#include "lib/auth/authn/password_verifier.h"
#include "lib/auth/authn/passwords.h"
#include "lib/auth/users/user_set.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace nokv::command {

struct UserJob {
  bool checks_password() const { return !edit && !describe; }

  // If this is set, the job changes users (users::Edit()).
  std::function<absl::StatusOr<users::Change>(const users::UserSet&)> edit;
  // If this is set, the job makes the lines of ACL LIST.
  std::function<std::vector<std::string>()> describe;
  std::string name;
  std::shared_ptr<const users::Account> account;  // Null if no user has that name.
  users::PasswordDigest digest;
  std::string address;

  // The results.
  users::Verdict verdict = users::Verdict::kBusy;
  absl::Status status;
  int64_t removed_users = 0;
  std::vector<std::string> lines;

  // Only the event loop uses these.
  bool is_started = false;
  bool is_done = false;
  bool ends_connection = false;  // The client's user is gone, but the client still gets its reply.
};

}  // namespace nokv::command
