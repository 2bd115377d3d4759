// `GrpcPdClient` with a group of PDs.
#include "engine/base/clock.h"
#include "pd/rpc/test_pd.h"

#include <array>
#include <atomic>
#include <poll.h>
#include <thread>
#include <vector>

namespace nokv::pd {
namespace {

// Passes connections on to a port. After Freeze() it keeps them open and passes nothing.
class FreezingProxy {
 public:
  explicit FreezingProxy(uint16_t target) : target_(target) {
    const sockaddr_in address = Loopback(port_);
    REQUIRE(::bind(listener_, reinterpret_cast<const sockaddr*>(&address), sizeof(address)) == 0);
    REQUIRE(::listen(listener_, 16) == 0);
    thread_ = std::thread([this] { Run(); });
  }

  ~FreezingProxy() {
    Freeze();
    for (const pollfd& socket : sockets_) ::close(socket.fd);
  }

  void Freeze() {
    if (!is_frozen_.exchange(true)) thread_.join();
  }

  std::string address() const { return fmt::format("127.0.0.1:{}", port_); }

 private:
  static sockaddr_in Loopback(uint16_t port) {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_port = htons(port);
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    return address;
  }

  void Run() {
    while (!is_frozen_) {
      if (::poll(sockets_.data(), sockets_.size(), 5) <= 0) continue;
      for (size_t i = 1; i < sockets_.size(); ++i) {
        if (sockets_[i].revents != 0) Pass(sockets_[i], sockets_[i % 2 == 1 ? i + 1 : i - 1]);
      }
      if (sockets_[0].revents != 0) Accept();
    }
  }

  void Accept() {
    const int out = ::socket(AF_INET, SOCK_STREAM, 0);
    const sockaddr_in address = Loopback(target_);
    static_cast<void>(::connect(out, reinterpret_cast<const sockaddr*>(&address), sizeof(address)));
    sockets_.push_back({::accept(listener_, nullptr, nullptr), POLLIN, 0});
    sockets_.push_back({out, POLLIN, 0});
  }

  static void Pass(pollfd& from, pollfd& to) {
    std::array<char, 4096> bytes{};
    const ssize_t size = ::read(from.fd, bytes.data(), bytes.size());
    if (size > 0 && ::send(to.fd, bytes.data(), static_cast<size_t>(size), MSG_NOSIGNAL) == size) {
      return;
    }
    ::close(std::exchange(from.fd, -1));
    ::close(std::exchange(to.fd, -1));
  }

  const uint16_t target_;
  const uint16_t port_ = FreeTestPort();
  const int listener_ = ::socket(AF_INET, SOCK_STREAM, 0);
  std::vector<pollfd> sockets_ = {{listener_, POLLIN, 0}};  // The listener, then pairs.
  std::atomic<bool> is_frozen_ = false;
  std::thread thread_;
};

// Its timeout is so long that no test passes by waiting for it.
struct GroupCaller {
  explicit GroupCaller(const std::string& address, uint64_t cluster_id = 0,
                       absl::Duration timeout = absl::Minutes(10))
      : client({.address = address,
                .cluster_id = cluster_id,
                .timeout = timeout,
                .on_members = [this](const auto& all) { members = all.size(); }},
               *executor, SystemClock(), net::Poller::OfCalls()) {}

  // On a loaded machine, members may take each other for lost for a moment.
  template <typename Request, typename Response>
  Response Insist(void (PdClient::*call)(Request, Done<Response>), const Request& request = {}) {
    absl::StatusOr<Response> response;
    AwaitThat([&] {
      response = Await(client, call, request);
      return !absl::IsUnavailable(response.status());
    });
    INFO(response.status().ToString());
    REQUIRE(response.ok());
    return *response;
  }

  // Checks that the timestamp is above all earlier ones.
  void GetTimestamp() {
    const uint64_t next = Insist(&PdClient::Tso).first_timestamp();
    REQUIRE(next > std::exchange(newest, next));
  }

  std::atomic<size_t> members = 0;
  uint64_t newest = 0;
  std::unique_ptr<Executor> executor = NewThreadPool(1);
  GrpcPdClient client;
};

v1::StoreHeartbeatRequest FirstStoreHeartbeat() {
  v1::StoreHeartbeatRequest request;
  request.set_store_id(1);
  request.set_identity(7);
  request.set_address("s1:1");
  return request;
}

TEST_CASE("clients of a single PD go on when it becomes three and then ends", "[pd][rpc]") {
  TestPd a;
  GroupCaller idle(a.address());
  GroupCaller busy(a.address());
  busy.GetTimestamp();
  const uint64_t process =
      busy.Insist(&PdClient::StoreHeartbeat, FirstStoreHeartbeat()).pd_process();
  TestPd b({a.address()});
  TestPd c({a.address()});
  for (const TestPd* member : {&a, &b, &c}) member->AwaitVoters(3);
  AwaitThat([&] { return idle.members == 3 && busy.members == 3; });

  a.Stop();
  busy.GetTimestamp();
  CHECK(busy.Insist(&PdClient::StoreHeartbeat, FirstStoreHeartbeat()).pd_process() != process);
  idle.newest = busy.newest;
  idle.GetTimestamp();
  AwaitThat([&] { return busy.client.address() == (b.leads() ? b : c).address(); });

  v1::RemoveMemberRequest removal;
  removal.set_member_id(1);
  // The leader refuses while it takes the other voter for silent.
  AwaitThat([&] { return Await(busy.client, &PdClient::RemoveMember, removal).ok(); });
  AwaitThat([&] { return idle.members == 2; });
}

TEST_CASE("calls that wait at a silent member are repeated at another one", "[pd][rpc]") {
  TestPd a;
  TestPd b({a.address()});
  TestPd c({a.address()});
  a.AwaitVoters(3);
  FreezingProxy proxy(a.port);
  GroupCaller caller(proxy.address());
  caller.GetTimestamp();
  caller.Insist(&PdClient::StoreHeartbeat, FirstStoreHeartbeat());
  AwaitThat([&] { return caller.members == 3; });

  proxy.Freeze();
  std::atomic<int> answers = 0;
  caller.client.AllocId({}, [&](const auto&) { ++answers; });
  caller.client.StoreHeartbeat(FirstStoreHeartbeat(), [&](const auto&) { ++answers; });
  caller.GetTimestamp();
  AwaitThat([&] { return answers == 2; });
  CHECK(caller.client.address() != proxy.address());
}

TEST_CASE("without a majority calls fail with the cause, until a member returns", "[pd][rpc]") {
  TestPd a;
  TestPd b({a.address()});
  TestPd c({a.address()});
  for (const TestPd* member : {&a, &b, &c}) member->AwaitVoters(3);
  const std::string list = fmt::format("{},{},{}", a.address(), b.address(), c.address());
  GroupCaller caller(list);
  caller.GetTimestamp();

  a.Stop();
  b.Stop();
  AwaitThat([&] {
    const absl::Status status = Await(caller.client, &PdClient::Tso, v1::TsoRequest()).status();
    return absl::IsUnavailable(status) && status.ToString().find("majority") != std::string::npos;
  });
  CHECK(caller.Insist(&PdClient::GetMembers).members_size() == 3);

  c.Stop();
  GroupCaller hasty(list, 0, absl::Milliseconds(100));
  CHECK_THAT(Await(hasty.client, &PdClient::Tso, v1::TsoRequest()).status().ToString(),
             Catch::Contains("PD is unreachable: " + a.address() + " does not answer"));
  b.Start();
  c.Start();
  caller.GetTimestamp();
}

TEST_CASE("an address of another cluster does not keep a store from its own", "[pd][rpc]") {
  TestPd own;
  TestPd other;
  GroupCaller caller(other.address() + "," + own.address(), own.cluster_id());
  CHECK_FALSE(caller.Insist(&PdClient::StoreHeartbeat, FirstStoreHeartbeat()).has_refusal());
  caller.GetTimestamp();
}

}  // namespace
}  // namespace nokv::pd
