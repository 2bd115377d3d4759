#include "gateway/server/test_server.h"

#include <catch2/catch.hpp>

#include <string>
#include <string_view>

namespace nokv::server {
namespace {

void ExpectReplies(Peer& peer, std::string_view commands, std::string_view replies) {
  CHECK(peer.Ask(commands, replies.size()) == replies);
}

TEST_CASE("a pipeline stays in order behind changes of users and sign-ins", "[server][acl]") {
  Fixture fixture;
  fixture.backend.runs_twice = true;
  Peer peer(fixture.port());
  peer.Send(
      "SET b 1\r\nACL SETUSER u on >secret ~a +@all\r\nACL SETUSER v\r\nAUTH u secret\r\n"
      "ACL WHOAMI\r\nACL DELUSER u v\r\nPING\r\n");
  peer.FinishSending();
  CHECK(peer.ReceiveToEnd() == "+OK\r\n+OK\r\n+OK\r\n+OK\r\n$1\r\nu\r\n:2\r\n");
  CHECK_THAT(fixture.log(),
             Catch::Contains("ACL SETUSER \"u\" \"on\" >(redacted)") && !Catch::Contains("secret"));
}

TEST_CASE("a waiting client is checked again when it wakes", "[server][acl]") {
  Fixture fixture;
  Peer admin(fixture.port());
  Peer waiter(fixture.port());
  ExpectReplies(admin, "ACL SETUSER u on nopass ~* +@all\r\n", "+OK\r\n");
  ExpectReplies(waiter, "AUTH u any\r\nBLPOP list 0\r\n", "+OK\r\n");
  ExpectReplies(admin, "ACL SETUSER u resetkeys\r\nRPUSH list x\r\n", "+OK\r\n:1\r\n");
  CHECK(waiter.Receive(7) == "-NOPERM");
  ExpectReplies(admin, "LLEN list\r\n", ":1\r\n");
}

TEST_CASE("AUTH in a block waits for its hash when it is queued", "[server][acl]") {
  Fixture fixture;
  Peer peer(fixture.port());
  ExpectReplies(peer,
                "ACL SETUSER u on >secret +@all\r\nMULTI\r\nAUTH u secret\r\nGET a\r\nEXEC\r\n",
                "+OK\r\n+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n+OK\r\n-NOPERM");
}

TEST_CASE("the gateway's own password holds beside the stored ones", "[server][acl]") {
  Fixture fixture({}, "own");
  Peer first(fixture.port());
  ExpectReplies(first, "AUTH own\r\nACL SETUSER default >stored\r\nAUTH stored\r\nAUTH own\r\n",
                "+OK\r\n+OK\r\n+OK\r\n+OK\r\n");
  ExpectReplies(first, "ACL SETUSER default nopass\r\nRESET\r\nPING\r\n",
                "+OK\r\n+RESET\r\n-NOAUTH");
}

TEST_CASE("a user can't undo its removal with a change that was waiting", "[server][acl]") {
  Fixture fixture;
  Peer admin(fixture.port());
  Peer user(fixture.port());
  ExpectReplies(admin, "ACL SETUSER u on nopass +@all\r\n", "+OK\r\n");
  ExpectReplies(user, "AUTH u any\r\n", "+OK\r\n");
  // The hashes keep the thread busy while the second change arrives.
  ExpectReplies(admin, "PING\r\nACL SETUSER u >1 >2 >3 -@all\r\n", "+PONG\r\n");
  CHECK(user.Ask("ACL SETUSER u +@all\r\n", 7) == "-NOPERM");
}

TEST_CASE("a long list of users keeps its place in a pipeline", "[server][acl]") {
  Fixture fixture;
  Peer peer(fixture.port());
  std::string list = "*201\r\n$34\r\nuser default on nopass ~* &* +@all\r\n";
  for (int i = 100; i < 300; ++i) {
    ExpectReplies(peer, fmt::format("ACL SETUSER u{}\r\n", i), "+OK\r\n");
    list += fmt::format("$33\r\nuser u{} off resetchannels -@all\r\n", i);
  }
  ExpectReplies(peer, "ACL LIST\r\nMULTI\r\nACL LIST\r\nEXEC\r\n",
                list + "+OK\r\n+QUEUED\r\n*1\r\n" + list);
}

TEST_CASE("a command that is repeated all the time is logged once", "[server][acl]") {
  Fixture fixture;
  Peer peer(fixture.port());
  ExpectReplies(peer, "FLUSHALL\r\nFLUSHALL\r\n", "+OK\r\n+OK\r\n");
  const std::string log = fixture.log();
  CHECK_THAT(log, Catch::Contains("user \"default\" from 127.0.0.1:"));
  CHECK(log.find("FLUSHALL") == log.rfind("FLUSHALL"));
}

}  // namespace
}  // namespace nokv::server
