#include "ops/health/security.h"

#include "lib/net/tls/renewal.h"

#include <absl/time/time.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <string>
#include <string_view>

namespace nokv::health {
namespace {

using meta::v1::TlsMode;

constexpr size_t kProcessesNamedMax = 10;  // For each kind.

// Returns "PD member 1 and stores 1, 2".
std::string ProcessNames(const ProcessReports& reports) {
  std::vector<std::string> parts;
  for (const bool is_store : {false, true}) {
    std::vector<uint64_t> ids;
    for (const ProcessReport& report : reports) {
      if (report.is_store == is_store) ids.push_back(report.id);
    }
    if (ids.empty()) continue;
    const size_t named = std::min(ids.size(), kProcessesNamedMax);
    parts.push_back(fmt::format("{}{} {}", is_store ? "store" : "PD member",
                                ids.size() == 1 ? "" : "s",
                                fmt::join(ids.data(), ids.data() + named, ", ")));
    if (ids.size() > named) parts.push_back(fmt::format("{} more", ids.size() - named));
  }
  return fmt::format("{}", fmt::join(parts, " and "));
}

std::map<TlsMode, ProcessReports> ByTlsMode(const ProcessReports& reports) {
  std::map<TlsMode, ProcessReports> modes;
  for (const ProcessReport& report : reports) modes[report.security.tls_mode()].push_back(report);
  return modes;
}

void WarnOfPlainText(const ProcessReports& reports, std::vector<Finding>& warnings) {
  ProcessReports without_tls;
  ProcessReports with_both;
  for (const ProcessReport& report : reports) {
    const TlsMode mode = report.security.tls_mode();
    if (!report.security.listens_beyond_loopback() || mode == meta::v1::TLS_MODE_REQUIRE) continue;
    (mode == meta::v1::TLS_MODE_OFF ? without_tls : with_both).push_back(report);
  }
  if (!without_tls.empty()) {
    warnings.push_back(
        {Level::kWarning,
         fmt::format("{} {} beyond the loopback without TLS", ProcessNames(without_tls),
                     without_tls.size() == 1 ? "listens" : "listen"),
         "see \"Switch a running cluster to TLS\" in docs/operate/security.md"});
  }
  if (!with_both.empty()) {
    warnings.push_back(
        {Level::kWarning,
         fmt::format("{} still {} plain text from other machines", ProcessNames(with_both),
                     with_both.size() == 1 ? "accepts" : "accept"),
         "end the switch to TLS with `--tls-mode require`"});
  }
}

void WarnOfMixedModes(const ProcessReports& reports, std::vector<Finding>& warnings) {
  std::vector<std::string> parts;
  for (const auto& [mode, processes] : ByTlsMode(reports)) {
    parts.push_back(fmt::format("{} on {}", ReportedModeName(mode), ProcessNames(processes)));
  }
  if (parts.size() < 2) return;
  warnings.push_back({Level::kWarning,
                      fmt::format("the TLS modes differ: {}", fmt::join(parts, "; ")),
                      "restart the processes one at a time with the same `--tls-mode`"});
}

void WarnOfExpiry(const ProcessReports& reports, uint64_t now_ms, std::vector<Finding>& warnings) {
  ProcessReports expiring;
  uint64_t first_ms = UINT64_MAX;
  for (const ProcessReport& report : reports) {
    const uint64_t expiry_ms = report.security.certificate_expiry_ms();
    const uint64_t start_ms = report.security.certificate_start_ms();
    if (expiry_ms == 0 || now_ms < tls::RenewalDueMillis({start_ms, expiry_ms})) continue;
    expiring.push_back(report);
    first_ms = std::min(first_ms, expiry_ms);
  }
  if (expiring.empty()) return;
  warnings.push_back(
      {Level::kWarning,
       fmt::format("replace the certificate of {}: {} {} at {}", ProcessNames(expiring),
                   expiring.size() == 1 ? "it" : "the first",
                   first_ms > now_ms ? "expires" : "has expired",
                   absl::FormatTime("%Y-%m-%d %H:%M UTC",
                                    absl::FromUnixMillis(static_cast<int64_t>(first_ms)),
                                    absl::UTCTimeZone())),
       "replace the files, without a restart; see \"Renew certificates\" in "
       "docs/operate/security.md"});
}

void WarnOfOldUsers(const ProcessReports& reports, std::vector<Finding>& warnings) {
  uint64_t newest = 0;
  for (const ProcessReport& report : reports) {
    newest = std::max(newest, report.security.users_version());
  }
  ProcessReports behind;
  for (const ProcessReport& report : reports) {
    if (report.is_store && report.security.users_version() < newest) behind.push_back(report);
  }
  if (behind.empty()) return;
  warnings.push_back({Level::kWarning,
                      fmt::format("{} {} not reported the last change of users yet",
                                  ProcessNames(behind), behind.size() == 1 ? "has" : "have"),
                      "if this lasts, read the log there"});
}

}  // namespace

ProcessReports ReportsOf(const pd::v1::StatusResponse& status,
                         const pd::v1::MembersResponse& members) {
  ProcessReports reports;
  for (const pd::v1::MemberStatus& member : members.members()) {
    if (member.has_security()) reports.push_back({false, member.member().id(), member.security()});
  }
  for (const pd::v1::StoreStatus& store : status.stores()) {
    if (store.is_silent() || !store.has_stats()) continue;
    reports.push_back({true, store.store().id(), store.stats().security()});
  }
  return reports;
}

std::string_view ReportedModeName(TlsMode mode) {
  switch (mode) {
    case meta::v1::TLS_MODE_OFF:
      return "off";
    case meta::v1::TLS_MODE_ACCEPT:
      return "accept";
    case meta::v1::TLS_MODE_PREFER:
      return "prefer";
    case meta::v1::TLS_MODE_REQUIRE:
      return "require";
    default:
      return "unknown";
  }
}

std::string_view ClusterModeName(const ProcessReports& reports) {
  const std::map<TlsMode, ProcessReports> modes = ByTlsMode(reports);
  if (modes.size() > 1) return "mixed";
  return modes.empty() ? "off" : ReportedModeName(modes.begin()->first);
}

std::vector<Finding> SecurityFindings(const ProcessReports& reports, uint64_t now_ms) {
  std::vector<Finding> warnings;
  WarnOfPlainText(reports, warnings);
  WarnOfMixedModes(reports, warnings);
  WarnOfExpiry(reports, now_ms, warnings);
  WarnOfOldUsers(reports, warnings);
  return warnings;
}

}  // namespace nokv::health
