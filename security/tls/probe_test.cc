#include "security/tls/probe.h"

#include "security/tls/test_certificates.h"

#include <functional>
#include <netinet/in.h>
#include <sys/socket.h>
#include <thread>
#include <unistd.h>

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
  const TestAuthority authority;
  const auto own = authority.Trusting(authority.Node());
  const ProbedServer server([&](int connection) { ServeLikeGrpc(*own, connection); });
  REQUIRE_OK(server.ProbeWith(authority.Trusting(authority.Client())));
  REQUIRE_OK(server.ProbeWith(authority.Trusting({})));

  const absl::Status foreign = server.ProbeWith(authority.Trusting(TestAuthority().Client()));
  CHECK(absl::IsUnauthenticated(foreign));
  CHECK_THAT(MessageOf(foreign), Contains("refuses the client's certificate \"CN=alice\"") &&
                                     Contains("unknown authority"));
  ManualClock past = TwoDaysAgo();
  CHECK_THAT(MessageOf(server.ProbeWith(authority.Trusting(authority.Client(Days(-3, -1)), past))),
             Contains("has expired"));
  CHECK_THAT(MessageOf(server.ProbeWith(TestAuthority().Trusting({}))),
             Contains("the server's certificate") && Contains("unknown authority"));
}

TEST_CASE("a probe finds a server without TLS", "[tls]") {
  const bool answers_everything = GENERATE(false, true);
  const ProbedServer server([&](int connection) {
    if (ReceiveSome(connection).starts_with("PRI") || answers_everything) {
      send(connection, "settings", 8, MSG_NOSIGNAL);
    }
  });
  const absl::Status status = server.ProbeWith(TestAuthority().Trusting({}));
  CHECK(absl::IsUnauthenticated(status));
  CHECK_THAT(MessageOf(status), Contains("does not speak TLS"));
}

TEST_CASE("a server that is silent or closes at once is unavailable", "[tls]") {
  const auto material = TestAuthority().Trusting({});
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
