#include "lib/auth/users/audit_log.h"
#include "lib/auth/users/caller.h"
#include "lib/auth/users/user_store.h"
#include "tests/support/require_ok.h"

#include <catch2/catch.hpp>

namespace nokv::users {
namespace {

User Alice() {
  return {.name = "alice",
          .passwords = {.salt = "salt", .hashes = {{1}, {2}}},
          .grants = {{.prefix = "r/", .may_read = true}, {.prefix = "w/", .may_write = true}},
          .redis_rules = "~cache:* +get"};
}

User Root() { return {.name = "root", .is_administrator = true}; }

TEST_CASE("a user is decoded as it was, and no part of its bytes is a user", "[users]") {
  const std::string bytes = EncodeUser(Alice());
  CHECK(*DecodeUser(bytes) == Alice());
  for (size_t size = 0; size < bytes.size(); ++size) {
    CHECK(absl::IsDataLoss(DecodeUser(bytes.substr(0, size)).status()));
  }
  CHECK(absl::IsUnimplemented(DecodeUser("\x02" + bytes.substr(1)).status()));
  CHECK(EncodeUser(Root()) == std::string("\x01\x04root\x05\x0e\x02\0\0\0\0", 13));
}

TEST_CASE("checking needs an enabled administrator at all times", "[users]") {
  CHECK(absl::IsFailedPrecondition(
      UserSet().With({.users = {Alice()}, .is_checking = true}, 1).status()));
  const auto users = UserSet().With({.users = {Alice(), Root()}, .is_checking = true}, 1);
  REQUIRE_OK(users.status());
  User disabled = Root();
  disabled.is_enabled = false;
  CHECK(absl::IsFailedPrecondition(users->With({.users = {disabled}}, 2).status()));
  CHECK(absl::IsFailedPrecondition(users->With({.removed_names = {"root"}}, 2).status()));
  CHECK(users->With({.removed_names = {"root"}, .is_checking = false}, 2).ok());
  CHECK(users->With({.users = {Alice()}}, 2)->Find("alice") == users->Find("alice"));
}

TEST_CASE("bad names and too many bytes are refused", "[users]") {
  for (const std::string& name : {std::string(), std::string("a b"), std::string(257, 'a')}) {
    CHECK(absl::IsInvalidArgument(UserSet().With({.users = {{.name = name}}}, 1).status()));
  }
  Change large;
  for (int i = 0; i < 60; ++i) {
    large.users.push_back({.name = std::to_string(i), .redis_rules = std::string(250'000, 'x')});
  }
  CHECK(absl::IsResourceExhausted(UserSet().With(large, 1).status()));
}

TEST_CASE("the rows of a set give the same set", "[users]") {
  const auto users = UserSet().With({.users = {Root(), Alice()}, .is_checking = true}, 1);
  Change change;
  for (const UserRow& row : RowsOf(*users)) {
    REQUIRE_OK(AddRow(row.key, row.value.value_or(""), change));
  }
  CHECK(change.is_checking == true);
  CHECK(change.users == std::vector{Alice(), Root()});
  CHECK(absl::IsDataLoss(AddRow(std::string(kRowsStart) + "bob", EncodeUser(Alice()), change)));
}

TEST_CASE("each kind of caller passes only its doors", "[users]") {
  const auto access_of = [](const Caller& caller) {
    std::string admitted;
    for (const Access access : {Access::kAnybody, Access::kUsers, Access::kAdministratorsAndNodes,
                                Access::kAdministrators, Access::kNodes}) {
      admitted += caller.Check(access).ok() ? 'y' : '-';
    }
    return admitted;
  };
  const Caller alice = Caller::Of(std::make_shared<Account>(Alice()));
  CHECK(access_of(Caller()) == "y----");
  CHECK(access_of(alice) == "yy---");
  CHECK(access_of(Caller::Of(std::make_shared<Account>(Root()))) == "yyyy-");
  CHECK(access_of(Caller::Node()) == "yyy-y");
  CHECK(access_of(Caller::Unchecked(false)) == "yyyy-");

  CHECK(alice.CheckRead("r/1").ok());
  CHECK(alice.CheckRead("r/", "r0").ok());
  CHECK(alice.CheckWrite("w/1").ok());
  CHECK(absl::IsPermissionDenied(alice.CheckRead("w/1")));
  CHECK(absl::IsPermissionDenied(alice.CheckRead("r/", "")));
  CHECK(absl::IsPermissionDenied(alice.CheckWrite("r/1")));
  CHECK(absl::IsUnauthenticated(Caller().CheckRead("r/1")));
}

TEST_CASE("failures can't flood the log or forge its lines", "[users]") {
  ManualClock clock;
  std::vector<std::string> lines;
  AuditLog audit(clock, [&lines](const std::string& line) { lines.push_back(line); });
  for (int i = 0; i < 1000; ++i) audit.AuthFailed("a\nb", "10.0.0.1:5", "no such user");
  REQUIRE(lines.size() == AuditLog::kFailuresLoggedMax);
  CHECK(lines[0] == R"(audit: sign-in of user "a\x0ab" from 10.0.0.1:5 failed: no such user)");
  audit.Action("a node", "10.0.0.2:5", "changed users");
  CHECK(lines.back() == "audit: a node from 10.0.0.2:5: changed users");
  clock.Advance(absl::Seconds(10));
  audit.Refused("anonymous", "10.0.0.1:5", "plain text");
  CHECK_THAT(lines.back(), Catch::Contains("950 earlier failures"));
  CHECK(audit.counts().auth_failures == 1000);
}

}  // namespace
}  // namespace nokv::users
