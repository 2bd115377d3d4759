#include "gateway/server/connection.h"

#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <sys/socket.h>
#include <unistd.h>
#include <utility>

namespace nokv::server {
namespace {

constexpr size_t kReadBytes = 32 << 10;  // Minimum space for one read.
constexpr size_t kLargeReadBytes = 256 << 10;
constexpr size_t kBufferBytesKept = 64 << 10;
constexpr size_t kOutputBytesKept = 64 << 10;

// The sender gets at most this much output of one client. It isn't counted in held_bytes(), and its
// memory is kept for the next replies.
constexpr size_t kSenderBytesMax = 16 << 10;

constexpr size_t kSharedSendBytesMax = 1 << 30;  // io_uring has 32 bits for a length.

ssize_t ResultOf(ssize_t count) { return count < 0 ? -errno : count; }

}  // namespace

Connection::Connection(int file_descriptor, const ServerOptions& options,
                       command::Statistics& statistics)
    : file_descriptor_(file_descriptor), options_(options), statistics_(statistics) {
  session_.file_descriptor = file_descriptor;
}

Connection::~Connection() {
  if (has_sender_) reply_.Wait();
  if (tls_ != nullptr) EndOutput();
  close(file_descriptor_);
}

void Connection::UseTls(std::unique_ptr<TlsFilter> tls, std::string_view input) {
  tls_ = std::move(tls);
  buffer_.assign(input.begin(), input.end());
  end_ = buffer_.size();
  has_unparsed_commands_ = end_ > 0;
  peer_closed_ = peer_may_have_closed_ = tls_->stream().has_peer_closed();
}

Connection::Rest Connection::TakeRest() {
  Flush();
  return {.unsent = session_.output.substr(sent_), .tls = std::move(tls_)};
}

void Connection::EndOutput() {
  TakeUnsent();
  if (tls_ != nullptr) tls_->End(file_descriptor_);
  shutdown(file_descriptor_, SHUT_WR);
}

resp::Limits Connection::limits() const {
  // The sentinel port may be open to anybody, so its clients get no large buffers.
  if (session_.is_at_sentinel()) return {.arguments_max = 64, .argument_bytes_max = 4096};
  return {.argument_bytes_max = options_.argument_bytes_max,
          .is_authenticated = session_.is_authenticated};
}

BufferTurns::Need Connection::InputNeed() const {
  if (session_.is_at_sentinel()) return {};
  const size_t queued = session_.block == nullptr ? 0 : session_.block->bytes;
  const size_t input = end_ - begin_;
  if (queued + input < kLargeInputBytes || !session_.is_authenticated) return {};
  if (has_unparsed_commands_)
    return {.bytes = queued + std::min(input, options_.read_bytes_per_batch)};
  return {.bytes = queued + input, .announced_bytes = parser_.EstimateMissingBytes()};
}

void Connection::TakeInput(backend::Arena& arena) {
  const bool has_enough = has_unparsed_commands_ && !is_paused();
  if (!may_receive() || has_enough) {
    input_ = {buffer_.data() + begin_, end_ - begin_};
    input_is_own_ = true;
  } else if (has_large_input() || tls_ != nullptr) {
    ReadIntoOwnBuffer();
  } else {
    ReadIntoArena(arena);
  }
  LimitInput(input_.size());
}

void Connection::LimitInput(size_t bytes) {
  if (bytes <= options_.query_bytes_max) return;
  std::string_view what = "its unfinished command is";
  if (is_paused()) what = "it reads no replies, and its waiting commands are";
  if (session_.is_asleep) what = "it is blocked, and its waiting commands are";
  Break(fmt::format("{} larger than the limit of the query buffer, {} bytes", what,
                    options_.query_bytes_max));
}

bool Connection::ReadAhead() {
  if (is_finished() || !may_receive()) return false;
  ReadIntoOwnBuffer();
  input_ = {};
  has_unparsed_commands_ |= end_ > begin_;
  // TLS can end while the socket stays open, and then epoll reports no hang-up.
  if (tls_ != nullptr && peer_closed_ && session_.is_blocked()) Break("");
  LimitInput(end_ - begin_);
  return may_read_ && !is_broken_;
}

size_t Connection::DiscardInput() {
  while (ReadAhead()) {
  }
  const size_t bytes = end_ - begin_;
  begin_ = end_ = 0;
  has_unparsed_commands_ = false;
  return bytes;
}

void Connection::ReadIntoArena(backend::Arena& arena) {
  const size_t buffered = end_ - begin_;
  char* const room = arena.Reserve(buffered + kReadBytes);
  if (buffered > 0) std::memcpy(room, buffer_.data() + begin_, buffered);
  const size_t size = buffered + ReadInto(room + buffered, kReadBytes);
  arena.Take(size);
  input_ = {room, size};
  input_is_own_ = false;
  begin_ = end_ = 0;
}

void Connection::ReadIntoOwnBuffer() {
  if (tls_ != nullptr) return ReadRecords();
  const size_t missing =
      std::clamp(parser_.missing_bytes_hint(), kReadBytes, options_.read_bytes_per_batch);
  // The buffer grows with the bytes received, not to the length that the client announces. Only
  // its capacity doubles, which is neither touched nor counted in held_bytes().
  if (buffer_.size() - end_ < missing) {
    buffer_.resize(end_ + std::max(missing, std::min(end_, options_.read_bytes_per_batch)));
  }
  // The command after a large one has no turn yet, so little of it is read.
  const bool is_large = !has_unparsed_commands_ && turn == Turn::kInput &&
                        end_ - begin_ + parser_.missing_bytes_hint() >= kBufferBytesKept;
  const size_t wanted = is_large ? parser_.EstimateMissingBytes() + kLargeInputBytes : SIZE_MAX;
  end_ += ReadInto(buffer_.data() + end_, std::min(wanted, buffer_.size() - end_));
  input_ = {buffer_.data() + begin_, end_ - begin_};
  input_is_own_ = true;
}

void Connection::ReadRecords() {
  thread_local std::vector<char> room(kLargeReadBytes);
  const size_t size = ReadInto(room.data(), has_large_input() ? room.size() : kReadBytes);
  if (size > 0) Decrypt({room.data(), size});
  input_ = {buffer_.data() + begin_, end_ - begin_};
  input_is_own_ = true;
}

void Connection::Decrypt(std::string_view received) {
  const absl::StatusOr<std::string_view> plain = tls_->Decrypt(received);
  if (!plain.ok()) return Break(StdView(plain.status().message()));
  buffer_.resize(end_);
  buffer_.insert(buffer_.end(), plain->begin(), plain->end());
  end_ = buffer_.size();
  if (!tls_->stream().has_peer_closed()) return;
  peer_closed_ = peer_may_have_closed_ = true;
  may_read_ = false;
}

size_t Connection::ReadInto(char* room, size_t size) {
  size = std::min(size, options_.read_bytes_per_batch);
  ssize_t result = -EINTR;
  while (result == -EINTR) result = ResultOf(recv(file_descriptor_, room, size, 0));
  NoteReceived(result, size);
  return result > 0 ? static_cast<size_t>(result) : 0;
}

void Connection::NoteReceived(ssize_t result, size_t room_bytes) {
  if (result > 0) {
    const auto received = static_cast<size_t>(result);
    last_received_bytes_ = received;
    traffic_bytes_ += received;
    statistics_.reads.Add();
    statistics_.bytes_received.Add(received);
    // A short read means that the socket is empty. But after a hang-up event, read until recv()
    // returns 0, because epoll doesn't report the end of the stream again.
    if (received < room_bytes && !peer_may_have_closed_) may_read_ = false;
    return;
  }
  if (result == -EINTR) return;
  may_read_ = false;
  if (result == 0) {
    peer_closed_ = true;
  } else if (result != -EAGAIN) {
    Break("");  // Reset by the client: not worth a line in the log.
  }
}

std::optional<SocketCall> Connection::PlanReceive(std::span<char> room) const {
  const bool is_simple = end_ == 0 && !peer_may_have_closed_ && !is_finished() &&
                         room.size() <= options_.read_bytes_per_batch &&
                         last_received_bytes_ < room.size();
  if (!is_simple || !may_receive()) return std::nullopt;
  return SocketCall{.file_descriptor = file_descriptor_, .bytes = room};
}

void Connection::FinishReceive(const SocketCall& call) {
  NoteReceived(call.result, call.bytes.size());
  if (call.result <= 0) return;
  if (tls_ == nullptr) {
    buffer_.assign(call.bytes.begin(), call.bytes.begin() + call.result);
    end_ = buffer_.size();
  } else {
    Decrypt({call.bytes.data(), static_cast<size_t>(call.result)});
  }
  // If the socket has more, the batch reads that too.
  has_unparsed_commands_ = !may_read_;
}

void Connection::TakeFromArena(std::vector<std::string_view>& words) {
  if (input_is_own_) return;
  // The buffer is empty, because its content was copied to the arena.
  if (buffer_.size() < input_.size()) buffer_.resize(input_.size());
  std::copy(input_.begin(), input_.end(), buffer_.begin());
  for (std::string_view& word : words) {
    if (!word.empty()) word = {buffer_.data() + (word.data() - input_.data()), word.size()};
  }
  end_ = input_.size();
  input_ = {buffer_.data(), end_};
  input_is_own_ = true;
}

void Connection::EndBatch() {
  if (session_.postponed.empty()) {
    KeepInput();
  } else {
    KeepInputBehind(std::exchange(session_.postponed, {}));
  }
  if (begin_ == 0 &&
      (end_ == 0 || (buffer_.size() > kBufferBytesKept && end_ < buffer_.size() / 4))) {
    buffer_.resize(end_);
    buffer_.shrink_to_fit();
  }
  input_ = {};
  parsed_ = 0;
  if (protocol_error_.empty() || has_unparsed_commands_ || session_.closes_after_reply) return;
  resp::Writer(&session_.output, session_.protocol).Error("ERR " + protocol_error_);
  reason_ = protocol_error_;
  is_refused_ = true;
  statistics_.NoteError("-ERR ");
}

void Connection::KeepInput() {
  const size_t left = input_.size() - parsed_;
  if (!input_is_own_) {
    if (buffer_.size() < left) buffer_.resize(std::max(left, 2 * buffer_.size()));
    if (left > 0) std::memcpy(buffer_.data(), input_.data() + parsed_, left);
    end_ = left;
    return;
  }
  end_ = begin_ + parsed_ + left;
  begin_ += parsed_;
  // Move the rest only if it is no longer than the parsed part, so that a long pipeline takes
  // linear time.
  if (left > begin_) return;
  if (left > 0) std::memmove(buffer_.data(), buffer_.data() + begin_, left);
  begin_ = 0;
  end_ = left;
}

void Connection::KeepInputBehind(const std::string& postponed) {
  std::vector<char> buffer(postponed.begin(), postponed.end());
  buffer.insert(buffer.end(), input_.begin() + static_cast<ptrdiff_t>(parsed_), input_.end());
  buffer_ = std::move(buffer);
  begin_ = 0;
  end_ = buffer_.size();
  parser_ = {};  // The old parser may be inside a command that now comes after the postponed ones.
  has_unparsed_commands_ = true;
}

bool Connection::HasSentMore() const {
  if (has_unparsed_commands_) return true;
  char byte = 0;
  return recv(file_descriptor_, &byte, 1, MSG_PEEK | MSG_DONTWAIT) > 0;
}

void Connection::FlushWith(ReplySender& sender) {
  TakeUnsent();
  std::string& output = session_.output;
  const bool is_simple = may_write_ && sent_ == 0 && !is_finished();
  if (!is_simple || output.empty() || unsent_bytes() > kSenderBytesMax) return Flush();
  if (tls_ != nullptr) {
    if (const absl::Status status = tls_->Encrypt(output); !status.ok()) {
      return Break(StdView(status.message()));
    }
    output.clear();
  }
  std::string& bytes = tls_ == nullptr ? output : tls_->unsent();
  reply_.bytes.swap(bytes);
  has_sender_ = sender.Send(file_descriptor_, reply_);
  if (has_sender_) {
    statistics_.writes.Add();
    statistics_.bytes_sent.Add(reply_.bytes.size());
  } else {
    reply_.bytes.swap(bytes);
    Flush();
  }
}

void Connection::TakeUnsent() {
  if (!has_sender_) return;
  reply_.Wait();
  has_sender_ = false;
  const size_t unsent = reply_.bytes.size() - reply_.sent_bytes;
  if (unsent > 0) {
    counted_ += unsent;
    (tls_ == nullptr ? session_.output : tls_->unsent()).insert(0, reply_.bytes, reply_.sent_bytes);
    // If the socket was full, may_write_ stays true: it may have room since then, and epoll reports
    // that only once.
    if (reply_.error != 0 && reply_.error != EAGAIN && reply_.error != EWOULDBLOCK) Break("");
  }
  reply_.bytes.clear();
}

std::optional<SocketCall> Connection::PlanSend() {
  if (has_sender_ || !may_write_ || unsent_bytes() == 0) return std::nullopt;
  const std::span<char> bytes = NextToSend(session_.output.size());
  return SocketCall{.file_descriptor = file_descriptor_,
                    .bytes = bytes.first(std::min(bytes.size(), kSharedSendBytesMax))};
}

std::span<char> Connection::NextToSend(size_t end) {
  const std::span<char> plain(session_.output.data() + sent_, std::max(end, sent_) - sent_);
  if (tls_ == nullptr) return plain;
  if (tls_->unsent_bytes() == 0 && !plain.empty()) {
    const size_t size = std::min(plain.size(), TlsFilter::kPieceBytes);
    const absl::Status status = tls_->Encrypt({plain.data(), size});
    if (!status.ok()) Break(StdView(status.message()));
    sent_ += size;
  }
  return tls_->unsent();
}

void Connection::NoteSent(ssize_t result) {
  if (result >= 0) {
    const auto sent = static_cast<size_t>(result);
    traffic_bytes_ += sent;
    if (tls_ == nullptr) {
      sent_ += sent;
    } else {
      tls_->unsent().erase(0, sent);
    }
    statistics_.writes.Add();
    const size_t known = std::min(counted_, sent);
    counted_ -= known;
    statistics_.bytes_sent.Add(sent - known);
  } else if (result != -EINTR) {
    may_write_ = false;
    if (result != -EAGAIN) Break("");
  }
}

void Connection::FlushUpTo(size_t end) {
  if (has_sender_) {
    reply_.Wait();
    if (reply_.sent_bytes < reply_.bytes.size()) return;
  }
  while (may_write_) {
    const std::span<char> bytes = NextToSend(end);
    if (bytes.empty()) break;
    NoteSent(ResultOf(send(file_descriptor_, bytes.data(), bytes.size(), MSG_NOSIGNAL)));
  }
}

void Connection::Flush() {
  TakeUnsent();
  std::string& output = session_.output;
  FlushUpTo(output.size());
  if (sent_ == output.size()) {
    output.clear();
    sent_ = 0;
    if (output.capacity() > kOutputBytesKept) output.shrink_to_fit();
    if (tls_ != nullptr) tls_->Shrink();
  } else if (sent_ > output.size() / 2) {
    output.erase(0, sent_);
    sent_ = 0;
  }
  if (unsent_bytes() > options_.output_bytes_max) {
    Break(fmt::format("its unread replies are larger than the limit of the output buffer, {} bytes",
                      options_.output_bytes_max));
  }
}

void Connection::Break(std::string_view reason) {
  is_broken_ = true;
  if (reason_.empty()) reason_ = reason;
}

}  // namespace nokv::server
