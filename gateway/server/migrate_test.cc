// Tests MIGRATE between two servers, and with a server whose replies the test writes.
#include "gateway/server/test_server.h"
#include "lib/net/socket/listener.h"

#include <poll.h>

namespace nokv::server {
namespace {

std::string Migrate(uint16_t port, std::string_view rest) {
  return fmt::format("MIGRATE 127.0.0.1 {} {}\r\n", port, rest);
}

void Expect(Peer& client, const std::string& command, const std::string& reply) {
  INFO(command);
  CHECK(client.Ask(command, reply.size()) == reply);
}

// Accepts connections, and replies only what the test says.
class SilentServer {
 public:
  SilentServer() : listener_(net::ListenOnFirst({"127.0.0.1", 0}, "--addr")->Release()) {}

  ~SilentServer() {
    close(listener_);
    for (const int client : clients_) close(client);
  }

  uint16_t port() const { return net::LocalAddressOf(listener_).port; }

  // Waits for the next connection, and returns what it sends up to these words.
  std::string Accept(std::string_view last_words) {
    pollfd polled{.fd = listener_, .events = POLLIN, .revents = 0};
    REQUIRE(poll(&polled, 1, 10'000) == 1);
    const int client = accept(listener_, nullptr, nullptr);
    clients_.push_back(client);  // Closing it with unread bytes could lose the last reply.
    std::string received;
    while (!received.ends_with(last_words)) {
      char byte = 0;
      REQUIRE(recv(client, &byte, 1, 0) == 1);
      received.push_back(byte);
    }
    return received;
  }

  void Reply(std::string_view bytes) {
    REQUIRE(send(clients_.back(), bytes.data(), bytes.size(), 0) ==
            static_cast<ssize_t>(bytes.size()));
  }

 private:
  const int listener_;
  std::vector<int> clients_;
};

TEST_CASE("MIGRATE moves keys with their expiry to another server", "[server]") {
  Fixture from;
  Fixture to;
  Peer client(from.port());
  Peer other(to.port());
  Expect(client, "SET a 1\r\n", "+OK\r\n");
  Expect(client, "SET b 2 PX 100000\r\n", "+OK\r\n");
  Expect(client, "RPUSH l x y\r\n", ":2\r\n");
  Expect(client, Migrate(to.port(), "\"\" 3 5000 KEYS a b none l"), "+OK\r\n");
  Expect(client, "EXISTS a b l\r\n", ":0\r\n");
  Expect(client, Migrate(to.port(), "a 3 5000"), "+NOKEY\r\n");
  Expect(other, "SELECT 3\r\n", "+OK\r\n");
  Expect(other, "GET a\r\n", "$1\r\n1\r\n");
  Expect(other, "PERSIST a\r\n", ":0\r\n");
  Expect(other, "PERSIST b\r\n", ":1\r\n");
  Expect(other, "LLEN l\r\n", ":2\r\n");

  Expect(client, "SET a 3\r\n", "+OK\r\n");
  Expect(client, Migrate(to.port(), "a 3 5000"),
         "-ERR Target instance returned error: BUSYKEY Target key name already exists.\r\n");
  Expect(client, Migrate(to.port(), "a 3 5000 COPY REPLACE"), "+OK\r\n");
  Expect(client, "GET a\r\n", "$1\r\n3\r\n");
  Expect(other, "GET a\r\n", "$1\r\n3\r\n");
}

TEST_CASE("MIGRATE logs in at the other server", "[server]") {
  Fixture from;
  Fixture to({}, "secret");
  Peer client(from.port());
  Expect(client, "MSET a 1 b 2\r\n", "+OK\r\n");
  Expect(client, Migrate(to.port(), "a 0 5000"),
         "-ERR Target instance returned error: NOAUTH Authentication required.\r\n");
  Expect(client, Migrate(to.port(), "a 0 5000 AUTH secret"), "+OK\r\n");
  Expect(client, Migrate(to.port(), "b 0 5000 AUTH2 default secret"), "+OK\r\n");
  Expect(client, "EXISTS a b\r\n", ":0\r\n");
}

TEST_CASE("MIGRATE delays only its own client", "[server]") {
  Fixture from;
  uint16_t closed_port = 0;
  Peer client(from.port());
  Expect(client, "SET a 1\r\n", "+OK\r\n");
  {
    SilentServer silent;
    closed_port = silent.port();
    client.Send(Migrate(silent.port(), "a 0 300"));
    Peer other(from.port());
    Expect(other, "GET a\r\n", "$1\r\n1\r\n");
    const std::string timeout = "-IOERR error or timeout reading to target instance\r\n";
    CHECK(client.Receive(timeout.size()) == timeout);
  }
  Expect(client, Migrate(closed_port, "a 0 300"),
         "-IOERR error or timeout connecting to the client\r\n");
  Expect(client, "GET a\r\n", "$1\r\n1\r\n");
  const std::string refusal =
      "-ERR NoKV: MIGRATE can't run in a script or between MULTI and EXEC\r\n";
  Expect(client, "MULTI\r\n", "+OK\r\n");
  Expect(client, Migrate(closed_port, "a 0 300"), "+QUEUED\r\n");
  Expect(client, "EXEC\r\n", "*1\r\n" + refusal);
}

TEST_CASE("MIGRATE to the same server loses nothing", "[server]") {
  Fixture server;
  Peer client(server.port());
  Expect(client, "SET a 1\r\n", "+OK\r\n");
  const std::string refusal = "-ERR NoKV: 1 keys are changed all the time";
  Expect(client, Migrate(server.port(), "a 0 5000 REPLACE"), refusal);
  Expect(*std::make_unique<Peer>(server.port()), "GET a\r\n", "$1\r\n1\r\n");
}

TEST_CASE("a client that doesn't wait for MIGRATE any more can start another one", "[server]") {
  Fixture from;
  Fixture to;
  SilentServer silent;
  Peer client(from.port());
  Expect(client, "MSET a 1 b 2\r\n", "+OK\r\n");
  client.Send(Migrate(silent.port(), "a 0 10000"));
  silent.Accept("");
  Peer other(from.port());
  Expect(other, "CLIENT UNBLOCK 1 ERROR\r\n", ":1\r\n");
  const std::string unblocked = "-UNBLOCKED client unblocked via CLIENT UNBLOCK\r\n";
  CHECK(client.Receive(unblocked.size()) == unblocked);
  Expect(client, Migrate(to.port(), "b 0 5000"), "+OK\r\n");
  Expect(other, "EXISTS a b\r\n", ":1\r\n");
}

TEST_CASE("MIGRATE deletes a key at the target that was deleted here meanwhile", "[server]") {
  Fixture from;
  SilentServer to;
  Peer client(from.port());
  Peer other(from.port());
  Expect(client, "SET a 1\r\n", "+OK\r\n");
  client.Send(Migrate(to.port(), "a 0 5000"));
  to.Accept("");
  Expect(other, "DEL a\r\n", ":1\r\n");
  to.Reply("+OK\r\n+OK\r\n");
  CHECK_THAT(to.Accept("a\r\n"), Catch::Contains("DEL"));
  to.Reply("+OK\r\n:1\r\n");
  CHECK(client.Receive(5) == "+OK\r\n");
}

TEST_CASE("MIGRATE sends a value again that has changed meanwhile", "[server]") {
  Fixture from;
  SilentServer to;
  Peer client(from.port());
  Peer other(from.port());
  Expect(client, "MSET a old b kept\r\n", "+OK\r\n");
  client.Send(Migrate(to.port(), "\"\" 0 5000 KEYS a b"));
  to.Accept("");
  Expect(other, "SET a new\r\n", "+OK\r\n");
  to.Reply("+OK\r\n+OK\r\n+OK\r\n");
  const std::string again = to.Accept("REPLACE\r\n");
  CHECK_THAT(again, Catch::Contains("new") && !Catch::Contains("kept"));
  Expect(other, "EXISTS a b\r\n", ":1\r\n");
  to.Reply("+OK\r\n+OK\r\n");
  CHECK(client.Receive(5) == "+OK\r\n");
  Expect(other, "EXISTS a b\r\n", ":0\r\n");
}

}  // namespace
}  // namespace nokv::server
