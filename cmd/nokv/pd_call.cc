#include "cmd/nokv/pd_call.h"

#include "cmd/nokv/cluster_flags.h"
#include "engine/base/clock.h"
#include "engine/vfs/file_system.h"
#include "lib/net/grpc/poller.h"
#include "ops/topology/topology.h"

#include <CLI/CLI.hpp>

#include <cstdio>
#include <iostream>
#include <string_view>
#include <unistd.h>

namespace nokv::cli {

void AddPdFlags(CLI::App& command, PdFlags& flags) {
  command
      .add_option("--pd-addr", flags.pd_address,
                  "Addresses of members of the placement driver (PD). Default: from the topology "
                  "file, else $NOKV_PD_ADDR, else 127.0.0.1:2379")
      ->type_name("HOST:PORT[,...]");
  command
      .add_option("--config", flags.config,
                  "Topology file of the cluster: it has the address of PD")
      ->type_name("FILE");
  command
      .add_option("--scope", flags.scope,
                  "Which addresses of the topology file to use: host or docker")
      ->capture_default_str()
      ->check(CLI::IsMember({"host", "docker"}))
      ->type_name("SCOPE");
  command.add_option("--timeout", flags.timeout, "Timeout for a reply from PD")
      ->capture_default_str()
      ->type_name("TIME");
  AddJsonFlag(command, flags);
  AddCredentialFlags(command, flags.credentials);
}

absl::StatusOr<std::string> PdAddressOf(const PdFlags& flags) {
  if (!flags.pd_address.empty()) {
    RETURN_IF_ERROR(CheckPdAddresses(flags.pd_address));
    return flags.pd_address;
  }
  if (flags.config.empty()) return "127.0.0.1:2379";
  ASSIGN_OR_RETURN(const config::Topology topology,
                   config::LoadFile(vfs::PosixFileSystem(), flags.config));
  return topology.PdAddresses(flags.scope == "docker" ? config::Scope::kDocker
                                                      : config::Scope::kHost);
}

PdCaller::PdCaller(const std::string& address, absl::Duration timeout, net::Credentials credentials)
    : credentials_(std::move(credentials)),
      executor_(NewThreadPool(1)),
      client_({.address = address, .timeout = timeout, .credentials = credentials_}, *executor_,
              SystemClock(), net::Poller::OfCalls()) {}

absl::StatusOr<std::unique_ptr<PdCaller>> ConnectToPd(const PdFlags& flags) {
  ASSIGN_OR_RETURN(const absl::Duration timeout, TimeOf("--timeout", flags.timeout));
  ASSIGN_OR_RETURN(const std::string address, PdAddressOf(flags));
  ASSIGN_OR_RETURN(net::Credentials credentials, CredentialsOf(flags.credentials, flags.config));
  return std::make_unique<PdCaller>(address, timeout, std::move(credentials));
}

absl::Status WithPdHint(const absl::Status& status) {
  if (absl::IsUnimplemented(status)) {
    return WithHint(UnimplementedError("the program at PD's address does not know this call"),
                    "if it is a store, correct --pd-addr; if PD has an older version, upgrade it "
                    "first: see docs/operate/upgrade.md");
  }
  // These refusals come from a member that runs, so its address is right.
  const std::string_view refusal = absl::IsUnavailable(status) ? StdView(status.message()) : "";
  if (refusal.starts_with("PD has no majority")) {
    return WithHint(status, "start the members that `nokv pd-member list` shows as silent");
  }
  if (refusal.starts_with("PD can't ") || refusal.starts_with("PD is starting") ||
      refusal.starts_with("the PD at ")) {
    return WithHint(status, "try again; if the error remains, see `nokv status` and PD's log");
  }
  if (absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status)) {
    return WithHint(UnavailableError("PD does not answer: {}", StdView(status.message())),
                    "start PD, or correct its address (--pd-addr)");
  }
  return status;
}

absl::Status AskForYes(const std::string& question) {
  std::fflush(stdout);
  if (isatty(STDIN_FILENO) == 0) {
    return WithHint(FailedPreconditionError("nothing was changed: there is no terminal to ask for "
                                            "confirmation"),
                    "check the text above, then add --yes");
  }
  std::fputs((question + " Type yes to continue: ").c_str(), stderr);
  std::string answer;
  std::getline(std::cin, answer);
  return answer == "yes" ? absl::OkStatus() : FailedPreconditionError("nothing was changed");
}

}  // namespace nokv::cli
