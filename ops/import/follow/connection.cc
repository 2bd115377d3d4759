#include "ops/import/follow/connection.h"

#include <cerrno>
#include <netdb.h>
#include <poll.h>
#include <sys/socket.h>
#include <system_error>
#include <unistd.h>

namespace nokv::backup {
namespace {

absl::Status SocketFailure(int error) {
  return UnavailableError("{}", std::generic_category().message(error));
}

class TcpConnection final : public Connection {
 public:
  explicit TcpConnection(int socket) : socket_(socket) {}

  ~TcpConnection() override { ::close(socket_); }

  absl::Status Connect(const addrinfo& address) {
    if (::connect(socket_, address.ai_addr, address.ai_addrlen) == 0) return absl::OkStatus();
    if (errno != EINPROGRESS) return SocketFailure(errno);
    if (!Await(POLLOUT, kPatience)) return SocketFailure(ETIMEDOUT);
    int error = 0;
    socklen_t size = sizeof(error);
    if (::getsockopt(socket_, SOL_SOCKET, SO_ERROR, &error, &size) != 0) error = errno;
    return error == 0 ? absl::OkStatus() : SocketFailure(error);
  }

  absl::Status Send(std::string_view bytes) override {
    while (!bytes.empty()) {
      const ssize_t sent = ::send(socket_, bytes.data(), bytes.size(), MSG_NOSIGNAL);
      if (sent >= 0) {
        bytes.remove_prefix(static_cast<size_t>(sent));
      } else if (errno != EAGAIN && errno != EINTR) {
        return SocketFailure(errno);
      } else if (!Await(POLLOUT, kPatience)) {
        return SocketFailure(ETIMEDOUT);
      }
    }
    return absl::OkStatus();
  }

  absl::StatusOr<size_t> Receive(std::span<char> buffer, absl::Duration wait) override {
    if (!Await(POLLIN, wait)) return 0;
    const ssize_t received = ::recv(socket_, buffer.data(), buffer.size(), 0);
    if (received > 0) return static_cast<size_t>(received);
    if (received == 0) return UnavailableError("the server has closed the connection");
    if (errno == EAGAIN || errno == EINTR) return 0;
    return SocketFailure(errno);
  }

 private:
  static constexpr absl::Duration kPatience = absl::Seconds(5);

  bool Await(short event, absl::Duration wait) const {
    pollfd polled{.fd = socket_, .events = event, .revents = 0};
    while (true) {
      const int ready = ::poll(&polled, 1, static_cast<int>(absl::ToInt64Milliseconds(wait)));
      if (ready >= 0 || errno != EINTR) return ready > 0;
    }
  }

  const int socket_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<Connection>> ConnectByTcp(const std::string& host, uint16_t port) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  const int error = ::getaddrinfo(host.c_str(), std::to_string(port).c_str(), &hints, &found);
  if (error != 0) return UnavailableError("{}", ::gai_strerror(error));
  const std::unique_ptr<addrinfo, void (*)(addrinfo*)> owner(found, ::freeaddrinfo);
  absl::Status status = UnavailableError("the host name does not resolve to an address");
  for (const addrinfo* address = found; address != nullptr; address = address->ai_next) {
    const int socket = ::socket(address->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (socket < 0) {
      status = SocketFailure(errno);
      continue;
    }
    auto connection = std::make_unique<TcpConnection>(socket);
    status = connection->Connect(*address);
    if (status.ok()) return connection;
  }
  return status;
}

}  // namespace nokv::backup
