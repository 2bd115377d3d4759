// Reads the statistics that a running process offers at /debug/vars.
//
// Thread-safety: pure functions, except for the network.
#pragma once

#include "cmd/nokv/credential_flags.h"
#include "engine/base/status.h"

#include <nlohmann/json_fwd.hpp>

#include <string>

namespace nokv::cli {

inline constexpr const char* kStatsVariable = "NoKV.Stats";
inline constexpr const char* kHotKeysVariable = "NoKV.HotKeys";

struct HttpAddress {
  std::string scheme;  // "http", "https", or empty.
  std::string host;    // An IPv6 address has no brackets.
  std::string port;    // Empty for the scheme's default.
  std::string path;    // "/debug/vars"
};

// Parses "127.0.0.1:9100", "http://127.0.0.1:9100" or "https://127.0.0.1:9100/debug/vars".
// Returns InvalidArgument for another scheme, or if there is no host.
absl::StatusOr<HttpAddress> ParseExpvarUrl(const std::string& url);

// Fetches the JSON at `url`. It is an object, and so is its value of kStatsVariable. Returns
// Unavailable if there is no answer within 5 s. A URL without a scheme uses TLS if there are
// credentials. With http:// they are ignored.
absl::StatusOr<nlohmann::ordered_json> FetchVariables(const std::string& url,
                                                      const CredentialFlags& flags);

}  // namespace nokv::cli
