// Certificates for a server in a test, and a client that speaks TLS.
//
// Thread-safety: none.
#pragma once

#include "engine/base/executor.h"
#include "gateway/server/test_server.h"
#include "gateway/server/tls/tls_filter.h"
#include "lib/auth/authn/guard.h"
#include "lib/net/tls/ca.h"

#include <memory>
#include <string>
#include <string_view>

namespace nokv::server {

class TestCa {
 public:
  using Certificates = std::shared_ptr<tls::Certificates>;

  Certificates Anonymous() const { return Of({}); }

  Certificates Node(tls::Mode mode = tls::Mode::kRequire) const {
    return Of(*tls::IssueNodeCertificate(own_, {}, validity_), mode);
  }

  Certificates User(std::string_view name) const {
    return Of(*tls::IssueClientCertificate(own_, name, validity_));
  }

  // Trusts this CA, but has a certificate of `other`.
  Certificates Stranger(const TestCa& other) const {
    const tls::CertifiedKey key = *tls::IssueClientCertificate(other.own_, "eve", validity_);
    return *tls::Certificates::FromPem(
        {.ca = own_.cert_pem + other.own_.cert_pem, .cert = key.cert_pem, .key = key.key_pem},
        SystemClock());
  }

  // Has a node's certificate, but counts only other names as those of nodes.
  Certificates NodeAmongOthers() const {
    const tls::CertifiedKey key = *tls::IssueNodeCertificate(own_, {}, validity_);
    return *tls::Certificates::FromPem(
        {.ca = own_.cert_pem, .cert = key.cert_pem, .key = key.key_pem}, SystemClock(),
        {.node_names = {"other"}});
  }

 private:
  Certificates Of(const tls::CertifiedKey& key, tls::Mode mode = tls::Mode::kRequire) const {
    return *tls::Certificates::FromPem(
        {.ca = own_.cert_pem, .cert = key.cert_pem, .key = key.key_pem}, SystemClock(),
        {.mode = mode});
  }

  const tls::Validity validity_ = tls::ValidFor(SystemClock(), absl::Hours(24));
  const tls::CertifiedKey own_ = *tls::CreateCa(validity_);
};

// A guard without users.
class TestGuard {
 public:
  explicit TestGuard(std::shared_ptr<tls::Certificates> certificates)
      : guard_{.certificates = std::move(certificates),
               .directory = directory,
               .verifier = verifier_,
               .audit = audit_} {
    directory.Publish(std::make_shared<const users::UserSet>());
  }

  ServerOptions In(ServerOptions options = {}) const {
    options.guard = &guard_;
    return options;
  }

  void AwaitLog(std::string_view text) {
    for (int i = 0; i < 20'000 && log().find(text) == std::string::npos; ++i) {
      SystemClock().SleepFor(absl::Milliseconds(1));
    }
    CHECK_THAT(log(), Catch::Contains(std::string(text)));
  }

  users::Directory directory;

 private:
  std::string log() {
    MutexLock lock(mutex_);
    return log_;
  }

  Mutex mutex_;
  std::string log_ ABSL_GUARDED_BY(mutex_);
  users::AuditLog audit_{SystemClock(), [this](const std::string& line) {
                           MutexLock lock(mutex_);
                           log_ += line + "\n";
                         }};
  ManualExecutor executor_;
  users::PasswordVerifier verifier_{executor_};
  const users::Guard guard_;
};

// The last message of the handshake goes out together with the first command.
class TlsPeer {
 public:
  TlsPeer(uint16_t port, const std::shared_ptr<tls::Certificates>& certificates)
      : socket(port), stream_(*tls::Stream::OfClient(*certificates->Current(), "127.0.0.1")) {
    status = stream_->Receive({}, plain_, wire_);
    while (!stream_->is_established() && ReceiveRecord()) {
    }
  }

  // Returns the bytes that Send() would write.
  std::string Encrypt(std::string_view bytes) {
    status.Update(stream_->Send(bytes, wire_));
    return std::exchange(wire_, {});
  }

  void Send(std::string_view bytes) { socket.Send(Encrypt(bytes)); }

  // Ends TLS after the bytes, but keeps the socket open.
  void SendLast(std::string_view bytes) {
    status.Update(stream_->Send(bytes, wire_));
    stream_->Close(wire_);
    socket.Send(std::exchange(wire_, {}));
  }

  // Returns `size` bytes, or fewer if the connection ends.
  std::string Receive(size_t size) {
    while (plain_.size() < size && ReceiveRecord()) {
    }
    std::string bytes = plain_.substr(0, size);
    plain_.erase(0, size);
    return bytes;
  }

  std::string ReceiveToEnd() { return Receive(SIZE_MAX); }

  std::string Ask(std::string_view request, size_t reply_bytes) {
    Send(request);
    return Receive(reply_bytes);
  }

  bool has_server_closed() const { return stream_->has_peer_closed(); }

  Peer socket;
  absl::Status status;

 private:
  bool ReceiveRecord() {
    constexpr size_t kHeaderBytes = 5;
    socket.Send(std::exchange(wire_, {}));
    if (!status.ok() || stream_->has_peer_closed()) return false;
    std::string record = socket.Receive(kHeaderBytes);
    if (record.size() < kHeaderBytes) return false;
    record += socket.Receive(size_t{static_cast<uint8_t>(record[3])} << 8 |
                             static_cast<uint8_t>(record[4]));
    status = stream_->Receive(record, plain_, wire_);
    return true;
  }

  const std::unique_ptr<tls::Stream> stream_;
  std::string plain_;
  std::string wire_;
};

}  // namespace nokv::server
