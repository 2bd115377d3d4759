// Certificates and connections in memory, for the tests of this folder.
//
// Thread-safety: as Catch2's assertions.
#pragma once

#include "lib/net/tls/ca.h"
#include "lib/net/tls/stream.h"
#include "tests/support/require_ok.h"

#include <memory>
#include <string>
#include <utility>

namespace nokv::tls {

template <typename T>
T ValueOf(absl::StatusOr<T> result) {
  REQUIRE_OK(result.status());
  return *std::move(result);
}

inline std::string MessageOf(const absl::Status& status) { return std::string(status.message()); }

// A time at which certificates of Days(-3, -1) were valid.
inline ManualClock TwoDaysAgo() { return ManualClock(SystemClock().WallMillis() - 2 * 86'400'000); }

// Counts days from now.
inline Validity Days(int64_t begin, int64_t end) {
  const auto now_ms = static_cast<int64_t>(SystemClock().WallMillis() / 1000 * 1000);
  return {.begin_ms = static_cast<uint64_t>(now_ms + begin * 86'400'000),
          .end_ms = static_cast<uint64_t>(now_ms + end * 86'400'000)};
}

struct TestCa {
  CertifiedKey Node(const Validity& validity = Days(-1, 10)) const {
    return ValueOf(IssueNodeCertificate(own, {"db1.example.com", "10.0.0.1"}, validity));
  }

  CertifiedKey Client(const Validity& validity = Days(-1, 10)) const {
    return ValueOf(IssueClientCertificate(own, "alice", validity));
  }

  // The result trusts this CA, and shows `shown`.
  std::shared_ptr<const Material> Trusting(const CertifiedKey& shown,
                                           Clock& clock = SystemClock()) const {
    const PemTexts texts = {.ca = own.cert_pem, .cert = shown.cert_pem, .key = shown.key_pem};
    // No name is a node's, so `shown` may come from another CA.
    return ValueOf(Certificates::FromPem(texts, clock, {.node_names = {}}))->Current();
  }

  Validity lifetime = Days(-10, 100);
  CertifiedKey own = ValueOf(CreateCa(lifetime));
};

}  // namespace nokv::tls
