// SUBSCRIBE, UNSUBSCRIBE, PSUBSCRIBE, PUNSUBSCRIBE, SSUBSCRIBE, SUNSUBSCRIBE, PUBLISH, SPUBLISH,
// PUBSUB.
#include "gateway/command/arguments.h"
#include "gateway/command/handlers.h"
#include "gateway/command/host.h"

#include <array>
#include <utility>
#include <vector>

namespace nokv::command {
namespace {

constexpr size_t kAtSentinelMax = 100;  // Subscriptions of a client. The port may be open to all.

Subscriptions& SubscriptionsOf(Host& host, const Session& session) {
  return session.is_at_sentinel() ? host.messages.sentinel_subscriptions
                                  : host.messages.subscriptions;
}

// Returns the client's number of subscriptions for a reply: to shard channels, or to channels and
// patterns together.
size_t CountFor(const Call& call, Topic kind) {
  const Subscriptions& subscriptions = SubscriptionsOf(call.host, call.session);
  const uint64_t client = call.session.id;
  if (kind == Topic::kShardChannel) return subscriptions.CountOf(client, kind);
  return subscriptions.CountOf(client, Topic::kChannel) +
         subscriptions.CountOf(client, Topic::kPattern);
}

void NoteSubscriptions(Host& host, Session& session) {
  session.is_subscriber = SubscriptionsOf(host, session).CountOf(session.id) > 0;
  session.subscription_bytes = SubscriptionsOf(host, session).BytesOf(session.id);
}

// Notes the change for EXEC, which may run again and must then undo it.
void NoteChange(Call& call, Topic kind, std::string_view name, bool is_added) {
  if (call.executed == nullptr) return;
  call.executed->subscription_changes.push_back(
      {.kind = kind, .name = std::string(name), .is_added = is_added});
}

absl::Status Subscribe(Call& call, Topic kind, std::string_view word) {
  Subscriptions& subscriptions = SubscriptionsOf(call.host, call.session);
  const uint64_t client = call.session.id;
  const size_t count_max =
      call.session.is_at_sentinel() ? kAtSentinelMax : Subscriptions::kPerClientMax;
  for (const std::string_view name : call.arguments.subspan(1)) {
    if (subscriptions.Add(client, kind, name)) {
      if (subscriptions.CountOf(client) > count_max) {
        subscriptions.Remove(client, kind, name);
        call.reply.Error(
            fmt::format("ERR NoKV: a connection can have at most {} subscriptions", count_max));
        continue;
      }
      NoteChange(call, kind, name, true);
    }
    call.reply.Push(3);
    call.reply.Bulk(word);
    call.reply.Bulk(name);
    call.reply.Integer(static_cast<int64_t>(CountFor(call, kind)));
  }
  NoteSubscriptions(call.host, call.session);
  return absl::OkStatus();
}

absl::Status Unsubscribe(Call& call, Topic kind, std::string_view word) {
  std::vector<std::string> names(call.arguments.begin() + 1, call.arguments.end());
  if (names.empty())
    names = SubscriptionsOf(call.host, call.session).NamesOf(call.session.id, kind);
  for (const std::string& name : names) {
    if (SubscriptionsOf(call.host, call.session).Remove(call.session.id, kind, name)) {
      NoteChange(call, kind, name, false);
    }
    call.reply.Push(3);
    call.reply.Bulk(word);
    call.reply.Bulk(name);
    call.reply.Integer(static_cast<int64_t>(CountFor(call, kind)));
  }
  if (names.empty()) {
    call.reply.Push(3);
    call.reply.Bulk(word);
    call.reply.Null();
    call.reply.Integer(static_cast<int64_t>(CountFor(call, kind)));
  }
  NoteSubscriptions(call.host, call.session);
  return absl::OkStatus();
}

absl::Status Publish(Call& call, Topic kind) {
  if (call.session.is_at_sentinel()) {
    call.reply.Error("ERR Only HELLO messages are accepted by Sentinel instances.");
    return absl::OkStatus();
  }
  const PeerState& peers = call.host.peers;
  // TRYAGAIN promises that nothing was written, which a script or block can't. Subscribers that
  // miss its message are disconnected instead.
  const bool may_refuse = !call.is_executed;
  if (may_refuse && peers.is_joining) {
    call.reply.Error("TRYAGAIN NoKV: not published: this gateway has not found the others yet");
    return absl::OkStatus();
  }
  if (may_refuse && !peers.unreached.empty()) {
    call.reply.Error(fmt::format(
        "TRYAGAIN NoKV: not published: the gateway at {} doesn't get the messages of this one; "
        "gateways must reach each other's --addr",
        peers.unreached));
    return absl::OkStatus();
  }
  const std::string_view channel = call.arguments[1];
  const size_t receivers = call.host.messages.subscriptions.CountReceivers(kind, channel);
  // Send the message anyway on a cluster: a client of another gateway may have just subscribed.
  if (receivers > 0 || !peers.token.empty()) {
    call.host.messages.outbox.Add(kind, channel, call.arguments[2]);
  }
  call.reply.Integer(static_cast<int64_t>(receivers));
  return absl::OkStatus();
}

absl::Status ListNames(Call& call, Topic kind) {
  if (call.arguments.size() > 3) {
    call.reply.Error(
        fmt::format("ERR unknown subcommand or wrong number of arguments for '{}'. Try PUBSUB "
                    "HELP.",
                    call.arguments[1].substr(0, 128)));
    return absl::OkStatus();
  }
  std::vector<std::string_view> names = call.host.messages.subscriptions.Names(kind);
  if (call.arguments.size() == 3) {
    std::erase_if(names,
                  [&](std::string_view name) { return !GlobMatches(call.arguments[2], name); });
  }
  call.reply.Array(names.size());
  for (const std::string_view name : names) call.reply.Bulk(name);
  return absl::OkStatus();
}

absl::Status CountSubscribers(Call& call, Topic kind) {
  const auto names = call.arguments.subspan(2);
  call.reply.Array(2 * names.size());
  for (const std::string_view name : names) {
    call.reply.Bulk(name);
    call.reply.Integer(
        static_cast<int64_t>(call.host.messages.subscriptions.SubscribersOf(kind, name)));
  }
  return absl::OkStatus();
}

}  // namespace

void Unsubscribe(Host& host, Session& session) {
  host.messages.subscriptions.RemoveClient(session.id);
  NoteSubscriptions(host, session);
}

void UndoSubscriptions(Host& host, Session& session, Block& block) {
  if (block.subscription_changes.empty()) return;
  while (!block.subscription_changes.empty()) {
    const SubscriptionChange& change = block.subscription_changes.back();
    if (change.is_added) {
      host.messages.subscriptions.Remove(session.id, change.kind, change.name);
    } else {
      host.messages.subscriptions.Add(session.id, change.kind, change.name);
    }
    block.subscription_changes.pop_back();
  }
  NoteSubscriptions(host, session);
}

absl::Status SubscribeChannels(Call& call) { return Subscribe(call, Topic::kChannel, "subscribe"); }

absl::Status SubscribePatterns(Call& call) {
  return Subscribe(call, Topic::kPattern, "psubscribe");
}

absl::Status SubscribeShardChannels(Call& call) {
  return Subscribe(call, Topic::kShardChannel, "ssubscribe");
}

absl::Status UnsubscribeChannels(Call& call) {
  return Unsubscribe(call, Topic::kChannel, "unsubscribe");
}

absl::Status UnsubscribePatterns(Call& call) {
  return Unsubscribe(call, Topic::kPattern, "punsubscribe");
}

absl::Status UnsubscribeShardChannels(Call& call) {
  return Unsubscribe(call, Topic::kShardChannel, "sunsubscribe");
}

absl::Status PublishToChannel(Call& call) { return Publish(call, Topic::kChannel); }

absl::Status PublishToShardChannel(Call& call) { return Publish(call, Topic::kShardChannel); }

absl::Status PubSubChannels(Call& call) { return ListNames(call, Topic::kChannel); }

absl::Status PubSubShardChannels(Call& call) { return ListNames(call, Topic::kShardChannel); }

absl::Status PubSubNumSub(Call& call) { return CountSubscribers(call, Topic::kChannel); }

absl::Status PubSubShardNumSub(Call& call) { return CountSubscribers(call, Topic::kShardChannel); }

absl::Status PubSubNumPat(Call& call) {
  call.reply.Integer(static_cast<int64_t>(call.host.messages.subscriptions.names(Topic::kPattern)));
  return absl::OkStatus();
}

// Replies to PUBSUB HELP with the same text as Redis.
absl::Status PubSubHelp(Call& call) {
  constexpr std::array<std::string_view, 14> kLines = {
      "PUBSUB <subcommand> [<arg> [value] [opt] ...]. Subcommands are:",
      "CHANNELS [<pattern>]",
      "    Return the currently active channels matching a <pattern> (default: '*').",
      "NUMPAT",
      "    Return number of subscriptions to patterns.",
      "NUMSUB [<channel> ...]",
      "    Return the number of subscribers for the specified channels, excluding",
      "    pattern subscriptions(default: no channels).",
      "SHARDCHANNELS [<pattern>]",
      "    Return the currently active shard level channels matching a <pattern> (default: '*').",
      "SHARDNUMSUB [<shardchannel> ...]",
      "    Return the number of subscribers for the specified shard level channel(s)",
      "HELP",
      "    Prints this help."};
  call.reply.Array(kLines.size());
  for (const std::string_view line : kLines) call.reply.Simple(line);
  return absl::OkStatus();
}

}  // namespace nokv::command
