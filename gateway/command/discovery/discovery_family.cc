// The commands of Redis Sentinel and Redis Cluster in the command table. Keep commands and
// subcommands in alphabetical order.
#include "gateway/command/discovery/discovery_commands.h"
#include "gateway/command/families.h"
#include "gateway/command/handlers.h"

#include <array>

namespace nokv::command {
namespace {

constexpr std::array kClusterCommand = {
    Command{"cluster|help", 2, kLocal, 0, 0, 0, ClusterHelp, Group::kCluster, "5.0.0",
            "Prints this help"},
    Command{"cluster|info", 2, kStale, 0, 0, 0, ClusterInfo, Group::kCluster, "3.0.0",
            "Returns figures about the gateways and their slots"},
    Command{"cluster|keyslot", 3, kStale, 0, 0, 0, ClusterKeySlot, Group::kCluster, "3.0.0",
            "Returns the slot of a key", "<key>"},
    Command{"cluster|myid", 2, kStale, 0, 0, 0, ClusterMyId, Group::kCluster, "3.0.0",
            "Returns the ID of this gateway"},
    Command{"cluster|myshardid", 2, kLocal, 0, 0, 0, ClusterMyId, Group::kCluster, "7.2.0",
            "Returns the ID of this gateway, because each one is a shard"},
    Command{"cluster|nodes", 2, kStale, 0, 0, 0, ClusterNodes, Group::kCluster, "3.0.0",
            "Returns a line of text for each gateway"},
    Command{"cluster|shards", 2, kStale, 0, 0, 0, ClusterShards, Group::kCluster, "7.0.0",
            "Describes each gateway and its slots"},
    Command{"cluster|slots", 2, kStale, 0, 0, 0, ClusterSlots, Group::kCluster, "3.0.0",
            "Returns the ranges of slots and their gateways"},
};

constexpr uint32_t kSentinelUse = kAdminUse | kOnlySentinel;
constexpr std::string_view kNoSettings = "Fails, because flags configure the sentinel";

constexpr std::array kSentinelCommand = {
    Command{"sentinel|ckquorum", 3, kAdminUse, 0, 0, 0, SentinelCheckQuorum, Group::kSentinel,
            "2.8.4", "Counts the gateways that can become the master", "<master-name>"},
    Command{"sentinel|config", -3, kSentinelUse, 0, 0, 0, SentinelConfigure, Group::kSentinel,
            "6.2.0", kNoSettings},
    Command{"sentinel|failover", 3, kSentinelUse, 0, 0, 0, SentinelFailover, Group::kSentinel,
            "2.8.4", "Makes another gateway the master", "<master-name>"},
    Command{"sentinel|flushconfig", 2, kSentinelUse, 0, 0, 0, SentinelFlushConfig, Group::kSentinel,
            "2.8.4", "Does nothing, because the sentinel has no file"},
    Command{"sentinel|get-master-addr-by-name", 3, kAdminUse, 0, 0, 0, SentinelMasterAddress,
            Group::kSentinel, "2.8.4", "Returns the address of the gateway that clients should use",
            "<master-name>"},
    Command{"sentinel|help", 2, kLocal, 0, 0, 0, Help, Group::kSentinel, "6.2.0",
            "Prints this help"},
    Command{"sentinel|is-master-down-by-addr", 6, kSentinelUse, 0, 0, 0, SentinelIsMasterDown,
            Group::kSentinel, "2.8.4", "Says no, because a gateway that is down is not the master",
            "<ip> <port> <epoch> <runid>"},
    Command{"sentinel|master", 3, kAdminUse, 0, 0, 0, SentinelMaster, Group::kSentinel, "2.8.4",
            "Describes the gateway that clients should use", "<master-name>"},
    Command{"sentinel|masters", 2, kAdminUse, 0, 0, 0, SentinelMasters, Group::kSentinel, "2.8.4",
            "Returns a list with the reply of SENTINEL MASTER"},
    Command{"sentinel|monitor", 6, kSentinelUse, 0, 0, 0, SentinelConfigure, Group::kSentinel,
            "2.8.4", kNoSettings},
    Command{"sentinel|myid", 2, kAdminUse, 0, 0, 0, SentinelMyId, Group::kSentinel, "6.2.0",
            "Returns the ID of this gateway"},
    Command{"sentinel|pending-scripts", 2, kSentinelUse, 0, 0, 0, SentinelPendingScripts,
            Group::kSentinel, "2.8.4", "Returns an empty list"},
    Command{"sentinel|remove", 3, kSentinelUse, 0, 0, 0, SentinelConfigure, Group::kSentinel,
            "2.8.4", kNoSettings},
    Command{"sentinel|replicas", 3, kAdminUse, 0, 0, 0, SentinelReplicas, Group::kSentinel, "5.0.0",
            "Describes the gateways besides the master, but only at the sentinel port",
            "<master-name>"},
    Command{"sentinel|reset", 3, kSentinelUse, 0, 0, 0, SentinelReset, Group::kSentinel, "2.8.4",
            "Counts the matching masters; gateways that are gone are forgotten anyway",
            "<pattern>"},
    Command{"sentinel|sentinels", 3, kAdminUse, 0, 0, 0, SentinelSentinels, Group::kSentinel,
            "2.8.4", "Describes the other gateways", "<master-name>"},
    Command{"sentinel|set", -5, kSentinelUse, 0, 0, 0, SentinelConfigure, Group::kSentinel, "2.8.4",
            kNoSettings},
    Command{"sentinel|slaves", 3, kAdminUse, 0, 0, 0, SentinelReplicas, Group::kSentinel, "2.8.0",
            "The same as SENTINEL REPLICAS", "<master-name>"},
};

constexpr std::array kDiscoveryCommands = {
    Command{"asking", 1, kFast, 0, 0, 0, AcceptInClusterMode, Group::kCluster, "3.0.0",
            "Does nothing, because each gateway serves all keys"},
    Command{"cluster", -2, 0, 0, 0, 0, nullptr, Group::kCluster, "3.0.0",
            "Commands for clients of Redis Cluster", "", kClusterCommand},
    Command{"readonly", 1, kLocal | kFast, 0, 0, 0, AcceptInClusterMode, Group::kCluster, "3.0.0",
            "Does nothing, because no gateway is a replica"},
    Command{"readwrite", 1, kLocal | kFast, 0, 0, 0, AcceptInClusterMode, Group::kCluster, "3.0.0",
            "Does nothing, because no gateway is a replica"},
    Command{"sentinel", -2, 0, 0, 0, 0, nullptr, Group::kSentinel, "2.8.4",
            "Commands for clients of Redis Sentinel", "", kSentinelCommand},
};

}  // namespace

std::span<const Command> DiscoveryCommands() { return kDiscoveryCommands; }

}  // namespace nokv::command
