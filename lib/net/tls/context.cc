#include "lib/net/tls/context.h"

#include "lib/net/tls/reasons.h"

namespace nokv::tls {
namespace {

// AES-128 is the fastest of these on CPUs with instructions for it.
constexpr const char* kCiphersOfTls13 =
    "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256";
constexpr const char* kCiphersOfTls12 = "ECDHE+AES128+AESGCM:ECDHE+AESGCM:ECDHE+CHACHA20";

// This level refuses RSA keys below 2048 bits, and signatures with SHA-1.
constexpr int kSecurityLevel = 2;

// An unknown peer can make a connection hold this much memory for its certificates.
constexpr long kPeerChainBytesMax = 64 << 10;

int NoteRefusal(int is_valid, X509_STORE_CTX* check) {
  if (is_valid == 1) return 1;
  const auto* ssl = static_cast<const SSL*>(
      X509_STORE_CTX_get_ex_data(check, SSL_get_ex_data_X509_STORE_CTX_idx()));
  if (auto* handshake = static_cast<Handshake*>(SSL_get_app_data(ssl))) {
    handshake->refusal = WhyInvalid(
        *check, SSL_is_server(ssl) == 1 ? "the client's certificate" : "the server's certificate",
        handshake->host);
  }
  return 0;
}

int SelectProtocol(SSL* ssl, const unsigned char** selected, unsigned char* selected_size,
                   const unsigned char* offered, unsigned int offered_size, void* /*argument*/) {
  const auto* handshake = static_cast<const Handshake*>(SSL_get_app_data(ssl));
  if (handshake == nullptr || handshake->protocol.empty()) return SSL_TLSEXT_ERR_NOACK;
  const std::string_view list(reinterpret_cast<const char*>(offered), offered_size);
  for (size_t at = 0; at < list.size(); at += size_t{1} + offered[at]) {
    if (!list.substr(at).starts_with(handshake->protocol)) continue;
    *selected = offered + at + 1;
    *selected_size = offered[at];
    return SSL_TLSEXT_ERR_OK;
  }
  return SSL_TLSEXT_ERR_NOACK;
}

bool AsksOnlyFor(SSL* ssl, std::string_view protocol) {
  constexpr size_t kListSizeBytes = 2;
  const unsigned char* list = nullptr;
  size_t size = 0;
  return SSL_client_hello_get0_ext(ssl, TLSEXT_TYPE_application_layer_protocol_negotiation, &list,
                                   &size) == 1 &&
         size == kListSizeBytes + protocol.size() &&
         std::string_view(reinterpret_cast<const char*>(list), size).ends_with(protocol);
}

// The connection keeps its context, so the same CAs check the client in both cases.
int SelectCertificate(SSL* ssl, int* /*alert*/, void* /*argument*/) {
  const auto* handshake = static_cast<const Handshake*>(SSL_get_app_data(ssl));
  SSL_CTX* const shown = handshake == nullptr ? nullptr : handshake->public_context.get();
  if (shown == nullptr || AsksOnlyFor(ssl, handshake->protocol)) return SSL_CLIENT_HELLO_SUCCESS;
  STACK_OF(X509)* chain = nullptr;
  SSL_CTX_get0_chain_certs(shown, &chain);
  SSL_certs_clear(ssl);  // OpenSSL would keep a certificate with another type of key.
  return SSL_use_cert_and_key(ssl, SSL_CTX_get0_certificate(shown), SSL_CTX_get0_privatekey(shown),
                              chain, 1) == 1
             ? SSL_CLIENT_HELLO_SUCCESS
             : SSL_CLIENT_HELLO_ERROR;
}

bool SetProtocol(SSL_CTX* context) {
  SSL_CTX_set_security_level(context, kSecurityLevel);
  SSL_CTX_set_options(context, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION | SSL_OP_NO_TICKET |
                                   SSL_OP_CIPHER_SERVER_PREFERENCE | SSL_OP_PRIORITIZE_CHACHA);
  // A resumed session would skip the check of the certificate, which may have expired since, or
  // whose CA may have been removed.
  SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_NO_AUTO_CHAIN);
  SSL_CTX_set_max_cert_list(context, kPeerChainBytesMax);
  return SSL_CTX_set_num_tickets(context, 0) == 1 &&
         SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION) == 1 &&
         SSL_CTX_set_ciphersuites(context, kCiphersOfTls13) == 1 &&
         SSL_CTX_set_cipher_list(context, kCiphersOfTls12) == 1;
}

bool SetOwnCertificate(SSL_CTX* context, const ParsedFiles& files) {
  if (files.chain.empty()) return true;
  if (SSL_CTX_use_certificate(context, files.chain.front().get()) != 1) return false;
  for (size_t i = 1; i < files.chain.size(); ++i) {
    if (SSL_CTX_add1_chain_cert(context, files.chain[i].get()) != 1) return false;
  }
  return SSL_CTX_use_PrivateKey(context, files.key.get()) == 1;
}

// A server doesn't send the names of its CAs. A client with a certificate of another one
// would then show none, and would not learn why it is not authenticated.
bool SetAuthorities(SSL_CTX* context, const CertificateList& authorities, Side side) {
  // A server never trusts the system's CAs: anybody can get a certificate from them.
  if (authorities.empty() && side == Side::kServer) return true;
  SSL_CTX_set_verify(context, SSL_VERIFY_PEER, NoteRefusal);
  if (authorities.empty()) return SSL_CTX_set_default_verify_paths(context) == 1;
  for (const OwnedCertificate& authority : authorities) {
    if (X509_STORE_add_cert(SSL_CTX_get_cert_store(context), authority.get()) != 1) return false;
  }
  return true;
}

}  // namespace

absl::StatusOr<std::shared_ptr<SSL_CTX>> NewContext(const ParsedFiles& files, Side side) {
  const std::shared_ptr<SSL_CTX> context(
      SSL_CTX_new(side == Side::kServer ? TLS_server_method() : TLS_client_method()), SSL_CTX_free);
  if (context == nullptr || !SetProtocol(context.get()) ||
      !SetOwnCertificate(context.get(), files) ||
      !SetAuthorities(context.get(), files.authorities, side)) {
    return FailedPreconditionError("{}", TakeOpenSslError());
  }
  if (side == Side::kServer) {
    SSL_CTX_set_alpn_select_cb(context.get(), SelectProtocol, nullptr);
    SSL_CTX_set_client_hello_cb(context.get(), SelectCertificate, nullptr);
  }
  return context;
}

}  // namespace nokv::tls
