// The plain sockets and addresses below gRPC, for ports and for callers.
//
// Thread-safety: none.
#pragma once

#include "engine/base/status.h"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace nokv::net {

// Owns a file descriptor.
class Descriptor {
 public:
  explicit Descriptor(int number = -1) : number_(number) {}

  Descriptor(Descriptor&& other) noexcept : number_(other.Release()) {}

  Descriptor& operator=(Descriptor&& other) noexcept;
  ~Descriptor();

  int number() const { return number_; }

  bool is_open() const { return number_ >= 0; }

  int Release() { return std::exchange(number_, -1); }

 private:
  int number_;
};

struct HostPort {
  std::string host;  // Without brackets.
  std::string port;
};

// Takes HOST:PORT and dns:///HOST:PORT. Returns nothing for gRPC's other targets.
std::optional<HostPort> SplitHostPort(std::string_view address);

bool IsIpAddress(const std::string& host);

// Blocks. Returns up to 16 addresses. NotFound if the name doesn't exist, and Unavailable if nobody
// could tell.
absl::StatusOr<std::vector<std::string>> LookUpIps(const std::string& host);

// The host must be an IP address. The socket becomes writable when its outcome is known.
absl::StatusOr<Descriptor> BeginToConnect(const HostPort& server);
absl::Status OutcomeOfConnect(const Descriptor& socket);

struct Listeners {
  std::vector<Descriptor> sockets = {};  // They don't block.
  uint16_t port = 0;
};

// Listens on HOST:PORT as gRPC does: on all addresses of a name, and on IPv4 and IPv6 for 0.0.0.0
// and [::]. AlreadyExists if that fails.
absl::StatusOr<Listeners> ListenOn(std::string_view address);

// The peer's HOST:PORT, for logs.
std::string PeerOf(const Descriptor& socket);

// Returns the number of bytes that were written to the socket. Nothing if the system doesn't tell.
std::optional<uint64_t> WrittenBytesOf(const Descriptor& socket);

// While a socket is corked, the last packet of its written bytes waits, for up to 200 ms.
void SetCorked(const Descriptor& socket, bool is_corked);

}  // namespace nokv::net
