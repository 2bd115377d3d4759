// The flags and the connection for all commands that use the keys of a cluster.
//
// Thread-safety: none. Only the program's main thread uses this.
#pragma once

#include "cmd/nokv/command.h"
#include "percolator/client/grpc/connection.h"

#include <absl/time/time.h>

#include <functional>
#include <string>
#include <string_view>

namespace nokv::cli {

struct ClusterFlags : CommonFlags {
  std::string pd_address = "127.0.0.1:2379";
  std::string timeout = "10s";
  mvcc::KeyOwner key_owner = mvcc::KeyOwner::kClient;  // Decides which keys the command may use.
};

// Adds --pd-addr, --timeout, --hex and the flags for credentials.
void AddClusterFlags(CLI::App& command, ClusterFlags& flags);

// Parses a duration. If `text` is invalid, returns InvalidArgument with the name of the flag.
absl::StatusOr<absl::Duration> TimeOf(std::string_view flag, const std::string& text);

// Checks the value of --pd-addr: a list of addresses, or one target in gRPC's own syntax.
absl::Status CheckPdAddresses(std::string_view list);

// Returns the options with which the client library reaches `pd_address`.
client::ConnectionOptions ConnectionOptionsOf(const std::string& pd_address,
                                              const net::Credentials& credentials);

// Connects to the cluster and calls `act` with the connection and the timeout.
absl::Status WithCluster(
    const ClusterFlags& flags,
    const std::function<absl::Status(client::Connection& connection, absl::Duration timeout)>& act);

}  // namespace nokv::cli
