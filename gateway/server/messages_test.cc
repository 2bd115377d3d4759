// Tests the limits for subscribers, and the messages between gateways.
#include "gateway/server/test_server.h"

namespace nokv::server {
namespace {

std::string Array(const std::vector<std::string>& words) {
  std::string out;
  resp::Writer writer(&out, resp::Protocol::kResp2);
  writer.Array(words.size());
  for (const std::string& word : words) writer.Bulk(word);
  return out;
}

std::string Subscribed(const std::string& word, const std::string& name, int count) {
  return fmt::format("*3\r\n${}\r\n{}\r\n${}\r\n{}\r\n:{}\r\n", word.size(), word, name.size(),
                     name, count);
}

std::string ReceiveLine(Peer& client) {
  std::string line;
  while (!line.ends_with('\n')) {
    const std::string byte = client.Receive(1);
    REQUIRE_FALSE(byte.empty());
    line += byte;
  }
  return line;
}

// Publishes until the reply begins with `start`.
void PublishUntil(Peer& client, std::string_view start) {
  for (int i = 0; i < 2000; ++i) {
    client.Send("PUBLISH c x\r\n");
    if (ReceiveLine(client).starts_with(start)) return;
    SystemClock().SleepFor(absl::Milliseconds(10));
  }
  FAIL("no reply to PUBLISH begins with " << start);
}

// Repeats the command until the reply is as expected.
void AskUntil(Peer& client, const std::string& command, const std::string& reply) {
  for (int i = 0; i < 10'000; ++i) {
    if (client.Ask(command, reply.size()) == reply) return;
    SystemClock().SleepFor(absl::Milliseconds(1));
  }
  FAIL("no such reply to " << command << ": " << reply);
}

// Two gateways of one cluster, which follow each other.
struct Pair {
  Pair() {
    first.host.peers.gateway_id = 1;
    second.host.peers.gateway_id = 2;
    first.server->SetPeers(
        {{.id = 2, .address = {"127.0.0.1", second.port()}, .token = kPeerToken}});
    second.server->SetPeers(
        {{.id = 1, .address = {"127.0.0.1", first.port()}, .token = kPeerToken}});
  }

  Fixture first;
  Fixture second;
};

TEST_CASE("a subscriber with too many unread messages is disconnected", "[server]") {
  const bool is_slow = GENERATE(false, true);
  ServerOptions options{.subscriber_bytes_max = 16 << 20, .subscriber_bytes_soft = 8 << 20};
  if (is_slow) {
    options.subscriber_bytes_max = size_t{1} << 30;
    options.subscriber_bytes_soft = 1 << 20;
    options.subscriber_soft_ms = 50;
  }
  Fixture fixture(options);
  Peer slow(fixture.port());
  const std::string confirmed = Subscribed("subscribe", "c", 1);
  CHECK(slow.Ask("SUBSCRIBE c\r\n", confirmed.size()) == confirmed);
  Peer sender(fixture.port());
  for (int i = 0; i < 40; ++i) {
    sender.Send(Array({"PUBLISH", "c", std::string(1 << 20, 'x')}));
    sender.Receive(4);
  }
  fixture.AwaitLog(is_slow ? "it has had more than 1048576 bytes of unread messages"
                           : "it doesn't read its messages, and 16777216 bytes are the limit");
  CHECK(sender.Ask("PUBLISH c x\r\n", 4) == ":0\r\n");
}

TEST_CASE("messages reach the subscribers at another gateway, and they are counted", "[server]") {
  Pair pair;
  Peer subscriber(pair.second.port());
  std::string reply = Subscribed("subscribe", "c", 1);
  CHECK(subscriber.Ask("SUBSCRIBE c\r\n", reply.size()) == reply);
  reply = Subscribed("psubscribe", "c*", 2);
  CHECK(subscriber.Ask("PSUBSCRIBE c*\r\n", reply.size()) == reply);

  Peer sender(pair.first.port());
  AskUntil(sender, "PUBSUB NUMSUB c\r\n", "*2\r\n$1\r\nc\r\n:1\r\n");
  CHECK(sender.Ask("PUBSUB NUMPAT\r\n", 4) == ":1\r\n");
  CHECK(sender.Ask("PUBLISH c hello\r\n", 4) == ":2\r\n");
  reply = Array({"message", "c", "hello"}) + Array({"pmessage", "c*", "c", "hello"});
  CHECK(subscriber.Receive(reply.size()) == reply);

  // Now that the gateways are connected, a subscription counts when its reply is there.
  for (int i = 100; i < 200; ++i) {
    const std::string name = std::to_string(i);
    Peer other(pair.second.port());
    reply = Subscribed("subscribe", name, 1);
    CHECK(other.Ask("SUBSCRIBE " + name + "\r\n", reply.size()) == reply);
    CHECK(sender.Ask("PUBLISH " + name + " x\r\n", 4) == ":1\r\n");
    reply = Array({"message", name, "x"});
    CHECK(other.Receive(reply.size()) == reply);
    reply = Subscribed("unsubscribe", name, 0);
    CHECK(other.Ask("UNSUBSCRIBE " + name + "\r\n", reply.size()) == reply);
    CHECK(sender.Ask("PUBLISH " + name + " x\r\n", 4) == ":0\r\n");
  }
}

TEST_CASE("PUBLISH fails while a live gateway doesn't get the messages", "[server]") {
  Fixture first;
  Fixture second;
  first.host.peers.gateway_id = 1;
  second.host.peers.gateway_id = 2;
  Peer subscriber(second.port());
  std::string reply = Subscribed("subscribe", "c", 1);
  CHECK(subscriber.Ask("SUBSCRIBE c\r\n", reply.size()) == reply);
  Peer witness(first.port());
  CHECK(witness.Ask("SUBSCRIBE w\r\n", reply.size()) == Subscribed("subscribe", "w", 1));

  // Only one direction is connected: the first gateway gets the messages of the second.
  first.server->SetPeers({{.id = 2, .address = {"127.0.0.1", second.port()}, .token = kPeerToken}});
  while (Peer(second.port()).Ask("CLIENT LIST TYPE replica\r\n", 2) == "$0") {
    SystemClock().SleepFor(absl::Milliseconds(1));
  }
  CHECK(Peer(second.port()).Ask("PUBLISH w x\r\n", 4) == ":0\r\n");
  reply = Array({"message", "w", "x"});
  CHECK(witness.Receive(reply.size()) == reply);  // So the number of subscribers has arrived too.
  Peer sender(first.port());
  AskUntil(sender, "PUBSUB NUMSUB c\r\n", "*2\r\n$1\r\nc\r\n:0\r\n");
  PublishUntil(sender, "-TRYAGAIN NoKV: not published: the gateway at 127.0.0.1:");

  second.server->SetPeers({{.id = 1, .address = {"127.0.0.1", first.port()}, .token = kPeerToken}});
  PublishUntil(sender, ":1");
  reply = Array({"message", "c", "x"});
  CHECK(subscriber.Receive(reply.size()) == reply);
}

TEST_CASE("the subscribers of a gateway that is gone don't count", "[server]") {
  Pair pair;
  Peer subscriber(pair.second.port());
  const std::string reply = Subscribed("subscribe", "c", 1);
  CHECK(subscriber.Ask("SUBSCRIBE c\r\n", reply.size()) == reply);
  Peer sender(pair.first.port());
  AskUntil(sender, "PUBLISH c x\r\n", ":1\r\n");
  pair.second.Stop();
  pair.second.server.reset();
  AskUntil(sender, "PUBLISH c x\r\n", ":0\r\n");
  pair.first.AwaitLog("no connection to the gateway at 127.0.0.1:");
}

TEST_CASE("a gateway whose address refuses is dead, unless it renews its record", "[server]") {
  Fixture fixture;
  fixture.host.peers.gateway_id = 1;
  PeerGateway other{.id = 2, .address = {"127.0.0.1", fixture.port()}, .token = "another one"};
  fixture.host.peers.is_joining = true;
  fixture.server->SetPeers({other});
  Peer sender(fixture.port());
  CHECK(sender.Ask("PUBLISH c x\r\n", 4) == ":0\r\n");
  other.renewals = 2;
  fixture.server->SetPeers({other});
  PublishUntil(sender, "-TRYAGAIN");
  fixture.server->SetPeers({});
  PublishUntil(sender, ":0");
}

TEST_CASE("a subscriber that has missed a message is disconnected", "[server]") {
  Pair pair;
  Peer subscriber(pair.second.port());
  const std::string reply = Subscribed("subscribe", "c", 1);
  CHECK(subscriber.Ask("SUBSCRIBE c\r\n", reply.size()) == reply);
  Peer sender(pair.first.port());
  AskUntil(sender, "PUBSUB NUMSUB c\r\n", "*2\r\n$1\r\nc\r\n:1\r\n");
  // A block can't fail after its commit.
  sender.Send("MULTI\r\nCLIENT KILL TYPE replica\r\nPUBLISH c x\r\nEXEC\r\n");
  pair.second.AwaitLog("it has missed messages");
  CHECK(subscriber.Receive(1).empty());
}

TEST_CASE("a request is confirmed when each live gateway has answered it", "[server]") {
  using Outcome = Receipts::Outcome;
  constexpr Receipts::Follower kFollower{.gateway = 2, .client = 7};
  constexpr uint64_t kLateMs = command::kPeersWaitMs;
  Receipts receipts;
  receipts.SetAlive(2, true, 0);
  receipts.AddFollower(kFollower);
  CHECK(receipts.OutcomeOf(receipts.NewRequest(0), 0) == Outcome::kConfirmed);  // It may be old.
  receipts.Confirm(kFollower, 2);
  const Receipts::Request request = receipts.NewRequest(0);
  CHECK(receipts.OutcomeOf(request, kLateMs - 1) == Outcome::kPending);
  SECTION("it answers") {
    receipts.Confirm(kFollower, 1);
    CHECK(receipts.OutcomeOf(request, 1) == Outcome::kConfirmed);
  }
  SECTION("it is late, and delays nobody until it answers again") {
    CHECK(receipts.OutcomeOf(request, kLateMs) == Outcome::kInDoubt);
    CHECK(receipts.OutcomeOf(receipts.NewRequest(kLateMs), kLateMs) == Outcome::kInDoubt);
    receipts.Confirm(kFollower, 2);
    CHECK(receipts.OutcomeOf(receipts.NewRequest(kLateMs), kLateMs) == Outcome::kPending);
  }
  SECTION("a slow batch stops waiting before its client repeats it, but the next one waits") {
    Receipts::Request slow = receipts.NewRequest(2400);
    slow.began_ms = 0;
    CHECK(receipts.OutcomeOf(slow, 2799) == Outcome::kPending);
    CHECK(receipts.OutcomeOf(slow, 2800) == Outcome::kInDoubt);
    CHECK(receipts.OutcomeOf(receipts.NewRequest(2800), 2800) == Outcome::kPending);
    slow.sent_ms = 5000;
    CHECK(receipts.OutcomeOf(slow, 5000) == Outcome::kPending);
  }
  SECTION("it connects again") {
    receipts.AddFollower({.gateway = 2, .client = 8});
    receipts.RemoveFollower(kFollower, 1);
    CHECK(receipts.AllFollow());
    CHECK(receipts.OutcomeOf(request, 1) == Outcome::kInDoubt);
  }
  SECTION("it dies") {
    receipts.RemoveFollower(kFollower, 0);
    CHECK(receipts.FindUnreached(kLateMs).has_value());
    receipts.SetAlive(2, false, 1);
    CHECK(receipts.OutcomeOf(request, 1) == Outcome::kConfirmed);
    CHECK_FALSE(receipts.FindUnreached(kLateMs).has_value());
  }
}

TEST_CASE("a gateway wants the keyspace events that its setting names from all others",
          "[server]") {
  Pair pair;
  Peer subscriber(pair.second.port());
  CHECK(subscriber.Ask("CONFIG SET notify-keyspace-events KE$\r\n", 5) == "+OK\r\n");
  std::string reply = Subscribed("psubscribe", "*", 1);
  CHECK(subscriber.Ask("PSUBSCRIBE *\r\n", reply.size()) == reply);
  Peer sender(pair.first.port());
  AskUntil(sender, "PUBSUB NUMPAT\r\n", ":1\r\n");
  CHECK(sender.Ask("SET k v\r\n", 5) == "+OK\r\n");
  reply = Array({"pmessage", "*", "__keyspace@0__:k", "set"}) +
          Array({"pmessage", "*", "__keyevent@0__:set", "k"});
  CHECK(subscriber.Receive(reply.size()) == reply);
}

TEST_CASE("a stranger can't follow a gateway", "[server]") {
  Fixture fixture;
  Peer stranger(fixture.port());
  const std::string refusal = "-ERR NoKV: this is not a gateway of your cluster\r\n";
  CHECK(stranger.Ask("NOKV.FOLLOW \"\" 1\r\n", refusal.size()) == refusal);
  CHECK(stranger.Ask("NOKV.FOLLOW x 1\r\n", refusal.size()) == refusal);
}

}  // namespace
}  // namespace nokv::server
