// Decides when a certificate should have been renewed. The log, `nokv status`, the dashboard,
// `nokv doctor` and the alerts all warn from that time on.
//
// Thread-safety: a pure function.
#pragma once

#include "lib/net/tls/ca.h"

#include <algorithm>
#include <cstdint>

namespace nokv::tls {

// Returns the start of the last quarter of the lifetime, or of the last 14 days if that is later.
// Tools such as cert-manager renew earlier, when a third is left. `begin_ms` is 0 if it is unknown.
inline uint64_t RenewalDueMillis(const Validity& validity) {
  constexpr uint64_t kNoticeMillisMax = uint64_t{14} * 24 * 3600 * 1000;
  const bool has_begin = validity.begin_ms != 0 && validity.begin_ms <= validity.end_ms;
  const uint64_t notice_ms =
      has_begin ? (validity.end_ms - validity.begin_ms) / 4 : validity.end_ms;
  return validity.end_ms - std::min(notice_ms, kNoticeMillisMax);
}

}  // namespace nokv::tls
