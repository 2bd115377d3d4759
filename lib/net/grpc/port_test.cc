#include "lib/net/grpc/port.h"

#include "engine/base/port_state.h"
#include "lib/auth/authn/guard.h"
#include "lib/auth/users/refusal.h"
#include "lib/net/grpc/port_acceptor.h"
#include "lib/net/grpc/refusals.h"
#include "lib/net/grpc/test_dialer.h"
#include "lib/net/socket/listener.h"
#include "lib/net/tls/ca.h"
#include "lib/net/tls/stream.h"
#include "proto/health.grpc.pb.h"
#include "tests/support/require_ok.h"

#include <catch2/catch.hpp>

#include <arpa/inet.h>
#include <grpcpp/grpcpp.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/resource.h>
#include <sys/socket.h>

namespace nokv::net::port_test {
namespace {

namespace health = ::grpc::health::v1;
using Catch::Contains;

tls::Validity OneDay() { return tls::ValidFor(SystemClock(), absl::Hours(24)); }

// A node's certificate from a CA of its own.
tls::PemTexts NewNode() {
  const tls::CertifiedKey authority = *tls::CreateCa(OneDay());
  const tls::CertifiedKey node = *tls::IssueNodeCertificate(authority, {}, OneDay());
  return {.ca = authority.cert_pem, .cert = node.cert_pem, .key = node.key_pem};
}

class Replaceable final : public tls::Certificates {
 public:
  explicit Replaceable(const tls::PemTexts& texts) { Replace(texts); }

  void Replace(const tls::PemTexts& texts) {
    MutexLock lock(mutex_);
    material_ = (*FromPem(texts, SystemClock()))->Current();
  }

  const tls::Settings& settings() const override { return settings_; }

  std::shared_ptr<const tls::Material> Current() const override {
    MutexLock lock(mutex_);
    ++uses;
    return material_;
  }

  absl::StatusOr<bool> Reload() override { return false; }

  bool IsNode(const tls::Identity&) const override { return true; }

  mutable std::atomic<int> uses = 0;  // One for each channel.

 private:
  const tls::Settings settings_;
  mutable Mutex mutex_;
  std::shared_ptr<const tls::Material> material_ ABSL_GUARDED_BY(mutex_);
};

// Fails each call with a description of its caller.
class Mirror final : public health::Health::Service {
  grpc::Status Check(grpc::ServerContext* context, const health::HealthCheckRequest*,
                     health::HealthCheckResponse*) override {
    std::string text = context->peer();
    for (const char* const name : {"transport_security_type", "x509_common_name"}) {
      for (const auto& value : context->auth_context()->FindPropertyValues(name)) {
        text += " " + std::string(value.begin(), value.end());
      }
    }
    if (context->client_metadata().count("authorization") == 1) text += " password";
    return {grpc::StatusCode::ABORTED, text};
  }
};

// Without a certificate it takes only plain text.
struct Server {
  explicit Server(const tls::PemTexts& texts, const std::string& wanted = "127.0.0.1:0")
      : certificates(texts.cert.empty() ? nullptr : std::make_shared<Replaceable>(texts)) {
    grpc::ServerBuilder builder;
    auto opened = Port::Open(builder, wanted, {}, &guard);
    REQUIRE_OK(opened.status());
    port = *std::move(opened);
    builder.RegisterService(&mirror);
    server = builder.BuildAndStart();
    port->Start();
    address = fmt::format("127.0.0.1:{}", port->number());
  }

  ~Server() {
    port->Close();
    server->Shutdown(gpr_now(GPR_CLOCK_MONOTONIC));
  }

  std::shared_ptr<Replaceable> certificates;
  ManualExecutor executor;
  users::Directory directory;
  users::PasswordVerifier verifier{executor};
  users::AuditLog audit{SystemClock(), [](const std::string&) {}};
  users::Guard guard{certificates, directory, verifier, audit};
  Mirror mirror;
  std::unique_ptr<Port> port;
  std::unique_ptr<grpc::Server> server;
  std::string address;
};

Credentials CredentialsOf(const tls::PemTexts& texts) {
  return {.certificates = std::make_shared<Replaceable>(texts)};
}

absl::Status Ask(const std::shared_ptr<grpc::Channel>& channel) {
  grpc::ClientContext context;
  health::HealthCheckResponse response;
  return FromGrpc(health::Health::Stub(channel).Check(&context, {}, &response));
}

std::string Seen(const std::string& address, const Credentials& credentials) {
  return Ask(NewChannel(address, {.credentials = credentials})).ToString();
}

std::string RefusalOf(const std::string& address, const Credentials& credentials) {
  Refusals refusals(credentials);
  const absl::Status failure = Ask(NewChannel(address, {.credentials = credentials}));
  REQUIRE(absl::IsUnavailable(failure));
  while (!users::IsRefusal(refusals.Explain(address, failure))) {
    SystemClock().SleepFor(absl::Milliseconds(5));
  }
  return refusals.Known(address).ToString();
}

Descriptor Connect(uint16_t port, std::string_view bytes) {
  Descriptor client(socket(AF_INET, SOCK_STREAM, 0));
  sockaddr_in to{};
  to.sin_family = AF_INET;
  to.sin_port = htons(port);
  to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  REQUIRE(connect(client.number(), reinterpret_cast<const sockaddr*>(&to), sizeof(to)) == 0);
  REQUIRE(send(client.number(), bytes.data(), bytes.size(), MSG_NOSIGNAL) >= 0);
  return client;
}

bool HasEvent(const Descriptor& client, int16_t events, int wait_millis) {
  pollfd event{.fd = client.number(), .events = events, .revents = 0};
  return poll(&event, 1, wait_millis) == 1;
}

TEST_CASE("a connection's first message is judged only when it is complete", "[net][port]") {
  const std::string plain =
      "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + std::string("\0\0\6\4\0\0\0\0\0", 9) + "sixsix";
  const std::string record("\x16\3\1\0\2hi", 7);
  for (const std::string_view whole : {std::string_view(plain), std::string_view(record)}) {
    for (size_t size = 0; size < whole.size(); ++size) {
      CHECK(OpeningOf(whole.substr(0, size)) == Opening::kIncomplete);
    }
  }
  CHECK(OpeningOf(plain + "more") == Opening::kPlain);
  CHECK(OpeningOf(record) == Opening::kTls);
  CHECK(OpeningOf("G") == Opening::kForeign);
  CHECK(OpeningOf("\x16\3\1\xff\xff") == Opening::kForeign);
}

TEST_CASE("one port takes plain text, and TLS with or without a certificate", "[net][port]") {
  const tls::PemTexts node = NewNode();
  const Server server(node);
  CHECK_THAT(Seen(server.address, CredentialsOf(node)),
             Contains("ipv4:127.0.0.1:") && Contains(" ssl nokv-node"));
  Credentials user = CredentialsOf({.ca = node.ca});
  user.user = "alice";
  user.password = "secret";
  CHECK_THAT(Seen(server.address, user), Contains(" ssl password"));

  user.certificates = nullptr;
  CHECK_THAT(Seen(server.address, user),
             Contains("ipv4:127.0.0.1:") && !Contains("ssl") && !Contains("password"));
}

TEST_CASE("a port listens on names and wildcards, and never on a used address", "[net][port]") {
  const tls::PemTexts node = NewNode();
  const Server server(node, GENERATE("localhost:0", "0.0.0.0:0", "[::]:0"));
  CHECK_THAT(Seen(server.address, CredentialsOf(node)), Contains("ipv4:127.0.0.1:"));
  CHECK(absl::IsAlreadyExists(ListenOnAll(server.address).status()));
  CHECK(absl::IsAlreadyExists(ListenOnAll("no port").status()));
}

TEST_CASE("connections send small packets at once", "[net][port]") {
  const absl::StatusOr<Listeners> listeners = ListenOnAll("127.0.0.1:0");
  REQUIRE_OK(listeners.status());
  const Descriptor client = Connect(listeners->port, "");
  REQUIRE(HasEvent(listeners->sockets[0], POLLIN, -1));
  const Descriptor accepted(accept(listeners->sockets[0].number(), nullptr, nullptr));
  int has_no_delay = 0;
  socklen_t size = sizeof(has_no_delay);
  getsockopt(accepted.number(), IPPROTO_TCP, TCP_NODELAY, &has_no_delay, &size);
  CHECK(has_no_delay != 0);
}

TEST_CASE("new certificates apply to new connections, and open ones go on", "[net][port]") {
  const tls::PemTexts old_node = NewNode();
  const tls::PemTexts new_node = NewNode();
  auto server = std::make_unique<Server>(old_node);
  const std::string address = server->address;
  const auto own = std::make_shared<Replaceable>(old_node);
  TestDialer kept(address, {.credentials = {.certificates = own}});
  const std::shared_ptr<grpc::Channel> first = kept.Get();
  REQUIRE(absl::IsAborted(Ask(first)));

  server->certificates->Replace(new_node);
  own->Replace(new_node);
  CHECK(kept.Get() == first);
  CHECK(absl::IsAborted(Ask(first)));
  CHECK_THAT(Seen(address, CredentialsOf(new_node)), Contains("nokv-node"));
  CHECK_THAT(RefusalOf(address, CredentialsOf(old_node)), Contains(" CA"));
  CHECK_THAT(
      RefusalOf(address, CredentialsOf({new_node.ca + old_node.ca, old_node.cert, old_node.key})),
      Contains("the client's certificate"));

  server.reset();
  while (first->GetState(false) == GRPC_CHANNEL_READY) std::this_thread::yield();
  server = std::make_unique<Server>(new_node, address);
  CHECK(absl::IsAborted(Ask(kept.Get())));
}

TEST_CASE("unfinished handshakes displace each other, but no finished one", "[net][port]") {
  const tls::PemTexts node = NewNode();
  const Server server(node);
  const auto channel = NewChannel(server.address, {.credentials = CredentialsOf(node)});
  const absl::Status before = Ask(channel);
  REQUIRE(absl::IsAborted(before));

  std::string plain;
  std::string hello;
  REQUIRE_OK((*tls::Stream::OfClient(*server.certificates->Current(), "localhost"))
                 ->Receive("", plain, hello));
  std::deque<Descriptor> clients;
  for (int i = 0; i < 600; ++i) {
    clients.push_back(Connect(server.port->number(), hello));
    REQUIRE(HasEvent(clients.back(), POLLIN, -1));
  }
  CHECK(HasEvent(clients.front(), POLLRDHUP, 0));
  CHECK(!HasEvent(clients.back(), POLLRDHUP, 0));
  CHECK(Ask(channel) == before);  // The text has the client's port.
}

TEST_CASE("a dead peer costs no TLS channel, and is found when it is back", "[net][dialer]") {
  const tls::PemTexts node = NewNode();
  const std::string address = Server(node).address;
  const auto own = std::make_shared<Replaceable>(node);
  TestDialer dialer(address, {.credentials = {.certificates = own}});
  for (int i = 0; i < 50; ++i) {
    REQUIRE(IsUnreachable(dialer.Dial().status()));
    SystemClock().SleepFor(absl::Milliseconds(5));
  }
  CHECK(own->uses == 0);
  const Server server(node, address);
  while (!dialer.Dial().ok()) SystemClock().SleepFor(absl::Milliseconds(5));
  CHECK(absl::IsAborted(Ask(dialer.Get())));
}

TEST_CASE("calls share a failed handshake", "[net][dialer]") {
  const Server server(NewNode());
  const auto own = std::make_shared<Replaceable>(NewNode());
  TestDialer dialer(server.address, {.credentials = {.certificates = own}});
  for (int i = 0; i < 200; ++i) REQUIRE(absl::IsUnavailable(dialer.Dial().status()));
  CHECK(own->uses < 50);
}

TEST_CASE("callers that time out leave the attempt running", "[net][dialer]") {
  const Listeners mute = ListenOnAll("127.0.0.1:0").value();
  const auto own = std::make_shared<Replaceable>(NewNode());
  TestDialer dialer(fmt::format("127.0.0.1:{}", mute.port), {.credentials = {.certificates = own}});
  for (int i = 0; i < 20; ++i) {
    REQUIRE(absl::IsDeadlineExceeded(dialer.Dial(absl::Milliseconds(10)).status()));
  }
  CHECK(own->uses < 10);
}

TEST_CASE("TLS checks the name that was dialed, not its IP address", "[net][dialer]") {
  const tls::PemTexts node = NewNode();
  const Server server(node);
  const auto connects = [&](const char* host) {
    return TestDialer(fmt::format("{}:{}", host, server.port->number()),
                      {.credentials = CredentialsOf(node)})
        .Dial()
        .ok();
  };
  CHECK(connects("localhost"));
  CHECK(connects("dns:///localhost"));
  CHECK(connects("127.0.0.1"));
  CHECK(!connects("127.1"));  // The same address, under a name that the certificate lacks.
}

class LowDescriptorLimit {
 public:
  explicit LowDescriptorLimit(rlim_t limit) {
    getrlimit(RLIMIT_NOFILE, &before_);
    const rlimit low{.rlim_cur = limit, .rlim_max = before_.rlim_max};
    REQUIRE(setrlimit(RLIMIT_NOFILE, &low) == 0);
  }

  ~LowDescriptorLimit() { setrlimit(RLIMIT_NOFILE, &before_); }

 private:
  rlimit before_ = {};
};

TEST_CASE("leaked connections get a third of the descriptors", "[net][port]") {
  const Server server(GENERATE(true, false) ? NewNode() : tls::PemTexts());
  const LowDescriptorLimit limit(300);
  const std::string greeting =
      "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + std::string("\0\0\0\4\0\0\0\0\0", 9);
  std::vector<Descriptor> leaked;
  for (int i = 0; i < 110; ++i) {
    Descriptor client = Connect(server.port->number(), greeting);
    if (char byte = 0; recv(client.number(), &byte, 1, 0) == 1) leaked.push_back(std::move(client));
  }
  CHECK(leaked.size() == 100);
  CHECK(PortState::IsAnyFull());
  leaked.clear();
  while (PortState::IsAnyFull()) SystemClock().SleepFor(absl::Milliseconds(5));
  CHECK_THAT(Seen(server.address, {}), Contains("ipv4:127.0.0.1:"));
}

}  // namespace
}  // namespace nokv::net::port_test
