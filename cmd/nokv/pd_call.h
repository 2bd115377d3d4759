// The flags and the connection for commands that call PD.
//
// Thread-safety: none. Only the program's main thread uses this.
#pragma once

#include "cmd/nokv/command.h"
#include "engine/base/call_results.h"
#include "engine/base/executor.h"
#include "pd/client/grpc/grpc_pd_client.h"

#include <memory>
#include <string>
#include <utility>

namespace nokv::cli {

struct PdFlags : CommonFlags {
  std::string pd_address;
  std::string config;
  std::string scope = "host";
  std::string timeout = "2s";
};

// Adds --pd-addr, --config, --scope, --timeout, --json and the flags for credentials.
void AddPdFlags(CLI::App& command, PdFlags& flags);

// Adds a subcommand that calls `run` and has the flags of AddPdFlags(). Several commands may share
// `flags`, because only one of them runs.
template <typename Flags>
CLI::App& AddPdCommand(CLI::App& app, Action& chosen, const std::shared_ptr<Flags>& flags,
                       const CommandText& text, absl::Status (*run)(const Flags&)) {
  CLI::App& command = AddBareCommand(
      app, text, [flags, run, &chosen] { chosen = [flags, run] { return run(*flags); }; });
  AddPdFlags(command, *flags);
  return command;
}

// Returns PD's addresses: the value of --pd-addr, or those in the topology file, or the default.
absl::StatusOr<std::string> PdAddressOf(const PdFlags& flags);

// A connection to PD. Each call blocks until PD has answered.
class PdCaller {
 public:
  PdCaller(const std::string& address, absl::Duration timeout, net::Credentials credentials);

  pd::PdClient& client() { return client_; }

  // For calls to stores.
  const net::Credentials& credentials() const { return credentials_; }

  template <typename Request, typename Response>
  absl::StatusOr<Response> Call(void (pd::PdClient::*call)(Request, pd::Done<Response>),
                                Request request) {
    const CallResults<absl::StatusOr<Response>> answer;
    (client_.*call)(std::move(request), answer.callback());
    return answer.Await();
  }

 private:
  const net::Credentials credentials_;
  const std::unique_ptr<Executor> executor_;
  pd::GrpcPdClient client_;
};

absl::StatusOr<std::unique_ptr<PdCaller>> ConnectToPd(const PdFlags& flags);

// If PD doesn't answer, or is too old for the command, adds a hint to the error.
absl::Status WithPdHint(const absl::Status& status);

// Returns FailedPrecondition unless the user types yes at a terminal.
absl::Status AskForYes(const std::string& question);

}  // namespace nokv::cli
