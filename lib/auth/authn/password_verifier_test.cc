#include "lib/auth/authn/password_verifier.h"

#include "lib/auth/authn/guard.h"
#include "tests/support/require_ok.h"

#include <catch2/catch.hpp>

namespace nokv::users {
namespace {

User UserWith(const std::string& name, std::string_view password) {
  User user{.name = name, .passwords = {.cost = {.log2_blocks = 4, .passes = 1}}};
  REQUIRE_OK(AddPassword(user.passwords, password));
  return user;
}

TEST_CASE("equal passwords get different hashes, and a header carries any password", "[sign_in]") {
  CHECK(UserWith("a", "secret").passwords.hashes != UserWith("a", "secret").passwords.hashes);
  CHECK_FALSE(SlowHash({.cost = {.log2_blocks = 40}}, DigestOf("x")).ok());
  CHECK(ToAuthorization({"Aladdin", "open sesame"}) == "Basic QWxhZGRpbjpvcGVuIHNlc2FtZQ==");
  const auto parsed = ParseAuthorization(ToAuthorization({"a", ":\n\xff"}));
  CHECK(parsed.value_or(NameAndPassword()).password == ":\n\xff");
  CHECK_FALSE(ParseAuthorization("Bearer abcd"));
  CHECK_FALSE(ParseAuthorization("Basic !"));
}

TEST_CASE("many connections with one password share one hash", "[sign_in]") {
  ManualExecutor executor;
  PasswordVerifier verifier(executor);
  User alice = UserWith("alice", "secret");
  int right = 0;
  for (int i = 0; i < 1000; ++i) {
    verifier.Check(&alice, "alice", DigestOf("secret"), fmt::format("10.0.{}.1:5", i),
                   [&right](Verdict verdict) { right += verdict == Verdict::kRight ? 1 : 0; });
  }
  CHECK(executor.RunOne());
  CHECK_FALSE(executor.RunOne());
  CHECK(right == 1000);
  CHECK(verifier.CheckQuickly(&alice, "alice", DigestOf("secret")) == Verdict::kRight);
  alice.passwords.hashes = {PasswordHash{}};
  CHECK(verifier.CheckQuickly(&alice, "alice", DigestOf("secret")) == Verdict::kWrong);
}

TEST_CASE("a stream of wrong passwords delays another user by one hash", "[sign_in]") {
  ManualExecutor executor;
  PasswordVerifier verifier(executor);
  const User alice = UserWith("alice", "secret");
  const User bob = UserWith("bob", "other");
  size_t busy = 0;
  for (int i = 0; i < 1000; ++i) {
    verifier.Check(&alice, "alice", DigestOf(std::to_string(i)), fmt::format("10.0.0.1:{}", i),
                   [&busy](Verdict verdict) { busy += verdict == Verdict::kBusy ? 1 : 0; });
  }
  CHECK(busy == 1000 - PasswordVerifier::kLaneHashesMax);
  std::optional<Verdict> of_bob;
  verifier.Check(&bob, "bob", DigestOf("other"), "10.0.0.1:5", [&](Verdict v) { of_bob = v; });
  executor.RunOne();
  executor.RunOne();
  CHECK(of_bob == Verdict::kRight);
  verifier.Stop();
  executor.RunUntilIdle();
  CHECK(busy == 999);
}

// Only the mode and the name of nodes matter to a Guard.
class RequiredTls final : public tls::Certificates {
 public:
  const tls::Settings& settings() const override { return settings_; }

  std::shared_ptr<const tls::Material> Current() const override { return nullptr; }

  absl::StatusOr<bool> Reload() override { return false; }

  bool IsNode(const tls::Identity& identity) const override {
    return identity.common_name == tls::kNodeName;
  }

 private:
  tls::Settings settings_;
};

struct GuardedProcess {
  // Returns the caller, or the code of its refusal.
  std::string Identify(const Presented& presented) {
    guard.Prepare(presented, [](const absl::Status&) {});
    executor.RunUntilIdle();
    const absl::StatusOr<Caller> caller =
        guard.Identify(presented).value_or(absl::InternalError("no verdict"));
    if (!caller.ok()) return absl::StatusCodeToString(caller.status().code());
    return caller->Describe() + (caller->is_restricted() ? ", restricted" : "");
  }

  void Publish(const Change& change) {
    directory.Publish(std::make_shared<UserSet>(*UserSet().With(change, 1)));
  }

  ManualExecutor executor;
  ManualClock clock;
  Directory directory;
  PasswordVerifier verifier{executor};
  std::string log;
  AuditLog audit{clock, [this](const std::string& line) { log += line; }};
  Guard guard{std::make_shared<RequiredTls>(), directory, verifier, audit};
};

TEST_CASE("a guard tells callers apart before, without and with checking", "[sign_in]") {
  const Presented plain;
  const Presented nobody{.has_tls = true};
  const Presented node{.has_tls = true, .certificate = tls::Identity{"nokv-node"}};
  const Presented by_certificate{.has_tls = true, .certificate = tls::Identity{"alice"}};
  const Presented stranger{.has_tls = true, .certificate = tls::Identity{"mallory"}};
  Presented by_password = node;
  by_password.name = "alice";
  by_password.password = DigestOf("secret");
  Presented wrong = by_password;
  wrong.password = DigestOf("guess");

  GuardedProcess process;
  CHECK(process.Identify(node) == "a node");
  CHECK(process.Identify(nobody) == "UNAVAILABLE");

  process.Publish({});
  CHECK(process.Identify(plain) == "UNAUTHENTICATED");
  CHECK(process.Identify(nobody) == "anonymous");

  User alice = UserWith("alice", "secret");
  const User root{.name = "root", .is_administrator = true};
  process.Publish({.users = {alice, root}, .is_checking = true});
  CHECK(process.Identify(nobody) == "anonymous, restricted");
  CHECK(process.Identify(node) == "a node");
  CHECK(process.Identify(by_certificate) == "user \"alice\", restricted");
  CHECK(process.Identify(by_password) == "user \"alice\", restricted");
  CHECK(process.Identify(stranger) == "UNAUTHENTICATED");
  CHECK(process.Identify(wrong) == "UNAUTHENTICATED");
  CHECK_THAT(process.log, Catch::Contains("wrong password") && !Catch::Contains("guess"));

  alice.is_enabled = false;
  process.Publish({.users = {alice, root}, .is_checking = true});
  CHECK(process.Identify(by_certificate) == "UNAUTHENTICATED");
  CHECK(process.Identify(by_password) == "UNAUTHENTICATED");
}

}  // namespace
}  // namespace nokv::users
