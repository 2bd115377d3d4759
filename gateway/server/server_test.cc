// Tests the event loop with real loopback sockets and a backend in memory. Timeouts of the sockets
// limit how long a test can wait.
#include "gateway/server/test_server.h"
#include "lib/net/socket/listener.h"

#include <netinet/tcp.h>

namespace nokv::server {
namespace {

TEST_CASE("replies come in the order of a pipeline", "[server]") {
  Fixture fixture;
  Peer peer(fixture.port());
  CHECK(peer.Ask("PING\r\nSET k 1\r\nINCR k\r\nGET k\r\n", 7 + 5 + 4 + 7) ==
        "+PONG\r\n+OK\r\n:2\r\n$1\r\n2\r\n");
}

TEST_CASE("a pipeline longer than a batch is answered completely", "[server]") {
  Fixture fixture({.commands_per_batch = 3, .batch_commands_max = 5});
  Peer peer(fixture.port());
  Peer other(fixture.port());
  std::string request;
  std::string expected;
  for (int i = 1; i <= 1000; ++i) {
    request += "INCR n\r\n";
    expected += fmt::format(":{}\r\n", i);
  }
  CHECK(peer.Ask(request, expected.size()) == expected);
  CHECK(other.Ask("GET n\r\n", 10) == "$4\r\n1000\r\n");
}

TEST_CASE("a command may come byte by byte", "[server]") {
  Fixture fixture;
  Peer peer(fixture.port());
  for (const char c : SetCommand("k", "value")) peer.Send({&c, 1});
  CHECK(peer.Receive(5) == "+OK\r\n");
}

TEST_CASE("a value of megabytes goes in and out", "[server]") {
  Fixture fixture;
  Peer peer(fixture.port());
  const std::string big(5'000'000, 'b');
  CHECK(peer.Ask(SetCommand("k", big), 5) == "+OK\r\n");
  const std::string expected = fmt::format("${}\r\n{}\r\n", big.size(), big);
  CHECK(peer.Ask("GET k\r\n", expected.size()) == expected);
}

TEST_CASE("garbage closes the connection it came on, and no other", "[server]") {
  Fixture fixture;
  Peer good(fixture.port());
  Peer bad(fixture.port());
  bad.Send("PING\r\n*1\r\nnonsense\r\n");
  CHECK(bad.ReceiveToEnd() == "+PONG\r\n-ERR Protocol error: expected '$', got 'n'\r\n");
  CHECK(good.Ask("PING\r\n", 7) == "+PONG\r\n");
  CHECK(fixture.log().find("Protocol error: expected '$'") != std::string::npos);
  Peer browser(fixture.port());
  browser.Send("POST / HTTP/1.1\r\nHost: localhost\r\n\r\nSET k v\r\n");
  CHECK(browser.ReceiveToEnd().empty());
}

TEST_CASE("QUIT closes the connection, and later commands don't run", "[server]") {
  Fixture fixture;
  Peer peer(fixture.port());
  peer.Send("SET k 1\r\nQUIT\r\nSET k 2\r\n");
  CHECK(peer.ReceiveToEnd() == "+OK\r\n+OK\r\n");
  Peer other(fixture.port());
  CHECK(other.Ask("GET k\r\n", 7) == "$1\r\n1\r\n");
}

TEST_CASE("a client that has finished sending still gets its replies", "[server]") {
  Fixture fixture;
  Peer peer(fixture.port());
  peer.Send("SET k 1\r\nGET k\r\n");
  peer.FinishSending();
  CHECK(peer.ReceiveToEnd() == "+OK\r\n$1\r\n1\r\n");
}

TEST_CASE("a client that has finished sending gets the replies of later batches too", "[server]") {
  Fixture fixture({.commands_per_batch = 2});
  Peer peer(fixture.port());
  std::string request;
  std::string expected;
  for (int i = 1; i <= 500; ++i) {
    request += "INCR n\r\n";
    expected += fmt::format(":{}\r\n", i);
  }
  peer.Send(request);
  peer.FinishSending();
  CHECK(peer.ReceiveToEnd() == expected);
}

TEST_CASE("clients past the limit are told so", "[server]") {
  Fixture fixture({.clients_max = 1});
  Peer first(fixture.port());
  CHECK(first.Ask("PING\r\n", 7) == "+PONG\r\n");
  Peer second(fixture.port());
  CHECK(second.ReceiveToEnd() == "-ERR max number of clients reached\r\n");
  Peer third(fixture.port());
  CHECK(third.ReceiveToEnd() == "-ERR max number of clients reached\r\n");
  CHECK_THAT(fixture.log(), Catch::StartsWith("new clients are refused: the limit is reached"));
  CHECK(fixture.log().find('\n') == fixture.log().size() - 1);
  CHECK(first.Ask("PING\r\n", 7) == "+PONG\r\n");
}

TEST_CASE("a pipeline may be sent whole before a reply is read", "[server]") {
  Fixture fixture;
  Peer peer(fixture.port());
  const std::string value(50'000, 'v');
  CHECK(peer.Ask(SetCommand("k", value), 5) == "+OK\r\n");
  std::string request;
  std::string expected;
  for (int i = 0; i < 400; ++i) {
    request += SetCommand("k", value) + "GET k\r\n";
    expected += fmt::format("+OK\r\n${}\r\n{}\r\n", value.size(), value);
  }
  peer.Send(request);
  CHECK(peer.Receive(expected.size()) == expected);
}

// A client that requests 64 MiB of replies, more than socket buffers hold, and reads nothing.
class Sluggard {
 public:
  explicit Sluggard(uint16_t port) : peer(port) {
    CHECK(peer.Ask(SetCommand("k", std::string(1 << 20, 'v')), 5) == "+OK\r\n");
    std::string request;
    for (int i = 0; i < 64; ++i) request += "GET k\r\n";
    peer.Send(request);
  }

  // Sends until it is disconnected.
  void SendForEver() {
    const std::string more = SetCommand("k", std::string(1 << 20, 'w'));
    for (int i = 0; i < 100; ++i) peer.Send(more);
  }

  Peer peer;
};

TEST_CASE("short pipelines are answered in order although nobody reads at first", "[server]") {
  Fixture fixture;
  Peer peer(fixture.port());
  constexpr int kPipelines = 1000;  // Their replies need more space than the sockets have.
  constexpr int kCommands = 8;
  constexpr size_t kBytes = 4000;
  std::string expected;
  for (int i = 0; i < kPipelines; ++i) {
    std::string pipeline;
    for (int j = 0; j < kCommands; ++j) {
      const std::string word = fmt::format("{:0>{}}", i * kCommands + j, kBytes);
      pipeline += fmt::format("*2\r\n$4\r\nECHO\r\n${}\r\n{}\r\n", kBytes, word);
      expected += fmt::format("${}\r\n{}\r\n", kBytes, word);
    }
    peer.Send(pipeline);
    if (i % 100 == 0) SystemClock().SleepFor(absl::Milliseconds(2));  // Ends a batch.
  }
  const bool is_ended = GENERATE(false, true);
  if (is_ended) peer.FinishSending();
  CHECK((peer.Receive(expected.size()) == expected));
}

TEST_CASE("a client that reads nothing and sends on is disconnected", "[server]") {
  Fixture fixture({.query_bytes_max = 4 << 20});
  Sluggard slow(fixture.port());
  slow.SendForEver();
  fixture.AwaitLog(
      "it reads no replies, and its waiting commands are larger than the limit of the query "
      "buffer, 4194304 bytes");
  CHECK(slow.peer.Receive(64 << 20).size() < size_t{64} << 20);
  Peer other(fixture.port());
  CHECK(other.Ask("PING\r\n", 7) == "+PONG\r\n");
}

TEST_CASE("a reply may not be larger than the output buffer", "[server]") {
  Fixture fixture({.output_bytes_max = 16 << 20});
  Peer peer(fixture.port());
  CHECK(peer.Ask(SetCommand("k", std::string(1 << 20, 'v')), 5) == "+OK\r\n");
  std::string request = "MGET";
  for (int i = 0; i < 64; ++i) request += " k";
  peer.Send(request + "\r\n");
  fixture.AwaitLog("larger than the limit of the output buffer");
  CHECK(peer.Receive(64 << 20).size() < size_t{64} << 20);
}

TEST_CASE("when clients together need too much, the one that needs most has to go", "[server]") {
  Fixture fixture({.clients_bytes_max = 3 << 20});
  Peer modest(fixture.port());
  modest.Send("*2\r\n$4\r\nECHO\r\n$200000\r\n" + std::string(180'000, 'x'));
  Peer slow(fixture.port());
  CHECK(slow.Ask(SetCommand("k", std::string(1 << 20, 'v')), 5) == "+OK\r\n");
  std::string block = "MULTI\r\n";  // Its replies can't wait for their turns.
  for (int i = 0; i < 16; ++i) block += "GET k\r\n";
  slow.Send(block + "EXEC\r\n");
  fixture.AwaitLog("this client has the most");
  CHECK(slow.Receive(16 << 20).size() < size_t{16} << 20);
  modest.Send(std::string(20'000, 'x') + "\r\n");
  CHECK(modest.Receive(200'011).size() == 200'011);
}

TEST_CASE("commands wait for the next batch when the replies of one are large", "[server]") {
  Fixture fixture({.batch_reply_bytes_max = 3000});
  Peer peer(fixture.port());
  const std::string value(1000, 'v');
  CHECK(peer.Ask(SetCommand("k", value), 5) == "+OK\r\n");
  std::string request;
  std::string expected;
  for (int i = 1; i <= 300; ++i) {
    request += "GET k\r\nINCR n\r\nECHO \"a\\x41 \\\"\"\r\n";
    expected += fmt::format("${}\r\n{}\r\n:{}\r\n$4\r\naA \"\r\n", value.size(), value, i);
  }
  SECTION("the end of the stream") { peer.Send(request); }
  SECTION("garbage") {
    peer.Send(request + "GET \"k\r\nINCR n\r\n");
    expected += "-ERR Protocol error: unbalanced quotes in request\r\n";
  }
  SECTION("half a command") {
    peer.Send(request + "*2\r\n$4\r\nECHO\r\n$2\r\n");
    CHECK(peer.Receive(expected.size()) == expected);
    peer.Send("hi\r\n");
    expected = "$2\r\nhi\r\n";
  }
  peer.FinishSending();
  CHECK(peer.ReceiveToEnd() == expected);
  Peer other(fixture.port());
  CHECK(other.Ask("GET n\r\n", 9) == "$3\r\n300\r\n");
}

TEST_CASE("an unfinished command may not grow past the query buffer", "[server]") {
  Fixture fixture({.query_bytes_max = 100'000});
  Peer peer(fixture.port());
  peer.Send("*2\r\n$4\r\nECHO\r\n$1000000\r\n" + std::string(500'000, 'x'));
  CHECK(peer.ReceiveToEnd().empty());
  CHECK(fixture.log().find("query buffer") != std::string::npos);
}

TEST_CASE("the password is asked for before anything large is believed", "[server]") {
  Fixture fixture({}, "secret");
  Peer peer(fixture.port());
  CHECK(peer.Ask("GET k\r\n", 34) == "-NOAUTH Authentication required.\r\n");
  // Sent in one piece: the large command is accepted only because AUTH comes before it.
  const std::string large = SetCommand("k", std::string(20'000, 'x'));
  CHECK(peer.Ask("AUTH secret\r\n" + large, 10) == "+OK\r\n+OK\r\n");
  Peer stranger(fixture.port());
  stranger.Send(large);
  CHECK(stranger.ReceiveToEnd() == "-ERR Protocol error: unauthenticated bulk length\r\n");
}

TEST_CASE("a batch that another thread finishes is answered", "[server]") {
  Fixture fixture;
  fixture.backend.finishes_elsewhere = true;
  Peer a(fixture.port());
  Peer b(fixture.port());
  for (int i = 1; i <= 200; i += 2) {
    a.Send("INCR n\r\n");
    const std::string first = fmt::format(":{}\r\n", i);
    REQUIRE(a.Receive(first.size()) == first);
    const std::string second = fmt::format(":{}\r\n", i + 1);
    REQUIRE(b.Ask("INCR n\r\n", second.size()) == second);
  }
}

TEST_CASE("a client whose command takes long delays no other", "[server]") {
  Fixture fixture;
  if (!fixture.backend.overlaps) return;
  Peer slow(fixture.port());
  Peer subscriber(fixture.port());
  Peer killed(fixture.port());
  Peer other(fixture.port());
  REQUIRE(killed.Ask("CLIENT ID\r\n", 4) == ":3\r\n");
  slow.Send("SET stuck 1\r\nGET stuck\r\nPI");
  subscriber.Send("HELLO 3\r\nSUBSCRIBE c\r\n");
  while (other.Ask("PUBLISH c first\r\n", 4) != ":1\r\n") {
  }
  subscriber.Send("GET stuck\r\n");
  killed.Send("GET stuck\r\n");
  for (int i = 1; i <= 100; ++i) {
    const std::string reply = fmt::format(":{}\r\n", i);
    REQUIRE(other.Ask("INCR n\r\n", reply.size()) == reply);
  }
  CHECK(other.Ask("PUBLISH c second\r\n", 4) == ":1\r\n");
  CHECK(other.Ask("CLIENT KILL ID 3\r\n", 4) == ":1\r\n");
  fixture.backend.Release();
  slow.Send("NG\r\n");
  CHECK(slow.Receive(5 + 7 + 7) == "+OK\r\n$1\r\n1\r\n+PONG\r\n");
  killed.ReceiveToEnd();
  subscriber.Send("QUIT\r\n");
  const std::string received = subscriber.ReceiveToEnd();
  CHECK_THAT(received, Catch::Contains("first") && Catch::Contains("second") &&
                           Catch::Contains("$1\r\n1\r\n") && Catch::EndsWith("+OK\r\n"));
}

// Waits until so many clients wait for keys.
void AwaitBlocked(Peer& client, int count) {
  const std::string line = fmt::format("blocked_clients:{}\r\n", count);
  std::string info;
  while (info.find(line) == std::string::npos) {
    client.Send("INFO clients\r\nECHO end\r\n");
    for (info.clear(); !info.ends_with("$3\r\nend\r\n");) info += client.Receive(1);
  }
}

TEST_CASE("clients that wait for keys are served before others", "[server]") {
  Fixture fixture;
  if (fixture.backend.overlaps) return;
  Peer there(fixture.port());
  Peer back(fixture.port());
  Peer other(fixture.port());
  for (int i = 0; i < 100; ++i) {
    there.Send("BRPOPLPUSH a b 0\r\n");
    back.Send("BRPOPLPUSH b a 0\r\n");
    AwaitBlocked(other, 2);
    CHECK(other.Ask("RPUSH a x\r\n", 4) == ":1\r\n");
    CHECK(other.Ask("LRANGE a 0 -1\r\n", 11) == "*1\r\n$1\r\nx\r\n");
    CHECK(there.Receive(7) == "$1\r\nx\r\n");
    CHECK(back.Receive(7) == "$1\r\nx\r\n");
    CHECK(other.Ask("DEL a\r\n", 4) == ":1\r\n");
  }
}

TEST_CASE("a failed command says why in place of its reply", "[server]") {
  Fixture fixture;
  Peer peer(fixture.port());
  fixture.backend.fails = true;
  const std::string failure = "-OOM NoKV: the disk is full\r\n";
  CHECK(peer.Ask("SET k 1\r\nSET k 2\r\n", 2 * failure.size()) == failure + failure);
  fixture.backend.fails = false;
  CHECK(peer.Ask("PING\r\n", 7) == "+PONG\r\n");
}

TEST_CASE("a client that wants no replies gets none", "[server]") {
  Fixture fixture;
  fixture.backend.runs_twice = GENERATE(false, true);
  Peer peer(fixture.port());
  peer.Send(
      "SET n 1\r\nCLIENT REPLY SKIP\r\nGET n\r\nGET n\r\nCLIENT REPLY OFF\r\nGET n\r\nNOSUCH\r\n"
      "CLIENT REPLY ON\r\nGET n\r\n");
  peer.FinishSending();
  CHECK(peer.ReceiveToEnd() == "+OK\r\n$1\r\n1\r\n+OK\r\n$1\r\n1\r\n");
}

TEST_CASE("INFO counts each failure once, even if commands run again", "[server]") {
  Fixture fixture;
  fixture.backend.runs_twice = GENERATE(false, true);
  Peer peer(fixture.port());
  peer.Send("SET k x\r\nINCR k\r\nNOSUCH\r\nAUTH a b\r\nINFO commandstats errorstats\r\n");
  peer.FinishSending();
  peer.ReceiveToEnd();
  Peer other(fixture.port());
  other.Send("INFO commandstats errorstats\r\nQUIT\r\n");
  const std::string info = other.ReceiveToEnd();
  CHECK_THAT(info, Catch::Contains("cmdstat_incr:calls=1,") &&
                       Catch::Contains(",rejected_calls=0,failed_calls=1\r\n"));
  CHECK_THAT(info, Catch::Contains("errorstat_ERR:count=2\r\nerrorstat_WRONGPASS:count=1\r\n"));
}

TEST_CASE("a command that runs again does so for the session as it was", "[server]") {
  Fixture fixture({}, "secret");
  Peer peer(fixture.port());
  CHECK(peer.Ask("AUTH secret\r\n", 5) == "+OK\r\n");
  fixture.backend.runs_twice = true;
  const std::string replies =
      "+OK\r\n+OK\r\n$1\r\n1\r\n+OK\r\n$-1\r\n:0\r\n+RESET\r\n-NOAUTH Authentication required.\r\n";
  CHECK(
      peer.Ask("SELECT 1\r\nSET k 1\r\nGET k\r\nSELECT 2\r\nGET k\r\nDBSIZE\r\nRESET\r\nGET k\r\n",
               replies.size()) == replies);
}

TEST_CASE("a MULTI block has the same effect if its commands run again", "[server]") {
  Fixture fixture;
  fixture.backend.runs_twice = GENERATE(false, true);
  Peer peer(fixture.port());
  peer.Send(
      "SET n 1\r\nMULTI\r\nSET n 2\r\nSELECT 3\r\nSET n 3\r\nEXEC\r\nSELECT 0\r\nGET n\r\n"
      "MULTI\r\nSET n 4\r\n");
  const std::string replies =
      "+OK\r\n+OK\r\n+QUEUED\r\n+QUEUED\r\n+QUEUED\r\n*3\r\n+OK\r\n+OK\r\n+OK\r\n+OK\r\n$1\r\n2\r\n"
      "+OK\r\n+QUEUED\r\n";
  CHECK(peer.Receive(replies.size()) == replies);
  Peer other(fixture.port());
  CHECK(other.Ask("GET n\r\n", 7) == "$1\r\n2\r\n");
  CHECK(peer.Ask("EXEC\r\nGET n\r\n", 16) == "*1\r\n+OK\r\n$1\r\n4\r\n");
}

TEST_CASE("a connection is asked whether it lives as CONFIG says", "[server]") {
  const int listener = net::ListenOnFirst({"127.0.0.1", 0}, "--addr")->Release();
  const auto option = [listener](int name) {
    int value = 0;
    socklen_t size = sizeof(value);
    REQUIRE(getsockopt(listener, IPPROTO_TCP, name, &value, &size) == 0);
    return value;
  };
  net::KeepAlive(listener, 300);
  CHECK(option(TCP_KEEPIDLE) == 300);
  CHECK(option(TCP_KEEPINTVL) == 100);
  CHECK(option(TCP_KEEPCNT) == 3);
  close(listener);
}

TEST_CASE("a server that stops closes its connections", "[server]") {
  Fixture fixture;
  Peer peer(fixture.port());
  CHECK(peer.Ask("PING\r\n", 7) == "+PONG\r\n");
  fixture.Stop();
  fixture.server.reset();
  CHECK(peer.ReceiveToEnd().empty());
}

TEST_CASE("an address that can't be listened on is refused, with what to do", "[server]") {
  Fixture fixture;
  const absl::Status in_use = net::ListenOnFirst({"127.0.0.1", fixture.port()}, "--addr").status();
  CHECK(absl::IsAlreadyExists(in_use));
  CHECK_THAT(std::string(in_use.message()),
             Catch::StartsWith(
                 fmt::format("cannot listen on 127.0.0.1:{}: another program", fixture.port())) &&
                 Catch::Contains("stop it, or choose another --addr"));
  // An address from a range that is reserved for documentation (RFC 5737).
  const absl::Status not_ours = net::ListenOnFirst({"192.0.2.1", 0}, "--addr").status();
  CHECK(absl::IsUnavailable(not_ours));
  CHECK_THAT(std::string(not_ours.message()),
             Catch::StartsWith("cannot listen on 192.0.2.1:0: this machine has no such address") &&
                 Catch::Contains("choose an --addr"));
}

}  // namespace
}  // namespace nokv::server
