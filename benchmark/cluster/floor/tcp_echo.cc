// Messages over a plain TCP connection: one blocking call to send, and one to receive.
#include "benchmark/cluster/floor/descriptor.h"
#include "benchmark/cluster/floor/probe.h"

#include <array>
#include <cerrno>
#include <cstdint>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

namespace nokv::bench {
namespace {

sockaddr_in LoopbackAddress(int port) {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(static_cast<uint16_t>(port));
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  return address;
}

void SendWithoutDelay(const Descriptor& socket) {
  const int on = 1;
  ::setsockopt(socket.get(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
}

class TcpProbe final : public Probe {
 public:
  TcpProbe(Descriptor socket, size_t message_bytes)
      : socket_(std::move(socket)), message_(message_bytes, 'x') {}

  absl::StatusOr<int> Step() override {
    const auto size = static_cast<ssize_t>(message_.size());
    if (::send(socket_.get(), message_.data(), message_.size(), MSG_NOSIGNAL) != size ||
        ::recv(socket_.get(), message_.data(), message_.size(), MSG_WAITALL) != size) {
      return absl::UnavailableError("the TCP connection has ended");
    }
    return 2;
  }

 private:
  const Descriptor socket_;
  std::string message_;
};

}  // namespace

absl::Status ServeTcpEcho(Announce announce) {
  const Descriptor listener(::socket(AF_INET, SOCK_STREAM, 0));
  sockaddr_in address = LoopbackAddress(0);
  socklen_t address_bytes = sizeof(address);
  if (::bind(listener.get(), reinterpret_cast<sockaddr*>(&address), address_bytes) != 0 ||
      ::listen(listener.get(), 1) != 0 ||
      ::getsockname(listener.get(), reinterpret_cast<sockaddr*>(&address), &address_bytes) != 0) {
    return ErrnoStatus(errno, "listen on", "127.0.0.1");
  }
  announce(ntohs(address.sin_port));
  std::array<char, 4096> buffer{};
  for (;;) {
    const Descriptor socket(::accept(listener.get(), nullptr, nullptr));
    if (socket.get() < 0) return ErrnoStatus(errno, "accept on", "127.0.0.1");
    SendWithoutDelay(socket);
    for (;;) {
      const ssize_t size = ::recv(socket.get(), buffer.data(), buffer.size(), 0);
      if (size <= 0) break;
      if (::send(socket.get(), buffer.data(), static_cast<size_t>(size), MSG_NOSIGNAL) < 0) break;
    }
  }
}

ProbeOr NewTcpProbe(int port, size_t message_bytes) {
  Descriptor socket(::socket(AF_INET, SOCK_STREAM, 0));
  const sockaddr_in address = LoopbackAddress(port);
  if (::connect(socket.get(), reinterpret_cast<const sockaddr*>(&address), sizeof(address)) != 0) {
    return ErrnoStatus(errno, "connect to", "127.0.0.1");
  }
  SendWithoutDelay(socket);
  return std::make_unique<TcpProbe>(std::move(socket), message_bytes);
}

}  // namespace nokv::bench
