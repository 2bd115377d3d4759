// A TCP connection whose calls block, within limits. All errors are Unavailable.
//
// Thread-safety: none.
#pragma once

#include "engine/base/clock.h"
#include "lib/net/socket/resolver.h"
#include "lib/net/socket/socket.h"

#include <functional>
#include <span>

namespace nokv::net {

struct WaitLimits {
  absl::Duration each = absl::InfiniteDuration();   // For one wait without progress.
  absl::Duration total = absl::InfiniteDuration();  // From the creation of the client.
  std::function<bool()> is_cancelled = {};          // Asked every 100 ms. True acts like a timeout.
};

class TcpClient {
 public:
  TcpClient(Clock& clock, WaitLimits limits)
      : clock_(clock), limits_(std::move(limits)), deadline_(Now() + limits_.total) {}

  // Closes the last connection, and tries the addresses in turn. Returns the SocketFailure() of the
  // last one. The limits don't apply to the lookup of a name.
  absl::Status Connect(const Address& server);
  absl::Status Connect(const IpAddresses& ips, uint16_t port);

  absl::Status Send(std::string_view bytes);

  // Returns the number of bytes received, or 0 if none came within `wait`. Fails at the end.
  absl::StatusOr<size_t> ReceiveWithin(std::span<char> buffer, absl::Duration wait);

  // Returns the next bytes, or none at the end of the connection. Fails only after a timeout.
  absl::StatusOr<std::string> Receive();

 private:
  absl::Duration Now() const { return absl::Nanoseconds(clock_.MonotonicNanos()); }

  absl::Status ConnectToIp(const Address& ip);
  bool Await(int16_t events, absl::Duration wait) const;

  Clock& clock_;
  const WaitLimits limits_;
  const absl::Duration deadline_;
  Descriptor socket_;
};

}  // namespace nokv::net
