// Judges the reports of stores and members of PD about TLS and users.
//
// Thread-safety: pure functions.
#pragma once

#include "ops/health/indicator.h"
#include "proto/pd.pb.h"
#include "proto/pd_group.pb.h"

#include <cstdint>
#include <string_view>
#include <vector>

namespace nokv::health {

struct ProcessReport {
  bool is_store = false;
  uint64_t id = 0;
  meta::v1::ProcessSecurity security = {};
};

using ProcessReports = std::vector<ProcessReport>;

// Leaves out silent processes, because their reports are out of date. An older store sends no
// report, and has no TLS.
ProcessReports ReportsOf(const pd::v1::StatusResponse& status,
                         const pd::v1::MembersResponse& members);

// Returns the value of --tls-mode.
std::string_view ReportedModeName(meta::v1::TlsMode mode);

// Returns the mode of all processes, or "mixed".
std::string_view ClusterModeName(const ProcessReports& reports);

// Returns only warnings.
std::vector<Finding> SecurityFindings(const ProcessReports& reports, uint64_t now_ms);

}  // namespace nokv::health
