#include "gateway/clients/event_classes.h"
#include "gateway/command/test_client.h"

#include <catch2/catch.hpp>

namespace nokv::command {
namespace {

// Returns the messages that were sent since the last call, as lines of "channel payload".
std::string TakeMessages(Host& host) {
  std::string lines;
  for (const Message& message : host.messages.outbox.Take()) {
    lines += message.channel + " " + message.payload + "\n";
  }
  return lines;
}

TEST_CASE("a script publishes although another gateway can't be reached", "[command]") {
  Client client;
  client.host.peers.token = "token";
  client.host.peers.unreached = "b:2";
  CHECK(client({"PUBLISH", "c", "x"}).starts_with("-TRYAGAIN"));
  CHECK(client({"EVAL", "redis.call('SET', 'k', 1) return redis.call('PUBLISH', 'c', 'y')", "0"}) ==
        ":0\r\n");
  CHECK(TakeMessages(client.host) == "c y\n");
}

TEST_CASE("subscribers at other gateways count, but only own ones get the message here",
          "[command]") {
  Subscriptions subscriptions;
  CHECK(subscriptions.Add(1, Topic::kChannel, "c"));
  CHECK_FALSE(subscriptions.Add(1, Topic::kChannel, "c"));
  subscriptions.SetIsFollower(9, true);
  subscriptions.SetElsewhere(9, {.kind = Topic::kChannel, .text = "c"}, 3);
  subscriptions.SetElsewhere(9, {.kind = Topic::kPattern, .text = "[c]"}, 2);
  subscriptions.SetElsewhere(8, {.kind = Topic::kChannel, .text = "c"}, 1);
  CHECK(subscriptions.CountReceivers(Topic::kChannel, "c") == 6);
  subscriptions.SetIsFollower(8, true);
  CHECK(subscriptions.CountReceivers(Topic::kChannel, "c") == 7);
  CHECK(subscriptions.CountReceivers(Topic::kShardChannel, "c") == 0);
  CHECK(subscriptions.ReceiversOf(Topic::kChannel, "c").size() == 1);

  subscriptions.SetElsewhere(9, {.kind = Topic::kChannel, .text = "c"}, 1);
  CHECK(subscriptions.CountReceivers(Topic::kChannel, "c") == 5);
  subscriptions.RemoveGateway(9);
  CHECK(subscriptions.CountReceivers(Topic::kChannel, "c") == 2);
  subscriptions.SetElsewhere(9, {.kind = Topic::kChannel, .text = "c"}, 1);
  CHECK(subscriptions.CountReceivers(Topic::kChannel, "c") == 3);
  subscriptions.SetIsFollower(9, false);
  CHECK(subscriptions.CountReceivers(Topic::kChannel, "c") == 2);
  subscriptions.SetElsewhere(8, {.kind = Topic::kChannel, .text = "c"}, 0);
  subscriptions.RemoveClient(1);
  CHECK(subscriptions.empty());
}

TEST_CASE("only changes of own subscribers are noted", "[command]") {
  Subscriptions subscriptions;
  subscriptions.Add(1, Topic::kChannel, "before");
  subscriptions.set_notes_changes(true);
  subscriptions.Add(1, Topic::kPattern, "p");
  subscriptions.SetElsewhere(9, {.kind = Topic::kChannel, .text = "c"}, 3);
  subscriptions.RemoveClient(1);
  const std::vector<Subscriptions::Name> changes = subscriptions.TakeChanges();
  REQUIRE(changes.size() == 3);
  CHECK(changes[0].text == "p");
  CHECK(changes[1].text == "before");
  CHECK(subscriptions.OwnSubscribersOf(changes[1]) == 0);
  CHECK(subscriptions.TakeChanges().empty());
}

TEST_CASE("the messages of a run that doesn't count are dropped", "[command]") {
  Outbox outbox;
  const uint64_t first = outbox.BeginRun(0);
  outbox.Add(Topic::kChannel, "c", "1");
  outbox.BeginRun(0);
  outbox.Add(Topic::kChannel, "c", "2");
  outbox.BeginRun(first);
  outbox.Add(Topic::kChannel, "c", "3");
  outbox.AddFirst({.channel = "c", .payload = "0"});
  std::string payloads;
  for (const Message& message : outbox.Take()) payloads += message.payload;
  CHECK(payloads == "032");  // A command that runs again keeps its place.
  CHECK(outbox.empty());
  CHECK(outbox.size_bytes() == 0);
}

TEST_CASE("events are sent only while a setting and a subscriber want them", "[command]") {
  Client client;
  client({"SET", "k", "v"});
  CHECK(client.host.messages.outbox.empty());
  CHECK(client({"CONFIG", "SET", "notify-keyspace-events", "K$g"}) == kOk);
  client({"SET", "k", "v"});
  CHECK(client.host.messages.outbox.empty());
  client.host.messages.subscriptions.Add(9, Topic::kPattern, "*:k");
  client({"SET", "k", "v", "EX", "10"});
  client({"SET", "other", "v"});
  client({"HSET", "h", "f", "v"});
  client({"DEL", "k"});
  CHECK(TakeMessages(client.host) ==
        "__keyspace@0__:k set\n__keyspace@0__:k expire\n__keyspace@0__:k del\n");
  // Without K and E there are no channels.
  CHECK(client({"CONFIG", "SET", "notify-keyspace-events", "A"}) == kOk);
  CHECK(client.host.event_classes == 0);
}

TEST_CASE("a block that runs again subscribes once, with the same replies", "[command]") {
  Client client;
  client({"SUBSCRIBE", "a"});
  client.session.protocol = resp::Protocol::kResp3;
  client({"MULTI"});
  client({"SUBSCRIBE", "b", "c"});
  client({"UNSUBSCRIBE", "a"});
  const std::shared_ptr<Block> block = client.session.block;
  const std::string replies = client({"EXEC"});
  CHECK_THAT(replies, Catch::Contains(":2\r\n") && Catch::Contains(":3\r\n"));
  client.session.block = block;
  CHECK(client({"EXEC"}) == replies);
  UndoSubscriptions(client.host, client.session, *block);
  CHECK(client.host.messages.subscriptions.NamesOf(client.session.id, Topic::kChannel) ==
        std::vector<std::string>{"a"});
}

}  // namespace
}  // namespace nokv::command
