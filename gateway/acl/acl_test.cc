#include "gateway/acl/acl_file.h"
#include "gateway/acl/denial_log.h"
#include "gateway/acl/permissions.h"
#include "gateway/acl/user_edit.h"
#include "gateway/text/words.h"

#include <catch2/catch.hpp>

#include <string>
#include <vector>

namespace nokv::acl {
namespace {

const Catalog& SmallCatalog() {
  static const Catalog catalog(
      std::vector<CatalogEntry>{{.name = "auth", .categories = {"fast"}, .is_always_allowed = true},
                                {.name = "config", .categories = {"slow"}},
                                {.name = "config|get", .categories = {"admin", "slow"}},
                                {.name = "config|set", .categories = {"admin", "slow"}},
                                {.name = "del", .categories = {"write", "slow"}},
                                {.name = "get", .categories = {"read", "string", "fast"}},
                                {.name = "getdel",
                                 .categories = {"write"},
                                 .is_in_redis = false,
                                 .equivalents = {"del", "get"}},
                                {.name = "select", .categories = {"fast"}},
                                {.name = "set", .categories = {"write", "string", "slow"}},
                                {.name = "strlen", .categories = {"read", "string", "fast"}}});
  return catalog;
}

absl::StatusOr<users::User> Edited(const users::User& user, std::string_view rules) {
  const std::vector<std::string_view> words = command::SplitWords(rules);
  return EditUser(SmallCatalog(), user, std::vector<std::string>(words.begin(), words.end()),
                  [](const users::Passwords&, const users::PasswordDigest& digest) {
                    users::PasswordHash hash = digest.bytes;
                    hash[0] ^= 1U;
                    return hash;
                  });
}

users::User UserWith(std::string_view rules) {
  const absl::StatusOr<users::User> user = Edited({.name = "u"}, rules);
  REQUIRE(user.ok());
  return *user;
}

std::string ErrorOf(std::string_view rules) {
  return std::string(StdView(Edited({.name = "u"}, rules).status().message()));
}

std::string CommandsOf(std::string_view rules) {
  return Permissions(SmallCatalog(), UserWith(rules)).selectors()[0].DescribeCommands();
}

// All arguments are keys that need these rights.
std::optional<Denial> DenialOf(const users::User& user, std::string_view call, Rights rights) {
  const std::vector<std::string_view> words = command::SplitWords(call);
  std::vector<KeyUse> keys;
  for (size_t i = 1; i < words.size(); ++i) keys.push_back({.word = i, .rights = rights});
  const size_t place = SmallCatalog().Find(words[0]).value_or(0);
  return Permissions(SmallCatalog(), user).Check({.command = place, .words = words, .keys = keys});
}

TEST_CASE("commands are described by the categories that fit, and then one by one", "[acl]") {
  CHECK(CommandsOf("+get +set +strlen") == "-@all +@string");
  CHECK(CommandsOf("+@all -get") == "+@all -get");
  CHECK(CommandsOf("+@all -config|get") == "+@all -config|get");
  CHECK(CommandsOf("+select|0 +select|0 +select|1") == "-@all +select|0 +select|1");
  CHECK(CommandsOf("+select|0 -@fast") == "-@all");
}

TEST_CASE("stored rules give the same rules again", "[acl]") {
  const std::string_view rules =
      GENERATE(as<std::string_view>(), "", "reset", "%R~* %W~* ~a", "~a) (~b)) (&( +get|x)",
               "~ & +@admin", "+@write (+@all -del db=1,3) (resetdbs -@json)",
               "skip-sanitize-payload allkeys allchannels +@all -config +config|get ()");
  const users::User user = UserWith(rules);
  const absl::StatusOr<Rules> decoded = DecodeRules(SmallCatalog(), user.redis_rules);
  REQUIRE(decoded.ok());
  CHECK(EncodeRules(*decoded) == user.redis_rules);
  CHECK(user.redis_rules.empty() == rules.empty());
}

TEST_CASE("one selector must allow the command and all of its keys", "[acl]") {
  const users::User user = UserWith("+del ~a* (+del %W~b?) (+get %R~[cd])");
  CHECK_FALSE(DenialOf(user, "del a1 a2", kWrite));
  CHECK_FALSE(DenialOf(user, "del b1", kWrite));
  CHECK_FALSE(DenialOf(user, "get d", kRead));
  CHECK_FALSE(DenialOf(user, "auth", 0));
  CHECK(DenialOf(user, "del a1 b1", kWrite) == Denial{.reason = Reason::kKey, .word = 2});
  CHECK(DenialOf(user, "del b1", kReadAndWrite) == Denial{.reason = Reason::kKey, .word = 1});
  CHECK(DenialOf(user, "set a1", kWrite) == Denial{.reason = Reason::kCommand});
}

TEST_CASE("rules that can't be read allow nothing until they are reset", "[acl]") {
  const std::string text = GENERATE("~* +@all -newcommand", "~* +@all ( ~a", "~* +@all )");
  const users::User user{.name = "u", .redis_rules = text};
  CHECK(DenialOf(user, "get a", kRead));
  CHECK_FALSE(Edited(user, "+set").ok());
  CHECK(Edited(user, "reset +set").ok());
}

TEST_CASE("stored rules name only the commands that the operator has named", "[acl]") {
  CHECK(UserWith("alldbs +del +SET +@json +delex").redis_rules == "resetchannels -@all +del +set");
  CHECK(UserWith("+@all -set -@admin +set").redis_rules == "resetchannels +@all -@admin +set");
}

TEST_CASE("denials of other servers' commands are kept, and misspelt ones refused", "[acl]") {
  CHECK(CommandsOf("+@all -@json -FT.DROP -hotkeys|get") == "+@all -@json -ft.drop -hotkeys|get");
  CHECK(CommandsOf("+@all -delex +delex") == "+@all");
  for (const char* rule : {"-dell", "-del.", "-@jsn", "-", "db=", "db=1,", "db=-1", "db=1x"}) {
    CHECK_FALSE(ErrorOf(rule).empty());
  }
}

TEST_CASE("a newer command adds no power to rules that an older program has stored", "[acl]") {
  const users::User old{.name = "u", .redis_rules = "~* resetchannels +@all -del"};
  CHECK(DenialOf(old, "getdel a", kWrite));
  CHECK(Edited(old, "-set")->redis_rules == old.redis_rules + " -set");
  CHECK_FALSE(DenialOf(*Edited(old, "+del"), "getdel a", kWrite));
  CHECK_FALSE(DenialOf(*Edited(old, "+getdel"), "getdel a", kWrite));
  CHECK_FALSE(DenialOf(UserWith("~* +@all -del"), "getdel a", kWrite));
}

TEST_CASE("users are read from an ACL file and from the output of redis-cli", "[acl]") {
  const auto parse = [](std::string_view text) { return ParseAclFile(SmallCatalog(), text, {}); };
  const auto all = parse("# note\r\n\n user a on  ~it's +get\r\n 2) \"user b ~\\\"\\x41\"");
  REQUIRE(all.ok());
  CHECK(*all == std::vector<users::User>{
                    {.name = "a", .redis_rules = "~it's resetchannels -@all +get"},
                    {.name = "b", .is_enabled = false, .redis_rules = "~\"A resetchannels -@all"}});
  for (const char* text : {"user a\nuser a", "\nuser", "\nport 1", "user a\nuser b -dell"}) {
    CHECK(StdView(parse(text).status().message()).starts_with("line 2: "));
  }
}

TEST_CASE("a password is removed by its text, its digest or its shown hash", "[acl]") {
  const users::User user = UserWith("nopass >a >b >a");
  REQUIRE(user.passwords.hashes.size() == 2);
  CHECK_FALSE(user.needs_no_password);
  for (const std::string& rule : {std::string("<a"), "!" + ToHex(users::DigestOf("a").bytes),
                                  "!" + ToHex(user.passwords.hashes[0])}) {
    const absl::StatusOr<users::User> changed = Edited(user, rule);
    REQUIRE(changed.ok());
    CHECK(changed->passwords.hashes == std::vector{user.passwords.hashes[1]});
  }
}

TEST_CASE("errors show no word that may be a password", "[acl]") {
  for (const char* rules : {"<secret", "#secret", "secret", "(+get >secret)", "(>secret"}) {
    CHECK_THAT(ErrorOf(rules), Catch::Contains("(redacted)") && !Catch::Contains("secret"));
  }
  CHECK_THAT(ErrorOf("(~a +nothing)"), Catch::Contains("'(~a +nothing)': Unknown command"));
}

TEST_CASE("reset and clearselectors drop grants and administration", "[acl]") {
  const users::User user{.name = "u", .is_administrator = true, .grants = {{"a", true, true}}};
  const absl::StatusOr<users::User> changed = Edited(user, GENERATE("reset", "clearselectors"));
  REQUIRE(changed.ok());
  CHECK(changed->grants.empty());
  CHECK_FALSE(changed->is_administrator);
}

TEST_CASE("the log counts equal refusals of a minute together, and has a bound", "[acl]") {
  DenialLog log;
  log.set_entries_max(2);
  log.Add({.object = "a"});
  log.Add({.object = "b"});
  log.Add({.object = "a", .time_ms = 60'000});
  CHECK(log.entries().front().count == 2);
  log.Add({.object = "a", .time_ms = 120'001});
  CHECK(log.entries().front().count == 1);
  CHECK(log.entries().size() == 2);
}

}  // namespace
}  // namespace nokv::acl
