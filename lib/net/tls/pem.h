// Reads and writes certificates and keys as PEM (RFC 7468). Only this folder includes it.
//
// The reader ignores text and other blocks around those that it wants. It accepts any line ends,
// and UTF-8 or UTF-16 with a byte order mark. It never asks for a passphrase.
//
// Errors are FailedPrecondition. They begin with `source`, which names the file, and never quote
// the text, because it may contain a key.
//
// Thread-safety: pure functions.
#pragma once

#include "engine/base/status.h"
#include "lib/net/tls/x509.h"

#include <string>
#include <string_view>

namespace nokv::tls {

// Returns at least one certificate.
absl::StatusOr<CertificateList> ParseCertificates(std::string_view text, const std::string& source);

// Returns the first private key. It may have the format PKCS#1, SEC1 or PKCS#8.
absl::StatusOr<OwnedKey> ParseKey(std::string_view text, const std::string& source);

// A certificate that is marked as trusted keeps the mark, as a block TRUSTED CERTIFICATE.
std::string ToPem(const X509& certificate);
std::string ToPem(const CertificateList& certificates);
std::string ToPem(const EVP_PKEY& key);  // Writes PKCS#8.

}  // namespace nokv::tls
