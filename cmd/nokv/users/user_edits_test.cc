#include "cmd/nokv/users/user_edits.h"

#include <catch2/catch.hpp>

#include <string>

namespace nokv::cli {
namespace {

std::string GrantsOf(const users::User& user) {
  std::string text;
  for (const users::Grant& grant : user.grants) text += GrantText(grant, false) + ";";
  return text;
}

TEST_CASE("grants for the same prefix merge, and lose only the revoked rights", "[users]") {
  users::User user;
  AddGrant(user, {.prefix = "b", .may_read = true});
  AddGrant(user, {.prefix = "a\n", .may_write = true});
  AddGrant(user, {.prefix = "b", .may_write = true});
  AddGrant(user, {.prefix = "", .may_read = true});
  CHECK(GrantsOf(user) == R"(read all keys;write "a\x0a";readwrite "b";)");
  RemoveGrant(user, {.prefix = "b", .may_write = true});
  RemoveGrant(user, {.prefix = "a", .may_write = true});
  RemoveGrant(user, {.prefix = "", .may_read = true, .may_write = true});
  CHECK(GrantsOf(user) == R"(write "a\x0a";read "b";)");
}

TEST_CASE("a revocation names what still gives the rights", "[users]") {
  const users::Grant revoked{.prefix = "ab", .may_write = true};
  users::User user{.grants = {{"", true, false}, {"ac", true, true}}};
  CHECK(NotesAfterRevoke(user, revoked, false).empty());
  AddGrant(user, {.prefix = "a", .may_write = true});
  AddGrant(user, {.prefix = "abc", .may_write = true});
  CHECK(NotesAfterRevoke(user, revoked, false) ==
        Notes{R"(the user still has write "a", which covers all of these keys)",
              R"(the user still has write "abc", which covers some of these keys)"});
  user.is_administrator = true;
  user.redis_rules = "~* +@all";
  for (int i = 0; i < 100; ++i) AddGrant(user, {"ab" + std::to_string(i), true, true});
  CHECK(NotesAfterRevoke(user, revoked, false).size() == 8);
}

TEST_CASE("names that can't sign in are refused", "[users]") {
  for (const char* const name : {"", "a b", "a:b", "nokv-node"}) {
    CHECK(absl::IsInvalidArgument(CheckNewUserName(name)));
  }
  CHECK(CheckNewUserName("zo\xc3\xab@example.org").ok());
}

}  // namespace
}  // namespace nokv::cli
