#include "cmd/nokv/cluster_flags.h"

#include "lib/net/socket/address.h"
#include "ops/text/text.h"

#include <CLI/CLI.hpp>

namespace nokv::cli {

void AddClusterFlags(CLI::App& command, ClusterFlags& flags) {
  command
      .add_option("--pd-addr", flags.pd_address,
                  "Addresses of members of the placement driver (PD). Default: $NOKV_PD_ADDR, else "
                  "127.0.0.1:2379")
      ->type_name("HOST:PORT[,...]");
  command.add_option("--timeout", flags.timeout, "Stop with an error after this time")
      ->capture_default_str()
      ->type_name("TIME");
  command.add_flag("--hex", flags.hex, "Read and print keys and values as hex digits");
  AddCredentialFlags(command, flags.credentials);
}

absl::StatusOr<absl::Duration> TimeOf(std::string_view flag, const std::string& text) {
  absl::Duration duration;
  if (!absl::ParseDuration(AbslView(text), &duration) || duration < absl::Milliseconds(1) ||
      duration > absl::Hours(24 * 366 * 1000)) {
    return WithHint(InvalidArgumentError("{} {} is not a valid time", flag, Escape(text)),
                    "write a number with a unit, such as 500ms, 30s, 90m or 24h");
  }
  return duration;
}

absl::Status CheckPdAddresses(std::string_view list) {
  const bool is_grpc_target = list.starts_with("dns:/") || list.starts_with("unix:");
  return is_grpc_target ? absl::OkStatus() : net::CheckAddressList("--pd-addr", list);
}

client::ConnectionOptions ConnectionOptionsOf(const std::string& pd_address,
                                              const net::Credentials& credentials) {
  return {.pd_address = pd_address,
          .certificates = credentials.certificates,
          .user = credentials.user,
          .password = credentials.password,
          .has_short_callbacks = true};
}

absl::Status WithCluster(const ClusterFlags& flags,
                         const std::function<absl::Status(client::Connection& connection,
                                                          absl::Duration timeout)>& act) {
  ASSIGN_OR_RETURN(const absl::Duration timeout, TimeOf("--timeout", flags.timeout));
  RETURN_IF_ERROR(CheckPdAddresses(flags.pd_address));
  ASSIGN_OR_RETURN(const net::Credentials credentials, CredentialsOf(flags.credentials, ""));
  client::ConnectionOptions options = ConnectionOptionsOf(flags.pd_address, credentials);
  options.key_owner = flags.key_owner;
  options.timeout = timeout;
  ASSIGN_OR_RETURN(const std::unique_ptr<client::Connection> connection,
                   client::Connection::Open(options));
  const absl::Status status = act(*connection, timeout);
  if (absl::IsUnknown(status)) {
    return WithHint(status, "read the keys to find out");
  }
  if (!absl::IsUnavailable(status)) return status;
  return WithHint(
      status,
      fmt::format("`nokv status --pd-addr {}` shows whether the cluster runs and what is wrong",
                  flags.pd_address));
}

}  // namespace nokv::cli
