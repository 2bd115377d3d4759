#include "cmd/daemon/certificate_watch.h"

#include <memory>
#include <string_view>
#include <utility>

namespace nokv::daemon {
namespace {

constexpr absl::Duration kExpiryWarningPause = absl::Hours(24);

absl::Time TimeOfMillis(uint64_t millis) {
  return absl::FromUnixMillis(static_cast<int64_t>(millis));
}

std::string ExpiryText(uint64_t millis) {
  return absl::FormatTime("%Y-%m-%d %H:%M:%S UTC", TimeOfMillis(millis), absl::UTCTimeZone());
}

}  // namespace

std::vector<CertificateWatch::Line> CertificateWatch::Look() {
  std::vector<Line> lines;
  const absl::StatusOr<bool> is_new = certificates_.Reload();
  std::string failure(StdView(is_new.status().message()));
  for (char& c : failure) c = c == '\n' ? ' ' : c;
  if (!is_new.ok()) {
    if (failure != failure_) {
      lines.push_back({.is_warning = true,
                       .text = "the TLS files can't be reloaded, so the previous ones stay in "
                               "use: " +
                               failure});
    }
  } else if (*is_new) {
    lines.push_back(
        {.text = fmt::format("reloaded the TLS files; the certificate expires at {}",
                             ExpiryText(certificates_.Current()->certificate_expiry_ms))});
    warned_nanos_.reset();
  } else if (is_failing_) {
    lines.push_back({.text = "the TLS files are those in use again"});
  }
  failure_ = std::move(failure);
  is_failing_ = !is_new.ok();
  WarnOfExpiry(lines);
  return lines;
}

void CertificateWatch::WarnOfExpiry(std::vector<Line>& lines) {
  const uint64_t now_nanos = clock_.MonotonicNanos();
  if (warned_nanos_ && absl::Nanoseconds(now_nanos - *warned_nanos_) < kExpiryWarningPause) return;
  const absl::Time now = TimeOfMillis(clock_.WallMillis());
  const auto warn = [&](std::string_view kind, const std::string& file, uint64_t expiry_ms) {
    const absl::Duration left = TimeOfMillis(expiry_ms) - now;
    if (file.empty() || expiry_ms == 0 || left > kExpiryWarningTime) return;
    lines.push_back(
        {.is_warning = true,
         .text = fmt::format("the {} in {} {} at {}; replace the file, which needs no restart",
                             kind, file, left > absl::ZeroDuration() ? "expires" : "has expired",
                             ExpiryText(expiry_ms))});
    warned_nanos_ = now_nanos;
  };
  const std::shared_ptr<const tls::Material> material = certificates_.Current();
  warn("certificate", certificates_.settings().cert_file, material->certificate_expiry_ms);
  warn("authority", certificates_.settings().ca_file, material->authority_expiry_ms);
}

}  // namespace nokv::daemon
