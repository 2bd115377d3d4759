// The part of Server that sends messages to subscribers.
//
// A message is appended to the output of each subscriber, like a reply, and sent with it. A
// subscriber that doesn't read fast enough is disconnected at its limits, so it delays nobody and
// its memory is bounded.
#include "gateway/resp/writer.h"
#include "gateway/server/server.h"

#include <algorithm>
#include <utility>

namespace nokv::server {

using command::Topic;

namespace {

// More unsent output than this is sent at once, to save memory.
constexpr size_t kFlushBytes = 256 << 10;

// Encodes the message as a RESP3 push.
std::string Encode(const command::Message& message, const command::Receivers& receivers) {
  std::string bytes;
  resp::Writer writer(&bytes, resp::Protocol::kResp3);
  if (receivers.is_by_pattern) {
    writer.Push(4);
    writer.Bulk("pmessage");
    writer.Bulk(receivers.pattern);
  } else {
    writer.Push(3);
    writer.Bulk(message.kind == Topic::kShardChannel ? "smessage" : "message");
  }
  writer.Bulk(message.channel);
  writer.Bulk(message.payload);
  return bytes;
}

}  // namespace

// Sends the messages and invalidations of a batch that is done. Call this before its replies are
// sent: a client that has a reply must not find an old value in its cache. The batch's own clients
// get both together, the reply first, as from Redis.
void Server::SendNews(OpenBatch& batch) {
  batch.is_done = true;
  const bool has_subscribed =
      TellFollowers() && std::ranges::any_of(batch.clients, [this](uint64_t id) {
        return connections_.at(id)->session().is_subscriber;
      });
  if (!read_expiries_.empty()) EndExpiredReads();
  const Shared shared = DeliverMessages(batch.commands.id(), batch.started_nanos);
  if (shared.has_messages || shared.has_changes || has_subscribed) {
    Receipts::Request request = RequestReceipts();
    request.began_ms = batch.started_nanos / 1'000'000;
    if (shared.has_messages && !batch.commands.HasPublished()) promised_ = request.number;
    // Without overlapping batches, the loop would read no confirmation meanwhile.
    if (backend_.may_overlap() && !batch.clients.empty()) batch.request = request;
  }
}

// Delivers the messages of a batch that began at `since_nanos`, and those that belong to none.
Server::Shared Server::DeliverMessages(uint64_t batch, uint64_t since_nanos) {
  Shared shared;
  if (host_.messages.outbox.empty() && reached_.empty() && !host_.messages.tracking.is_full())
    return shared;
  const std::vector<command::Message> messages = host_.messages.outbox.Take(batch);
  for (const command::Message& message : messages) {
    if (static_cast<size_t>(message.kind) >= command::kTopicKinds) {
      if (host_.messages.tracking.is_on()) TrackKey(message, since_nanos);
      shared.has_changes |=
          host_.peers.track_keys && message.kind != Topic::kReadKey && !message.is_from_peer;
      continue;
    }
    shared.has_messages |= !message.is_from_peer;
    if (!followers_.empty() && !message.is_from_peer) {
      const std::string bytes = Encode(message, {});
      const std::vector<uint64_t> followers = followers_;  // Deliver() may change the original.
      for (const uint64_t client : followers) Deliver(client, bytes);
    }
    DeliverTo(host_.messages.subscriptions, message);
  }
  if (backend_.may_overlap() && host_.notes_changes()) {
    for (const command::Message& message : messages) {
      if (message.kind == Topic::kChangedKey || message.kind == Topic::kNoKeys) NoteChange(message);
    }
  }
  if (host_.messages.tracking.is_on()) EndTracking();
  for (const uint64_t client : std::exchange(reached_, {})) {
    const auto found = connections_.find(client);
    if (found == connections_.end()) continue;
    found->second->is_reached = false;
    SendMessages(client, *found->second);
  }
  return shared;
}

void Server::DeliverTo(const command::Subscriptions& subscriptions,
                       const command::Message& message) {
  for (const command::Receivers& receivers :
       subscriptions.ReceiversOf(message.kind, message.channel)) {
    const std::string bytes = Encode(message, receivers);
    for (const uint64_t client : receivers.clients) Deliver(client, bytes);
  }
}

// Delivers the messages that other gateways have sent.
void Server::HandlePeers() {
  has_peer_events_ = false;
  peers_.Handle();
  if (peers_.TakeGap()) DropSubscribers();
  DeliverMessages();
  peers_.Confirm();
}

// A Redis client learns only from the end of its connection that it has missed messages.
void Server::DropSubscribers() {
  for (const auto& [id, connection] : connections_) {
    const command::Session& session = connection->session();
    if (!session.is_subscriber || session.is_at_sentinel()) continue;
    connection->Break("it has missed messages while the link to another gateway was broken");
    host_.clients.killed.push_back(id);
  }
  DropKilledClients();
}

void Server::Deliver(uint64_t client, std::string_view push) {
  const auto found = connections_.find(client);
  if (found == connections_.end()) return;  // Disconnected by an earlier message.
  Connection& connection = *found->second;
  command::Session& session = connection.session();
  if (session.closes_after_reply) return;
  session.output += push;
  // In RESP2 a message is an array.
  if (session.protocol == resp::Protocol::kResp2)
    session.output[session.output.size() - push.size()] = '*';
  if (connection.unsent_bytes() > kFlushBytes) return SendMessages(client, connection);
  if (!std::exchange(connection.is_reached, true)) reached_.push_back(client);
}

// Delivers an invalidation ahead of the replies that the client waits for, because the writer gets
// its reply now. One of these replies may have the old value, so an invalidation must follow them
// too. TrackRead() sees to that unless their batch is done.
void Server::DeliverAtOnce(uint64_t client, Connection& connection, std::string push) {
  OpenBatch* const batch = connection.batch;
  if (batch == nullptr || !backend_.may_overlap() || !connection.took_pushes) {
    return Deliver(client, push);
  }
  if (batch->is_done) {
    Deliver(client, push);
    if (batch->request.number == 0) return;  // The news is that of the client's own batch.
  }
  command::Session& session = connection.session();
  if (session.protocol == resp::Protocol::kResp2) push[0] = '*';
  session.output.insert(connection.released_bytes, push);
  batch->commands.MoveReplies(connection.released_bytes, push.size());
  connection.released_bytes += push.size();
  if (!std::exchange(connection.is_reached, true)) reached_.push_back(client);
}

// If the client is in a batch, its other messages are sent with the replies of the batch.
void Server::SendMessages(uint64_t client, Connection& connection) {
  connection.session().active_ms = polled_nanos_ / 1'000'000;
  connection.is_in_batch() ? connection.FlushUpTo(connection.released_bytes) : connection.Flush();
  LimitSubscriber(client, connection);
  CountHeldBytes(connection);
  DropIfDone(client, connection);
  if (held_bytes_ > options_.clients_bytes_max) LimitHeldBytes();
}

// Disconnects a subscriber with too many unread messages. Also remembers when it exceeded the lower
// limit, because it may do so only for a while.
void Server::LimitSubscriber(uint64_t client, Connection& connection) {
  const size_t unread = connection.unsent_bytes();
  if (connection.is_follower && unread >= options_.follower_bytes_max) {
    return connection.Break("this gateway doesn't read the messages of the others");
  }
  if (unread < options_.subscriber_bytes_soft || !connection.session().is_subscriber) {
    if (!slow_subscribers_.empty()) slow_subscribers_.erase(client);
    return;
  }
  const uint64_t now_ms = host_.now_ms();
  const uint64_t since_ms = slow_subscribers_.try_emplace(client, now_ms).first->second;
  if (unread >= options_.subscriber_bytes_max) {
    connection.Break(fmt::format("it doesn't read its messages, and {} bytes are the limit",
                                 options_.subscriber_bytes_max));
  } else if (now_ms - since_ms > options_.subscriber_soft_ms) {
    connection.Break(fmt::format("it has had more than {} bytes of unread messages for {} s",
                                 options_.subscriber_bytes_soft,
                                 options_.subscriber_soft_ms / 1000));
  }
}

void Server::LimitSlowSubscribers() {
  const auto slow = slow_subscribers_;
  for (const auto& [client, since_ms] : slow) {
    Connection& connection = *connections_.at(client);
    LimitSubscriber(client, connection);
    DropIfDone(client, connection);
  }
}

}  // namespace nokv::server
