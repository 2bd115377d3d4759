// Translates the faults of a process to and from the message in which others learn them.
//
// Thread-safety: pure functions.
#pragma once

#include "engine/base/health_text.h"
#include "proto/meta.pb.h"

#include <cstddef>

namespace nokv::pd {

inline constexpr size_t kFaultDetailBytesMax = 256;

// The caller adds `unreachable_ids`.
inline meta::v1::ProcessHealth HealthReportOf(const HealthFaults& faults) {
  meta::v1::ProcessHealth report;
  for (const HealthFault& fault : faults) {
    meta::v1::HealthFault& added = *report.add_faults();
    added.set_cause(static_cast<meta::v1::HealthCause>(fault.cause));
    added.set_detail(fault.detail.substr(0, kFaultDetailBytesMax));
  }
  return report;
}

// Keeps the causes of newer programs. The size of the result is bounded. Details may have any
// bytes.
inline HealthFaults HealthFaultsOf(const meta::v1::ProcessHealth& report) {
  constexpr int kCauseMax = 32;
  HealthFaults faults;
  for (const meta::v1::HealthFault& fault : report.faults()) {
    const auto cause = static_cast<HealthCause>(fault.cause());
    if (fault.cause() < 1 || fault.cause() > kCauseMax || HasFault(faults, cause)) continue;
    faults.push_back({.cause = cause, .detail = fault.detail().substr(0, kFaultDetailBytesMax)});
  }
  return faults;
}

}  // namespace nokv::pd
