#include "gateway/server/rdb_stream.h"

#include "engine/base/random.h"
#include "gateway/resp/writer.h"
#include "gateway/server/tls/tls_filter.h"

#include <cerrno>
#include <memory>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

namespace nokv::server {
namespace {

class RdbSocket {
 public:
  RdbSocket(const RdbStream& stream, Clock& clock, const std::atomic<bool>& is_cancelled)
      : stream_(stream), clock_(clock), is_cancelled_(is_cancelled) {}

  // Unread input would make close() reset the connection, and the end of the file could be lost.
  ~RdbSocket() {
    if (stream_.tls != nullptr) stream_.tls->End(stream_.socket);
    char dropped[16 << 10];
    recv(stream_.socket, dropped, sizeof(dropped), MSG_DONTWAIT);
    close(stream_.socket);
  }

  RdbSocket(const RdbSocket&) = delete;
  RdbSocket& operator=(const RdbSocket&) = delete;

  absl::Status Send(std::string_view bytes) {
    if (stream_.tls == nullptr) return SendAll(bytes);
    while (!bytes.empty()) {
      const std::string_view piece = bytes.substr(0, TlsFilter::kPieceBytes);
      bytes.remove_prefix(piece.size());
      RETURN_IF_ERROR(stream_.tls->Encrypt(piece));
      const absl::Status status = SendAll(stream_.tls->unsent());
      stream_.tls->unsent().clear();
      RETURN_IF_ERROR(status);
    }
    return absl::OkStatus();
  }

 private:
  static constexpr int kWaitMs = 50;

  absl::Status SendAll(std::string_view bytes) {
    uint64_t sent_nanos = clock_.MonotonicNanos();
    while (!bytes.empty()) {
      if (is_cancelled_.load()) return absl::CancelledError("the server stops");
      const ssize_t count = send(stream_.socket, bytes.data(), bytes.size(), MSG_NOSIGNAL);
      if (count > 0) {
        bytes.remove_prefix(static_cast<size_t>(count));
        sent_nanos = clock_.MonotonicNanos();
        continue;
      }
      if (errno != EAGAIN && errno != EINTR) return ErrnoStatus(errno, "cannot send", "the file");
      if ((clock_.MonotonicNanos() - sent_nanos) / 1'000'000 >= stream_.stall_ms_max) {
        return UnavailableError("the client has read nothing for {} ms", stream_.stall_ms_max);
      }
      pollfd polled{.fd = stream_.socket, .events = POLLOUT, .revents = 0};
      poll(&polled, 1, kWaitMs);
    }
    return absl::OkStatus();
  }

  const RdbStream& stream_;
  Clock& clock_;
  const std::atomic<bool>& is_cancelled_;
};

// Clients choose the values, so they must not be able to guess the mark.
std::string NewEndMark() {
  return fmt::format("{:016x}{:016x}{:08x}", EntropySeed(), EntropySeed(), EntropySeed() >> 32);
}

}  // namespace

absl::Status SendRdb(const RdbStream& stream, backend::Backend& backend, Clock& clock,
                     const std::atomic<bool>& is_cancelled) {
  RdbSocket client(stream, clock, is_cancelled);
  RETURN_IF_ERROR(client.Send(stream.unsent));
  const auto snapshot = backend.OpenSnapshot(is_cancelled);
  if (!snapshot.ok()) {
    std::string reply;
    resp::Writer(&reply, resp::Protocol::kResp2)
        .Error(fmt::format("ERR NoKV: {}", StdView(snapshot.status().message())));
    client.Send(reply).IgnoreError();
    return snapshot.status();
  }
  const std::string mark = NewEndMark();
  RETURN_IF_ERROR(client.Send(fmt::format("$EOF:{}\r\n", mark)));
  RETURN_IF_ERROR(command::WriteRdb(**snapshot, stream.content,
                                    [&](std::string_view bytes) { return client.Send(bytes); }));
  return client.Send(mark);
}

}  // namespace nokv::server
