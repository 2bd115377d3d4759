// The health of a store, a member of PD or a gateway: the faults that keep it from its work.
//
// Thread-safety: plain values.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace nokv {

// The numbers are those of meta.v1.HealthCause.
enum class HealthCause : uint8_t {
  kDiskFull = 1,
  kDiskSlow = 2,
  kDiskFailed = 3,
  kNoPd = 4,
  kNoPeers = 5,
  kNotAccepting = 6,
  kCertificateExpired = 7,
  kCpuStarved = 8,
};

struct HealthFault {
  HealthCause cause = {};
  std::string detail = {};  // For people, such as the error of the system. May be empty.

  bool operator==(const HealthFault&) const = default;
};

// Empty for a healthy process. Has each cause at most once.
using HealthFaults = std::vector<HealthFault>;

}  // namespace nokv
