#include "lib/net/grpc/channel.h"

#include "engine/base/clock.h"
#include "engine/base/mutex.h"
#include "lib/net/grpc/test_dialer.h"

#include <catch2/catch.hpp>
#include <grpc/support/time.h>

#include <arpa/inet.h>
#include <cstring>
#include <grpcpp/channel.h>
#include <grpcpp/server.h>
#include <grpcpp/server_builder.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <thread>
#include <unistd.h>

namespace nokv::net::channel_test {
namespace {

constexpr size_t kHeaderBytes = 12;  // RFC 1035, section 4.1.1.
constexpr uint16_t kTypeOfAddress = 1;

// A DNS server that returns one address for every name.
class NameServer {
 public:
  explicit NameServer(const char* address) : socket_(socket(AF_INET, SOCK_DGRAM, 0)) {
    SetAddress(address);
    sockaddr_in own{};
    own.sin_family = AF_INET;
    own.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof(own);
    REQUIRE(bind(socket_, reinterpret_cast<const sockaddr*>(&own), size) == 0);
    REQUIRE(getsockname(socket_, reinterpret_cast<sockaddr*>(&own), &size) == 0);
    port_ = ntohs(own.sin_port);
    thread_ = std::thread([this] { Serve(); });
  }

  ~NameServer() {
    shutdown(socket_, SHUT_RDWR);
    thread_.join();
    close(socket_);
  }

  void SetAddress(const char* address) {
    MutexLock lock(mutex_);
    REQUIRE(inet_pton(AF_INET, address, address_) == 1);
  }

  uint16_t port() const { return port_; }

 private:
  void Serve() {
    char question[512];
    sockaddr_in client{};
    while (true) {
      socklen_t client_size = sizeof(client);
      const ssize_t size = recvfrom(socket_, question, sizeof(question), 0,
                                    reinterpret_cast<sockaddr*>(&client), &client_size);
      if (size <= static_cast<ssize_t>(kHeaderBytes)) return;
      const std::string reply = ReplyTo({question, static_cast<size_t>(size)});
      sendto(socket_, reply.data(), reply.size(), 0, reinterpret_cast<const sockaddr*>(&client),
             client_size);
    }
  }

  std::string ReplyTo(std::string_view question) {
    const size_t end = question.find('\0', kHeaderBytes) + 5;  // Type and class follow the name.
    const bool wants_address = question[end - 3] == kTypeOfAddress && question[end - 4] == 0;
    std::string reply(question.substr(0, 2));
    reply +=
        std::string("\x81\x80\0\1\0", 5) + (wants_address ? '\1' : '\0') + std::string(4, '\0');
    reply += question.substr(kHeaderBytes, end - kHeaderBytes);
    if (!wants_address) return reply;
    MutexLock lock(mutex_);
    return reply + std::string("\xc0\x0c\0\1\0\1\0\0\0\0\0\4", 12) + std::string(address_, 4);
  }

  const int socket_;
  uint16_t port_ = 0;
  std::thread thread_;
  Mutex mutex_;
  char address_[4] ABSL_GUARDED_BY(mutex_) = {};
};

// A server without services: it only accepts connections.
class SilentServer {
 public:
  SilentServer(const std::string& host, int port) {
    grpc::ServerBuilder builder;
    builder.AddListeningPort(fmt::format("{}:{}", host, port), grpc::InsecureServerCredentials(),
                             &port_);
    SetLimits(builder, {});
    queue_ = builder.AddCompletionQueue();
    server_ = builder.BuildAndStart();
    REQUIRE(port_ != 0);
  }

  ~SilentServer() {
    server_->Shutdown(gpr_now(GPR_CLOCK_MONOTONIC));
    queue_->Shutdown();
    void* tag = nullptr;
    bool ok = false;
    while (queue_->Next(&tag, &ok)) {
    }
  }

  int port() const { return port_; }

 private:
  int port_ = 0;
  std::unique_ptr<grpc::ServerCompletionQueue> queue_;
  std::unique_ptr<grpc::Server> server_;
};

bool IsConnectedWithin(grpc::Channel& channel, int seconds) {
  return channel.WaitForConnected(
      gpr_time_add(gpr_now(GPR_CLOCK_MONOTONIC), gpr_time_from_seconds(seconds, GPR_TIMESPAN)));
}

TEST_CASE("a process that moved behind its name is found before gRPC's own 30 s", "[net]") {
  NameServer names("127.0.0.2");
  auto server = std::make_unique<SilentServer>("127.0.0.2", 0);
  const int port = server->port();
  const auto channel =
      NewChannel(fmt::format("dns://127.0.0.1:{}/pd.test:{}", names.port(), port), {});
  REQUIRE(IsConnectedWithin(*channel, 20));
  server.reset();
  names.SetAddress("127.0.0.3");
  while (channel->GetState(false) == GRPC_CHANNEL_READY) std::this_thread::yield();
  const SilentServer moved("127.0.0.3", port);
  REQUIRE(IsConnectedWithin(*channel, 20));
}

TEST_CASE("a dialer doesn't call the old address of a process that has moved", "[net]") {
  NameServer names("127.0.0.2");
  auto server = std::make_unique<SilentServer>("127.0.0.2", 0);
  const int port = server->port();
  TestDialer kept(fmt::format("dns://127.0.0.1:{}/pd.test:{}", names.port(), port), {});
  const std::shared_ptr<grpc::Channel> first = kept.Get();
  REQUIRE(IsConnectedWithin(*first, 20));
  CHECK(kept.Get() == first);

  server.reset();
  while (first->GetState(false) == GRPC_CHANNEL_READY) std::this_thread::yield();
  names.SetAddress("127.0.0.3");
  const SilentServer moved("127.0.0.3", port);
  const std::shared_ptr<grpc::Channel> second = kept.Get();
  CHECK(second != first);
  CHECK(IsConnectedWithin(*second, 20));
}

}  // namespace
}  // namespace nokv::net::channel_test
