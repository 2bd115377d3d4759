// Checks TLS and the rules for callers. daemon_test.cc checks the pages.
#include "ops/daemon/admin_server.h"

#include "engine/base/executor.h"
#include "lib/auth/authn/guard.h"
#include "lib/net/http/http_client.h"
#include "lib/net/tls/ca.h"

#include <catch2/catch.hpp>

#include <future>
#include <memory>
#include <utility>

namespace nokv::daemon::admin_server_test {
namespace {

using Catch::Contains;

users::User UserOf(const std::string& name) {
  users::User user{.name = name, .is_administrator = name == "admin"};
  user.passwords.cost = {.log2_blocks = 10, .passes = 1};
  REQUIRE(users::AddPassword(user.passwords, "secret").ok());
  return user;
}

// A server that checks its callers.
struct GuardedServer {
  explicit GuardedServer(tls::Mode mode = tls::Mode::kRequire) {
    guard.certificates =
        tls::Certificates::FromPem({authority.cert_pem, node.cert_pem, node.key_pem}, SystemClock(),
                                   {.mode = mode})
            .value();
    const users::Change change{.users = {UserOf("admin"), UserOf("alice")}, .is_checking = true};
    directory.Publish(std::make_shared<users::UserSet>(users::UserSet().With(change, 1).value()));
    server =
        AdminServer::Start("127.0.0.1", 0,
                           {.metrics = [] { return std::string(300'000, '#') + "\n"; },
                            .variables = [] { return "keys"; },
                            .readiness = [] { return absl::OkStatus(); },
                            .variables_without_keys = [] { return "figures"; },
                            .site =
                                [](const HttpRequest& request) {
                                  return HttpResponse{.body = request.path + " " + request.query};
                                }},
                           &guard)
            .value();
  }

  ~GuardedServer() {
    server.reset();
    verifier.Stop();
    hashing.reset();
  }

  PageRequest Plain() const {
    return {.server = {"127.0.0.1", server->port()}, .timeout = absl::Seconds(60)};
  }

  PageRequest With(const tls::CertifiedKey& own = {}) const {
    PageRequest request = Plain();
    request.tls =
        tls::Certificates::FromPem({authority.cert_pem, own.cert_pem, own.key_pem}, SystemClock())
            .value()
            ->Current();
    return request;
  }

  PageRequest As(const users::NameAndPassword& user) const {
    PageRequest request = With();
    request.authorization = users::ToAuthorization(user);
    return request;
  }

  const tls::Validity validity = tls::ValidFor(SystemClock(), absl::Hours(24));
  const tls::CertifiedKey authority = tls::CreateCa(validity).value();
  const tls::CertifiedKey node = tls::IssueNodeCertificate(authority, {}, validity).value();
  users::Directory directory;
  users::AuditLog audit{SystemClock(), [](const std::string&) {}};
  std::unique_ptr<Executor> hashing = NewThreadPool(1);
  users::PasswordVerifier verifier{*hashing};
  users::Guard guard{nullptr, directory, verifier, audit};
  std::unique_ptr<AdminServer> server;
};

HttpResponse Get(PageRequest request, std::string_view path) {
  request.path = path;
  return FetchPage(request).value();
}

TEST_CASE("each path admits the callers of its rule", "[daemon]") {
  const GuardedServer guarded;
  const auto of_alice = tls::IssueClientCertificate(guarded.authority, "alice", guarded.validity);
  for (const PathRule& rule : kPathRules) {
    CAPTURE(rule.path);
    const bool is_open = rule.access == users::Access::kAnybody;
    CHECK(Get(guarded.Plain(), rule.path).status == (is_open ? 200 : 403));
    CHECK(Get(guarded.With(), rule.path).status == (is_open ? 200 : 401));
    CHECK(Get(guarded.As({"alice", "wrong"}), rule.path).status == (is_open ? 200 : 401));
    const int for_others = rule.access == users::Access::kAdministrators ? 403 : 200;
    CHECK(Get(guarded.As({"alice", "secret"}), rule.path).status == for_others);
    CHECK(Get(guarded.With(*of_alice), rule.path).status == for_others);
    CHECK(Get(guarded.With(guarded.node), rule.path).status == for_others);
    CHECK(Get(guarded.As({"admin", "secret"}), rule.path).status == 200);
    CHECK_THAT(Get(guarded.With(), "/none").body, Contains(std::string(rule.path)));
  }
  CHECK_THAT(Get(guarded.With(guarded.node), "/metrics").body, Catch::EndsWith("nokv_ready 1\n"));
}

TEST_CASE("the page gets all paths below its folders, and no others", "[daemon]") {
  const GuardedServer guarded;
  const PageRequest admin = guarded.As({"admin", "secret"});
  CHECK(Get(admin, "/?a=1").body == "/ a=1");
  CHECK(Get(admin, "/api/v1/cluster").body == "/api/v1/cluster ");
  CHECK(Get(admin, "/apiary").status == 404);
  CHECK(Get(guarded.With(), "/healthz/../api/v1/cluster").status == 404);
}

TEST_CASE("only administrators see the variables with keys", "[daemon]") {
  const GuardedServer guarded;
  CHECK(Get(guarded.As({"admin", "secret"}), "/debug/vars").body == "keys");
  CHECK(Get(guarded.As({"alice", "secret"}), "/debug/vars").body == "figures");
  CHECK(Get(guarded.With(guarded.node), "/debug/vars").body == "figures");
}

TEST_CASE("a port takes plain text until it requires TLS", "[daemon]") {
  GuardedServer guarded(tls::Mode::kPrefer);
  guarded.directory.Publish(std::make_shared<users::UserSet>());
  CHECK(Get(guarded.Plain(), "/debug/vars").body == "keys");
  CHECK(Get(guarded.With(), "/debug/vars").body == "keys");
}

TEST_CASE("a password that waits for its hash delays neither others nor the end", "[daemon]") {
  GuardedServer guarded;
  std::promise<void> release;
  guarded.hashing->Submit(Priority::kHigh, [held = release.get_future().share()] { held.wait(); });
  PageRequest impatient = guarded.As({"alice", "secret"});
  impatient.path = "/metrics";
  impatient.timeout = absl::Milliseconds(100);
  for (int i = 0; i < 3; ++i) CHECK_FALSE(FetchPage(impatient).ok());
  CHECK(Get(guarded.With(guarded.node), "/metrics").status == 200);
  guarded.server.reset();
  release.set_value();
  guarded.hashing.reset();
}

}  // namespace
}  // namespace nokv::daemon::admin_server_test
