#include "lib/net/tls/probe.h"

#include "engine/base/mutex.h"
#include "lib/net/tls/description.h"
#include "lib/net/tls/host_lookup.h"
#include "lib/net/tls/reasons.h"
#include "lib/net/tls/stream.h"

#include <algorithm>
#include <cerrno>
#include <memory>
#include <netdb.h>
#include <optional>
#include <poll.h>
#include <sys/socket.h>
#include <system_error>
#include <thread>
#include <unistd.h>
#include <utility>

namespace nokv::tls {
namespace {

// The first bytes of a client of HTTP/2: the preface, and a frame without settings.
constexpr char kGreetingBytes[] = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0";
constexpr std::string_view kGreeting(kGreetingBytes, sizeof(kGreetingBytes) - 1);

struct Target {
  std::string host;
  const addrinfo* addresses;
  uint64_t deadline_nanos;
};

using FoundAddresses = absl::StatusOr<Owned<addrinfo, freeaddrinfo>>;

FoundAddresses LookUpHost(const std::string& host, const std::string& port, int flags) {
  addrinfo hints = {};
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = AI_NUMERICSERV | flags;
  addrinfo* found = nullptr;
  if (const int error = GetAddressInfo(host, port, hints, &found)) {
    return UnavailableError("{}", gai_strerror(error));
  }
  return Owned<addrinfo, freeaddrinfo>(found);
}

// The system's lookup can't be cancelled, and a silent name server would delay the end of the
// process. So a name gets a thread, which may outlive this call until the system gives up.
FoundAddresses LookUpHostUntil(const std::string& host, const std::string& port,
                               uint64_t deadline_nanos) {
  struct Answer {
    Mutex mutex;
    CondVar arrived;
    std::optional<FoundAddresses> found ABSL_GUARDED_BY(mutex);
  };

  if (FoundAddresses numeric = LookUpHost(host, port, AI_NUMERICHOST); numeric.ok()) return numeric;
  const auto answer = std::make_shared<Answer>();
  std::thread([answer, host, port] {
    FoundAddresses found = LookUpHost(host, port, /*flags=*/0);
    MutexLock lock(answer->mutex);
    answer->found = std::move(found);
    answer->arrived.SignalAll();
  }).detach();
  MutexLock lock(answer->mutex);
  while (!answer->found) {
    const uint64_t now_nanos = SystemClock().MonotonicNanos();
    if (now_nanos >= deadline_nanos) return UnavailableError("no answer in time");
    answer->arrived.WaitFor(answer->mutex, std::chrono::nanoseconds(deadline_nanos - now_nanos));
  }
  return *std::move(answer->found);
}

// A socket whose calls wait until the deadline. All errors are Unavailable.
class ProbeSocket {
 public:
  explicit ProbeSocket(const Target& target) : target_(target) {}

  ProbeSocket(const ProbeSocket&) = delete;
  ProbeSocket& operator=(const ProbeSocket&) = delete;

  ~ProbeSocket() { Reset(-1); }

  absl::Status Connect() {
    int error = 0;
    for (const addrinfo* each = target_.addresses; each != nullptr; each = each->ai_next) {
      Reset(socket(each->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
      if (descriptor_ >= 0 && connect(descriptor_, each->ai_addr, each->ai_addrlen) == 0) {
        return absl::OkStatus();
      }
      error = errno;
      if (error != EINPROGRESS) continue;
      RETURN_IF_ERROR(WaitFor(POLLOUT));
      socklen_t size = sizeof(error);
      getsockopt(descriptor_, SOL_SOCKET, SO_ERROR, &error, &size);
      if (error == 0) return absl::OkStatus();
    }
    return UnavailableError("cannot connect: {}", std::generic_category().message(error));
  }

  // A closed connection is no error here, because the server's last bytes may tell the reason.
  absl::Status Write(std::string_view bytes) {
    while (!bytes.empty()) {
      RETURN_IF_ERROR(WaitFor(POLLOUT));
      const ssize_t size = send(descriptor_, bytes.data(), bytes.size(), MSG_NOSIGNAL);
      if (size < 0 && errno != EAGAIN && errno != EINTR) break;
      if (size > 0) bytes.remove_prefix(static_cast<size_t>(size));
    }
    return absl::OkStatus();
  }

  // Returns no bytes if the server has closed the connection.
  absl::StatusOr<std::string> Read() {
    char bytes[4096];
    while (true) {
      RETURN_IF_ERROR(WaitFor(POLLIN));
      const ssize_t size = recv(descriptor_, bytes, sizeof(bytes), 0);
      if (size > 0) return std::string(bytes, static_cast<size_t>(size));
      if (size == 0 || (errno != EAGAIN && errno != EINTR)) return std::string();
    }
  }

 private:
  absl::Status WaitFor(int16_t events) const {
    constexpr uint64_t kWaitMillisMax = 1000;
    while (true) {
      const uint64_t now_nanos = SystemClock().MonotonicNanos();
      if (now_nanos >= target_.deadline_nanos) return UnavailableError("no answer in time");
      const uint64_t left_millis = (target_.deadline_nanos - now_nanos) / 1'000'000 + 1;
      pollfd wanted = {.fd = descriptor_, .events = events, .revents = 0};
      if (poll(&wanted, 1, static_cast<int>(std::min(left_millis, kWaitMillisMax))) > 0) {
        return absl::OkStatus();
      }
    }
  }

  void Reset(int descriptor) {
    if (descriptor_ >= 0) close(descriptor_);
    descriptor_ = descriptor;
  }

  const Target& target_;
  int descriptor_ = -1;
};

enum class Outcome : uint8_t { kAnswered, kClosedAtOnce, kClosedLater };

// With TLS 1.3 the client's handshake ends before the server has checked the client's certificate.
// So only an answer to the greeting shows that the server accepts it.
absl::StatusOr<Outcome> GreetWithTls(const Material& material, const Target& target) {
  ASSIGN_OR_RETURN(const std::unique_ptr<Stream> stream,
                   Stream::OfClient(material, target.host, "h2"));
  ProbeSocket connection(target);
  RETURN_IF_ERROR(connection.Connect());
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
    status.Update(connection.Write(wire));
    if (!plain.empty()) return Outcome::kAnswered;
    RETURN_IF_ERROR(status);
    const bool has_received = !received.empty();
    ASSIGN_OR_RETURN(received, connection.Read());
    if (received.empty()) return has_received ? Outcome::kClosedLater : Outcome::kClosedAtOnce;
  }
}

bool AnswersPlainText(const Target& target) {
  ProbeSocket connection(target);
  if (!connection.Connect().ok() || !connection.Write(kGreeting).ok()) return false;
  const absl::StatusOr<std::string> answer = connection.Read();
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
  const uint64_t deadline_nanos =
      SystemClock().MonotonicNanos() + static_cast<uint64_t>(absl::ToInt64Nanoseconds(bounded));
  const size_t colon = address.rfind(':');
  if (colon == std::string::npos) {
    return UnavailableError("the address \"{}\" is not HOST:PORT", Printable(address));
  }
  std::string host = address.substr(0, colon);
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);

  const FoundAddresses found = LookUpHostUntil(host, address.substr(colon + 1), deadline_nanos);
  if (!found.ok()) {
    return UnavailableError("cannot resolve {}: {}", Printable(address),
                            StdView(found.status().message()));
  }
  const absl::Status status = ProbeTarget(
      material, {.host = host, .addresses = found->get(), .deadline_nanos = deadline_nanos});
  if (status.ok()) return status;
  return absl::Status(
      status.code(), fmt::format("TLS with {}: {}", Printable(address), StdView(status.message())));
}

}  // namespace nokv::tls
