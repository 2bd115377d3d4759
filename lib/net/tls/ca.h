// Creates a CA, and certificates for nodes and clients, in memory. Keys are EC P-256.
//
//   const Validity validity = ValidFor(SystemClock(), absl::Hours(24));
//   auto ca = CreateCa(validity);
//   auto node = IssueNodeCertificate(*ca, {"db1.example.com"}, validity);
//   auto certificates = Certificates::FromPem(
//       {.ca = ca->cert_pem, .cert = node->cert_pem, .key = node->key_pem}, SystemClock());
//
// Thread-safety: safe.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/status.h"

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::tls {

struct CertifiedKey {
  std::string cert_pem = {};
  std::string key_pem = {};
};

// Milliseconds since the Unix epoch.
struct Validity {
  uint64_t begin_ms = 0;
  uint64_t end_ms = 0;
};

// Ends after `duration`. It has begun an hour ago, so that machines with slow clocks accept it.
Validity ValidFor(Clock& clock, absl::Duration duration);

// Each CA gets another name, so that messages can tell an old one from its successor.
absl::StatusOr<CertifiedKey> CreateCa(const Validity& validity);

// The certificate has the common name kNodeName, and is valid for servers and clients. It names
// `hosts`, which are DNS names or IP addresses, and also localhost, 127.0.0.1 and ::1.
absl::StatusOr<CertifiedKey> IssueNodeCertificate(const CertifiedKey& authority,
                                                  const std::vector<std::string>& hosts,
                                                  const Validity& validity);

// The certificate is valid only for clients. InvalidArgument if `user` is kNodeName, or is not
// UTF-8 of 1 to 64 characters without spaces.
absl::StatusOr<CertifiedKey> IssueClientCertificate(const CertifiedKey& authority,
                                                    std::string_view user,
                                                    const Validity& validity);

}  // namespace nokv::tls
