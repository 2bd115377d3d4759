#include "cmd/nokv/credential_flags.h"

#include "engine/base/clock.h"
#include "engine/vfs/file_system.h"
#include "lib/auth/users/user.h"
#include "lib/net/tls/certificates.h"
#include "ops/daemon/password_source.h"
#include "ops/topology/topology.h"

#include <CLI/CLI.hpp>

#include <string_view>
#include <unistd.h>
#include <utility>

namespace nokv::cli {
namespace {

// Returns nothing for plain text.
absl::StatusOr<std::optional<tls::Settings>> ClientTlsSettings(const CredentialFlags& flags,
                                                               const std::string& config) {
  std::optional<tls::Settings> of_nodes;
  if (!config.empty()) {
    ASSIGN_OR_RETURN(const config::Topology topology,
                     config::LoadFile(vfs::PosixFileSystem(), config));
    of_nodes = config::TlsSettingsOf(topology);
  }
  const bool names_caller =
      !flags.user.empty() || !flags.tls_cert.empty() || !flags.tls_key.empty();
  // In the mode `accept`, some processes of the cluster may have no TLS yet.
  const bool has_tls = of_nodes && of_nodes->mode != tls::Mode::kAccept;
  if (!names_caller && flags.tls_ca.empty() && !has_tls) return std::nullopt;

  tls::Settings settings{
      .ca_file = flags.tls_ca, .cert_file = flags.tls_cert, .key_file = flags.tls_key};
  if (!of_nodes) return settings;
  if (settings.ca_file.empty()) settings.ca_file = of_nodes->ca_file;
  settings.node_names = of_nodes->node_names;
  if (!names_caller && access(of_nodes->cert_file.c_str(), R_OK) == 0 &&
      access(of_nodes->key_file.c_str(), R_OK) == 0) {
    settings.cert_file = of_nodes->cert_file;
    settings.key_file = of_nodes->key_file;
  }
  return settings;
}

absl::StatusOr<std::string> PasswordOfUser(const CredentialFlags& flags) {
  RETURN_IF_ERROR(users::CheckName(flags.user));
  const std::string name = users::Quoted(flags.user);
  const daemon::PasswordSource source{.file = flags.password_file.empty()
                                                  ? daemon::Variable("NOKV_PASSWORD_FILE")
                                                  : flags.password_file,
                                      .variable = "NOKV_PASSWORD",
                                      .prompt = "Password of " + name};
  ASSIGN_OR_RETURN(std::optional<std::string> password, daemon::ReadPassword(source));
  if (password) return *std::move(password);
  return InvalidArgumentError(
      "the password of user {} is missing\n"
      "add --password-file FILE, set NOKV_PASSWORD, or run the command in a terminal",
      name);
}

}  // namespace

void AddCredentialFlags(CLI::App& command, CredentialFlags& flags) {
  // CLI11 would apply a variable to every subcommand. Subcommands share their fields, so it could
  // replace a flag's value.
  const auto add = [&command](const std::string& flag, std::string& field,
                              const std::string& variable, const std::string& text) {
    field = daemon::Variable(variable);
    return command.add_option(flag, field, fmt::format("{}. Default: ${}", text, variable))
        ->group("Credentials")
        ->type_name("FILE");
  };
  add("--tls-ca", flags.tls_ca, "NOKV_TLS_CA", "Use TLS, and trust the CAs in this file");
  add("--tls-cert", flags.tls_cert, "NOKV_TLS_CERT",
      "Authenticate with this client certificate (mTLS)");
  add("--tls-key", flags.tls_key, "NOKV_TLS_KEY", "Private key of the certificate");
  add("--user", flags.user, "NOKV_USER", "Authenticate as this user, with a password, over TLS")
      ->type_name("NAME");
  command
      .add_option("--password-file", flags.password_file,
                  "File with the user's password; - for stdin. Default: $NOKV_PASSWORD_FILE, else "
                  "the password in $NOKV_PASSWORD, else a prompt")
      ->group("Credentials")
      ->type_name("FILE");
}

absl::StatusOr<net::Credentials> CredentialsOf(const CredentialFlags& flags,
                                               const std::string& config) {
  std::optional<net::Credentials>& loaded = *flags.loaded;
  if (loaded) return *loaded;
  if (flags.user.empty() && !flags.password_file.empty()) {
    return InvalidArgumentError("--password-file needs a user\nadd --user NAME");
  }
  net::Credentials credentials{.user = flags.user};
  ASSIGN_OR_RETURN(const std::optional<tls::Settings> settings, ClientTlsSettings(flags, config));
  if (settings) {
    ASSIGN_OR_RETURN(credentials.certificates,
                     tls::Certificates::Load(*settings, vfs::PosixFileSystem(), SystemClock()));
  }
  if (!flags.user.empty()) {
    ASSIGN_OR_RETURN(credentials.password, PasswordOfUser(flags));
  }
  loaded = credentials;
  return credentials;
}

absl::Status WithCredentialHint(const absl::Status& status) {
  if (!absl::IsUnauthenticated(status)) return status;
  return absl::UnauthenticatedError(
      fmt::format("{}\n"
                  "--tls-ca FILE turns TLS on and names the CA; authenticate with --user NAME, or "
                  "with --tls-cert FILE and --tls-key FILE",
                  StdView(status.message())));
}

}  // namespace nokv::cli
