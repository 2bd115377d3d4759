// One client's socket with its unparsed input, its session and its unsent output.
//
// Input is read into the batch's arena and parsed there. Only the rest, an unfinished command, is
// copied to the connection's own buffer, so an idle connection holds no memory for input. A large
// unfinished command keeps growing in that buffer and is parsed there, so each byte is copied a
// bounded number of times however the network splits the stream. If batches may overlap,
// TakeFromArena() copies all input. Short input that SharedCalls has read is in the own buffer,
// too.
//
// Many clients send a whole pipeline before they read the first reply. So the server keeps reading
// from a client that doesn't read its replies. The client's commands wait in its buffer until it
// does.
//
// With TLS, input is decrypted into the own buffer as soon as it is read. Output is encrypted piece
// by piece, when the socket has taken the piece before.
//
// Readiness is edge-triggered: may_read_ stays true until the socket has been read empty.
//
// Thread-safety: none; the event loop's thread owns it. ReplySender uses only the socket and
// reply_.
#pragma once

#include "gateway/backend/arena.h"
#include "gateway/clients/session.h"
#include "gateway/clients/statistics.h"
#include "gateway/resp/parser.h"
#include "gateway/server/buffer_turns.h"
#include "gateway/server/options.h"
#include "gateway/server/reply_sender.h"
#include "gateway/server/socket_calls.h"
#include "gateway/server/tls/tls_filter.h"

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::server {

struct OpenBatch;

class Connection {
 public:
  Connection(int file_descriptor, const ServerOptions& options, command::Statistics& statistics);
  ~Connection();

  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  command::Session& session() { return session_; }

  // Call this first. `input` has come with the handshake.
  void UseTls(std::unique_ptr<TlsFilter> tls, std::string_view input);

  // The parts that another thread needs to go on with the output. Drop the connection afterwards.
  struct Rest {
    std::string unsent;
    std::unique_ptr<TlsFilter> tls;  // Null for plain text. Its bytes come before `unsent`.
  };

  Rest TakeRest();

  // Tells the client that no more output follows.
  void EndOutput();

  // Note the events that epoll reported.
  void NoteReadable() { may_read_ = true; }

  void NotePeerClosed() { may_read_ = peer_may_have_closed_ = session_.has_closed = true; }

  // True if the client will send nothing more.
  bool has_peer_closed() const { return peer_may_have_closed_; }

  void NoteWritable() { may_write_ = true; }

  // Reads and parses a limited number of bytes. Passes each command to `add`. Its words are views
  // that are valid until EndBatch(). If `add` returns false, parsing ends for this batch.
  template <typename Add>
  void ReadCommands(backend::Arena& arena, std::vector<std::string_view>* words, Add&& add);

  // Copies the input of this batch from the arena to the connection's own buffer, so that the arena
  // may be cleared. Corrects `words`, which are the views that ReadCommands() has added.
  void TakeFromArena(std::vector<std::string_view>& words);

  // Size of the client's commands in this batch.
  size_t parsed_bytes() const { return parsed_; }

  // Copies the session's postponed commands and the unparsed input to the connection's own buffer,
  // so that the arena may be cleared. Replies with the error if the client broke the protocol.
  void EndBatch();

  // Reads a limited number of bytes into the own buffer, outside of a batch. Returns true if the
  // socket may have more.
  bool ReadAhead();

  // Reads and drops all input, outside of a batch. Returns its size.
  size_t DiscardInput();

  // True if much input is read that has not run.
  bool has_large_input() const { return end_ - begin_ >= kLargeInputBytes; }

  // The memory for the next command or MULTI block. None if it is too small to need a turn.
  BufferTurns::Need InputNeed() const;

  // During a batch: true if that command or block needs more input.
  bool has_unfinished_input() const {
    return session_.block != nullptr || (parsed_ == 0 && !has_unparsed_commands_);
  }

  // True if the client must read replies before more of its commands run.
  bool is_paused() const { return unsent_bytes() > options_.output_pause_bytes; }

  // The bytes that were received and sent so far.
  uint64_t traffic_bytes() const { return traffic_bytes_; }

  // Sends as much output as the socket takes.
  void Flush();

  // Sends the output up to `end` during a batch. The output keeps its offsets.
  void FlushUpTo(size_t end);

  // As Flush(), but lets the sender do it if there is not much output.
  void FlushWith(ReplySender& sender);

  // For SharedCalls. A plan is the call that ReadCommands() or Flush() would make first, if the
  // case is a simple one. The connection must not be used between a plan and its result.
  std::optional<SocketCall> PlanReceive(std::span<char> room) const;
  void FinishReceive(const SocketCall& call);
  std::optional<SocketCall> PlanSend();

  void FinishSend(const SocketCall& call) { NoteSent(call.result); }

  // True if there is input to read, or if there is input to parse and the client reads its replies.
  // A client that waits for a key, or for the end of CLIENT PAUSE, takes no part in batches.
  bool wants_batch() const {
    return !is_finished() && !session_.is_asleep &&
           (may_receive() || (has_unparsed_commands_ && !is_paused()));
  }

  // True if the client has sent commands that have not run. Peeks at the socket, because epoll has
  // not reported input that arrived during the batch.
  bool HasSentMore() const;

  // True if the connection is broken, or if nothing more will be read from it and all replies are
  // sent.
  bool is_done() const { return is_broken_ || (is_finished() && unsent_bytes() == 0); }

  void Break(std::string_view reason);

  // Why the connection ended, for the log. Empty if the client closed it.
  const std::string& reason() const { return reason_; }

  size_t unsent_bytes() const {
    return session_.output.size() - sent_ + (tls_ == nullptr ? 0 : tls_->unsent_bytes());
  }

  // Bytes of commands that have not run, of replies in memory, of keys that the client watches or
  // waits for, of its subscriptions, and of the buffers of TLS.
  size_t held_bytes() const {
    const size_t queued = session_.block == nullptr ? 0 : session_.block->bytes;
    return buffer_.size() + session_.output.size() + queued + session_.watched_bytes +
           session_.waiting_bytes + session_.subscription_bytes + session_.prefix_bytes +
           (tls_ == nullptr ? 0 : tls_->held_bytes());
  }

  bool is_in_batch() const { return batch != nullptr; }

  // The purpose of the turn that the client has or waits for (buffer_turns.h).
  enum class Turn : uint8_t { kNone, kInput, kReply, kSending };

  // Used only by the event loop.
  bool is_queued = false;            // For the next batch.
  uint64_t waiting_since_nanos = 0;  // Valid while it is queued.
  bool is_reached = false;           // It has unsent messages.
  bool is_follower = false;          // Another gateway, which gets all messages.
  bool is_outsider = false;          // It may stay only while the users protect the port.
  bool shares_processor = false;     // The client needs the processor that the sender would use.
  bool took_pushes = false;          // It expected messages when `batch` began.
  OpenBatch* batch = nullptr;        // The batch that may still change its replies.
  size_t released_bytes = 0;         // So much of the output needn't wait for `batch`.
  size_t counted_bytes = 0;          // This connection's share of Server::held_bytes_.
  Turn turn = Turn::kNone;

 private:
  static constexpr size_t kLargeInputBytes = 16 << 10;  // Input of this size stays in buffer_.

  bool is_finished() const {
    return is_broken_ || is_refused_ || session_.closes_after_reply ||
           (peer_closed_ && !has_unparsed_commands_);
  }

  // Input after a protocol error is not read. A client that has not authenticated is not read while
  // it is paused or asleep, so that its commands don't take up memory.
  bool may_receive() const {
    return may_read_ && protocol_error_.empty() &&
           (session_.is_authenticated || (!is_paused() && !session_.is_asleep));
  }

  // Reads at most `size` bytes into `room`. Returns the number of bytes read.
  size_t ReadInto(char* room, size_t size);
  // These take the number of bytes, or the negative error number.
  void NoteReceived(ssize_t result, size_t room_bytes);
  void NoteSent(ssize_t result);
  // Waits for the sender, and takes back the output that the socket has not accepted.
  void TakeUnsent();
  void TakeInput(backend::Arena& arena);
  void ReadIntoArena(backend::Arena& arena);
  void ReadIntoOwnBuffer();
  void ReadRecords();
  // Appends the plain text to the own buffer.
  void Decrypt(std::string_view received);
  // Returns the next bytes for the socket, from the output up to `end`. May be empty.
  std::span<char> NextToSend(size_t end);
  void LimitInput(size_t bytes);
  void KeepInput();
  void KeepInputBehind(const std::string& postponed);
  resp::Limits limits() const;

  const int file_descriptor_;
  const ServerOptions& options_;
  command::Statistics& statistics_;
  command::Session session_;
  resp::Parser parser_;
  std::unique_ptr<TlsFilter> tls_;  // Null for plain text.

  // [begin_, end_) of buffer_ is the unparsed input. During a batch, input_ is a view of all input,
  // in buffer_ or in the arena.
  std::vector<char> buffer_;
  size_t begin_ = 0;
  size_t end_ = 0;
  std::span<char> input_;
  bool input_is_own_ = false;
  size_t parsed_ = 0;               // Bytes of input_ that are already parsed.
  size_t last_received_bytes_ = 0;  // The next input is probably as long.
  uint64_t traffic_bytes_ = 0;

  size_t sent_ = 0;          // Bytes of session_.output that are sent, or encrypted.
  size_t counted_ = 0;       // Unsent bytes that the statistics already have.
  SentReply reply_;          // Earlier output, which the sender sends.
  bool has_sender_ = false;  // Since FlushWith(), until TakeUnsent().

  bool may_read_ = false;
  bool may_write_ = true;
  bool peer_may_have_closed_ = false;
  bool peer_closed_ = false;
  bool has_unparsed_commands_ = false;
  std::string protocol_error_;  // Sent after the replies to all earlier commands.
  bool is_refused_ = false;     // The protocol error was sent.
  bool is_broken_ = false;
  std::string reason_;
};

template <typename Add>
void Connection::ReadCommands(backend::Arena& arena, std::vector<std::string_view>* words,
                              Add&& add) {
  TakeInput(arena);
  has_unparsed_commands_ = is_paused() && !input_.empty();
  while (parsed_ < input_.size() && !has_unparsed_commands_ && !is_broken_) {
    const size_t first_word = words->size();
    const resp::Progress progress = parser_.Parse(input_.subspan(parsed_), limits(), words);
    if (progress == resp::Progress::kNeedMore) break;
    if (progress == resp::Progress::kError) {
      protocol_error_ = parser_.error();
      input_ = input_.first(parsed_);
      break;
    }
    parsed_ += parser_.consumed();
    const bool is_empty = words->size() == first_word;
    const bool goes_on = is_empty || add(first_word, words->size() - first_word);
    if (goes_on && parsed_ < options_.read_bytes_per_batch) continue;
    has_unparsed_commands_ = parsed_ < input_.size();
    break;
  }
}

}  // namespace nokv::server
