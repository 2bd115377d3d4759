// Reloads a daemon's certificates, and decides which lines the log gets about them: one for each
// change, one for each new failure, and one a day while a certificate is near its end.
//
// Thread-safety: Look() has none. is_failing() is safe.
#pragma once

#include "engine/base/clock.h"
#include "lib/net/tls/certificates.h"

#include <atomic>
#include <cstdint>
#include <string>
#include <vector>

namespace nokv::daemon {

class CertificateWatch {
 public:
  struct Line {
    bool is_warning = false;
    std::string text = {};
  };

  CertificateWatch(tls::Certificates& certificates, Clock& clock)
      : certificates_(certificates), clock_(clock) {}

  // Call this every second.
  std::vector<Line> Look();

  // True while the files can't be used.
  bool is_failing() const { return is_failing_; }

 private:
  void WarnOfExpiry(std::vector<Line>& lines);

  tls::Certificates& certificates_;
  Clock& clock_;
  std::string failure_;                // Empty unless the last reload has failed.
  std::vector<std::string> warnings_;  // About expiry, as logged at `warned_nanos_`.
  uint64_t warned_nanos_ = 0;
  std::atomic<bool> is_failing_ = false;
};

}  // namespace nokv::daemon
