// Has all code of the doctor that uses sockets itself, so it also implements ObservePort().
#include "cmd/nokv/doctor/port_probe.h"

#include "cmd/nokv/doctor/observe.h"
#include "engine/base/clock.h"
#include "engine/vfs/posix_io.h"
#include "lib/net/tls/host_lookup.h"

#include <algorithm>
#include <cerrno>
#include <future>
#include <netdb.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>
#include <system_error>
#include <thread>

namespace nokv::doctor {
namespace {

// The preface of HTTP/2, and a frame without settings.
constexpr char kPreface[] = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0";
constexpr char kSettingsFrame = 4;  // The fourth byte of a server's first frame.
constexpr char kTlsAlert = 0x15;

using Found = absl::StatusOr<std::shared_ptr<addrinfo>>;

Found LookUpNow(const config::Address& address, int flags) {
  addrinfo hints = {};
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = AI_NUMERICSERV | flags;
  addrinfo* first = nullptr;
  const int error = tls::GetAddressInfo(address.host, std::to_string(address.port), hints, &first);
  if (error != 0) return UnavailableError("{}", ::gai_strerror(error));
  return std::shared_ptr<addrinfo>(first, ::freeaddrinfo);
}

// The system's lookup can't be cancelled. So a name gets a thread, which may outlive this call.
Found LookUp(const config::Address& address, absl::Duration timeout) {
  if (Found numeric = LookUpNow(address, AI_NUMERICHOST); numeric.ok()) return numeric;
  std::packaged_task<Found()> task([address] { return LookUpNow(address, /*flags=*/0); });
  std::future<Found> found = task.get_future();
  try {
    std::thread(std::move(task)).detach();
  } catch (const std::system_error&) {  // The limit on processes is a finding, not a crash.
    return LookUpNow(address, /*flags=*/0);
  }
  if (found.wait_for(absl::ToChronoNanoseconds(timeout)) == std::future_status::ready) {
    return found.get();
  }
  return UnavailableError("the name server does not answer");
}

// Binds as the daemons do, but doesn't listen. So a daemon that starts now still gets the port.
int BindError(const addrinfo& at) {
  const vfs::FileDescriptor socket(::socket(at.ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0));
  if (socket.get() < 0) return errno;
  const int on = 1;
  ::setsockopt(socket.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
  return ::bind(socket.get(), at.ai_addr, at.ai_addrlen) == 0 ? 0 : errno;
}

absl::Duration MonotonicTime() { return absl::Nanoseconds(SystemClock().MonotonicNanos()); }

bool IsReadyBefore(int socket, int16_t events, absl::Duration deadline) {
  while (true) {
    const int64_t left_ms = absl::ToInt64Milliseconds(deadline - MonotonicTime());
    pollfd wanted = {.fd = socket, .events = events, .revents = 0};
    const int ready = ::poll(&wanted, 1, static_cast<int>(std::max<int64_t>(left_ms, 0)));
    if (ready >= 0 || errno != EINTR) return ready > 0;
  }
}

int ConnectError(int socket, const addrinfo& at, absl::Duration deadline) {
  if (::connect(socket, at.ai_addr, at.ai_addrlen) == 0) return 0;
  if (errno != EINPROGRESS) return errno;
  if (!IsReadyBefore(socket, POLLOUT, deadline)) return ETIMEDOUT;
  int error = 0;
  socklen_t size = sizeof(error);
  ::getsockopt(socket, SOL_SOCKET, SO_ERROR, &error, &size);
  return error;
}

ProbeResult Greet(int socket, absl::Duration deadline) {
  ::send(socket, kPreface, sizeof(kPreface) - 1, MSG_NOSIGNAL);
  char bytes[4] = {};
  size_t size = 0;
  while (size < sizeof(bytes)) {
    if (!IsReadyBefore(socket, POLLIN, deadline)) {
      if (size == 0) return {Reach::kSilent, "it accepts the connection, but sends nothing"};
      break;
    }
    const ssize_t more = ::recv(socket, bytes + size, sizeof(bytes) - size, 0);
    if (more <= 0) break;
    size += static_cast<size_t>(more);
  }
  if (size == 0) return {Reach::kNeedsTls, "it closes a connection in plain text"};
  if (bytes[0] == kTlsAlert) return {Reach::kNeedsTls, "it speaks only TLS"};
  if (bytes[3] == kSettingsFrame) return {};
  return {Reach::kOtherProgram, "it does not speak gRPC"};
}

ProbeResult ProbePortAt(const addrinfo& at, absl::Duration deadline) {
  const vfs::FileDescriptor socket(
      ::socket(at.ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  const int error = socket.get() < 0 ? errno : ConnectError(socket.get(), at, deadline);
  if (error == 0) return Greet(socket.get(), deadline);
  if (error == ECONNREFUSED) return {Reach::kNotListening};
  if (error == ETIMEDOUT) return {Reach::kSilent, "it does not accept the connection"};
  return {Reach::kNoRoute, std::generic_category().message(error)};
}

}  // namespace

// Like the daemons, this accepts a name that also has addresses which the machine lacks.
PortFacts ObservePort(const config::Address& address, absl::Duration timeout) {
  const Found found = LookUp(address, timeout);
  if (!found.ok()) return {.lookup_failure = std::string(found.status().message())};
  int result = EADDRNOTAVAIL;
  for (const addrinfo* at = found->get(); at != nullptr; at = at->ai_next) {
    const int error = BindError(*at);
    if (error == EADDRINUSE || error == EACCES) return {.bind_error = error};
    if (result != 0) result = error;
  }
  return {.bind_error = result};
}

ProbeResult ProbePort(const std::string& address, absl::Duration timeout) {
  const absl::Duration deadline = MonotonicTime() + timeout;
  const absl::StatusOr<config::Address> parsed = config::ParseAddress(address);
  const Found found = parsed.ok() ? LookUp(*parsed, timeout) : Found(parsed.status());
  if (!found.ok()) return {Reach::kNameUnknown, std::string(found.status().message())};
  int64_t left = 0;
  for (const addrinfo* at = found->get(); at != nullptr; at = at->ai_next) ++left;
  ProbeResult best = {Reach::kNoRoute};
  for (const addrinfo* at = found->get(); at != nullptr; at = at->ai_next, --left) {
    // A silent address must leave time for the others of its name.
    const absl::Duration now = MonotonicTime();
    const ProbeResult probed = ProbePortAt(*at, now + (deadline - now) / left);
    if (probed.reach == Reach::kAnswers) return probed;
    if (probed.reach >= best.reach) best = probed;
  }
  return best;
}

}  // namespace nokv::doctor
