// Tests the messages to clients that cache keys (CLIENT TRACKING).
#include "gateway/server/test_server.h"

namespace nokv::server::tracking_test {
namespace {

std::string Bulk(std::string_view text) { return fmt::format("${}\r\n{}\r\n", text.size(), text); }

// Returns the message that these keys have changed.
std::string Invalidate(const std::vector<std::string>& keys) {
  std::string push = ">2\r\n" + Bulk("invalidate") + fmt::format("*{}\r\n", keys.size());
  for (const std::string& key : keys) push += Bulk(key);
  return push;
}

// Sends a command and checks its reply.
void Expect(Peer& client, const std::string& command, const std::string& reply) {
  CHECK(client.Ask(command + "\r\n", reply.size()) == reply);
}

void UseResp3(Peer& client) {
  client.Send("HELLO 3\r\nECHO ready\r\n");
  std::string reply;
  while (!reply.ends_with("$5\r\nready\r\n")) reply += client.Receive(1);
}

struct Clients {
  explicit Clients(const std::string& options) {
    UseResp3(reader);
    Expect(reader, "CLIENT TRACKING ON" + options, "+OK\r\n");
  }

  Fixture fixture;
  Peer reader{fixture.port()};
  Peer writer{fixture.port()};
};

TEST_CASE("a client hears once that a key has changed that it has read", "[server]") {
  Clients clients("");
  Expect(clients.reader, "MGET a b", "*2\r\n_\r\n_\r\n");
  clients.fixture.backend.runs_twice = GENERATE(false, true);
  Expect(clients.writer, "MSET a 1 c 1", "+OK\r\n");
  Expect(clients.writer, "SET a 2", "+OK\r\n");
  Expect(clients.reader, "PING", Invalidate({"a"}) + "+PONG\r\n");
  // A client also hears of its own changes, and of FLUSHDB.
  Expect(clients.reader, "GET a", Bulk("2"));
  Expect(clients.reader, "SET a 3", "+OK\r\n" + Invalidate({"a"}));
  Expect(clients.reader, "GET a", Bulk("3"));
  Expect(clients.writer, "FLUSHDB", "+OK\r\n");
  Expect(clients.reader, "PING", ">2\r\n" + Bulk("invalidate") + "_\r\n+PONG\r\n");
  Expect(clients.reader, "CLIENT TRACKING OFF", "+OK\r\n");
  Expect(clients.writer, "SET b 1", "+OK\r\n");
  Expect(clients.reader, "PING", "+PONG\r\n");
}

TEST_CASE("an invalidation has arrived when the reply to the write has", "[server]") {
  Clients clients("");
  for (int i = 0; i < 200; ++i) {
    Expect(clients.reader, "MGET a b", "*2\r\n_\r\n_\r\n");
    Expect(clients.writer, "MULTI\r\nSET a 1\r\nDEL a\r\nEXEC",
           "+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n+OK\r\n:1\r\n");
    REQUIRE(clients.reader.ReceiveArrived() == Invalidate({"a"}));
    Expect(clients.reader, "SET b 1", "+OK\r\n");
    REQUIRE(clients.reader.ReceiveArrived() == Invalidate({"b"}));
    Expect(clients.writer, "DEL b", ":1\r\n");
  }
}

TEST_CASE("an invalidation doesn't wait for a slow command of its client", "[server]") {
  Clients clients("");
  if (!clients.fixture.backend.overlaps) return;
  Expect(clients.reader, "GET a", "_\r\n");
  clients.reader.Send("MGET a stuck\r\n");
  // The second reply comes from a later round of the loop, so the slow batch has begun by then.
  for (int i = 0; i < 2; ++i) Expect(clients.writer, "PING", "+PONG\r\n");
  Expect(clients.writer, "SET a 1", "+OK\r\n");
  CHECK(clients.reader.ReceiveArrived() == Invalidate({"a"}));
  // The read has raced with the write, so its result must not stay in the cache.
  clients.fixture.backend.Release();
  const std::string rest = "*2\r\n" + Bulk("1") + "_\r\n" + Invalidate({"a"});
  CHECK(clients.reader.Receive(rest.size()) == rest);
}

TEST_CASE("a change that fails invalidates nothing", "[server]") {
  Clients clients("");
  Expect(clients.reader, "GET a", "_\r\n");
  clients.fixture.backend.fails = true;
  Expect(clients.writer, "SET a 1", "-OOM NoKV: the disk is full\r\n");
  clients.fixture.backend.fails = false;
  Expect(clients.reader, "PING", "+PONG\r\n");
}

TEST_CASE("CLIENT CACHING chooses the reads that are remembered", "[server]") {
  const bool is_opt_in = GENERATE(true, false);
  Clients clients(is_opt_in ? " OPTIN" : " OPTOUT");
  const std::string word = is_opt_in ? "YES" : "NO";
  Expect(clients.reader, "GET a", "_\r\n");
  Expect(clients.reader, "CLIENT CACHING " + word + "\r\nMULTI\r\nGET b\r\nEXEC\r\nGET c",
         "+OK\r\n+OK\r\n+QUEUED\r\n*1\r\n_\r\n_\r\n");
  Expect(clients.writer, "MSET a 1 b 1 c 1", "+OK\r\n");
  Expect(clients.reader, "PING",
         (is_opt_in ? Invalidate({"b"}) : Invalidate({"a"}) + Invalidate({"c"})) + "+PONG\r\n");
}

TEST_CASE("in broadcast mode a client hears of all keys with its prefixes", "[server]") {
  Clients clients(" BCAST PREFIX a PREFIX b NOLOOP");
  Expect(clients.writer, "MSET b1 1 a2 1 a1 1 c 1", "+OK\r\n");
  Expect(clients.reader, "SET a1 2", Invalidate({"a1", "a2"}) + Invalidate({"b1"}) + "+OK\r\n");
  Expect(clients.reader, "PING", "+PONG\r\n");
}

TEST_CASE("messages about keys can go to a subscriber", "[server]") {
  Fixture fixture;
  Peer writer(fixture.port());
  Peer reader(fixture.port());
  auto subscriber = std::make_unique<Peer>(fixture.port());  // Client 3 is the last to connect.
  Expect(writer, "PING", "+PONG\r\n");
  Expect(reader, "PING", "+PONG\r\n");
  Expect(*subscriber, "CLIENT ID", ":3\r\n");
  const std::string channel = Bulk("__redis__:invalidate");
  Expect(*subscriber, "SUBSCRIBE __redis__:invalidate",
         "*3\r\n" + Bulk("subscribe") + channel + ":1\r\n");
  Expect(reader, "CLIENT TRACKING ON REDIRECT 3", "+OK\r\n");
  Expect(reader, "GET a", "$-1\r\n");
  Expect(writer, "SET a 1", "+OK\r\n");
  const std::string message = "*3\r\n" + Bulk("message") + channel + "*1\r\n" + Bulk("a");
  CHECK(subscriber->Receive(message.size()) == message);

  subscriber.reset();
  UseResp3(reader);
  const std::string broken = ">2\r\n" + Bulk("tracking-redir-broken") + ":3\r\n";
  while (fixture.host.statistics.connections.value() > 2) {
    SystemClock().SleepFor(absl::Milliseconds(1));
  }
  Expect(reader, "GET a", Bulk("1"));
  Expect(writer, "SET a 2", "+OK\r\n");
  CHECK(reader.Receive(broken.size()) == broken);
}

TEST_CASE("the number of remembered keys is limited", "[server]") {
  Clients clients("");
  Expect(clients.writer, "CONFIG SET tracking-table-max-keys 2", "+OK\r\n");
  Expect(clients.reader, "MGET a b c d",
         "*4\r\n_\r\n_\r\n_\r\n_\r\n" + Invalidate({"a"}) + Invalidate({"b"}));
  Expect(clients.writer, "MSET a 1 c 1", "+OK\r\n");
  Expect(clients.reader, "PING", Invalidate({"c"}) + "+PONG\r\n");
}

}  // namespace
}  // namespace nokv::server::tracking_test
