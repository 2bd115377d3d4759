// Describes the certificates in a PEM file, for people.
//
// Thread-safety: a pure function.
#pragma once

#include "engine/base/status.h"
#include "lib/net/tls/ca.h"
#include "lib/net/tls/certificates.h"

#include <string>
#include <string_view>
#include <vector>

namespace nokv::tls {

struct Description {
  std::string subject = {};  // Printable, such as "CN=alice".
  std::string issuer = {};   // Printable.
  Identity identity = {};
  std::vector<std::string> hosts = {};  // DNS names and IP addresses.
  Validity validity = {};
  std::string key_type = {};     // For example "EC 256" or "RSA 2048".
  std::string fingerprint = {};  // SHA-256, as hex digits.
  bool is_authority = false;
  bool is_for_servers = false;
  bool is_for_clients = false;
};

// Returns at least one description. Errors begin with `source`.
absl::StatusOr<std::vector<Description>> Describe(std::string_view pem, const std::string& source);

}  // namespace nokv::tls
