// The parts with which a process protects all of its ports, and the rule that turns credentials
// into a Caller.
//
// Thread-safety: safe. The parts must outlive each server that uses them.
#pragma once

#include "engine/base/status.h"
#include "lib/auth/authn/password_verifier.h"
#include "lib/auth/authn/passwords.h"
#include "lib/auth/users/audit_log.h"
#include "lib/auth/users/caller.h"
#include "lib/auth/users/user_set.h"
#include "lib/net/tls/certificates.h"

#include <functional>
#include <memory>
#include <optional>
#include <string>

namespace nokv::users {

// The credentials that a caller has shown. A password counts before a certificate.
struct Presented {
  std::string address = {};  // HOST:PORT.
  bool has_tls = false;
  std::optional<tls::Identity> certificate = {};
  std::string name = {};
  std::optional<PasswordDigest> password = {};
};

struct Guard {
  // Returns the caller, or nothing if its password needs a slow hash first: then call Prepare().
  // The errors are Unauthenticated for wrong credentials and for plain text where TLS is required,
  // and Unavailable while a process that requires TLS doesn't know the users yet. Logs failures.
  std::optional<absl::StatusOr<Caller>> Identify(const Presented& presented) const;

  // Hashes the password. Calls `done` inside this call or later on another thread, with
  // ResourceExhausted if too many authentications wait.
  void Prepare(const Presented& presented, std::function<void(absl::Status)> done) const;

  std::shared_ptr<tls::Certificates> certificates;  // Null without TLS.
  Directory& directory;
  PasswordVerifier& verifier;
  AuditLog& audit;
  // Null unless a gateway shows another certificate to Redis clients.
  std::shared_ptr<tls::Certificates> redis_certificates = {};
};

}  // namespace nokv::users
