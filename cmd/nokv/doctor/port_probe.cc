// Has all code of the doctor that uses sockets itself, so it also implements ObservePort().
#include "cmd/nokv/doctor/port_probe.h"

#include "cmd/nokv/doctor/observe.h"
#include "engine/base/clock.h"
#include "lib/net/socket/listener.h"
#include "lib/net/socket/tcp_client.h"

#include <cerrno>

namespace nokv::doctor {
namespace {

// The preface of HTTP/2, and a frame without settings.
constexpr char kPreface[] = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0";
constexpr char kSettingsFrame = 4;  // The fourth byte of a server's first frame.
constexpr char kTlsAlert = 0x15;

absl::Duration MonotonicTime() { return absl::Nanoseconds(SystemClock().MonotonicNanos()); }

ProbeResult Greet(net::TcpClient& client) {
  client.Send({kPreface, sizeof(kPreface) - 1}).IgnoreError();
  std::string bytes;
  while (bytes.size() < 4) {
    const absl::StatusOr<std::string> more = client.Receive();
    if (!more.ok() && bytes.empty()) {
      return {Reach::kSilent, "it accepts the connection, but sends nothing"};
    }
    if (!more.ok() || more->empty()) break;
    bytes += *more;
  }
  if (bytes.empty()) return {Reach::kNeedsTls, "it closes a connection in plain text"};
  if (bytes[0] == kTlsAlert) return {Reach::kNeedsTls, "it speaks only TLS"};
  if (bytes.size() >= 4 && bytes[3] == kSettingsFrame) return {};
  return {Reach::kOtherProgram, "it does not speak gRPC"};
}

ProbeResult ProbePortAt(const net::Address& ip, absl::Duration timeout) {
  net::TcpClient client(SystemClock(), {.total = timeout});
  const absl::Status status = client.Connect(ip);
  if (status.ok()) return Greet(client);
  if (status == net::SocketFailure(ECONNREFUSED)) {
    return {Reach::kNotListening};
  }
  if (status == net::SocketFailure(ETIMEDOUT)) {
    return {Reach::kSilent, "it does not accept the connection"};
  }
  return {Reach::kNoRoute, std::string(status.message())};
}

}  // namespace

// Like the daemons, this accepts a name that also has addresses which the machine lacks.
PortFacts ObservePort(const net::Address& address, absl::Duration timeout) {
  const auto found = net::LookUpIpsWithin(address.host, timeout);
  if (!found.ok()) return {.lookup_failure = std::string(found.status().message())};
  int result = EADDRNOTAVAIL;
  for (const std::string& ip : *found) {
    const int error = net::TryToBind({ip, address.port});
    if (error == EADDRINUSE || error == EACCES) return {.bind_error = error};
    if (result != 0) result = error;
  }
  return {.bind_error = result};
}

ProbeResult ProbePort(const std::string& address, absl::Duration timeout) {
  const absl::Duration deadline = MonotonicTime() + timeout;
  const absl::StatusOr<net::Address> parsed = net::ParseAddress(address);
  const auto found = parsed.ok() ? net::LookUpIpsWithin(parsed->host, timeout) : parsed.status();
  if (!found.ok()) return {Reach::kNameUnknown, std::string(found.status().message())};
  int64_t left = std::ssize(*found);
  ProbeResult best = {Reach::kNoRoute};
  for (const std::string& ip : *found) {
    // A silent address must leave time for the others of its name.
    const ProbeResult probed =
        ProbePortAt({ip, parsed->port}, (deadline - MonotonicTime()) / left--);
    if (probed.reach == Reach::kAnswers) return probed;
    if (probed.reach >= best.reach) best = probed;
  }
  return best;
}

}  // namespace nokv::doctor
