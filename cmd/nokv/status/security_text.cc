#include "cmd/nokv/status/security_text.h"

#include "cmd/daemon/certificate_watch.h"

#include <absl/time/time.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <map>
#include <string_view>

namespace nokv::cli {
namespace {

using meta::v1::TlsMode;

constexpr size_t kProcessesNamedMax = 10;  // For each kind.

struct ProcessReport {
  bool is_store = false;
  uint64_t id = 0;
  meta::v1::ProcessSecurity security = {};
};

using ProcessReports = std::vector<ProcessReport>;

// Leaves out silent processes, because their reports are out of date. An older store sends no
// report, and has no TLS.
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

std::map<TlsMode, ProcessReports> ByTlsMode(const ProcessReports& reports) {
  std::map<TlsMode, ProcessReports> modes;
  for (const ProcessReport& report : reports) modes[report.security.tls_mode()].push_back(report);
  return modes;
}

std::string_view ClusterModeName(const ProcessReports& reports) {
  const std::map<TlsMode, ProcessReports> modes = ByTlsMode(reports);
  if (modes.size() > 1) return "mixed";
  return modes.empty() ? "off" : ReportedModeName(modes.begin()->first);
}

void WarnOfPlainText(const ProcessReports& reports, std::vector<std::string>& warnings) {
  ProcessReports without_tls;
  ProcessReports with_both;
  for (const ProcessReport& report : reports) {
    const TlsMode mode = report.security.tls_mode();
    if (!report.security.listens_beyond_loopback() || mode == meta::v1::TLS_MODE_REQUIRE) continue;
    (mode == meta::v1::TLS_MODE_OFF ? without_tls : with_both).push_back(report);
  }
  if (!without_tls.empty()) {
    warnings.push_back(fmt::format("{} {} beyond the loopback without TLS; see docs/security.md",
                                   ProcessNames(without_tls),
                                   without_tls.size() == 1 ? "listens" : "listen"));
  }
  if (!with_both.empty()) {
    warnings.push_back(fmt::format(
        "{} still {} plain text from other machines; end the switch with --tls-mode require",
        ProcessNames(with_both), with_both.size() == 1 ? "accepts" : "accept"));
  }
}

void WarnOfMixedModes(const ProcessReports& reports, std::vector<std::string>& warnings) {
  std::vector<std::string> parts;
  for (const auto& [mode, processes] : ByTlsMode(reports)) {
    parts.push_back(fmt::format("{} on {}", ReportedModeName(mode), ProcessNames(processes)));
  }
  if (parts.size() < 2) return;
  warnings.push_back(fmt::format("the TLS modes differ: {}", fmt::join(parts, "; ")));
}

void WarnOfExpiry(const ProcessReports& reports, uint64_t now_ms,
                  std::vector<std::string>& warnings) {
  const uint64_t soon_ms =
      now_ms + static_cast<uint64_t>(absl::ToInt64Milliseconds(daemon::kExpiryWarningTime));
  ProcessReports expiring;
  uint64_t first_ms = soon_ms;
  for (const ProcessReport& report : reports) {
    const uint64_t expiry_ms = report.security.certificate_expiry_ms();
    if (expiry_ms == 0 || expiry_ms > soon_ms) continue;
    expiring.push_back(report);
    first_ms = std::min(first_ms, expiry_ms);
  }
  if (expiring.empty()) return;
  warnings.push_back(fmt::format(
      "replace the certificate of {}: {} {} at {}", ProcessNames(expiring),
      expiring.size() == 1 ? "it" : "the first", first_ms > now_ms ? "expires" : "has expired",
      absl::FormatTime("%Y-%m-%d %H:%M UTC", absl::FromUnixMillis(static_cast<int64_t>(first_ms)),
                       absl::UTCTimeZone())));
}

void WarnOfOldUsers(const ProcessReports& reports, std::vector<std::string>& warnings) {
  uint64_t newest = 0;
  for (const ProcessReport& report : reports) {
    newest = std::max(newest, report.security.users_version());
  }
  ProcessReports behind;
  for (const ProcessReport& report : reports) {
    if (report.is_store && report.security.users_version() < newest) behind.push_back(report);
  }
  if (behind.empty()) return;
  warnings.push_back(fmt::format(
      "{} {} not reported the last change of users yet; if this lasts, look into the log there",
      ProcessNames(behind), behind.size() == 1 ? "has" : "have"));
}

}  // namespace

std::vector<std::string> SecurityWarnings(const pd::v1::StatusResponse& status,
                                          const pd::v1::MembersResponse& members, uint64_t now_ms) {
  const ProcessReports reports = ReportsOf(status, members);
  std::vector<std::string> warnings;
  WarnOfPlainText(reports, warnings);
  WarnOfMixedModes(reports, warnings);
  WarnOfExpiry(reports, now_ms, warnings);
  WarnOfOldUsers(reports, warnings);
  return warnings;
}

std::string SecurityText(const pd::v1::StatusResponse& status,
                         const pd::v1::MembersResponse& members) {
  return fmt::format("the TLS mode is {}, and users are {}\n",
                     ClusterModeName(ReportsOf(status, members)),
                     status.checks_users() ? "checked" : "not checked");
}

nlohmann::ordered_json SecurityJson(const pd::v1::StatusResponse& status,
                                    const pd::v1::MembersResponse& members) {
  const ProcessReports reports = ReportsOf(status, members);
  nlohmann::ordered_json processes = nlohmann::ordered_json::array();
  for (const ProcessReport& report : reports) {
    processes.push_back({{"kind", report.is_store ? "store" : "pd"},
                         {"id", report.id},
                         {"tls_mode", ReportedModeName(report.security.tls_mode())},
                         {"listens_beyond_loopback", report.security.listens_beyond_loopback()},
                         {"certificate_expiry_ms", report.security.certificate_expiry_ms()},
                         {"users_version", report.security.users_version()}});
  }
  return {{"tls_mode", ClusterModeName(reports)},
          {"checks_users", status.checks_users()},
          {"processes", processes}};
}

}  // namespace nokv::cli
