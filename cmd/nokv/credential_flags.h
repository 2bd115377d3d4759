// The flags with which a command proves who calls: TLS files, a user and a password.
//
// Thread-safety: none. Only the program's main thread uses this.
#pragma once

#include "engine/base/status.h"
#include "lib/net/grpc/credentials.h"

#include <memory>
#include <optional>
#include <string>

namespace CLI {  // NOLINT(readability-identifier-naming): CLI11's name.
class App;
}

namespace nokv::cli {

// Empty fields were given neither as a flag nor as a variable.
struct CredentialFlags {
  std::string tls_ca = {};
  std::string tls_cert = {};
  std::string tls_key = {};
  std::string user = {};
  std::string password_file = {};

  // The first result of CredentialsOf(). Copies share it, so a run asks for the password once.
  std::shared_ptr<std::optional<net::Credentials>> loaded =
      std::make_shared<std::optional<net::Credentials>>();
};

// Adds --tls-ca, --tls-cert, --tls-key, --user and --password-file. AddPdFlags() and
// AddClusterFlags() call this.
void AddCredentialFlags(CLI::App& command, CredentialFlags& flags);

// Loads the files and gets the password. `config` is the path of a topology file, or empty. Its
// `tls` block supplies the CA. It also supplies the certificate, if this process may read it
// and the flags name no user and no certificate.
absl::StatusOr<net::Credentials> CredentialsOf(const CredentialFlags& flags,
                                               const std::string& config);

// Adds a line that names the flags to an Unauthenticated error. Other errors stay as they are.
absl::Status WithCredentialHint(const absl::Status& status);

}  // namespace nokv::cli
