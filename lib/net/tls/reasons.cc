#include "lib/net/tls/reasons.h"

#include <fmt/ranges.h>

#include <openssl/err.h>
#include <vector>

namespace nokv::tls {
namespace {

std::string WhyWrongHost(const X509& certificate, std::string_view whose, const std::string& host) {
  const std::vector<std::string> hosts = HostsOf(certificate);
  return fmt::format(
      "{} is not valid for the host {}, {}; connect with a name that it has, or create a "
      "certificate with `nokv certs node --host {}`",
      whose, Printable(host),
      hosts.empty() ? fmt::format("and has only the name \"{}\"", SubjectOf(certificate))
                    : "only for " + Printable(fmt::format("{}", fmt::join(hosts, ", "))),
      Printable(host));
}

// The peer has sent `alert`. `peer` and `own` are "server" and "client", in some order.
std::string WhyAlerted(int alert, std::string_view peer, std::string_view own) {
  const std::string refuses = fmt::format("the {} refuses the {}'s certificate", peer, own);
  switch (alert) {
    case SSL_AD_UNKNOWN_CA:
      return fmt::format(
          "{}: unknown CA; use a certificate of a CA that the {} trusts, or add this CA to the "
          "{}'s CA file",
          refuses, peer, peer);
    case SSL_AD_CERTIFICATE_EXPIRED:
      return refuses + ": it has expired; renew it, and compare the clocks of both machines";
    case SSL_AD_UNSUPPORTED_CERTIFICATE:
      return fmt::format("{}: it is not valid for {}s; use one with the extended key usage {}Auth",
                         refuses, own, own);
    case SSL_AD_BAD_CERTIFICATE:
    case SSL_AD_CERTIFICATE_UNKNOWN:
    case SSL_AD_CERTIFICATE_REVOKED:
    case SSL_AD_DECRYPT_ERROR:
      return fmt::format("{} ({}); check its names, its dates and its CA", refuses,
                         SSL_alert_desc_string_long(alert));
    case SSL_AD_CERTIFICATE_REQUIRED:
      return "the server demands a client certificate; give one with --tls-cert and --tls-key";
    case SSL_AD_PROTOCOL_VERSION:
      return fmt::format("the {} supports neither TLS 1.2 nor TLS 1.3; upgrade it", peer);
    default:
      return fmt::format("the {} has ended TLS with the alert \"{}\"; its log may say why", peer,
                         SSL_alert_desc_string_long(alert));
  }
}

}  // namespace

std::string WhyInvalid(const X509_STORE_CTX& check, std::string_view whose,
                       const std::string& host) {
  const int error = X509_STORE_CTX_get_error(&check);
  const X509* leaf = X509_STORE_CTX_get0_cert(&check);
  const X509* culprit = X509_STORE_CTX_get_current_cert(&check);
  if (culprit == nullptr) culprit = leaf;
  const std::string named = fmt::format("{} \"{}\"", whose, SubjectOf(*leaf));
  const std::string blamed = X509_STORE_CTX_get_error_depth(&check) == 0
                                 ? named
                                 : fmt::format("the CA \"{}\" of {}", SubjectOf(*culprit), named);
  switch (error) {
    case X509_V_ERR_CERT_HAS_EXPIRED:
      return fmt::format("{} has expired at {}; renew it", blamed,
                         TimeText(ExpiryMillis(*culprit)));
    case X509_V_ERR_CERT_NOT_YET_VALID:
      return fmt::format("{} is not yet valid, only from {} on; check this machine's clock", blamed,
                         TimeText(BeginMillis(*culprit)));
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT:
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
    case X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE:
    case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
    case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
      return fmt::format(
          "{} is signed by the unknown CA \"{}\"; the CA file (--tls-ca) must have a CA of its "
          "chain, and the certificate file all intermediate CAs below that one",
          named, IssuerOf(*culprit));
    case X509_V_ERR_CERT_SIGNATURE_FAILURE:
      return fmt::format(
          "{} is signed by an unknown CA with the name of a known one, \"{}\"; check the CA file "
          "(--tls-ca)",
          blamed, IssuerOf(*culprit));
    case X509_V_ERR_HOSTNAME_MISMATCH:
    case X509_V_ERR_IP_ADDRESS_MISMATCH:
      return WhyWrongHost(*leaf, whose, host);
    case X509_V_ERR_INVALID_PURPOSE:
      return fmt::format(
          "{} is not valid for this use; a server needs the extended key usage serverAuth, a "
          "client clientAuth, and a node both",
          blamed);
    default:
      return fmt::format("{} is not valid: {}; replace it", blamed,
                         X509_verify_cert_error_string(error));
  }
}

std::string WhyBroken(const SSL& connection) {
  const unsigned long error = ERR_peek_error();
  const int reason = ERR_GET_LIB(error) == ERR_LIB_SSL ? ERR_GET_REASON(error) : 0;
  const std::string text = TakeOpenSslError();
  const bool is_server = SSL_is_server(&connection) == 1;
  const std::string_view peer = is_server ? "client" : "server";
  if (reason >= SSL_AD_REASON_OFFSET && reason <= SSL_AD_REASON_OFFSET + UINT8_MAX) {
    return WhyAlerted(reason - SSL_AD_REASON_OFFSET, peer, is_server ? "server" : "client");
  }
  switch (reason) {
    case SSL_R_WRONG_VERSION_NUMBER:
    case SSL_R_HTTP_REQUEST:
    case SSL_R_HTTPS_PROXY_REQUEST:
    case SSL_R_PACKET_LENGTH_TOO_LONG:
    case SSL_R_UNKNOWN_PROTOCOL:
      return is_server ? "the client does not speak TLS; turn on TLS in the client"
                       : std::string(kServerWithoutTls);
    case SSL_R_UNSUPPORTED_PROTOCOL:
    case SSL_R_VERSION_TOO_LOW:
      return WhyAlerted(SSL_AD_PROTOCOL_VERSION, peer, "");
    case SSL_R_NO_SHARED_CIPHER:
      return "the client offers no accepted cipher; it needs ECDHE with AES-GCM or ChaCha20";
    default:
      return fmt::format("TLS with the {} has failed: {}", peer, text);
  }
}

}  // namespace nokv::tls
