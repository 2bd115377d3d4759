#include "pd/rpc/grpc_member_network.h"

#include "pd/rpc/test_pd.h"

#include <atomic>
#include <future>

namespace nokv::pd::member_network_test {
namespace {

struct Calling {
  GrpcMemberNetwork network{SystemClock(), net::Poller::OfCalls()};

  std::future<absl::Status> Begin(const std::string& address,
                                  absl::Duration timeout = absl::Hours(1)) {
    const auto answer = std::make_shared<std::promise<absl::Status>>();
    v1::MemberRequest request;
    request.mutable_members();
    network.Call(address, request, timeout,
                 [answer](const auto& response) { answer->set_value(response.status()); });
    return answer->get_future();
  }

  absl::Status Ask(const std::string& address) { return Begin(address).get(); }
};

// Accepts connections, but never says anything.
class MuteListener {
 public:
  explicit MuteListener(uint16_t port) {
    const int one = 1;
    ::setsockopt(socket_, SOL_SOCKET, SO_REUSEADDR, &one, sizeof(one));
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_port = htons(port);
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    REQUIRE(::bind(socket_, reinterpret_cast<sockaddr*>(&address), sizeof(address)) == 0);
    REQUIRE(::listen(socket_, 64) == 0);
  }

  ~MuteListener() {
    ::close(socket_);
    for (const int connection : connections_) ::close(connection);
  }

  void AwaitConnection() { connections_.push_back(::accept(socket_, nullptr, nullptr)); }

 private:
  const int socket_ = ::socket(AF_INET, SOCK_STREAM, 0);
  std::vector<int> connections_;
};

TEST_CASE("calls fail while a member refuses connections, and work when it is back", "[pd][rpc]") {
  TestPd other;
  Calling calling;
  REQUIRE(calling.Ask(other.address()).ok());
  other.Stop();
  for (int i = 0; i < 20; ++i) REQUIRE(absl::IsUnavailable(calling.Ask(other.address())));
  other.Start();
  AwaitThat([&] { return calling.Ask(other.address()).ok(); });
}

TEST_CASE("a closed connection fails calls, also if its address answers nothing", "[pd][rpc]") {
  TestPd other;
  Calling calling;
  REQUIRE(calling.Ask(other.address()).ok());
  other.Stop();
  const MuteListener mute(other.port);
  for (int i = 0; i < 3; ++i) REQUIRE(absl::IsUnavailable(calling.Ask(other.address())));
}

TEST_CASE("an address that never answered is no sign of a death", "[pd][rpc]") {
  const uint16_t port = FreeTestPort();
  const MuteListener mute(port);
  Calling calling;
  REQUIRE(absl::IsDeadlineExceeded(
      calling.Begin(fmt::format("127.0.0.1:{}", port), absl::Milliseconds(250)).get()));
}

TEST_CASE("a waiting call makes new attempts, and Close() drops it", "[pd][rpc]") {
  const uint16_t port = FreeTestPort();
  MuteListener mute(port);
  Calling calling;
  std::atomic<int> answers = 0;
  const auto call = [&] {
    calling.network.Call(fmt::format("127.0.0.1:{}", port), {}, absl::Hours(1),
                         [&answers](const auto&) { ++answers; });
  };
  call();
  for (int i = 0; i < 3; ++i) mute.AwaitConnection();
  calling.network.Close();
  call();
  REQUIRE(answers == 0);
}

}  // namespace
}  // namespace nokv::pd::member_network_test
