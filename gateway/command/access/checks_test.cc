#include "gateway/command/access/checks.h"

#include "gateway/command/access/command_catalog.h"
#include "gateway/command/access/sessions.h"
#include "gateway/command/key_specs.h"
#include "gateway/command/test_client.h"
#include "gateway/text/words.h"

#include <algorithm>
#include <array>
#include <memory>
#include <utility>

namespace nokv::command {
namespace {

// A client with the certificate of the user "u".
class ClientOfUser : public Client {
 public:
  explicit ClientOfUser(users::User user) {
    Change(std::move(user));
    session.certificate_name = "u";
    AuthAtConnect(host, session);
  }

  void Change(users::User user) {
    user.name = "u";
    absl::StatusOr<users::UserSet> changed = host.access.user_set->With({.users = {user}}, 1);
    REQUIRE(changed.ok());
    UseUsers(host, std::make_shared<users::UserSet>(*std::move(changed)));
  }

  std::string Ask(std::string_view line) { return Run(SplitWords(line)); }

  bool IsRefused(std::string_view line) { return Ask(line).starts_with("-NOPERM"); }
};

TEST_CASE("the check knows the keys of each command that has some", "[command][acl]") {
  for (const Command* const command : AllCommands()) {
    CAPTURE(std::string(command->name));
    const bool has_keys = command->first_key != 0 || (command->flags & kMovableKeys) != 0;
    if (has_keys) CHECK_FALSE(KeySpecsOf(command->name).empty());
    CHECK(CommandCatalog().Find(command->name) == PlaceOf(*command));
  }
}

TEST_CASE("--requirepass lets nobody in while PD refuses to tell the users", "[command][acl]") {
  Client client;
  client.host.config.password = "secret";
  REQUIRE(client.Run(SplitWords("auth secret")) == "+OK\r\n");
  UseUsers(client.host, std::make_shared<users::UserSet>(users::UserSet::Closed()));
  CHECK(client.session.closes_after_reply);

  client.session.closes_after_reply = false;
  AuthAtConnect(client.host, client.session);
  CHECK(client.Run(SplitWords("auth secret")).starts_with("-TRYAGAIN"));
  CHECK(client.Run(SplitWords("get k")).starts_with("-NOAUTH"));
  UseUsers(client.host, std::make_shared<users::UserSet>());
  CHECK(client.Run(SplitWords("auth secret")) == "+OK\r\n");
}

TEST_CASE("a user with some databases reaches no other one", "[command][acl]") {
  ClientOfUser client({.redis_rules = "~* &* db=1,2 +@all"});
  for (const char* line : {"get a", "keys *", "eval return 0", "watch a", "move a 1", "select 3"}) {
    CHECK(client.IsRefused(line));
  }
  for (const char* line : {"ping", "multi", "select 1", "set a 1"}) CHECK(!client.IsRefused(line));
  CHECK(client.Ask("exec") == "*2\r\n+OK\r\n+OK\r\n");
  for (const char* line : {"move a 0", "copy a b db 2 db 0", "swapdb 1 0", "flushall", "sync"}) {
    CHECK(client.IsRefused(line));
  }
  CHECK_THAT(client.Ask("eval redis.call('select',0) 0"), Catch::Contains("access the database"));
  CHECK(client.Ask("move a 2") == ":1\r\n");
}

TEST_CASE("a key can't hide behind a word that looks like a keyword", "[command][acl]") {
  ClientOfUser client({.redis_rules = "~[^x]* +@all"});
  CHECK(client.IsRefused("sort a store by store x"));
  CHECK(client.IsRefused("georadius a 0 0 1 m store b store x"));
  CHECK(client.IsRefused("georadiusbymember a b 1 m storedist b count 1 storedist x"));
  CHECK(client.IsRefused("xreadgroup count 1 noack group streams c streams x >"));
  CHECK(client.IsRefused("migrate h 1  0 0 auth keys keys x"));
  CHECK_FALSE(client.IsRefused("sort a limit 0 1 store b"));
}

TEST_CASE("no choice of words lets a user without keys use one", "[command][acl]") {
  constexpr std::array<std::string_view, 10> kWords = {"0", "1",    "2",     "3",       "-1",
                                                       "k", "left", "limit", "streams", "min"};
  ClientOfUser client({.redis_rules = "+@all"});
  Random random(1);
  for (const Command* const command : AllCommands()) {
    const bool has_keys = command->first_key != 0 || (command->flags & kMovableKeys) != 0;
    if (!has_keys || command->group == Group::kScripting) continue;
    for (int i = 0; i < 200; ++i) {
      std::string line(command->name);
      std::replace(line.begin(), line.end(), '|', ' ');
      for (uint64_t more = random.Next() % 8; more > 0; --more) {
        acl::AppendWord(kWords[random.Next() % kWords.size()], line);
      }
      CAPTURE(line);
      REQUIRE(client.Ask(line).starts_with('-'));
    }
  }
}

TEST_CASE("grants allow only their prefixes, and nested ones add up", "[command][acl]") {
  ClientOfUser client({.grants = {{"a*", true, false}, {"a* b", false, true}, {"_", true, true}}});
  CHECK_FALSE(client.IsRefused("get a*1"));
  CHECK(client.IsRefused("get ab"));
  CHECK(client.IsRefused("set a*1 v"));
  CHECK(client.IsRefused("xreadgroup group g c streams a*1 >"));
  CHECK(client({"incr", "a* b1"}) == ":1\r\n");
  CHECK(client.IsRefused("publish a*1 v"));
  CHECK(client.IsRefused("subscribe __keyevent@0__:set"));
  CHECK_THAT(client.Ask("sort a*1 get *"), Catch::Contains("denied"));
}

TEST_CASE("a writer of all keys can't send clients to another master", "[command][acl]") {
  ClientOfUser client({.grants = {{"", true, true}}});
  CHECK(client.IsRefused("publish +switch-master v"));
  CHECK_FALSE(client.IsRefused("publish news v"));
}

TEST_CASE("EXEC checks the queued commands again", "[command][acl]") {
  ClientOfUser client({.redis_rules = "~* +@all"});
  client.Ask("multi");
  client.Ask("set a 1");
  client.Ask("set b 1");
  client.Change({.redis_rules = "~b +@all"});
  CHECK_THAT(client.Ask("exec"),
             Catch::StartsWith("*2\r\n-NOPERM") && Catch::EndsWith("keys\r\n+OK\r\n"));
}

TEST_CASE("a subscriber that may only publish any more is disconnected", "[command][acl]") {
  ClientOfUser client({.grants = {{"a", true, true}}});
  client.Ask("subscribe a1");
  client.Change({.grants = {{"a", true, false}}});
  CHECK(client.host.clients.killed.empty());
  client.Change({.grants = {{"a", false, true}}});
  CHECK(client.host.clients.killed.size() == 1);
}

TEST_CASE("a grant allows the patterns within its prefix, and those of Sentinel",
          "[command][acl]") {
  ClientOfUser client({.grants = {{"a*", true, false}}, .redis_rules = "&b* +psubscribe"});
  for (const char* line : {"psubscribe a*", "psubscribe a*b", "psubscribe a\\", "psubscribe bc*"}) {
    CAPTURE(line);
    CHECK(client.IsRefused(line));
  }
  CHECK_FALSE(client.IsRefused("psubscribe a\\*b? a\\* switch-master [-+]sdown +slave"));
  client.Change({.grants = {{"a", true, false}, {"a*", true, false}}});
  CHECK(client.host.clients.killed.empty());
}

TEST_CASE("a grant shows only the user's own clients", "[command][acl]") {
  ClientOfUser client({.grants = {{"a", true, true}}});
  Session other;
  other.id = client.session.id + 1;
  client.host.clients.sessions[other.id] = &other;
  CHECK_THAT(client.Ask("client list"),
             Catch::Contains("user=u") && !Catch::Contains("user=default"));
  client.Change({.grants = {{"a", true, true}}, .redis_rules = "+client|list"});
  CHECK_THAT(client.Ask("client list"), Catch::Contains("user=default"));
}

TEST_CASE("a revoked user no longer learns which keys change", "[command][acl]") {
  ClientOfUser client({.grants = {{"a", true, false}}});
  CHECK(client.Ask("client tracking on bcast") == "+OK\r\n");
  client.Change({.grants = {{"b", true, false}}});
  CHECK(client.host.clients.killed.empty());
  client.Change({});
  CHECK(client.host.clients.killed.size() == 1);
}

TEST_CASE("a client that came before the users is not let in by that", "[command][acl]") {
  Client client;
  client.host.access.user_set = nullptr;
  AuthAtConnect(client.host, client.session);
  CHECK(client({"ping"}) == "+PONG\r\n");
  CHECK_THAT(client({"get", "a"}), Catch::StartsWith("-TRYAGAIN"));
  CHECK_THAT(client({"acl", "list"}), Catch::StartsWith("-TRYAGAIN"));
  const absl::StatusOr<users::UserSet> stored =
      users::UserSet().With({.users = {{.name = "default", .redis_rules = "~* +@all"}}}, 1);
  REQUIRE(stored.ok());
  UseUsers(client.host, std::make_shared<users::UserSet>(*stored));
  CHECK_THAT(client({"get", "a"}), Catch::StartsWith("-NOAUTH"));
}

TEST_CASE("the error for a misspelt command shows no password", "[command][acl]") {
  Client client;
  for (const char* line : {"atuh secret", "authh u secret", "helo 3 auth u secret",
                           "acll setuser u >secret", "confg set requirepass secret"}) {
    CHECK_THAT(client.Run(SplitWords(line)),
               Catch::Contains("unknown command") && !Catch::Contains("secret"));
  }
}

}  // namespace
}  // namespace nokv::command
