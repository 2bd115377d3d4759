// The part of Server that sends messages to the other gateways of the cluster.
//
// These gateways are *followers* (peer_links.h). A follower is a client that gets all messages of
// this gateway, and the number of subscribers that each name has here. The reply to SUBSCRIBE
// waits until the followers have confirmed the new numbers (receipts.h). A gateway counts the
// subscribers of another one only while that one follows it.
#include "gateway/command/referrals.h"
#include "gateway/resp/writer.h"
#include "gateway/server/server.h"

#include <algorithm>
#include <utility>

namespace nokv::server {
namespace {

constexpr int kSilenceSeconds = 20;  // A follower that confirms no bytes for so long is dropped.

void PutSubscribers(const command::Subscriptions& subscriptions,
                    const command::Subscriptions::Name& name, std::string* out) {
  resp::Writer writer(out, resp::Protocol::kResp2);
  writer.Array(4);
  writer.Bulk("subscribers");
  writer.BulkInteger(static_cast<int64_t>(name.kind));
  writer.Bulk(name.text);
  writer.BulkInteger(static_cast<int64_t>(subscriptions.OwnSubscribersOf(name)));
}

void PutNumber(std::string_view name, uint64_t number, std::string* out) {
  resp::Writer writer(out, resp::Protocol::kResp2);
  writer.Array(2);
  writer.Bulk(name);
  writer.BulkInteger(static_cast<int64_t>(number));
}

}  // namespace

void Server::SetPeers(std::vector<PeerGateway> peers, std::string own_host) {
  peers_.Set(std::move(peers), std::move(own_host));
}

void Server::AddFollower(uint64_t client, Connection& connection) {
  connection.is_follower = true;
  net::AbandonAfter(connection.session().file_descriptor, kSilenceSeconds);
  followers_.push_back(client);
  host_.statistics.followers.Add();
  host_.messages.subscriptions.SetIsFollower(connection.session().gateway_id, true);
  host_.peers.followers.insert(connection.session().gateway_id);
  if (!host_.peers.versions.contains(connection.session().gateway_id))
    host_.peers.wants_list = true;
  receipts_.AddFollower({.gateway = connection.session().gateway_id, .client = client});
  told_versions_.reset();
  host_.messages.subscriptions.set_notes_changes(true);
  std::string& output = connection.session().output;
  PutNumber("events", WantedClasses(), &output);
  output += EncodeCard(host_.membership.own());
  told_notes_.reset();  // So that TellFollowers() sends `notes` again.
  for (const command::Subscriptions::Name& name : host_.messages.subscriptions.OwnNames()) {
    PutSubscribers(host_.messages.subscriptions, name, &output);
  }
  PutNumber("promised", promised_, &output);
}

void Server::RemoveFollower(uint64_t client) {
  host_.statistics.followers.Subtract(std::erase(followers_, client));
  const uint64_t gateway = connections_.at(client)->session().gateway_id;
  receipts_.RemoveFollower({.gateway = gateway, .client = client}, host_.now_ms());
  // The gateway may have connected again before its old connection was closed.
  const bool is_follower =
      std::any_of(followers_.begin(), followers_.end(), [&](const uint64_t other) {
        return connections_.at(other)->session().gateway_id == gateway;
      });
  host_.messages.subscriptions.SetIsFollower(gateway, is_follower);
  if (!is_follower) host_.peers.followers.erase(gateway);
  host_.messages.subscriptions.set_notes_changes(!followers_.empty());
}

uint32_t Server::WantedClasses() const {
  return host_.config.event_classes | (host_.messages.tracking.is_on() ? command::kTrackedKeys : 0);
}

// Returns true if other gateways track keys, and all running commands tell them what they change.
// Commands that began before this gateway knew of the tracking may not do so.
bool Server::NotesChangesForPeers() {
  if (!host_.peers.track_keys) {
    peers_track_since_nanos_ = 0;
    return false;
  }
  if (peers_track_since_nanos_ == 0) peers_track_since_nanos_ = host_.clock.MonotonicNanos();
  return HaveEnded(peers_track_since_nanos_);
}

// Returns true if all batches that began before this time have ended.
bool Server::HaveEnded(uint64_t before_nanos) const {
  return open_.empty() || open_.front()->started_nanos > before_nanos;
}

// Sends the followers the numbers of subscribers and the wanted events that have changed since the
// last call. Returns true if a number has changed.
bool Server::TellFollowers() {
  const bool notes = NotesChangesForPeers();
  if (followers_.empty()) return false;
  TellVersions();
  std::string news;
  const uint32_t wanted = WantedClasses();
  if (std::exchange(told_event_classes_, wanted) != wanted) PutNumber("events", wanted, &news);
  if (std::exchange(told_notes_, notes) != notes) PutNumber("notes", notes ? 1 : 0, &news);
  const std::vector<command::Subscriptions::Name> names =
      host_.messages.subscriptions.TakeChanges();
  for (const command::Subscriptions::Name& name : names) {
    PutSubscribers(host_.messages.subscriptions, name, &news);
  }
  SendToFollowers(news);
  return !names.empty();
}

Receipts::Request Server::RequestReceipts() {
  const Receipts::Request request = receipts_.NewRequest(host_.now_ms());
  std::string news;
  PutNumber("confirm", request.number, &news);
  SendToFollowers(news);
  return request;
}

void Server::TellVersions() {
  if (followers_.empty()) return;
  const uint64_t users = host_.access.knows_users() ? host_.access.user_set->version() : 0;
  const std::array numbers = {users, host_.peers.script_epoch.load(),
                              host_.peers.seniority.version()};
  if (std::exchange(told_versions_, numbers) == numbers) return;
  std::string news;
  resp::Writer writer(&news, resp::Protocol::kResp2);
  writer.Array(6);
  writer.Bulk("versions");
  writer.Bulk(host_.membership.own().service);
  writer.BulkInteger(static_cast<int64_t>(numbers[0]));
  writer.BulkInteger(static_cast<int64_t>(numbers[1]));
  writer.BulkInteger(1);  // Makes older gateways list all keys, so that clients miss none.
  writer.Bulk(host_.peers.seniority.Encode());
  SendToFollowers(news);
}

void Server::Announce() {
  const uint64_t now_ms = polled_nanos_ / 1'000'000;
  if (!announcer_.IsDue(now_ms)) return;
  const bool was_cut_off = host_.membership.is_cut_off();
  host_.membership.NoteFaults(host_.impairment);
  SendToFollowers(announcer_.Announce(now_ms));
  peers_.Judge();
  // A new gateway must first have the order of the others.
  if (host_.is_in_cluster_mode() && !host_.peers.is_joining) {
    host_.peers.seniority.NoteServing(command::AddressesWithSlots(host_.membership));
  }
  host_.may_be_worse_off = host_.membership.MayBeWorseOff();
  for (const command::Message& event : announcer_.events()) {
    DeliverTo(host_.messages.sentinel_subscriptions, event);
  }
  DeliverMessages();
  if (was_cut_off || !host_.membership.is_cut_off()) return;
  // Most clients ask for the master again only when their connection ends.
  log_(
      host_.membership.own().has_cluster
          ? "this gateway serves worse than another one; disconnecting the clients"
          : "this gateway can't reach the cluster, but another one can; disconnecting the clients");
  for (const auto& [id, connection] : connections_) {
    if (connection->is_follower || connection->session().is_at_sentinel()) continue;
    host_.clients.killed.push_back(id);
  }
  DropKilledClients();
}

void Server::SendToFollowers(std::string_view news) {
  if (news.empty()) return;
  for (const uint64_t client : followers_) {
    Connection& connection = *connections_.at(client);
    // Deliver() skips such a client, so it must not get a request to confirm that.
    if (connection.session().closes_after_reply) continue;
    connection.session().output += news;
    if (!connection.is_in_batch()) connection.Flush();
    // DeliverMessages() disconnects followers that are too slow.
    if (!std::exchange(connection.is_reached, true)) reached_.push_back(client);
  }
}

}  // namespace nokv::server
