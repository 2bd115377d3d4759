// Calls on a single socket. None of them blocks.
//
// Thread-safety: none.
#pragma once

#include "lib/net/socket/address.h"

#include <utility>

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

// Returns Unavailable with the system's text for the errno.
absl::Status SocketFailure(int error);

// Returns a non-blocking socket, which becomes writable when its outcome is known.
absl::StatusOr<Descriptor> BeginToConnect(const Address& ip);
absl::Status OutcomeOfConnect(int socket);

// The host is "?" if the system doesn't tell it.
Address LocalAddressOf(int socket);
Address PeerAddressOf(int socket);

// Returns the IP address from which this machine reaches `ip`. Sends nothing.
absl::StatusOr<std::string> OwnIpTowards(const Address& ip);

void SetSocketOption(int socket, int level, int name, int value);

// Ends the connection if the peer doesn't confirm sent bytes for this time.
void AbandonAfter(int socket, int seconds);

// Turns on TCP keepalive: a dead peer is detected after about twice `idle_seconds` without a byte
// from it. 0 turns it off.
void KeepAlive(int socket, int idle_seconds);

// Returns the number of bytes that were written to the socket. Nothing if the system doesn't tell.
std::optional<uint64_t> WrittenBytesOf(const Descriptor& socket);

// While a socket is corked, the last packet of its written bytes waits, for up to 200 ms.
void SetCorked(const Descriptor& socket, bool is_corked);

}  // namespace nokv::net
