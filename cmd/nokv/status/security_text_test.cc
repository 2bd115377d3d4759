#include "cmd/nokv/status/security_text.h"

#include "cmd/nokv/status/status_text.h"

#include <catch2/catch.hpp>
#include <nlohmann/json.hpp>

namespace nokv::cli::security_text_test {
namespace {

using Lines = std::vector<std::string>;

constexpr uint64_t kDayMs = 86'400'000;

// One member of PD and three stores.
struct Reports {
  explicit Reports(meta::v1::TlsMode mode) {
    status.set_gives_timestamps(true);
    pd::v1::MemberStatus& member = *members.add_members();
    member.mutable_member()->set_id(1);
    member.mutable_security()->set_tls_mode(mode);
    for (int id = 1; id <= 3; ++id) {
      status.add_stores()->mutable_store()->set_id(static_cast<uint64_t>(id));
      Store(id).set_tls_mode(mode);
    }
  }

  meta::v1::ProcessSecurity& Member() { return *members.mutable_members(0)->mutable_security(); }

  meta::v1::ProcessSecurity& Store(int id) {
    return *status.mutable_stores(id - 1)->mutable_stats()->mutable_security();
  }

  Lines Warnings(uint64_t now_ms = 0) const { return SecurityWarnings(status, members, now_ms); }

  pd::v1::StatusResponse status;
  pd::v1::MembersResponse members;
};

TEST_CASE("plain text beyond the loopback is a warning, but no problem", "[cli]") {
  Reports reports(meta::v1::TLS_MODE_OFF);
  CHECK(reports.Warnings().empty());
  reports.Member().set_listens_beyond_loopback(true);
  reports.Store(1).set_listens_beyond_loopback(true);
  reports.Store(3).set_listens_beyond_loopback(true);
  CHECK(reports.Warnings() == Lines{"PD member 1 and stores 1, 3 listen beyond the loopback "
                                    "without TLS; see docs/security.md"});
  CHECK_THAT(StatusText(reports.status, "pd:1"),
             Catch::Contains("all is well\nWARNING: stores 1, 3 listen") &&
                 Catch::Contains("\nthe TLS mode is off, and users are not checked\n"));
  const nlohmann::ordered_json json = StatusJson(reports.status, "pd:1");
  CHECK(json["is_well"] == true);
  CHECK(json["warnings"].size() == 1);
}

TEST_CASE("the status shows how far a switch to TLS has come", "[cli]") {
  Reports reports(meta::v1::TLS_MODE_REQUIRE);
  reports.status.set_checks_users(true);
  reports.Store(1).set_listens_beyond_loopback(true);
  CHECK(reports.Warnings().empty());
  CHECK(SecurityText(reports.status, reports.members) ==
        "the TLS mode is require, and users are checked\n");
  reports.Store(1).set_tls_mode(meta::v1::TLS_MODE_PREFER);
  CHECK(reports.Warnings() ==
        Lines{"store 1 still accepts plain text from other machines; end the switch with "
              "--tls-mode require",
              "the TLS modes differ: prefer on store 1; require on PD member 1 and stores 2, 3"});
  CHECK(SecurityJson(reports.status, reports.members)["tls_mode"] == "mixed");
  reports.status.mutable_stores(0)->set_is_silent(true);
  CHECK(reports.Warnings().empty());
}

TEST_CASE("a certificate is reported for 14 days before its end", "[cli]") {
  Reports reports(meta::v1::TLS_MODE_REQUIRE);
  reports.Store(2).set_certificate_expiry_ms(20 * kDayMs);
  reports.Store(3).set_certificate_expiry_ms(30 * kDayMs);
  CHECK(reports.Warnings(5 * kDayMs).empty());
  CHECK(reports.Warnings(7 * kDayMs) ==
        Lines{"replace the certificate of store 2: it expires at 1970-01-21 00:00 UTC"});
  CHECK(reports.Warnings(21 * kDayMs) == Lines{"replace the certificate of stores 2, 3: the first "
                                               "has expired at 1970-01-21 00:00 UTC"});
}

TEST_CASE("a store with old users is reported", "[cli]") {
  Reports reports(meta::v1::TLS_MODE_REQUIRE);
  reports.Member().set_users_version(5);
  for (const int id : {1, 3}) reports.Store(id).set_users_version(5);
  CHECK_THAT(reports.Warnings().at(0), Catch::StartsWith("store 2 has not reported the last"));
}

}  // namespace
}  // namespace nokv::cli::security_text_test
