#include "gateway/server/tls/admission.h"
#include "gateway/server/tls/test_tls.h"

#include <deque>

namespace nokv::server::tls_test {
namespace {

constexpr std::string_view kPong = "+PONG\r\n";

std::string Bulk(std::string_view value) {
  return fmt::format("${}\r\n{}\r\n", value.size(), value);
}

struct Secured {
  explicit Secured(const ServerOptions& options = {}, tls::Mode mode = tls::Mode::kRequire)
      : guard(authority.Node(mode)), fixture(guard.In(options)) {}

  TlsPeer Connect() const { return {fixture.port(), anonymous}; }

  TestCa authority;
  TestCa::Certificates anonymous = authority.Anonymous();
  TestGuard guard;
  Fixture fixture;
};

// Repeats the command until the reply is as expected.
void AskUntil(TlsPeer& client, std::string_view command, std::string_view reply) {
  for (int i = 0; i < 20'000; ++i) {
    if (client.Ask(command, reply.size()) == reply) return;
    SystemClock().SleepFor(absl::Milliseconds(1));
  }
  FAIL("no such reply to " << command << ": " << reply);
}

TEST_CASE("plain text is served or gets one clear error, by the mode", "[tls]") {
  const tls::Mode mode = GENERATE(tls::Mode::kAccept, tls::Mode::kPrefer, tls::Mode::kRequire);
  Secured server({}, mode);
  CHECK(server.Connect().Ask("PING\r\n", kPong.size()) == kPong);
  Peer plain(server.fixture.port());
  plain.Send("SET k v\r\nQUIT\r\n");
  const std::string reply = plain.ReceiveToEnd();
  if (mode != tls::Mode::kRequire) {
    CHECK(reply == "+OK\r\n+OK\r\n");
    return;
  }
  CHECK_THAT(reply, Catch::Matches("-ERR [^\r]*requires TLS[^\r]*rediss://[^\r]*\r\n"));
  CHECK(server.Connect().Ask("EXISTS k\r\n", 4) == ":0\r\n");
  server.guard.AwaitLog("plain text");
}

TEST_CASE("records may arrive in any pieces", "[tls]") {
  Secured server;
  TlsPeer client = server.Connect();
  const std::string value(40'000, 'v');
  const std::string wire = client.Encrypt(SetCommand("k", value) + "GET k\r\n");
  const size_t piece = GENERATE(as<size_t>(), 3, 4032, 16'385);
  for (size_t i = 0; i < wire.size(); i += piece) client.socket.Send(wire.substr(i, piece));
  const std::string reply = "+OK\r\n" + Bulk(value);
  CHECK(client.Receive(reply.size()) == reply);
}

TEST_CASE("many TLS clients with pipelines get their own replies in order", "[tls]") {
  Secured server({.uses_io_uring = GENERATE(false, true)});
  std::deque<TlsPeer> clients;
  for (int i = 0; i < 20; ++i) clients.emplace_back(server.fixture.port(), server.anonymous);
  for (const int length : {1, 16, 1, 300, 16}) {
    std::vector<std::string> replies(clients.size());
    for (size_t i = 0; i < clients.size(); ++i) {
      std::string request;
      for (int n = 0; n < length; ++n) {
        request += fmt::format("ECHO {}-{}\r\n", i, n);
        replies[i] += Bulk(fmt::format("{}-{}", i, n));
      }
      clients[i].Send(request);
    }
    for (size_t i = 0; i < clients.size(); ++i) {
      CHECK(clients[i].Receive(replies[i].size()) == replies[i]);
    }
  }
}

TEST_CASE("a TLS client that reads late gets all replies", "[tls]") {
  Secured server;
  TlsPeer client = server.Connect();
  // Short replies go through the sender's thread, which then finds the socket full.
  const std::string value(GENERATE(as<size_t>(), 500, 3 << 20), 'v');
  REQUIRE(client.Ask(SetCommand("k", value), 5) == "+OK\r\n");
  const size_t rounds = (12 << 20) / (4 * value.size());
  for (size_t i = 0; i < rounds; ++i) client.Send("GET k\r\nGET k\r\nGET k\r\nGET k\r\n");
  const std::string reply = Bulk(value);
  size_t right = 0;
  while (right < 4 * rounds && client.Receive(reply.size()) == reply) ++right;
  CHECK(right == 4 * rounds);
}

TEST_CASE("the last replies come before the end of TLS", "[tls]") {
  Secured server;
  TlsPeer client = server.Connect();
  SECTION("after a protocol error") {
    client.Send("PING\r\n*1\r\nx\r\n");
    CHECK_THAT(client.ReceiveToEnd(), Catch::StartsWith("+PONG\r\n-ERR Protocol error"));
  }
  SECTION("after the client's end") {
    client.SendLast("PING\r\n");
    CHECK(client.ReceiveToEnd() == kPong);
  }
  SECTION("when the server stops") {
    CHECK(client.Ask("PING\r\n", kPong.size()) == kPong);
    server.fixture.Stop();
    CHECK(client.ReceiveToEnd().empty());
  }
  CHECK(client.has_server_closed());
}

TEST_CASE("a damaged record ends the connection, and its command doesn't run", "[tls]") {
  Secured server;
  TlsPeer client = server.Connect();
  CHECK(client.Ask("PING\r\n", kPong.size()) == kPong);
  std::string wire = client.Encrypt("SET k v\r\n");
  wire.back() ^= 1;
  client.socket.Send(wire);
  CHECK(client.ReceiveToEnd().empty());
  server.fixture.AwaitLog("was disconnected");
  CHECK(server.Connect().Ask("EXISTS k\r\n", 4) == ":0\r\n");
}

TEST_CASE("a damaged record ends the connection also if the batch is full", "[tls]") {
  ServerOptions options;
  options.batch_commands_max = 1;
  Secured server(options);
  std::deque<TlsPeer> clients;
  std::vector<std::string> wires;
  for (size_t i = 0; i < 40; ++i) {
    TlsPeer& client = clients.emplace_back(server.fixture.port(), server.anonymous);
    REQUIRE(client.Ask("PING\r\n", kPong.size()) == kPong);
    wires.push_back(client.Encrypt("PING\r\n"));
    if (i % 2 == 1) wires.back().back() ^= 1;
  }
  // The script keeps the loop busy, so that one poll reports many clients.
  TlsPeer busy = server.Connect();
  busy.Send("EVAL \"for i = 1, 3000000 do end\" 0\r\n");
  for (size_t i = 0; i < clients.size(); ++i) clients[i].socket.Send(wires[i]);
  for (size_t i = 0; i < clients.size(); ++i) {
    CHECK(clients[i].Receive(kPong.size()) == (i % 2 == 1 ? "" : kPong));
    CHECK(clients[i].status.ok() == (i % 2 == 0));
  }
}

TEST_CASE("a waiting TLS client is woken, but takes nothing after its end", "[tls]") {
  Secured server;
  TlsPeer gone = server.Connect();
  CHECK(gone.Ask("PING\r\nBLPOP list 0\r\n", kPong.size()) == kPong);
  gone.SendLast("");
  CHECK(gone.ReceiveToEnd().empty());
  TlsPeer waiting = server.Connect();
  CHECK(waiting.Ask("PING\r\nBLPOP list 0\r\n", kPong.size()) == kPong);
  waiting.Send("PING\r\n");
  CHECK(server.Connect().Ask("RPUSH list x\r\n", 4) == ":1\r\n");
  const std::string reply = "*2\r\n" + Bulk("list") + Bulk("x") + "+PONG\r\n";
  CHECK(waiting.Receive(reply.size()) == reply);
}

TEST_CASE("a certificate of another authority is refused and logged", "[tls]") {
  Secured server;
  TlsPeer client(server.fixture.port(), server.authority.Stranger(TestCa()));
  CHECK(client.Ask("PING\r\n", kPong.size()).empty());
  CHECK_FALSE(client.status.ok());
  server.guard.AwaitLog("the client's certificate");
  server.guard.AwaitLog("127.0.0.1:");
}

TEST_CASE("unfinished handshakes give way, and take no place of a client", "[tls]") {
  Secured server({.clients_max = 1, .handshake_ms_max = 600'000, .handshakes_max = 8});
  std::deque<Peer> silent;
  for (int i = 0; i < 200; ++i) silent.emplace_back(server.fixture.port()).Send("\x16\x03");
  TlsPeer client = server.Connect();
  CHECK(client.Ask("PING\r\n", kPong.size()) == kPong);
  CHECK(silent.front().ReceiveToEnd().empty());
  server.guard.AwaitLog("too many TLS handshakes");
  CHECK(server.Connect().ReceiveToEnd() == "-ERR max number of clients reached\r\n");
}

TEST_CASE("a silent connection ends, unless plain text is accepted", "[tls]") {
  const tls::Mode mode = GENERATE(tls::Mode::kAccept, tls::Mode::kRequire);
  Secured server({.handshake_ms_max = 1}, mode);
  Peer silent(server.fixture.port());
  if (mode == tls::Mode::kRequire) {
    CHECK(silent.ReceiveToEnd().empty());
    server.guard.AwaitLog("took more than 1 ms");
    return;
  }
  for (int i = 0; i < 20'000 && server.fixture.host.statistics.connections.value() == 0; ++i) {
    SystemClock().SleepFor(absl::Milliseconds(1));
  }
  CHECK(silent.Ask("PING\r\n", kPong.size()) == kPong);
}

TEST_CASE("the buffers of TLS count for the memory of clients", "[tls]") {
  Secured server({.clients_bytes_max = 100 << 10});
  std::deque<TlsPeer> clients;
  for (int i = 0; i < 8; ++i) {
    clients.emplace_back(server.fixture.port(), server.anonymous).Ask("PING\r\n", kPong.size());
  }
  server.fixture.AwaitLog("are allowed");
}

TEST_CASE("only a node may follow a gateway that requires TLS", "[tls]") {
  Secured server;
  const std::string follow = fmt::format("NOKV.FOLLOW {} 7\r\n", kPeerToken);
  const uint16_t port = server.fixture.port();
  CHECK(server.Connect().Ask(follow, 4) == "-ERR");
  CHECK(TlsPeer(port, server.authority.User("alice")).Ask(follow, 1) == "-");
  CHECK(TlsPeer(port, server.authority.Node()).Ask(follow, 4) == "*2\r\n");
}

TEST_CASE("gateways share messages during the switch to TLS, and after it", "[tls]") {
  using tls::Mode;
  const auto modes =
      GENERATE(std::pair(Mode::kAccept, Mode::kPrefer), std::pair(Mode::kPrefer, Mode::kRequire));
  Secured first({}, modes.first);
  TestGuard guard(first.authority.Node(modes.second));
  Fixture second(guard.In());
  first.fixture.host.peers.gateway_id = 1;
  second.host.peers.gateway_id = 2;
  first.fixture.server->SetPeers(
      {{.id = 2, .address = {"127.0.0.1", second.port()}, .token = kPeerToken}});
  second.server->SetPeers(
      {{.id = 1, .address = {"127.0.0.1", first.fixture.port()}, .token = kPeerToken}});
  TlsPeer subscriber = first.Connect();
  const std::string confirmed = "*3\r\n" + Bulk("subscribe") + Bulk("c") + ":1\r\n";
  CHECK(subscriber.Ask("SUBSCRIBE c\r\n", confirmed.size()) == confirmed);
  TlsPeer sender(second.port(), first.anonymous);
  AskUntil(sender, "PUBSUB NUMSUB c\r\n", "*2\r\n" + Bulk("c") + ":1\r\n");
  const std::string payload(1 << 20, 'p');
  CHECK(sender.Ask("*3\r\n" + Bulk("PUBLISH") + Bulk("c") + Bulk(payload), 4) == ":1\r\n");
  const std::string message = "*3\r\n" + Bulk("message") + Bulk("c") + Bulk(payload);
  CHECK((subscriber.Receive(message.size()) == message));
}

TEST_CASE("a gateway doesn't follow a server that is not a node", "[tls]") {
  const TestCa authority;
  TestGuard other_guard(authority.Node());
  TestGuard guard(authority.NodeAmongOthers());
  // The log tells of a broken link only after 3 s, so the test waits for one kind of backend.
  Fixture other(other_guard.In());
  Fixture gateway(guard.In());
  if (other.backend.overlaps || gateway.backend.overlaps) return;
  gateway.server->SetPeers(
      {{.id = 2, .address = {"127.0.0.1", other.port()}, .token = kPeerToken}});
  gateway.AwaitLog("its certificate is not a node's");
}

TEST_CASE("other machines are kept out until a password protects the default user", "[tls]") {
  TestGuard guard(TestCa().Node());
  const ServerOptions options = guard.In({.needs_password_for_others = true});
  const auto is_kept_out = [&](const users::Change& change) {
    const users::UserSet known = *users::UserSet().With(change, 1);
    return !RefusalOfOutsiders(&known).empty();
  };
  const users::User admin{.name = "admin", .is_administrator = true};
  CHECK(is_kept_out({.users = {admin}}));
  CHECK_THAT(std::string(RefusalOfOutsiders(nullptr)), Catch::Contains("from PD"));
  CHECK(IsOutsider(options, "192.0.2.1:5000", {}));
  CHECK(IsOutsider(options, "[::ffff:192.0.2.1]:5000", {}));
  CHECK_FALSE(IsOutsider(options, "127.0.0.1:5000", {}));
  CHECK_FALSE(IsOutsider(options, "[::ffff:127.0.0.1]:5000", {}));
  CHECK_FALSE(IsOutsider(guard.In(), "192.0.2.1:5000", {}));
  CHECK(is_kept_out({.users = {{.name = "default", .needs_no_password = true}}}));
  CHECK_FALSE(is_kept_out({.users = {{.name = "default"}}}));
  CHECK_FALSE(is_kept_out({.users = {admin}, .is_checking = true}));
}

}  // namespace
}  // namespace nokv::server::tls_test
