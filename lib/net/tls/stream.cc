#include "lib/net/tls/stream.h"

#include "engine/base/check.h"
#include "lib/net/tls/context.h"
#include "lib/net/tls/reasons.h"

#include <algorithm>
#include <cstring>
#include <openssl/err.h>
#include <utility>

namespace nokv::tls {
namespace {

// OpenSSL reads and writes the caller's buffers through this. They are set only during a call.
struct Buffers {
  std::string_view unread = {};
  std::string* wire = nullptr;
};

int ReadFromBuffers(BIO* bio, char* out, size_t size, size_t* done) {
  std::string_view& unread = static_cast<Buffers*>(BIO_get_data(bio))->unread;
  *done = std::min(size, unread.size());
  if (*done == 0) {
    BIO_set_retry_read(bio);
    return 0;
  }
  BIO_clear_retry_flags(bio);
  std::memcpy(out, unread.data(), *done);
  unread.remove_prefix(*done);
  return 1;
}

int WriteToBuffers(BIO* bio, const char* bytes, size_t size, size_t* done) {
  static_cast<Buffers*>(BIO_get_data(bio))->wire->append(bytes, size);
  *done = size;
  return 1;
}

long ControlBuffers(BIO* /*bio*/, int command, long /*number*/, void* /*pointer*/) {
  return command == BIO_CTRL_FLUSH ? 1 : 0;
}

const BIO_METHOD* BuffersMethod() {
  static const BIO_METHOD* const kMethod = [] {
    BIO_METHOD* method = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "buffers");
    NOKV_CHECK(method != nullptr);
    BIO_meth_set_read_ex(method, ReadFromBuffers);
    BIO_meth_set_write_ex(method, WriteToBuffers);
    BIO_meth_set_ctrl(method, ControlBuffers);
    return method;
  }();
  return kMethod;
}

// SSL_get_error() would report an old error of this thread. Looking costs less than clearing.
void ForgetOldErrors() {
  if (ERR_peek_error() != 0) ERR_clear_error();
}

class OpenSslStream final : public Stream {
 public:
  absl::Status Open(SSL_CTX* context, std::string_view protocol) {
    NOKV_CHECK(protocol.size() <= UINT8_MAX);
    ssl_.reset(SSL_new(context));
    BIO* bio = ssl_ != nullptr ? BIO_new(BuffersMethod()) : nullptr;
    if (bio == nullptr) return UnavailableError("cannot begin TLS: {}", TakeOpenSslError());
    BIO_set_data(bio, &buffers_);
    BIO_set_init(bio, 1);
    SSL_set_bio(ssl_.get(), bio, bio);
    SSL_set_app_data(ssl_.get(), &handshake_);
    if (!protocol.empty()) {
      handshake_.protocol.push_back(static_cast<char>(protocol.size()));
      handshake_.protocol.append(protocol);
    }
    return absl::OkStatus();
  }

  void BecomeServer(const Material* for_others) {
    if (for_others != nullptr) handshake_.public_context = for_others->server_context;
    SSL_set_accept_state(ssl_.get());
  }

  absl::Status BecomeClient(std::string host) {
    SSL_set_connect_state(ssl_.get());
    const std::string& protocol = handshake_.protocol;
    if (!protocol.empty() &&
        SSL_set_alpn_protos(ssl_.get(), reinterpret_cast<const unsigned char*>(protocol.data()),
                            static_cast<unsigned int>(protocol.size())) != 0) {
      return UnavailableError("cannot begin TLS: {}", TakeOpenSslError());
    }
    if (host.empty()) return absl::OkStatus();
    if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
    if (host.ends_with('.')) host.pop_back();
    handshake_.host = host;
    if (ExpectHost(handshake_.host)) return absl::OkStatus();
    ERR_clear_error();
    return InvalidArgumentError("\"{}\" is neither a host name nor an IP address", Printable(host));
  }

  absl::Status Receive(std::string_view received, std::string& plain, std::string& wire) override {
    if (!failure_.ok() || has_peer_closed_) return failure_;
    ForgetOldErrors();
    buffers_ = {.unread = received, .wire = &wire};
    if (!is_established_) {
      const int result = SSL_do_handshake(ssl_.get());
      is_established_ = result == 1;
      if (!is_established_) NoteStop(result);
    }
    if (is_established_) Decrypt(plain);
    buffers_ = {};
    return failure_;
  }

  absl::Status Send(std::string_view plain, std::string& wire) override {
    if (!failure_.ok() || plain.empty()) return failure_;
    if (!is_established_) return FailedPreconditionError("the TLS handshake has not finished");
    ForgetOldErrors();
    buffers_.wire = &wire;
    size_t written = 0;
    if (SSL_write_ex(ssl_.get(), plain.data(), plain.size(), &written) != 1) Fail();
    buffers_.wire = nullptr;
    return failure_;
  }

  void Close(std::string& wire) override {
    if (!failure_.ok() || !is_established_) return;
    if ((SSL_get_shutdown(ssl_.get()) & SSL_SENT_SHUTDOWN) != 0) return;
    buffers_.wire = &wire;
    SSL_shutdown(ssl_.get());
    buffers_.wire = nullptr;
    ForgetOldErrors();
  }

  bool is_established() const override { return is_established_; }

  bool has_peer_closed() const override { return has_peer_closed_; }

  std::optional<Identity> peer() const override {
    const X509* certificate = is_established_ ? SSL_get0_peer_certificate(ssl_.get()) : nullptr;
    if (certificate == nullptr) return std::nullopt;
    return IdentityOf(*certificate);
  }

 private:
  bool ExpectHost(std::string& host) {
    // OpenSSL would check no name for an empty one, and take a leading dot for a wildcard.
    if (host.empty() || host.starts_with('.') || host.find('\0') != std::string::npos) return false;
    X509_VERIFY_PARAM* checks = SSL_get0_param(ssl_.get());
    if (X509_VERIFY_PARAM_set1_ip_asc(checks, host.c_str()) == 1) return true;
    X509_VERIFY_PARAM_set_hostflags(checks, X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS);
    return X509_VERIFY_PARAM_set1_host(checks, host.data(), host.size()) == 1 &&
           SSL_ctrl(ssl_.get(), SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name,
                    host.data()) == 1;
  }

  // OpenSSL doesn't read ahead. So if it has no decrypted bytes and `unread` is empty, it holds at
  // most an incomplete record, and another call would find nothing.
  void Decrypt(std::string& plain) {
    size_t end = plain.size();
    while (true) {
      const auto pending = static_cast<size_t>(SSL_pending(ssl_.get()));
      const size_t expected_max = pending + buffers_.unread.size();
      if (expected_max == 0) break;
      // A record that began in an earlier call can need more room. Its rest is then `pending`.
      if (end == plain.size()) plain.resize(end + expected_max);
      size_t size = 0;
      const int result = SSL_read_ex(ssl_.get(), plain.data() + end, plain.size() - end, &size);
      if (result != 1) {
        NoteStop(result);
        break;
      }
      end += size;
    }
    plain.resize(end);
  }

  void NoteStop(int result) {
    const int error = SSL_get_error(ssl_.get(), result);
    if (error == SSL_ERROR_ZERO_RETURN) {
      has_peer_closed_ = true;
    } else if (error != SSL_ERROR_WANT_READ) {
      Fail();
    }
  }

  void Fail() {
    const std::string reason = WhyBroken(*ssl_);
    failure_ = absl::UnauthenticatedError(handshake_.refusal.empty() ? reason : handshake_.refusal);
  }

  Buffers buffers_;
  Handshake handshake_;
  Owned<SSL, SSL_free> ssl_;
  absl::Status failure_;
  bool is_established_ = false;
  bool has_peer_closed_ = false;
};

}  // namespace

absl::StatusOr<std::unique_ptr<Stream>> Stream::OfServer(const Material& material,
                                                         std::string_view protocol,
                                                         const Material* for_others) {
  if (material.server_context == nullptr) {
    return FailedPreconditionError("a server needs a certificate; give one with --tls-cert");
  }
  auto stream = std::make_unique<OpenSslStream>();
  RETURN_IF_ERROR(stream->Open(material.server_context.get(), protocol));
  stream->BecomeServer(for_others);
  return stream;
}

absl::StatusOr<std::unique_ptr<Stream>> Stream::OfClient(const Material& material,
                                                         const std::string& host,
                                                         std::string_view protocol) {
  auto stream = std::make_unique<OpenSslStream>();
  RETURN_IF_ERROR(stream->Open(material.client_context.get(), protocol));
  RETURN_IF_ERROR(stream->BecomeClient(host));
  return stream;
}

}  // namespace nokv::tls
