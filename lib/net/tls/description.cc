#include "lib/net/tls/description.h"

#include "lib/net/tls/pem.h"

#include <fmt/ranges.h>

#include <openssl/err.h>

namespace nokv::tls {
namespace {

std::string KeyTypeOf(const X509& certificate) {
  const EVP_PKEY* key = X509_get0_pubkey(&certificate);
  const char* type = key != nullptr ? EVP_PKEY_get0_type_name(key) : nullptr;
  return type != nullptr ? fmt::format("{} {}", type, EVP_PKEY_get_bits(key)) : "unknown";
}

std::string FingerprintOf(const X509& certificate) {
  unsigned char digest[EVP_MAX_MD_SIZE];
  unsigned int size = 0;
  if (X509_digest(&certificate, EVP_sha256(), digest, &size) != 1) return "";
  return fmt::format("{:02x}", fmt::join(digest, digest + size, ""));
}

}  // namespace

absl::StatusOr<std::vector<Description>> Describe(std::string_view pem, const std::string& source) {
  ASSIGN_OR_RETURN(const CertificateList certificates, ParseCertificates(pem, source));
  std::vector<Description> descriptions;
  for (const OwnedCertificate& owned : certificates) {
    X509& certificate = *owned;
    descriptions.push_back(
        {.subject = SubjectOf(certificate),
         .issuer = IssuerOf(certificate),
         .identity = IdentityOf(certificate),
         .hosts = HostsOf(certificate),
         .validity = {.begin_ms = BeginMillis(certificate), .end_ms = ExpiryMillis(certificate)},
         .key_type = KeyTypeOf(certificate),
         .fingerprint = FingerprintOf(certificate),
         .is_authority = X509_check_ca(&certificate) != 0,
         .is_for_servers = IsForServers(certificate),
         .is_for_clients = IsForClients(certificate)});
  }
  ERR_clear_error();
  return descriptions;
}

}  // namespace nokv::tls
