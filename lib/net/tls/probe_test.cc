#include "lib/net/tls/probe.h"

#include "lib/net/tls/test_certificates.h"

#include <atomic>
#include <dlfcn.h>
#include <functional>
#include <netdb.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <thread>
#include <unistd.h>

namespace nokv::tls {
namespace {

constexpr std::string_view kStuckHost = "stuck.invalid";
std::atomic<bool> is_lookup_stuck = true;

}  // namespace
}  // namespace nokv::tls

// Replaces the system's function in this program, and plays a silent name server for kStuckHost.
// NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name): the system's are reserved.
extern "C" int getaddrinfo(const char* host, const char* port, const addrinfo* hints,
                           addrinfo** found) {
  if (host == nullptr || host != nokv::tls::kStuckHost) {
    const auto real = reinterpret_cast<decltype(&getaddrinfo)>(dlsym(RTLD_NEXT, "getaddrinfo"));
    return real(host, port, hints, found);
  }
  if ((hints->ai_flags & AI_NUMERICHOST) == 0) nokv::tls::is_lookup_stuck.wait(true);
  return EAI_NONAME;
}

namespace nokv::tls {
namespace {

using Catch::Contains;

// Calls `serve` for one connection after the other, on a free port of the loopback address.
class ProbedServer {
 public:
  explicit ProbedServer(const std::function<void(int)>& serve) {
    sockaddr_in own = {};
    own.sin_family = AF_INET;
    own.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof(own);
    REQUIRE(bind(listener_, reinterpret_cast<sockaddr*>(&own), size) == 0);
    REQUIRE(listen(listener_, 8) == 0);
    REQUIRE(getsockname(listener_, reinterpret_cast<sockaddr*>(&own), &size) == 0);
    address_ = fmt::format("127.0.0.1:{}", ntohs(own.sin_port));
    thread_ = std::thread([this, serve] {
      for (int connection = 0; (connection = accept(listener_, nullptr, nullptr)) >= 0;) {
        serve(connection);
        close(connection);
      }
    });
  }

  ~ProbedServer() {
    shutdown(listener_, SHUT_RDWR);
    thread_.join();
    close(listener_);
  }

  absl::Status ProbeWith(const std::shared_ptr<const Material>& material,
                         absl::Duration timeout = absl::Minutes(2)) const {
    return Probe(*material, address_, timeout);
  }

  std::string named_address() const { return "localhost" + address_.substr(address_.find(':')); }

 private:
  const int listener_ = socket(AF_INET, SOCK_STREAM, 0);
  std::string address_;
  std::thread thread_;
};

std::string ReceiveSome(int connection) {
  char bytes[4096];
  const ssize_t size = recv(connection, bytes, sizeof(bytes), 0);
  return {bytes, size > 0 ? static_cast<size_t>(size) : 0};
}

// Like gRPC, this server sends no alert if it refuses a certificate.
void ServeLikeGrpc(const Material& material, int connection) {
  const auto stream = Stream::OfServer(material, "h2");
  for (std::string bytes; !(bytes = ReceiveSome(connection)).empty();) {
    std::string plain;
    std::string wire;
    if (!(*stream)->Receive(bytes, plain, wire).ok()) return;
    if (plain.starts_with("PRI") && !(*stream)->Send("settings", wire).ok()) return;
    send(connection, wire.data(), wire.size(), MSG_NOSIGNAL);
  }
}

TEST_CASE("a probe finds a refusal that comes after the handshake", "[tls]") {
  const TestCa authority;
  const auto own = authority.Trusting(authority.Node());
  const ProbedServer server([&](int connection) { ServeLikeGrpc(*own, connection); });
  REQUIRE_OK(server.ProbeWith(authority.Trusting(authority.Client())));
  REQUIRE_OK(server.ProbeWith(authority.Trusting({})));
  REQUIRE_OK(Probe(*authority.Trusting({}), server.named_address(), absl::Minutes(2)));

  const absl::Status foreign = server.ProbeWith(authority.Trusting(TestCa().Client()));
  CHECK(absl::IsUnauthenticated(foreign));
  CHECK_THAT(MessageOf(foreign),
             Contains("refuses the client's certificate \"CN=alice\"") && Contains("unknown CA"));
  ManualClock past = TwoDaysAgo();
  CHECK_THAT(MessageOf(server.ProbeWith(authority.Trusting(authority.Client(Days(-3, -1)), past))),
             Contains("has expired"));
  CHECK_THAT(MessageOf(server.ProbeWith(TestCa().Trusting({}))),
             Contains("the server's certificate") && Contains("unknown CA"));
}

TEST_CASE("a probe finds a server without TLS", "[tls]") {
  const bool answers_everything = GENERATE(false, true);
  const ProbedServer server([&](int connection) {
    if (ReceiveSome(connection).starts_with("PRI") || answers_everything) {
      send(connection, "settings", 8, MSG_NOSIGNAL);
    }
  });
  const absl::Status status = server.ProbeWith(TestCa().Trusting({}));
  CHECK(absl::IsUnauthenticated(status));
  CHECK_THAT(MessageOf(status), Contains("does not speak TLS"));
}

TEST_CASE("a server that starts behind a proxy is not taken for one without TLS", "[tls]") {
  const TestCa authority;
  const auto own = authority.Trusting(authority.Node());
  int connections = 0;
  const ProbedServer server([&](int connection) {
    if (++connections <= 2) return;
    char first = 0;
    recv(connection, &first, 1, MSG_PEEK);
    if (BeginsHandshake(first)) return ServeLikeGrpc(*own, connection);
    ReceiveSome(connection);
    send(connection, "settings", 8, MSG_NOSIGNAL);
  });
  REQUIRE_OK(server.ProbeWith(authority.Trusting({})));
}

TEST_CASE("a silent name server does not hold a probe beyond its timeout", "[tls]") {
  const absl::Status status =
      Probe(*TestCa().Trusting({}), fmt::format("{}:1", kStuckHost), absl::Milliseconds(20));
  is_lookup_stuck = false;
  is_lookup_stuck.notify_all();
  CHECK(absl::IsUnavailable(status));
  CHECK_THAT(MessageOf(status), Contains("cannot resolve") && Contains("no answer in time"));
}

TEST_CASE("a server that is silent or closes at once is unavailable", "[tls]") {
  const auto material = TestCa().Trusting({});
  CHECK(absl::IsUnavailable(ProbedServer([](int) {}).ProbeWith(material)));
  const ProbedServer silent([](int connection) {
    while (!ReceiveSome(connection).empty()) {
    }
  });
  CHECK(absl::IsUnavailable(silent.ProbeWith(material, absl::Milliseconds(20))));
  CHECK(absl::IsUnavailable(Probe(*material, "no port", absl::Seconds(1))));
}

}  // namespace
}  // namespace nokv::tls
