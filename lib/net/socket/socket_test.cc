#include "lib/net/socket/listener.h"
#include "lib/net/socket/tcp_client.h"
#include "tests/support/require_ok.h"

#include <catch2/catch.hpp>

#include <cerrno>
#include <poll.h>

namespace nokv::net {
namespace {

struct LocalServer {
  Descriptor Accept() const {
    pollfd event{.fd = listener.number(), .events = POLLIN, .revents = 0};
    REQUIRE(poll(&event, 1, -1) == 1);
    return Descriptor(accept(listener.number(), nullptr, nullptr));
  }

  Descriptor listener = ListenOnFirst({"127.0.0.1", 0}, "--addr").value();
  Address address = LocalAddressOf(listener.number());
};

TEST_CASE_METHOD(LocalServer, "a client reaches a name, and reads to the end", "[socket]") {
  TcpClient client(SystemClock(), {});
  REQUIRE_OK(client.Connect(LookUpIpsWithin("localhost", absl::Minutes(2)).value(), address.port));
  Descriptor accepted = Accept();
  CHECK(PeerAddressOf(accepted.number()).host == OwnIpTowards(address).value());
  REQUIRE_OK(client.Send("a"));
  char byte = 0;
  REQUIRE(recv(accepted.number(), &byte, 1, 0) == 1);
  REQUIRE(send(accepted.number(), &byte, 1, 0) == 1);
  accepted = Descriptor();
  CHECK(client.Receive().value() == "a");
  CHECK(client.Receive().value().empty());
  listener = Descriptor();
  CHECK(client.Connect(address) == SocketFailure(ECONNREFUSED));
}

TEST_CASE_METHOD(LocalServer, "each limit ends the wait for a silent server", "[socket]") {
  ManualClock clock;
  bool is_connected = false;
  const auto pass_time = [&] {
    if (is_connected) clock.Advance(absl::Hours(1));
    return false;
  };
  for (const WaitLimits& limits : {WaitLimits{.each = absl::Hours(1), .is_cancelled = pass_time},
                                   WaitLimits{.total = absl::Hours(1), .is_cancelled = pass_time},
                                   WaitLimits{.is_cancelled = [&] { return is_connected; }}}) {
    is_connected = false;
    TcpClient client(clock, limits);
    REQUIRE_OK(client.Connect(address));
    is_connected = true;
    CHECK(absl::IsUnavailable(client.Receive().status()));
    absl::Status sent;
    while (sent.ok()) sent = client.Send(std::string(1 << 20, 'x'));
    CHECK(sent == SocketFailure(ETIMEDOUT));
  }
}

TEST_CASE_METHOD(LocalServer, "all listeners refuse a used port in the same words", "[socket]") {
  const absl::Status refusal = ListenOnFirst(address, "--addr").status();
  CHECK(absl::IsAlreadyExists(refusal));
  CHECK(ListenOnAll(ToText(address)).status() == refusal);
  CHECK(TryToBind(address) == EADDRINUSE);
}

}  // namespace
}  // namespace nokv::net
