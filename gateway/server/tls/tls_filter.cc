#include "gateway/server/tls/tls_filter.h"

#include <cerrno>
#include <sys/socket.h>

namespace nokv::server {

absl::StatusOr<std::string_view> TlsFilter::Decrypt(std::string_view received) {
  thread_local std::string plain;  // Shared, so that an idle connection holds no memory for it.
  plain.clear();
  if (!has_ended_ && !stream_->has_peer_closed()) {
    const absl::Status status = stream_->Receive(received, plain, unsent_);
    has_ended_ = !status.ok();
    RETURN_IF_ERROR(status);
  }
  return std::string_view(plain);
}

absl::Status TlsFilter::Encrypt(std::string_view plain) {
  if (has_ended_) return UnavailableError("the TLS connection has ended");
  // Growing record by record would copy long output several times.
  if (plain.size() > kRecordBytes) {
    const size_t records = plain.size() / kRecordBytes + 1;
    unsent_.reserve(unsent_.size() + plain.size() + records * kRecordOverheadBytes);
  }
  absl::Status status = stream_->Send(plain, unsent_);
  has_ended_ = !status.ok();
  return status;
}

bool TlsFilter::SendTo(int socket) {
  if (unsent_.empty()) return true;
  const ssize_t count = send(socket, unsent_.data(), unsent_.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
  if (count < 0) return errno == EAGAIN || errno == EINTR;
  unsent_.erase(0, static_cast<size_t>(count));
  return true;
}

void TlsFilter::End(int socket) {
  if (!std::exchange(has_ended_, true) && stream_->is_established()) stream_->Close(unsent_);
  SendTo(socket);
}

void TlsFilter::Shrink() {
  if (unsent_.empty() && unsent_.capacity() > kRecordBytes) unsent_.shrink_to_fit();
}

}  // namespace nokv::server
