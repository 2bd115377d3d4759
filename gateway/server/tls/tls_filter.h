// The TLS of one socket: its stream, and the encrypted bytes that the socket has not taken yet.
//
// Decrypt() returns all plain text that the received bytes complete, and keeps none. So the
// readiness of the socket still tells whether there is more input.
//
// Thread-safety: none. Another thread may take a filter over.
#pragma once

#include "engine/base/status.h"
#include "lib/net/tls/stream.h"

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

namespace nokv::server {

class TlsFilter {
 public:
  // Callers encrypt at most this much at a time, so that long output is not in memory twice.
  static constexpr size_t kPieceBytes = 64 << 10;

  explicit TlsFilter(std::unique_ptr<tls::Stream> stream) : stream_(std::move(stream)) {}

  const tls::Stream& stream() const { return *stream_; }

  // The result is valid until this thread calls Decrypt() again, with any filter. May add to
  // unsent(), also after an error.
  absl::StatusOr<std::string_view> Decrypt(std::string_view received);

  // Adds to unsent().
  absl::Status Encrypt(std::string_view plain);

  // The caller sends these bytes, and removes them.
  std::string& unsent() { return unsent_; }

  size_t unsent_bytes() const { return unsent_.size(); }

  // Sends as much of unsent() as the socket takes at once. False if the connection is broken.
  bool SendTo(int socket);

  // Tells the peer that nothing follows, or the cause of an error, if the socket takes that.
  void End(int socket);

  // Frees the memory of long output that is sent.
  void Shrink();

  // The memory of the buffers, including the stream's for an unfinished record.
  size_t held_bytes() const { return kRecordBytes + unsent_.capacity(); }

 private:
  static constexpr size_t kRecordBytes = 16 << 10;
  static constexpr size_t kRecordOverheadBytes = 32;

  const std::unique_ptr<tls::Stream> stream_;
  std::string unsent_;
  bool has_ended_ = false;  // The stream has failed, or is closed.
};

}  // namespace nokv::server
