// The part of Server that tells clients which of their cached keys have changed
// (gateway/clients/tracking.h).
#include "gateway/resp/writer.h"
#include "gateway/server/server.h"

#include <utility>

namespace nokv::server {

using command::Topic;

// Handles a message about a key that a command has read or changed. The command's batch began at
// `since_nanos`.
void Server::TrackKey(const command::Message& message, uint64_t since_nanos) {
  command::Tracking& tracking = host_.messages.tracking;
  if (message.kind == Topic::kReadKey) return TrackRead(message, since_nanos);
  if (message.kind == Topic::kChangedKey) {
    return Invalidate(tracking.NoteChange(message.channel, message.client));
  }
  for (const uint64_t client : tracking.Clear()) Invalidate(client, nullptr);
}

// On a cluster, the key may have changed after it was read, and the change may be known already.
// Or it may remain unknown, because another gateway can't be reached.
void Server::TrackRead(const command::Message& message, uint64_t since_nanos) {
  const std::string& key = message.channel;
  const bool is_old = backend_.may_overlap() && (host_.peers.misses_changes ||
                                                 recent_changes_.HasChangedSince(key, since_nanos));
  if (host_.messages.tracking.IsBroadcast(message.client)) {
    if (is_old) Invalidate({{.client = message.client, .keys = {key}}});
    return;
  }
  host_.messages.tracking.NoteRead(message.client, key);
  if (is_old) return Invalidate(host_.messages.tracking.NoteChange(key, 0));
  if (message.expires_in_ms == 0) return;
  // Rounded up, so that repeated reads of a key add few entries.
  read_expiries_.emplace((host_.now_ms() + message.expires_in_ms) | 63, key);
  if (read_expiries_.size() > kReadExpiriesMax) EndRead(read_expiries_.begin());
}

// Invalidates a key that has expired, or might do so unnoticed.
void Server::EndRead(std::set<std::pair<uint64_t, std::string>>::iterator read) {
  const std::string key = std::move(read_expiries_.extract(read).value().second);
  Invalidate(host_.messages.tracking.NoteChange(key, 0));
}

void Server::EndExpiredReads() {
  const uint64_t now_ms = host_.now_ms();
  while (!read_expiries_.empty() && read_expiries_.begin()->first < now_ms) {
    EndRead(read_expiries_.begin());
  }
}

// When the first client begins to track keys, commands that are running may change keys without a
// message. So when they have ended, clients must drop all keys.
void Server::NoteFirstTracking() {
  if (!host_.messages.tracking.is_on()) {
    tracked_since_nanos_ = 0;
    misses_first_changes_ = false;
  } else if (tracked_since_nanos_ == 0) {
    tracked_since_nanos_ = host_.clock.MonotonicNanos();
    misses_first_changes_ = !open_.empty();
  } else if (misses_first_changes_ && HaveEnded(tracked_since_nanos_)) {
    misses_first_changes_ = false;
    host_.messages.outbox.AddFirst(
        {.kind = Topic::kNoKeys, .channel = {}, .payload = {}, .is_from_peer = true});
  }
}

// Tells the other gateways what a command has changed. Remembers the change for reads that have
// begun.
void Server::NoteChange(const command::Message& message) {
  const bool is_one_key = message.kind == Topic::kChangedKey;
  if (backend_.may_overlap() && host_.messages.tracking.is_on()) {
    const uint64_t now_nanos = host_.clock.MonotonicNanos();
    if (is_one_key) {
      recent_changes_.Note(message.channel, now_nanos);
    } else {
      recent_changes_.NoteAll(now_nanos);
    }
  }
  if (!host_.peers.track_keys || message.is_from_peer) return;
  std::string news;
  resp::Writer writer(&news, resp::Protocol::kResp3);
  writer.Push(is_one_key ? 2 : 1);
  writer.Bulk(is_one_key ? "changed" : "cleared");
  if (is_one_key) writer.Bulk(message.channel);
  const std::vector<uint64_t> followers = followers_;  // Deliver() may change the original.
  for (const uint64_t client : followers) Deliver(client, news);
}

// Sends the collected messages to broadcasting clients, and stops tracking some keys if there are
// too many. Called after all messages of a batch.
void Server::EndTracking() {
  Invalidate(host_.messages.tracking.TakeBroadcasts());
  while (host_.messages.tracking.is_full()) Invalidate(host_.messages.tracking.Evict());
}

void Server::Invalidate(const std::vector<command::Invalidation>& invalidations) {
  for (const command::Invalidation& invalidation : invalidations) {
    Invalidate(invalidation.client, &invalidation.keys);
  }
}

// Tells the client that these keys have changed; null means all keys. Clients with RESP2 get this
// only if they redirect it to a subscriber, as a message of a channel.
void Server::Invalidate(uint64_t client, const std::vector<std::string>* keys) {
  const command::Tracking::Client* const tracked = host_.messages.tracking.Find(client);
  const auto tracker = connections_.find(client);
  if (tracked == nullptr || tracker == connections_.end()) return;
  const resp::Protocol protocol = tracker->second->session().protocol;
  const uint64_t redirect = tracked->options.redirect;
  const auto receiver = redirect == 0 ? tracker : connections_.find(redirect);
  std::string push;
  resp::Writer writer(&push, resp::Protocol::kResp3);
  if (receiver == connections_.end()) {
    host_.messages.tracking.NoteBrokenRedirect(client);
    if (protocol != resp::Protocol::kResp3) return;
    writer.Push(2);
    writer.Bulk("tracking-redir-broken");
    writer.Integer(static_cast<int64_t>(redirect));
    return Deliver(client, push);
  }
  const command::Session& session = receiver->second->session();
  if (session.protocol == resp::Protocol::kResp3) {
    writer.Push(2);
    writer.Bulk("invalidate");
  } else if (redirect != 0 && session.is_subscriber) {
    writer.Push(3);
    writer.Bulk("message");
    writer.Bulk("__redis__:invalidate");
  } else {
    return;
  }
  if (keys == nullptr) {
    resp::Writer(&push, protocol).Null();  // In the tracking client's protocol, as in Redis.
  } else {
    writer.Array(keys->size());
    for (const std::string& key : *keys) writer.Bulk(key);
  }
  DeliverAtOnce(receiver->first, *receiver->second, std::move(push));
}

}  // namespace nokv::server
