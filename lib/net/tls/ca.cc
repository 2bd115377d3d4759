#include "lib/net/tls/ca.h"

#include "lib/net/tls/pem.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <openssl/err.h>
#include <openssl/rand.h>
#include <utility>

namespace nokv::tls {
namespace {

constexpr uint64_t kClockErrorMillis = 3'600'000;
constexpr size_t kHostBytesMax = 253;
constexpr size_t kLabelBytesMax = 63;

struct Request {
  std::string common_name;
  std::vector<std::pair<int, std::string>> extensions;  // In the syntax of x509v3_config(5).
  Validity validity;
};

bool IsHostLabel(std::string_view label) {
  constexpr std::string_view kAllowed =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_";
  return !label.empty() && label.size() <= kLabelBytesMax &&
         label.find_first_not_of(kAllowed) == std::string_view::npos;
}

bool IsDnsName(std::string_view name) {
  if (name.size() > kHostBytesMax) return false;
  // A name of digits is a mistyped address.
  if (name.find_first_not_of("0123456789.") == std::string_view::npos) return false;
  if (name.starts_with("*.")) name.remove_prefix(2);
  for (size_t dot = name.find('.'); dot != std::string_view::npos; dot = name.find('.')) {
    if (!IsHostLabel(name.substr(0, dot))) return false;
    name.remove_prefix(dot + 1);
  }
  return IsHostLabel(name);
}

absl::StatusOr<std::string> AlternativeName(std::string host) {
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  if (IsDnsName(host)) return "DNS:" + host;
  // OpenSSL's parser of addresses ignores some trailing text.
  const bool has_address_bytes =
      host.find_first_not_of("0123456789abcdefABCDEF.:") == std::string::npos;
  const Owned<ASN1_OCTET_STRING, ASN1_OCTET_STRING_free> address(a2i_IPADDRESS(host.c_str()));
  if (has_address_bytes && address != nullptr) return "IP:" + host;
  return InvalidArgumentError(
      "\"{}\" is neither a host name nor an IP address; give one host, without a port",
      Printable(host));
}

bool SetSerialNumber(X509& certificate) {
  const Owned<BIGNUM, BN_free> number(BN_new());
  return number != nullptr &&
         BN_rand(number.get(), 127, BN_RAND_TOP_ONE, BN_RAND_BOTTOM_ANY) == 1 &&
         BN_to_ASN1_INTEGER(number.get(), X509_get_serialNumber(&certificate)) != nullptr;
}

bool SetTime(ASN1_TIME* field, uint64_t millis) {
  return ASN1_TIME_set(field, static_cast<time_t>(millis / 1000)) != nullptr;
}

bool AddExtensions(X509& certificate, X509& issuer, Request request) {
  request.extensions.emplace_back(NID_subject_key_identifier, "hash");
  if (&issuer != &certificate) {
    request.extensions.emplace_back(NID_authority_key_identifier, "keyid,issuer");
  }
  X509V3_CTX context = {};
  X509V3_set_ctx(&context, &issuer, &certificate, nullptr, nullptr, 0);
  for (const auto& [id, value] : request.extensions) {
    const Owned<X509_EXTENSION, X509_EXTENSION_free> extension(
        X509V3_EXT_conf_nid(nullptr, &context, id, value.c_str()));
    if (extension == nullptr || X509_add_ext(&certificate, extension.get(), -1) != 1) return false;
  }
  return true;
}

// Without an issuer, the certificate is signed with its own key.
absl::StatusOr<CertifiedKey> Certify(const Request& request, X509* issuer, EVP_PKEY* issuer_key) {
  const OwnedKey key(EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256"));
  const OwnedCertificate certificate(X509_new());
  if (key == nullptr || certificate == nullptr) {
    return InternalError("cannot create a key: {}", TakeOpenSslError());
  }
  X509* const made = certificate.get();
  if (issuer == nullptr) {
    issuer = made;
    issuer_key = key.get();
  }
  const auto* name = reinterpret_cast<const unsigned char*>(request.common_name.data());
  if (X509_NAME_add_entry_by_NID(X509_get_subject_name(made), NID_commonName, MBSTRING_UTF8, name,
                                 static_cast<int>(request.common_name.size()), -1, 0) != 1) {
    ERR_clear_error();
    return InvalidArgumentError(
        "a certificate cannot have the name \"{}\"; use 1 to 64 characters of UTF-8",
        Printable(request.common_name));
  }
  // A null digest selects the default of the issuer's key, which is SHA-256 for RSA and EC.
  const bool is_signed = X509_set_version(made, X509_VERSION_3) == 1 && SetSerialNumber(*made) &&
                         X509_set_issuer_name(made, X509_get_subject_name(issuer)) == 1 &&
                         SetTime(X509_getm_notBefore(made), request.validity.begin_ms) &&
                         SetTime(X509_getm_notAfter(made), request.validity.end_ms) &&
                         X509_set_pubkey(made, key.get()) == 1 &&
                         AddExtensions(*made, *issuer, request) &&
                         X509_sign(made, issuer_key, nullptr) > 0;
  if (!is_signed) return InternalError("cannot create a certificate: {}", TakeOpenSslError());
  ERR_clear_error();
  return CertifiedKey{.cert_pem = ToPem(*made), .key_pem = ToPem(*key)};
}

absl::StatusOr<CertifiedKey> Issue(const CertifiedKey& authority, Request request) {
  ASSIGN_OR_RETURN(const CertificateList candidates,
                   ParseCertificates(authority.cert_pem, "the CA's certificate file"));
  ASSIGN_OR_RETURN(const OwnedKey key, ParseKey(authority.key_pem, "the CA's key file"));
  // While a CA is replaced, its file has the old and the new certificate.
  const auto issuer = std::find_if(candidates.begin(), candidates.end(), [&](const auto& each) {
    return X509_check_private_key(each.get(), key.get()) == 1 && X509_check_ca(each.get()) != 0;
  });
  ERR_clear_error();
  if (issuer == candidates.end()) {
    return FailedPreconditionError(
        "the CA's key belongs to no CA in its certificate file; use the two files that were "
        "created together");
  }
  request.extensions.emplace_back(NID_basic_constraints, "critical,CA:FALSE");
  request.extensions.emplace_back(NID_key_usage, "critical,digitalSignature");
  return Certify(request, issuer->get(), key.get());
}

}  // namespace

Validity ValidFor(Clock& clock, absl::Duration duration) {
  const uint64_t now_ms = clock.WallMillis();
  return {.begin_ms = now_ms - std::min(now_ms, kClockErrorMillis),
          .end_ms = now_ms + static_cast<uint64_t>(absl::ToInt64Milliseconds(duration))};
}

absl::StatusOr<CertifiedKey> CreateCa(const Validity& validity) {
  unsigned char id[4];
  if (RAND_bytes(id, sizeof(id)) != 1) {
    return InternalError("cannot get random bytes: {}", TakeOpenSslError());
  }
  return Certify({.common_name = fmt::format("NoKV authority {:02x}", fmt::join(id, "")),
                  .extensions = {{NID_basic_constraints, "critical,CA:TRUE,pathlen:0"},
                                 {NID_key_usage, "critical,keyCertSign,cRLSign"}},
                  .validity = validity},
                 nullptr, nullptr);
}

absl::StatusOr<CertifiedKey> IssueNodeCertificate(const CertifiedKey& authority,
                                                  const std::vector<std::string>& hosts,
                                                  const Validity& validity) {
  std::vector<std::string> all_hosts = hosts;
  all_hosts.insert(all_hosts.end(), {"localhost", "127.0.0.1", "::1"});
  std::vector<std::string> names;
  for (const std::string& host : all_hosts) {
    ASSIGN_OR_RETURN(std::string name, AlternativeName(host));
    if (std::find(names.begin(), names.end(), name) == names.end())
      names.push_back(std::move(name));
  }
  return Issue(authority,
               {.common_name = std::string(kNodeName),
                .extensions = {{NID_ext_key_usage, "serverAuth,clientAuth"},
                               {NID_subject_alt_name, fmt::format("{}", fmt::join(names, ","))}},
                .validity = validity});
}

absl::StatusOr<CertifiedKey> IssueClientCertificate(const CertifiedKey& authority,
                                                    std::string_view user,
                                                    const Validity& validity) {
  if (user == kNodeName) {
    return InvalidArgumentError(
        "a certificate with the name {} would be a node's; choose another name for the user",
        kNodeName);
  }
  if (std::any_of(user.begin(), user.end(), [](unsigned char c) { return c <= ' '; })) {
    return InvalidArgumentError("the name \"{}\" has a space or a control character; remove it",
                                Printable(user));
  }
  return Issue(authority, {.common_name = std::string(user),
                           .extensions = {{NID_ext_key_usage, "clientAuth"}},
                           .validity = validity});
}

}  // namespace nokv::tls
