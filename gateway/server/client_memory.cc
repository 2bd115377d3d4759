// The part of Server that limits the memory of clients. Large commands and replies take turns. If
// slow clients fill the memory all the same, some are disconnected.
#include "gateway/server/server.h"

#include <algorithm>
#include <utility>

namespace nokv::server {
namespace {

constexpr size_t kReplyTurnBytesMin = 1 << 20;  // For the next replies of a pipeline.

// Authentication needs less than this, also with TLS.
constexpr size_t kUnauthenticatedBytes = 32 << 10;

}  // namespace

// Returns false if the client must wait until QueueClientsInTurn().
bool Server::TakeTurn(uint64_t id, Connection& connection, uint64_t now_nanos) {
  command::Session& session = connection.session();
  BufferTurns::Need need = connection.InputNeed();
  const bool wants_reply = session.wanted_reply_bytes > 0 && !connection.is_paused();
  if (!wants_reply && need.bytes == 0) return true;
  const size_t reply_bytes =
      wants_reply ? std::max(session.wanted_reply_bytes, kReplyTurnBytesMin) : 0;
  need.bytes += reply_bytes;
  if (connection.turn == Connection::Turn::kSending) turns_.Leave(id);
  connection.turn = wants_reply ? Connection::Turn::kReply : Connection::Turn::kInput;
  if (!turns_.Ask(id, need, now_nanos)) return false;
  session.granted_reply_bytes = reply_bytes;
  if (wants_reply) session.wanted_reply_bytes = 0;
  connection.waiting_since_nanos -=
      session.has_closed ? turns_.WaitedNanos(id) : turns_.StalledNanos(id);
  return true;
}

// A turn lasts until a command or a MULTI block has run, and a reply that has waited is sent.
void Server::EndTurnAfter(const OpenBatch& batch, uint64_t now_nanos, Connection& connection) {
  command::Session& session = connection.session();
  session.granted_reply_bytes = 0;
  if (connection.turn == Connection::Turn::kSending) return;
  if (connection.turn == Connection::Turn::kInput && connection.has_unfinished_input()) return;
  const bool has_failed = session.undone_nanos >= batch.started_nanos || session.follows_failure;
  if (connection.parsed_bytes() > 0 && !has_failed) turns_.NoteProgress(now_nanos);
  const bool has_reply = connection.turn == Connection::Turn::kReply;
  connection.turn = has_reply ? Connection::Turn::kSending : Connection::Turn::kNone;
  if (!has_reply) turns_.Leave(session.id);
}

void Server::QueueClientsInTurn() {
  const uint64_t now_nanos = host_.clock.MonotonicNanos();
  const auto traffic = [this](uint64_t id) {
    const Connection& connection = *connections_.at(id);
    const bool is_busy = connection.is_queued || connection.is_in_batch();
    return is_busy ? std::nullopt : std::optional(connection.traffic_bytes());
  };
  for (const uint64_t id : turns_.Advance(now_nanos, traffic)) {
    connections_.at(id)->waiting_since_nanos = now_nanos;
    ready_.Add(id);
  }
}

void Server::CountHeldBytes(Connection& connection) {
  held_bytes_ += connection.held_bytes() - connection.counted_bytes;
  connection.counted_bytes = connection.held_bytes();
  host_.clients.reply_room_bytes =
      std::max(options_.clients_bytes_max / 2, held_bytes_) - held_bytes_;
  if (connection.turn == Connection::Turn::kSending && connection.unsent_bytes() == 0) {
    connection.turn = Connection::Turn::kNone;
    turns_.Leave(connection.session().id);
  }
}

// Disconnects the clients that use most memory, until the limit is met. Clients in a batch and
// clients with CLIENT NO-EVICT stay. Large clients that have not authenticated go first.
void Server::LimitHeldBytes() {
  while (held_bytes_ > options_.clients_bytes_max) {
    const auto bytes_of = [](const auto& item) {
      Connection& connection = *item.second;
      const bool stays = connection.is_in_batch() || connection.session().is_protected;
      const size_t bytes = stays ? 0 : connection.counted_bytes;
      return std::pair(!connection.session().is_authenticated && bytes > kUnauthenticatedBytes,
                       bytes);
    };
    const auto largest =
        std::max_element(connections_.begin(), connections_.end(),
                         [&](const auto& a, const auto& b) { return bytes_of(a) < bytes_of(b); });
    if (bytes_of(*largest).second == 0) return;
    Connection& connection = *largest->second;
    connection.Break(
        fmt::format("the commands and unread replies of all clients have {} bytes, but only {} are "
                    "allowed; this client has the most, {} bytes",
                    held_bytes_, options_.clients_bytes_max, connection.counted_bytes));
    Drop(largest->first, connection);
  }
}

// Applies the setting `timeout`. As in Redis, clients that wait for the server stay.
void Server::KillIdleClients() {
  constexpr uint64_t kCheckPeriodMs = 1000;
  const uint64_t now_ms = host_.now_ms();
  if (now_ms < next_idle_check_ms_) return;
  next_idle_check_ms_ = now_ms + kCheckPeriodMs;
  for (const auto& [id, connection] : connections_) {
    const command::Session& session = connection->session();
    if (now_ms <= session.active_ms + host_.config.idle_timeout_ms) continue;
    const bool listens =
        session.is_subscriber || session.is_follower || host_.clients.monitors.contains(id);
    const bool waits = session.is_asleep || connection->is_in_batch() || connection->wants_batch();
    if (!listens && !waits) host_.clients.killed.push_back(id);
  }
}

}  // namespace nokv::server
