// The users as this gateway knows them, and its records of their authentications and commands.
//
// Thread-safety: none; the event loop's thread owns it.
#pragma once

#include "gateway/acl/denial_log.h"
#include "gateway/acl/selector.h"
#include "lib/auth/users/user_set.h"

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace nokv::acl {
class Permissions;
}

namespace nokv::users {
class AuditLog;
class PasswordVerifier;
}  // namespace nokv::users

namespace nokv::command {

struct UserJob;

struct Access {
  struct Compiled {
    std::shared_ptr<const users::Account> account;
    std::shared_ptr<const acl::Permissions> permissions;  // Null allows everything.
  };

  struct HeldClient {
    uint64_t id = 0;
    uint64_t end_ms = 0;
  };

  struct LoggedAction {
    uint64_t time_ms = 0;
    uint64_t repetitions = 0;  // Since then.
  };

  bool knows_users() const { return user_set != nullptr; }

  // Null until a gateway of a cluster has reached PD.
  std::shared_ptr<const users::UserSet> user_set = std::make_shared<users::UserSet>();
  std::map<std::string, Compiled, std::less<>> compiled;  // For the users that have authenticated.
  std::deque<HeldClient> held;                            // See HoldForStart().

  acl::DenialLog denials;
  std::map<std::string, LoggedAction> logged_actions;
  std::vector<acl::KeyUse> keys;  // For each check; a member, so that its memory is reused.

  // A server sets these.
  users::PasswordVerifier* verifier = nullptr;
  users::AuditLog* audit = nullptr;
  // Starts a job for a client that sleeps, and wakes it afterwards.
  std::function<void(uint64_t client, const std::shared_ptr<UserJob>&)> start_job;
};

}  // namespace nokv::command
