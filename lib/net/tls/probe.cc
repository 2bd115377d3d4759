#include "lib/net/tls/probe.h"

#include "lib/net/socket/tcp_client.h"
#include "lib/net/tls/description.h"
#include "lib/net/tls/reasons.h"
#include "lib/net/tls/stream.h"

#include <algorithm>
#include <memory>
#include <optional>

namespace nokv::tls {
namespace {

// The first bytes of a client of HTTP/2: the preface, and a frame without settings.
constexpr char kGreetingBytes[] = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0";
constexpr std::string_view kGreeting(kGreetingBytes, sizeof(kGreetingBytes) - 1);

struct Target {
  absl::Status Connect() const {
    const absl::Status status = client.Connect(ips, port);
    return status.ok() ? status : UnavailableError("cannot connect: {}", StdView(status.message()));
  }

  std::string host;
  net::IpAddresses ips;
  uint16_t port;
  net::TcpClient& client;
};

enum class Outcome : uint8_t { kAnswered, kClosedAtOnce, kClosedLater };

// With TLS 1.3 the client's handshake ends before the server has checked the client's certificate.
// So only an answer to the greeting shows that the server accepts it.
absl::StatusOr<Outcome> GreetWithTls(const Material& material, const Target& target) {
  ASSIGN_OR_RETURN(const std::unique_ptr<Stream> stream,
                   Stream::OfClient(material, target.host, "h2"));
  RETURN_IF_ERROR(target.Connect());
  std::string received;
  bool has_greeted = false;
  while (true) {
    std::string plain;
    std::string wire;
    absl::Status status = stream->Receive(received, plain, wire);
    if (status.ok() && stream->is_established() && !has_greeted) {
      status = stream->Send(kGreeting, wire);
      has_greeted = true;
    }
    if (!plain.empty()) stream->Close(wire);
    target.client.Send(wire).IgnoreError();  // The server's last bytes may tell the reason.
    if (!plain.empty()) return Outcome::kAnswered;
    RETURN_IF_ERROR(status);
    const bool has_received = !received.empty();
    ASSIGN_OR_RETURN(received, target.client.Receive());
    if (received.empty()) return has_received ? Outcome::kClosedLater : Outcome::kClosedAtOnce;
  }
}

bool AnswersPlainText(const Target& target) {
  if (!target.Connect().ok() || !target.client.Send(kGreeting).ok()) return false;
  const absl::StatusOr<std::string> answer = target.client.Receive();
  return answer.ok() && !answer->empty();
}

// gRPC closes the connection without an alert if it refuses a certificate.
absl::Status SilentRefusal(const Material& material) {
  const absl::StatusOr<std::vector<Description>> chain = Describe(material.cert_pem, "");
  if (!chain.ok()) {
    return absl::UnauthenticatedError(
        "the server ends TLS with a client that has no certificate; give one with --tls-cert and "
        "--tls-key");
  }
  const Description& own = chain->front();
  std::string cause = fmt::format(
      "probably \"{}\" is an unknown CA there; use a certificate of a CA in the server's --tls-ca",
      own.issuer);
  if (material.certificate_expiry_ms < SystemClock().WallMillis()) {
    cause = fmt::format("it has expired at {}; renew it", TimeText(material.certificate_expiry_ms));
  } else if (!own.is_for_clients) {
    cause = "it is not valid for clients; use one with the extended key usage clientAuth";
  }
  return absl::UnauthenticatedError(
      fmt::format("the server refuses the client's certificate \"{}\": {}", own.subject, cause));
}

absl::Status ProbeTarget(const Material& material, const Target& target) {
  ASSIGN_OR_RETURN(const Outcome first, GreetWithTls(material, target));
  if (first == Outcome::kAnswered) return absl::OkStatus();
  // A server that stops also closes its connections, but then it takes no new one.
  ASSIGN_OR_RETURN(const Outcome second, GreetWithTls(material, target));
  if (second == Outcome::kAnswered) return absl::OkStatus();
  if (first == second && first == Outcome::kClosedLater) return SilentRefusal(material);
  if (first == second && AnswersPlainText(target)) {
    // A proxy closes connections until its server has started, and ports with TLS answer plain
    // text.
    ASSIGN_OR_RETURN(const Outcome third, GreetWithTls(material, target));
    if (third == Outcome::kAnswered) return absl::OkStatus();
    if (third == first) return absl::UnauthenticatedError(AbslView(kServerWithoutTls));
  }
  return UnavailableError("the server closes connections without an answer");
}

}  // namespace

absl::Status Probe(const Material& material, const std::string& address, absl::Duration timeout) {
  const absl::Duration bounded = std::clamp(timeout, absl::ZeroDuration(), absl::Hours(24));
  net::TcpClient client(SystemClock(), {.total = bounded});
  const net::AddressParts parts = net::SplitAddress(address);
  const std::optional<uint16_t> port = net::ParsePort(parts.port.value_or(""));
  if (!port) {
    return UnavailableError("the address \"{}\" is not HOST:PORT", Printable(address));
  }
  const std::string host(parts.host);
  const absl::StatusOr<net::IpAddresses> found = net::LookUpIpsWithin(host, bounded);
  if (!found.ok()) {
    return UnavailableError("cannot resolve {}: {}", Printable(address),
                            StdView(found.status().message()));
  }
  const absl::Status status =
      ProbeTarget(material, {.host = host, .ips = *found, .port = *port, .client = client});
  if (status.ok()) return status;
  return absl::Status(
      status.code(), fmt::format("TLS with {}: {}", Printable(address), StdView(status.message())));
}

}  // namespace nokv::tls
