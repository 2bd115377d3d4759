#include "lib/net/http/http_client.h"

#include "lib/net/socket/tcp_client.h"
#include "lib/net/tls/stream.h"

#include <optional>
#include <utility>

namespace nokv::daemon {
namespace {

// With HTTP/1.0 a server sends no chunks, and closes the connection after the page.
std::string RequestText(const PageRequest& request) {
  std::string text =
      fmt::format("GET {} HTTP/1.0\r\nHost: {}\r\n", request.path, ToText(request.server));
  if (request.tls != nullptr && !request.authorization.empty()) {
    text += fmt::format("Authorization: {}\r\n", request.authorization);
  }
  return text + "\r\n";
}

// Returns all plain text that the server sends. A failure to send is ignored, because the server
// may have sent its reason before it closed the connection.
absl::StatusOr<std::string> ExchangeForPage(net::TcpClient& client, const PageRequest& request) {
  std::string unsent = RequestText(request);
  std::string received;
  std::string answer;
  std::unique_ptr<tls::Stream> stream;
  if (request.tls != nullptr) {
    ASSIGN_OR_RETURN(stream, tls::Stream::OfClient(*request.tls, request.server.host));
  }
  do {
    if (stream == nullptr) {
      answer += received;
      client.Send(std::exchange(unsent, "")).IgnoreError();
    } else {
      std::string wire;
      absl::Status status = stream->Receive(received, answer, wire);
      if (status.ok() && stream->is_established() && !unsent.empty()) {
        status = stream->Send(std::exchange(unsent, ""), wire);
      }
      client.Send(wire).IgnoreError();
      if (!status.ok()) return absl::UnauthenticatedError(status.message());
    }
    if (answer.size() > request.bytes_max) {
      return InvalidArgumentError("the answer has more than {} bytes", request.bytes_max);
    }
    ASSIGN_OR_RETURN(received, client.Receive());
  } while (!received.empty());
  if (stream != nullptr && !stream->is_established()) {
    return UnavailableError("the server has closed the connection during the TLS handshake");
  }
  return answer;
}

}  // namespace

absl::StatusOr<HttpResponse> FetchPage(const PageRequest& request) {
  net::TcpClient client(SystemClock(), {.each = request.timeout});
  if (!client.Connect(request.server).ok()) return UnavailableError("cannot connect");
  ASSIGN_OR_RETURN(const std::string answer, ExchangeForPage(client, request));
  std::optional<HttpResponse> response = ParseResponse(answer);
  if (!response) return UnavailableError("the answer is not HTTP");
  return *std::move(response);
}

}  // namespace nokv::daemon
