#include "lib/net/tls/grpc_curves.h"

#include "engine/base/check.h"

#include <iterator>
#include <openssl/ssl.h>

namespace nokv::tls {
namespace {

int SetNistCurves(SSL* ssl, int* /*alert*/, void* /*argument*/) {
  int curves[] = {NID_X9_62_prime256v1, NID_secp384r1, NID_secp521r1};
  return SSL_ctrl(ssl, SSL_CTRL_SET_GROUPS, std::ssize(curves), curves) == 1
             ? SSL_CLIENT_HELLO_SUCCESS
             : SSL_CLIENT_HELLO_ERROR;
}

}  // namespace

void AllowAllNistCurvesInGrpc() {
  // OpenSSL calls this for each new context. gRPC sets its curve after that, so ours must wait for
  // the handshake. NewContext() replaces the callback.
  CRYPTO_EX_new* const on_new_context = [](void* context, auto... /*unused*/) {
    SSL_CTX_set_client_hello_cb(static_cast<SSL_CTX*>(context), SetNistCurves, nullptr);
  };
  static const int kIndex = SSL_CTX_get_ex_new_index(0, nullptr, on_new_context, nullptr, nullptr);
  NOKV_CHECK(kIndex >= 0);
}

}  // namespace nokv::tls
