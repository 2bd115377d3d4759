#include "ops/health/security.h"

#include <catch2/catch.hpp>

namespace nokv::health::security_test {
namespace {

using Lines = std::vector<std::string>;

constexpr uint64_t kDayMs = 86'400'000;

// One member of PD and three stores.
struct Reports {
  explicit Reports(meta::v1::TlsMode mode) {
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

  Lines Warnings(uint64_t now_ms = 0) const {
    Lines lines;
    for (const Finding& finding : SecurityFindings(ReportsOf(status, members), now_ms)) {
      CHECK(finding.level == Level::kWarning);
      CHECK_FALSE(finding.next_step.empty());
      lines.push_back(finding.text);
    }
    return lines;
  }

  pd::v1::StatusResponse status;
  pd::v1::MembersResponse members;
};

TEST_CASE("plain text beyond the loopback is a warning, but no problem", "[answers]") {
  Reports reports(meta::v1::TLS_MODE_OFF);
  CHECK(reports.Warnings().empty());
  reports.Member().set_listens_beyond_loopback(true);
  reports.Store(1).set_listens_beyond_loopback(true);
  reports.Store(3).set_listens_beyond_loopback(true);
  CHECK(reports.Warnings() == Lines{"PD member 1 and stores 1, 3 listen beyond the loopback "
                                    "without TLS"});
}

TEST_CASE("the status shows how far a switch to TLS has come", "[answers]") {
  Reports reports(meta::v1::TLS_MODE_REQUIRE);
  reports.Store(1).set_listens_beyond_loopback(true);
  CHECK(reports.Warnings().empty());
  CHECK(ClusterModeName(ReportsOf(reports.status, reports.members)) == "require");
  reports.Store(1).set_tls_mode(meta::v1::TLS_MODE_PREFER);
  CHECK(reports.Warnings() ==
        Lines{"store 1 still accepts plain text from other machines",
              "the TLS modes differ: prefer on store 1; require on PD member 1 and stores 2, 3"});
  CHECK(ClusterModeName(ReportsOf(reports.status, reports.members)) == "mixed");
  reports.status.mutable_stores(0)->set_is_silent(true);
  CHECK(reports.Warnings().empty());
}

TEST_CASE("a certificate is reported for 14 days before its end", "[answers]") {
  Reports reports(meta::v1::TLS_MODE_REQUIRE);
  reports.Store(2).set_certificate_expiry_ms(20 * kDayMs);
  reports.Store(3).set_certificate_expiry_ms(30 * kDayMs);
  CHECK(reports.Warnings(5 * kDayMs).empty());
  CHECK(reports.Warnings(7 * kDayMs) ==
        Lines{"replace the certificate of store 2: it expires at 1970-01-21 00:00 UTC"});
  CHECK(reports.Warnings(21 * kDayMs) == Lines{"replace the certificate of stores 2, 3: the first "
                                               "has expired at 1970-01-21 00:00 UTC"});
}

TEST_CASE("a short-lived certificate is reported in the last quarter of its life", "[answers]") {
  Reports reports(meta::v1::TLS_MODE_REQUIRE);
  reports.Store(2).set_certificate_start_ms(20 * kDayMs);
  reports.Store(2).set_certificate_expiry_ms(28 * kDayMs);
  CHECK(reports.Warnings(26 * kDayMs - 1).empty());
  CHECK(reports.Warnings(26 * kDayMs).size() == 1);
}

TEST_CASE("a store with old users is reported", "[answers]") {
  Reports reports(meta::v1::TLS_MODE_REQUIRE);
  reports.Member().set_users_version(5);
  for (const int id : {1, 3}) reports.Store(id).set_users_version(5);
  CHECK_THAT(reports.Warnings().at(0), Catch::StartsWith("store 2 has not reported the last"));
}

}  // namespace
}  // namespace nokv::health::security_test
