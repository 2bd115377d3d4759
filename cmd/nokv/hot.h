// The part of `nokv hot` that reads the hot keys of one process. Builds without the cluster have
// only this part. hot_cluster.cc has the other one.
//
// Thread-safety: none. Only the program's main thread uses this.
#pragma once

#include "cmd/nokv/command.h"

#include <nlohmann/json_fwd.hpp>

#include <cstdint>
#include <string>

namespace nokv::cli {

inline constexpr int kHotRowsMax = 100;  // As in pd.proto.

struct HotFlags {
  std::string expvar;
  uint32_t limit = 10;
};

// Adds --expvar and --limit.
void AddHotFlags(CLI::App& command, HotFlags& flags);

// Returns the lists of the process at `flags.expvar`, in the form of hot_text.h.
absl::StatusOr<nlohmann::ordered_json> HotOfProcess(const HotFlags& flags,
                                                    const CredentialFlags& credentials);

void PrintHot(const CommonFlags& flags, const nlohmann::ordered_json& lists);

void AddHotWithoutCluster(CLI::App& app, Action& chosen);

}  // namespace nokv::cli
