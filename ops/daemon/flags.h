// Parses command lines with CLI11, with this project's exit codes and value types.
//
// Thread-safety: none; call it before other threads start.
#pragma once

#include "engine/base/status.h"

#include <CLI/App.hpp>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace nokv::daemon {

inline constexpr int kExitOk = 0;
inline constexpr int kExitFailed = 1;
inline constexpr int kExitUsage = 2;

// Returns nullopt if the program should run. Otherwise, help or an error was printed, and the
// program must exit with the returned code.
std::optional<int> Parse(CLI::App& app, int argc, char** argv);

// Parses a size such as "512MiB", "1g" or "4096". Units are powers of 1024, in upper or lower case.
// The "iB" or "B" may be left out.
absl::StatusOr<uint64_t> ParseBytes(std::string_view text);

inline constexpr const char* kExpectClusterFlag = "--expect-cluster-id";

// Adds kExpectClusterFlag, which every daemon of a cluster takes.
void AddExpectClusterFlag(CLI::App& app, std::string& text);

// Parses the value of `flag` as a hexadecimal cluster ID. Returns 0 for an empty text.
absl::StatusOr<uint64_t> ParseClusterId(std::string_view flag, std::string_view text);

}  // namespace nokv::daemon
