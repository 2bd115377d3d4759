#include "gateway/command/access/sessions.h"
#include "gateway/command/endpoints.h"
#include "gateway/command/test_client.h"

namespace nokv::command {
namespace discovery_test {

// This gateway is a:1. The master is b:2.
void AddSecondGateway(Client& client) {
  GatewayMembership& membership = client.host.membership;
  membership.SetOwn({.id = "A", .host = "a", .port = 1, .is_in_cluster_mode = true});
  membership.NoteList({2});
  membership.NoteCard(2,
                      {.id = "B", .host = "b", .port = 2, .term = 5, .is_in_cluster_mode = true});
  client.session.membership_version = membership.version();
}

TEST_CASE("SENTINEL names the master and the other gateways", "[command]") {
  Client client;
  AddSecondGateway(client);
  CHECK(client({"SENTINEL", "get-master-addr-by-name", "nokv"}) == "*2\r\n$1\r\nb\r\n$1\r\n2\r\n");
  CHECK(client({"SENTINEL", "get-master-addr-by-name", "other"}) == "*-1\r\n");
  CHECK(client({"SENTINEL", "MASTERS"}) == "*1\r\n" + client({"SENTINEL", "MASTER", "nokv"}));
  CHECK(
      client({"SENTINEL", "SENTINELS", "nokv"}).starts_with("*1\r\n*28\r\n$4\r\nname\r\n$1\r\nB"));
  CHECK(client({"SENTINEL", "REPLICAS", "nokv"}) == "*0\r\n");
  CHECK(client({"SENTINEL", "CKQUORUM", "nokv"}).starts_with("+OK 2 usable"));
  CHECK(client({"SENTINEL", "MYID"}) == "$1\r\nA\r\n");
  CHECK(client({"SENTINEL", "MASTER", "other"}) == "-ERR No such master with that name\r\n");
}

TEST_CASE("no command of the sentinel port uses keys", "[command]") {
  for (const Command* const command : AllCommands()) {
    if (!IsOfferedAtSentinel(*command)) continue;
    CHECK((command->flags & (kWrite | kReadOnly | kUsesKeys | kMayWrite)) == 0);
  }
}

TEST_CASE("the sentinel's password holds only at its port, whatever the users are", "[command]") {
  Client client;
  client.host.config.sentinel_password = "secret";
  client.session.endpoint = Endpoint::kSentinel;
  AuthAtConnect(client.host, client.session);
  CHECK(client({"AUTH", "default", "any"}).starts_with("-WRONGPASS"));
  CHECK(client({"PING"}).starts_with("-NOAUTH"));
  CHECK(client({"AUTH", "secret"}) == kOk);
  UseUsers(client.host, std::make_shared<users::UserSet>(users::UserSet::Closed()));
  CHECK(client({"PING"}) == "+PONG\r\n");
  CHECK(client({"AUTH", "secret"}) == kOk);
  client.session.endpoint = GENERATE(Endpoint::kData, Endpoint::kReplica);
  CHECK(client({"AUTH", "secret"}) != kOk);
}

TEST_CASE("SENTINEL FAILOVER takes the master's place, or gives it up", "[command]") {
  Client client;
  CHECK(client({"SENTINEL", "FAILOVER", "nokv"}).starts_with("-ERR unknown subcommand"));
  client.session.endpoint = Endpoint::kSentinel;
  CHECK(client({"SENTINEL", "FAILOVER", "nokv"}).starts_with("-NOGOODSLAVE"));
  AddSecondGateway(client);
  CHECK(client({"SENTINEL", "FAILOVER", "nokv"}) == kOk);
  CHECK(client.host.membership.master().id == "A");
  client.host.membership.NoteCard(2, {.id = "B", .host = "b", .port = 2});
  CHECK(client({"SENTINEL", "FAILOVER", "nokv"}) == kOk);
  CHECK(client.host.membership.master().id == "B");
}

TEST_CASE("a gateway without a known host names the one that the client has used", "[command]") {
  Client client;
  client.host.membership.SetOwn({.port = 1});
  if (GENERATE(false, true)) {
    client.host.membership.SetOwn({.host = "127.0.0.1", .port = 1, .has_any_host = true});
  }
  client.session.local_address = "[::1]:1";
  CHECK(client({"SENTINEL", "get-master-addr-by-name", "nokv"}) ==
        "*2\r\n$3\r\n::1\r\n$1\r\n1\r\n");
}

TEST_CASE("CLUSTER shows the slots only in cluster mode", "[command]") {
  Client client;
  CHECK(client({"CLUSTER", "SLOTS"}) == "-ERR This instance has cluster support disabled\r\n");
  AddSecondGateway(client);
  CHECK(client({"CLUSTER", "SLOTS"}) ==
        "*2\r\n*3\r\n:0\r\n:8191\r\n*4\r\n$1\r\na\r\n:1\r\n$1\r\nA\r\n*0\r\n"
        "*3\r\n:8192\r\n:16383\r\n*4\r\n$1\r\nb\r\n:2\r\n$1\r\nB\r\n*0\r\n");
  CHECK_THAT(client({"CLUSTER", "NODES"}),
             Catch::Contains("A a:1@1 myself,master - 0 0 5 connected 0-8191\n"
                             "B b:2@2 master - 0 0 5 connected 8192-16383\n"));
  CHECK(client({"CLUSTER", "KEYSLOT", "{foo}bar"}) == ":12182\r\n");
  CHECK(client({"READONLY"}) == kOk);
  CHECK_THAT(client({"INFO", "cluster"}), Catch::Contains("cluster_enabled:1"));
}

// Checks that SCAN, KEYS and DBSIZE agree, and returns whether they see the key `foo`.
bool SeesKeys(Client& client) {
  const bool sees = client({"DBSIZE"}) == ":1\r\n";
  const std::string keys = sees ? "*1\r\n$3\r\nfoo\r\n" : "*0\r\n";
  CHECK(client({"KEYS", "*"}) == keys);
  CHECK(client({"SCAN", "0"}) == "*2\r\n$1\r\n0\r\n" + keys);
  return sees;
}

TEST_CASE("only the gateway at the longest-known address lists and counts keys", "[command]") {
  Client client;
  AddSecondGateway(client);
  CHECK(client({"SET", "foo", "1"}) == kOk);  // It serves the slots of b:2 too.
  client.host.peers.seniority.Merge("0 b:2 a:1");
  CHECK_FALSE(SeesKeys(client));

  GatewayMembership& membership = client.host.membership;
  membership.NoteClosed(2);
  CHECK(SeesKeys(client));
  // A client that reads the slots now may never learn that b:2 is back.
  const std::string asked = GENERATE("MYID", "SLOTS", "NODES", "SHARDS");
  client({"CLUSTER", asked});
  AddSecondGateway(client);
  client.host.peers.seniority.Merge("0 b:2 a:1");
  CHECK(SeesKeys(client) == (asked != "MYID"));
  CHECK_THAT(client({"SCAN", "1"}), Catch::Contains("foo"));  // This scan has begun before.
}

TEST_CASE("scripts and blocks see all keys at each gateway", "[command]") {
  Client client;
  AddSecondGateway(client);
  CHECK(client({"SET", "foo", "1"}) == kOk);
  client.host.peers.seniority.Merge("0 b:2 a:1");
  if (GENERATE(false, true)) client.host.membership.Leave();
  CHECK(client({"EVAL", "return #redis.call('KEYS', '*')", "0"}) == ":1\r\n");
  CHECK(client({"EVAL", "return #redis.call('SCAN', 0)[2]", "0"}) == ":1\r\n");
  client({"MULTI"});
  client({"DBSIZE"});
  CHECK(client({"EXEC"}) == "*1\r\n:1\r\n");
}

TEST_CASE("the owner of a slot serves the patterns with its hash tag", "[command]") {
  Client client;
  AddSecondGateway(client);
  CHECK(client({"MSET", "{bar}1", "1", "{foo}1", "1"}) == kOk);  // Only bar belongs to a:1.
  const bool is_senior = GENERATE(false, true);
  client.host.peers.seniority.Merge(is_senior ? "0 a:1 b:2" : "0 b:2 a:1");
  CHECK(client({"KEYS", "{bar}*"}) == "*1\r\n$6\r\n{bar}1\r\n");
  CHECK(client({"KEYS", "{foo}*"}) == "*0\r\n");
  CHECK(client({"KEYS", "{*}1"}).starts_with(is_senior ? "*2" : "*0"));
  CHECK(client({"SCAN", "0", "MATCH", "{bar}*"}).ends_with("{bar}1\r\n"));
  CHECK(client({"SCAN", "0", "MATCH", "{foo}*"}).ends_with("{foo}1\r\n") == is_senior);
}

TEST_CASE("gateways agree on the order of their addresses, whoever tells whom", "[command]") {
  Seniority first;
  Seniority second;
  first.NoteServing({"c:3", "b:2"});
  second.Merge(first.Encode());
  first.NoteServing({"a:1", "b:2", "c:3"});
  CHECK(first.FindSenior({"a:1", "b:2"}) == 1);
  second.NoteShown({"b:2"});
  second.Merge(first.Encode());
  first.Merge(second.Encode());
  for (const std::string_view text : {"", "9", "x a:1"}) first.Merge(text);
  CHECK(first.Encode() == "1 b:2");
  CHECK(second.Encode() == "1 b:2");
}

TEST_CASE("an older connection gets MOVED for one slot of a new gateway", "[command]") {
  Client client;
  AddSecondGateway(client);
  client.session.membership_version = 0;
  CHECK(client({"SET", "foo", "3"}) == "-MOVED 12182 b:2\r\n");
  CHECK(client({"SET", "foo", "4"}) == "-MOVED 12182 b:2\r\n");
  CHECK(client({"GET", "a"}) == kNil);  // Another slot of b:2.
}

TEST_CASE("a gateway that leaves redirects commands with keys, and doesn't run them", "[command]") {
  Client client;
  AddSecondGateway(client);
  client.host.membership.Leave();
  CHECK(client({"SET", "bar", "1"}) == "-MOVED 5061 b:2\r\n");
  CHECK(client({"PING"}) == "+PONG\r\n");
  CHECK(client({"DBSIZE"}).starts_with("-TRYAGAIN"));
  CHECK(client({"KEYS", "*"}).starts_with("-TRYAGAIN"));
  CHECK(client({"SCAN", "0"}).starts_with("-TRYAGAIN"));
  client.host.membership.NoteClosed(2);
  CHECK(client({"GET", "bar"}) == kNil);
}

TEST_CASE("in cluster mode, each gateway can get the same change of functions", "[command]") {
  Client client;
  AddSecondGateway(client);
  const std::string source = "#!lua name=l\nredis.register_function('f', function() end)";
  CHECK(client({"FUNCTION", "LOAD", source}) == "$1\r\nl\r\n");
  CHECK(client({"FUNCTION", "LOAD", source}) == "$1\r\nl\r\n");
  CHECK(client({"FUNCTION", "LOAD", source + " "}) == "-ERR Library 'l' already exists\r\n");
  CHECK(client({"FUNCTION", "DELETE", "l"}) == kOk);
  CHECK(client({"FUNCTION", "DELETE", "l"}) == kOk);
}

}  // namespace discovery_test
}  // namespace nokv::command
