// A connection to the server that is copied.
//
// Thread-safety: none.
#pragma once

#include "engine/base/status.h"

#include <absl/time/time.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>

namespace nokv::backup {

// Failures are Unavailable, except for those of TLS that a new connection would have too.
class Connection {
 public:
  virtual ~Connection() = default;

  virtual absl::Status Send(std::string_view bytes) = 0;

  // Returns the number of bytes received, or 0 if none came within `wait`. Fails at the end.
  virtual absl::StatusOr<size_t> Receive(std::span<char> buffer, absl::Duration wait) = 0;
};

// `host` is a name or an IP address. Gives up after 5 s for each of its addresses.
absl::StatusOr<std::unique_ptr<Connection>> ConnectByTcp(const std::string& host, uint16_t port);

}  // namespace nokv::backup
