// The flags and the parts that the forms of `nokv import` share.
//
// Thread-safety: none.
#pragma once

#include "cmd/nokv/command.h"
#include "ops/import/rdb/unsupported.h"

#include <nlohmann/json_fwd.hpp>

#include <cstdint>
#include <string>
#include <vector>

namespace nokv::cli {

struct ImportFlags : CommonFlags {
  std::vector<std::string> rdb;  // Files, or "-" for stdin.
  std::string from;              // redis://[[USER]:PASSWORD@]HOST[:PORT]
  std::string from_tls_ca;       // These three are for rediss://.
  std::string from_tls_cert;
  std::string from_tls_key;
  bool follows = false;
  bool scans = false;
  bool finishes = false;  // Completes an interrupted `from` without its server.
  bool skips_unsupported = false;
  // PD's addresses, also if they come from --config. Empty if the target is `workdir`.
  std::string pd_address;
  net::Credentials cluster_credentials;  // Loaded from the flags and --config.
  // For a cluster: the directory of the embedded database through which the data passes.
  std::string staging;
  bool starts_over = false;
  uint64_t bytes_per_second = 0;
};

void AddImport(CLI::App& app, Action& chosen);

// The next two functions print their result. The caller prints `unsupported` as text, and adds
// it to a FailedPrecondition error.

// Runs `nokv import --rdb`.
absl::Status ImportFromFile(const ImportFlags& flags, backup::Unsupported* unsupported);

// Runs `nokv import --from`.
absl::Status ImportFromServer(const ImportFlags& flags, backup::Unsupported* unsupported);

// Adds the field "unsupported" to the result of --json.
void PutUnsupported(nlohmann::ordered_json& result, const backup::Unsupported& unsupported);

}  // namespace nokv::cli
