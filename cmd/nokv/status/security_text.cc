#include "cmd/nokv/status/security_text.h"

#include "ops/health/security.h"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

namespace nokv::cli {

std::string SecurityText(const pd::v1::StatusResponse& status,
                         const pd::v1::MembersResponse& members) {
  return fmt::format("the TLS mode is {}, and authentication is {}\n",
                     health::ClusterModeName(health::ReportsOf(status, members)),
                     status.checks_users() ? "enabled" : "disabled");
}

nlohmann::ordered_json SecurityJson(const pd::v1::StatusResponse& status,
                                    const pd::v1::MembersResponse& members) {
  const health::ProcessReports reports = health::ReportsOf(status, members);
  nlohmann::ordered_json processes = nlohmann::ordered_json::array();
  for (const health::ProcessReport& report : reports) {
    processes.push_back({{"kind", report.is_store ? "store" : "pd"},
                         {"id", report.id},
                         {"tls_mode", health::ReportedModeName(report.security.tls_mode())},
                         {"listens_beyond_loopback", report.security.listens_beyond_loopback()},
                         {"certificate_expiry_ms", report.security.certificate_expiry_ms()},
                         {"users_version", report.security.users_version()}});
  }
  return {{"tls_mode", health::ClusterModeName(reports)},
          {"checks_users", status.checks_users()},
          {"processes", processes}};
}

}  // namespace nokv::cli
