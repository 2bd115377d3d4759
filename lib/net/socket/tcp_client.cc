#include "lib/net/socket/tcp_client.h"

#include <algorithm>
#include <cerrno>
#include <poll.h>

namespace nokv::net {

absl::Status TcpClient::Connect(const Address& server) {
  const absl::StatusOr<IpAddresses> ips = LookUpIps(server.host);
  return ips.ok() ? Connect(*ips, server.port) : absl::UnavailableError(ips.status().message());
}

absl::Status TcpClient::Connect(const IpAddresses& ips, uint16_t port) {
  absl::Status status = SocketFailure(EDESTADDRREQ);
  for (const std::string& ip : ips) {
    status = ConnectToIp({ip, port});
    if (status.ok()) break;
  }
  return status;
}

absl::Status TcpClient::ConnectToIp(const Address& ip) {
  socket_ = Descriptor();
  ASSIGN_OR_RETURN(socket_, BeginToConnect(ip));
  if (!Await(POLLOUT, limits_.each)) return SocketFailure(ETIMEDOUT);
  return OutcomeOfConnect(socket_.number());
}

absl::Status TcpClient::Send(std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t sent = send(socket_.number(), bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (sent >= 0) {
      bytes.remove_prefix(static_cast<size_t>(sent));
    } else if (errno != EAGAIN && errno != EINTR) {
      return SocketFailure(errno);
    } else if (!Await(POLLOUT, limits_.each)) {
      return SocketFailure(ETIMEDOUT);
    }
  }
  return absl::OkStatus();
}

absl::StatusOr<size_t> TcpClient::ReceiveWithin(std::span<char> buffer, absl::Duration wait) {
  if (Now() >= deadline_) return 0;  // The server may send without end.
  do {
    const ssize_t received = recv(socket_.number(), buffer.data(), buffer.size(), 0);
    if (received > 0) return static_cast<size_t>(received);
    if (received == 0) return UnavailableError("the server has closed the connection");
    if (errno != EAGAIN && errno != EINTR) return SocketFailure(errno);
  } while (Await(POLLIN, wait));
  return 0;
}

absl::StatusOr<std::string> TcpClient::Receive() {
  char bytes[4096];
  const absl::StatusOr<size_t> size = ReceiveWithin(bytes, limits_.each);
  if (!size.ok()) return std::string();
  if (*size == 0) return UnavailableError("there is no answer in time");
  return std::string(bytes, *size);
}

bool TcpClient::Await(int16_t events, absl::Duration wait) const {
  constexpr absl::Duration kSlice = absl::Milliseconds(100);
  const absl::Duration end = std::min(Now() + wait, deadline_);
  while (limits_.is_cancelled == nullptr || !limits_.is_cancelled()) {
    const absl::Duration left = std::clamp(end - Now(), absl::ZeroDuration(), kSlice);
    const timespec time = absl::ToTimespec(left);
    pollfd wanted = {.fd = socket_.number(), .events = events, .revents = 0};
    const int ready = ppoll(&wanted, 1, &time, nullptr);
    if (ready > 0) return true;
    if (left == absl::ZeroDuration() || (ready < 0 && errno != EINTR)) break;
  }
  return false;
}

}  // namespace nokv::net
