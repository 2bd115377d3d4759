#include "cmd/nokv/doctor/judge.h"
#include "lib/net/tls/renewal.h"
#include "ops/text/text.h"

#include <absl/strings/ascii.h>
#include <fmt/ranges.h>

#include <algorithm>

namespace nokv::doctor {
namespace {

constexpr char kCertificate[] = "certificate";

bool MatchesName(const std::string& pattern, std::string name) {
  if (name.ends_with('.')) name.pop_back();
  const size_t dot = name.find('.');
  if (pattern.starts_with("*.") && dot != std::string::npos) name = "*" + name.substr(dot);
  return absl::AsciiStrToLower(pattern) == absl::AsciiStrToLower(name);
}

Finding FindingOfLoading(const absl::Status& status) {
  if (absl::IsNotFound(status)) return kTlsFileMissing;
  const bool is_unread = absl::IsPermissionDenied(status) || absl::IsDeadlineExceeded(status);
  return is_unread ? kTlsFileUnreadable : kTlsFileUnusable;
}

std::string DayText(uint64_t millis) {
  return absl::FormatTime("%Y-%m-%d", absl::FromUnixMillis(static_cast<int64_t>(millis)),
                          absl::UTCTimeZone());
}

// The settings of the certificate for Redis clients have no names of nodes.
bool NeedsNodeCertificate(const Plan& plan) {
  return plan.is_node() && !plan.tls->node_names.empty();
}

void JudgeNames(const Plan& plan, const TlsFacts& facts, Lines& lines) {
  const tls::Settings& settings = *plan.tls;
  if (NeedsNodeCertificate(plan) && !facts.is_node) {
    lines.push_back(
        {kCertificate, kTlsNotANode,
         fmt::format("{} is for \"{}\", and has none of the names of nodes: {}", settings.cert_file,
                     facts.own.identity.common_name, fmt::join(settings.node_names, ", ")),
         "create one with `nokv certs node`, or add its name with --tls-node-name"});
    return;
  }
  if (!settings.redis_cert_file.empty()) return;  // Clients check the host in that one.
  const absl::StatusOr<net::Address> own = net::ParseAddress(plan.own_address);
  if (!own.ok() || IsValidForHost(facts.own, own->host)) return;
  lines.push_back(
      {kCertificate, kTlsWrongHost,
       fmt::format("{} is not valid for the advertised host {}; its hosts are [{}]",
                   settings.cert_file, own->host, fmt::join(facts.own.hosts, ", ")),
       fmt::format("create one with `nokv certs node --host {}`, or change --advertise-addr",
                   own->host)});
}

void JudgeExpiry(const tls::Settings& settings, const TlsFacts& facts, uint64_t now_ms,
                 Lines& lines) {
  const auto add = [&](const std::string& file, tls::Validity validity, const char* next_step) {
    if (validity.end_ms == 0 || now_ms < tls::RenewalDueMillis(validity)) return;
    lines.push_back({kCertificate, kTlsExpiresSoon,
                     fmt::format("{} expires on {}", file, DayText(validity.end_ms)), next_step});
  };
  add(settings.cert_file, facts.certificate_validity, "renew it, such as with `nokv certs node`");
  add(settings.ca_file, facts.authority_validity, "replace the CA: see docs/operate/security.md");
}

}  // namespace

// The rules are OpenSSL's: the common name counts only if the certificate has no DNS name.
bool IsValidForHost(const tls::Description& certificate, const std::string& host) {
  const std::string ip = net::IpBytesOf(host);
  bool has_name = false;
  for (const std::string& listed : certificate.hosts) {
    const std::string listed_ip = net::IpBytesOf(listed);
    has_name = has_name || listed_ip.empty();
    if (ip.empty() ? MatchesName(listed, host) : listed_ip == ip) return true;
  }
  return ip.empty() && !has_name && MatchesName(certificate.identity.common_name, host);
}

Line LineOfTlsError(const std::string& check, const Finding& finding, std::string_view message,
                    const std::string& next_step) {
  // The message has escaped some of its parts already, and the report escapes all of it.
  const std::string text = cli::Unescape(message).value_or(std::string(message));
  const size_t cut = text.rfind("; ");
  if (cut == std::string::npos) return {check, finding, text, next_step};
  return {check, finding, text.substr(0, cut), text.substr(cut + 2)};
}

Lines JudgeTls(const Plan& plan, const TlsFacts& facts, uint64_t now_ms) {
  const tls::Settings& settings = *plan.tls;
  Lines lines;
  if (NeedsNodeCertificate(plan) && settings.ca_file.empty()) {
    lines.push_back({kCertificate, kTlsFileMissing,
                     "the processes of a cluster need the CA to check each other",
                     "add --tls-ca; `nokv certs ca` calls the file ca.pem"});
  }
  if (facts.loading.ok()) {
    JudgeNames(plan, facts, lines);
    JudgeExpiry(settings, facts, now_ms, lines);
  } else {
    lines.push_back(LineOfTlsError(kCertificate, FindingOfLoading(facts.loading),
                                   StdView(facts.loading.message()),
                                   "check that it is a PEM file which this user may read"));
  }
  if (facts.is_key_public) {
    lines.push_back({kCertificate, kTlsKeyExposed,
                     fmt::format("the mode of {} lets every user read the key", settings.key_file),
                     "take that right away with `chmod o-r`"});
  }
  if (!lines.empty()) return lines;
  return {{kCertificate, kFine,
           fmt::format("{} is valid until {}", settings.cert_file,
                       DayText(facts.certificate_validity.end_ms))}};
}

}  // namespace nokv::doctor
