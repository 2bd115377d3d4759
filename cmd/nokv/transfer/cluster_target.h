// Connects `nokv backup restore` and `nokv import` to the cluster that they fill.
//
// Thread-safety: none.
#pragma once

#include "lib/net/grpc/credentials.h"
#include "ops/backup/cluster/cluster_restore.h"

#include <memory>
#include <string>

namespace nokv::cli {

// Both functions set `options.id`, and their errors tell the user what to do next. They return
// Unimplemented in a build without cluster support.

// As ClusterRestore::Check().
absl::Status CheckClusterTarget(const std::string& pd_address, const net::Credentials& credentials,
                                backup::RestoreOptions options);

// As ClusterRestore::Begin(). The result owns its connection.
absl::StatusOr<std::unique_ptr<backup::ClusterRestore>> BeginClusterTarget(
    const std::string& pd_address, const net::Credentials& credentials,
    backup::RestoreOptions options, backup::Progress& progress);

}  // namespace nokv::cli
