#include "lib/net/http/http_client.h"

#include "lib/net/tls/stream.h"

#include <cerrno>
#include <netdb.h>
#include <optional>
#include <string_view>
#include <sys/socket.h>
#include <unistd.h>
#include <utility>

namespace nokv::daemon {
namespace {

absl::StatusOr<int> ConnectForPage(const PageRequest& request) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (getaddrinfo(request.host.c_str(), request.port.c_str(), &hints, &found) != 0) {
    return UnavailableError("cannot connect");
  }
  const timeval timeout = absl::ToTimeval(request.timeout);
  int socket = -1;
  for (const addrinfo* at = found; at != nullptr && socket == -1; at = at->ai_next) {
    socket = ::socket(at->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (socket == -1) continue;
    setsockopt(socket, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof(timeout));  // Also for connect().
    setsockopt(socket, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof(timeout));
    if (connect(socket, at->ai_addr, at->ai_addrlen) != 0) close(std::exchange(socket, -1));
  }
  freeaddrinfo(found);
  if (socket == -1) return UnavailableError("cannot connect");
  return socket;
}

// Ignores errors, because the server may have sent its reason before it closed the connection.
void SendAndClear(int socket, std::string& wire) {
  for (std::string_view rest = wire; !rest.empty();) {
    const ssize_t size = send(socket, rest.data(), rest.size(), MSG_NOSIGNAL);
    if (size < 0 && errno != EINTR) break;
    if (size > 0) rest.remove_prefix(static_cast<size_t>(size));
  }
  wire.clear();
}

// The result is empty at the end of the connection.
absl::StatusOr<std::string> ReceiveSome(int socket) {
  std::string bytes(16 << 10, '\0');
  ssize_t size = 0;
  do {
    size = recv(socket, bytes.data(), bytes.size(), 0);
  } while (size < 0 && errno == EINTR);
  if (size < 0 && errno == EAGAIN) return UnavailableError("there is no answer in time");
  bytes.resize(size < 0 ? 0 : static_cast<size_t>(size));
  return bytes;
}

// With HTTP/1.0 a server sends no chunks, and closes the connection after the page.
std::string RequestText(const PageRequest& request) {
  const bool is_ipv6 = request.host.find(':') != std::string::npos;
  std::string text = fmt::format("GET {} HTTP/1.0\r\nHost: {}:{}\r\n", request.path,
                                 is_ipv6 ? "[" + request.host + "]" : request.host, request.port);
  if (request.tls != nullptr && !request.authorization.empty()) {
    text += fmt::format("Authorization: {}\r\n", request.authorization);
  }
  return text + "\r\n";
}

// Returns all plain text that the server sends.
absl::StatusOr<std::string> ExchangeForPage(int socket, const PageRequest& request) {
  std::string unsent = RequestText(request);
  std::string received;
  std::string answer;
  std::unique_ptr<tls::Stream> stream;
  if (request.tls != nullptr) {
    ASSIGN_OR_RETURN(stream, tls::Stream::OfClient(*request.tls, request.host));
  }
  do {
    if (stream == nullptr) {
      answer += received;
      SendAndClear(socket, unsent);
    } else {
      std::string wire;
      absl::Status status = stream->Receive(received, answer, wire);
      if (status.ok() && stream->is_established() && !unsent.empty()) {
        status = stream->Send(std::exchange(unsent, ""), wire);
      }
      SendAndClear(socket, wire);
      if (!status.ok()) return absl::UnauthenticatedError(status.message());
    }
    if (answer.size() > request.bytes_max) {
      return InvalidArgumentError("the answer has more than {} bytes", request.bytes_max);
    }
    ASSIGN_OR_RETURN(received, ReceiveSome(socket));
  } while (!received.empty());
  if (stream != nullptr && !stream->is_established()) {
    return UnavailableError("the server has closed the connection during the TLS handshake");
  }
  return answer;
}

}  // namespace

absl::StatusOr<HttpResponse> FetchPage(const PageRequest& request) {
  ASSIGN_OR_RETURN(const int socket, ConnectForPage(request));
  const absl::StatusOr<std::string> answer = ExchangeForPage(socket, request);
  close(socket);
  if (!answer.ok()) return answer.status();
  std::optional<HttpResponse> response = ParseResponse(*answer);
  if (!response) return UnavailableError("the answer is not HTTP");
  return *std::move(response);
}

}  // namespace nokv::daemon
