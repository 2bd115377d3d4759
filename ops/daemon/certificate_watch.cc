#include "ops/daemon/certificate_watch.h"

#include "lib/net/tls/renewal.h"

#include <absl/time/time.h>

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
    warnings_.clear();
  } else if (is_failing_) {
    lines.push_back({.text = "the TLS files are those in use again"});
  }
  failure_ = std::move(failure);
  is_failing_ = !is_new.ok();
  WarnOfExpiry(lines);
  return lines;
}

void CertificateWatch::WarnOfExpiry(std::vector<Line>& lines) {
  const uint64_t now_ms = clock_.WallMillis();
  std::vector<std::string> warnings;
  const auto warn = [&](std::string_view kind, const std::string& file, tls::Validity validity) {
    if (file.empty() || validity.end_ms == 0 || now_ms < tls::RenewalDueMillis(validity)) return;
    warnings.push_back(fmt::format(
        "the {} in {} {} at {}; replace the file, which needs no restart", kind, file,
        now_ms < validity.end_ms ? "expires" : "has expired", ExpiryText(validity.end_ms)));
  };
  const std::shared_ptr<const tls::Material> material = certificates_.Current();
  warn("certificate", certificates_.settings().cert_file,
       {material->certificate_start_ms, material->certificate_expiry_ms});
  warn("CA certificate", certificates_.settings().ca_file,
       {material->authority_start_ms, material->authority_expiry_ms});

  const uint64_t now_nanos = clock_.MonotonicNanos();
  const bool is_recent = absl::Nanoseconds(now_nanos - warned_nanos_) < kExpiryWarningPause;
  if (warnings == warnings_ && is_recent) return;
  for (const std::string& text : warnings) lines.push_back({.is_warning = true, .text = text});
  warnings_ = std::move(warnings);
  warned_nanos_ = now_nanos;
}

}  // namespace nokv::daemon
