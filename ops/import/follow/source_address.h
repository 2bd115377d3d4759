// The address of a Redis server, with its user and password.
//
// Thread-safety: pure functions.
#pragma once

#include "engine/base/status.h"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace nokv::backup {

struct SourceAddress {
  std::string host = {};
  uint16_t port = 6379;
  std::string user = {};  // Empty for the default user.
  std::optional<std::string> password = {};
  bool uses_tls = false;

  // Returns HOST:PORT, for messages.
  std::string Name() const;
};

// Parses redis://[[USER]:PASSWORD@]HOST[:PORT], or rediss:// for TLS. As in redis-cli, a single
// word before the @ is a password, and %HH stands for any byte. Errors don't quote the text, which
// may have a password.
absl::StatusOr<SourceAddress> ParseSourceAddress(std::string_view url);

}  // namespace nokv::backup
