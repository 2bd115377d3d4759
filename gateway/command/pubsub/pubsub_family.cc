// The commands for subscriptions and messages in the command table.
#include "gateway/command/families.h"
#include "gateway/command/handlers.h"

#include <array>

namespace nokv::command {
namespace {

constexpr uint32_t kShow = Flags::kPubSub | kLocal;
constexpr uint32_t kSend = Flags::kPubSub | kLocal | kFast;
constexpr uint32_t kSubscription = Flags::kPubSub | kNoScript | kLocal | kPushes;

constexpr std::array kPubSubCommand = {
    Command{"pubsub|channels", -2, kShow, 0, 0, 0, PubSubChannels, Group::kPubSub, "2.8.0",
            "Returns the channels that have subscribers", "[<pattern>]"},
    Command{"pubsub|help", 2, kLocal, 0, 0, 0, PubSubHelp, Group::kPubSub, "6.2.0",
            "Prints this help"},
    Command{"pubsub|numpat", 2, kShow, 0, 0, 0, PubSubNumPat, Group::kPubSub, "2.8.0",
            "Returns the number of patterns that have subscribers"},
    Command{"pubsub|numsub", -2, kShow, 0, 0, 0, PubSubNumSub, Group::kPubSub, "2.8.0",
            "Returns the number of subscribers of channels", "[<channel> ...]"},
    Command{"pubsub|shardchannels", -2, kShow, 0, 0, 0, PubSubShardChannels, Group::kPubSub,
            "7.0.0", "Returns the shard channels that have subscribers", "[<pattern>]"},
    Command{"pubsub|shardnumsub", -2, kShow, 0, 0, 0, PubSubShardNumSub, Group::kPubSub, "7.0.0",
            "Returns the number of subscribers of shard channels", "[<channel> ...]"},
};

constexpr std::array kPubSubCommands = {
    Command{"nokv.follow", 3, kNoScript | kNoAuth | kLocal | kRunsInBlock, 0, 0, 0, Follow,
            Group::kPubSub, "7.0.0",
            "Sends all messages to another gateway of the cluster, which has the token"},
    Command{"psubscribe", -2, kSubscription, 0, 0, 0, SubscribePatterns, Group::kPubSub, "2.0.0",
            "Begins to listen to the channels that match patterns"},
    Command{"publish", 3, kSend, 0, 0, 0, PublishToChannel, Group::kPubSub, "2.0.0",
            "Sends a message to the subscribers of a channel"},
    Command{"pubsub", -2, 0, 0, 0, 0, nullptr, Group::kPubSub, "2.8.0",
            "Commands about channels and their subscribers", "", kPubSubCommand},
    Command{"punsubscribe", -1, kSubscription, 0, 0, 0, UnsubscribePatterns, Group::kPubSub,
            "2.0.0", "Ends subscriptions to patterns"},
    Command{"spublish", 3, kSend, 0, 0, 0, PublishToShardChannel, Group::kPubSub, "7.0.0",
            "Sends a message to the subscribers of a shard channel"},
    Command{"ssubscribe", -2, kSubscription, 0, 0, 0, SubscribeShardChannels, Group::kPubSub,
            "7.0.0", "Begins to listen to shard channels"},
    Command{"subscribe", -2, kSubscription, 0, 0, 0, SubscribeChannels, Group::kPubSub, "2.0.0",
            "Begins to listen to channels"},
    Command{"sunsubscribe", -1, kSubscription, 0, 0, 0, UnsubscribeShardChannels, Group::kPubSub,
            "7.0.0", "Ends subscriptions to shard channels"},
    Command{"unsubscribe", -1, kSubscription, 0, 0, 0, UnsubscribeChannels, Group::kPubSub, "2.0.0",
            "Ends subscriptions to channels"},
};

}  // namespace

std::span<const Command> PubSubCommands() { return kPubSubCommands; }

}  // namespace nokv::command
