#include "lib/net/grpc/access_rules.h"

#include <unordered_map>

namespace nokv::net {
namespace {

using users::Access;

constexpr AccessRule kAccessRules[] = {
    // Probes and tools use these two without credentials. They tell nothing about the data.
    {"grpc.health.v1.Health/Check", Access::kAnybody},
    {"grpc.health.v1.Health/Watch", Access::kAnybody},
    {"grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo", Access::kAnybody},

    {"nokv.txn.v1.Transactions/Begin", Access::kUsers},
    {"nokv.txn.v1.Transactions/Get", Access::kUsers},
    {"nokv.txn.v1.Transactions/BatchGet", Access::kUsers},
    {"nokv.txn.v1.Transactions/Multiplex", Access::kUsers},
    {"nokv.txn.v1.Transactions/Watch", Access::kUsers},
    {"nokv.txn.v1.Transactions/Scan", Access::kUsers},
    {"nokv.txn.v1.Transactions/Commit", Access::kUsers},
    {"nokv.txn.v1.Transactions/GetStatus", Access::kUsers},
    {"nokv.txn.v1.Transactions/BeginAndGet", Access::kUsers},
    {"nokv.txn.v1.Transactions/KeepAlive", Access::kUsers},
    {"nokv.txn.v1.Transactions/Abandon", Access::kUsers},
    {"nokv.txn.v1.Transactions/Write", Access::kUsers},
    {"nokv.txn.v1.Transactions/GetWriteIds", Access::kUsers},
    {"nokv.txn.v1.Transactions/Count", Access::kUsers},
    {"nokv.txn.v1.Transactions/GetCluster", Access::kUsers},
    {"nokv.txn.v1.Transactions/DeleteRange", Access::kUsers},

    // lib/auth/access decides on each command, wherever it arrives.
    {"nokv.kv.v1.Kv/KvGet", Access::kUsers},
    {"nokv.kv.v1.Kv/KvBatchGet", Access::kUsers},
    {"nokv.kv.v1.Kv/KvScan", Access::kUsers},
    {"nokv.kv.v1.Kv/KvPrewrite", Access::kUsers},
    {"nokv.kv.v1.Kv/KvCommit", Access::kUsers},
    {"nokv.kv.v1.Kv/KvBatchRollback", Access::kUsers},
    {"nokv.kv.v1.Kv/KvResolveLock", Access::kUsers},
    {"nokv.kv.v1.Kv/KvCheckTxnStatus", Access::kUsers},
    {"nokv.kv.v1.Kv/KvTxnHeartBeat", Access::kUsers},
    {"nokv.kv.v1.Kv/KvCheckReads", Access::kUsers},
    {"nokv.kv.v1.Kv/KvTakeTurn", Access::kUsers},
    {"nokv.kv.v1.Kv/KvEndTurns", Access::kUsers},
    {"nokv.kv.v1.Kv/KvScanLocks", Access::kUsers},
    {"nokv.kv.v1.Kv/KvInspectKey", Access::kUsers},
    {"nokv.kv.v1.Kv/KvSettleLock", Access::kUsers},
    {"nokv.kv.v1.Kv/KvChanges", Access::kUsers},
    {"nokv.kv.v1.Kv/KvProbe", Access::kUsers},
    {"nokv.kv.v1.Kv/KvBatch", Access::kUsers},
    {"nokv.relay.v1.Relay/Call", Access::kUsers},

    {"nokv.raft.v1.RaftTransport/Stream", Access::kNodes},
    // An administrator may only ask for a consistency check.
    {"nokv.raft.v1.RegionCopies/Copy", Access::kAdministratorsAndNodes},

    {"nokv.pd.v1.Pd/Tso", Access::kUsers},
    {"nokv.pd.v1.Pd/TsoStream", Access::kUsers},
    {"nokv.pd.v1.Pd/GetRegionByKey", Access::kUsers},
    {"nokv.pd.v1.Pd/ScanRegions", Access::kUsers},
    {"nokv.pd.v1.Pd/RouteStream", Access::kUsers},
    // Long transactions need holds. A user can change only its own.
    {"nokv.pd.v1.Pd/HoldGc", Access::kUsers},
    {"nokv.pd.v1.PdGroup/GetMembers", Access::kUsers},

    {"nokv.pd.v1.Pd/AllocID", Access::kAdministratorsAndNodes},
    {"nokv.pd.v1.Pd/Diagnose", Access::kAdministratorsAndNodes},
    {"nokv.pd.v1.Pd/GetStatus", Access::kAdministratorsAndNodes},
    {"nokv.pd.v1.Pd/GetHot", Access::kAdministratorsAndNodes},
    {"nokv.pd.v1.Pd/GetOverview", Access::kAdministratorsAndNodes},
    {"nokv.pd.v1.Pd/CheckStoreStop", Access::kAdministratorsAndNodes},
    {"nokv.pd.v1.Pd/RecoverRegions", Access::kAdministratorsAndNodes},
    {"nokv.pd.v1.Pd/GetUsers", Access::kAdministratorsAndNodes},
    {"nokv.pd.v1.Pd/ChangeUsers", Access::kAdministratorsAndNodes},

    {"nokv.pd.v1.Pd/RemoveRegion", Access::kAdministrators},
    {"nokv.pd.v1.Pd/SetStoreIntent", Access::kAdministrators},
    {"nokv.pd.v1.Pd/ChangeRegion", Access::kAdministrators},
    {"nokv.pd.v1.Pd/GiveUpRegion", Access::kAdministrators},
    {"nokv.pd.v1.Pd/SetBorder", Access::kAdministrators},
    {"nokv.pd.v1.Pd/SetScheduling", Access::kAdministrators},
    {"nokv.pd.v1.Pd/SetRestore", Access::kAdministrators},
    {"nokv.pd.v1.Pd/NoteBackup", Access::kAdministrators},
    {"nokv.pd.v1.PdGroup/RemoveMember", Access::kAdministrators},
    {"nokv.pd.v1.PdGroup/MoveLeader", Access::kAdministrators},

    {"nokv.pd.v1.Pd/StoreHeartbeat", Access::kNodes},
    {"nokv.pd.v1.Pd/RegionHeartbeat", Access::kNodes},
    {"nokv.pd.v1.Pd/Heartbeats", Access::kNodes},
    {"nokv.pd.v1.Pd/JoinStore", Access::kNodes},
    {"nokv.pd.v1.Pd/GatewayHeartbeat", Access::kNodes},
    {"nokv.pd.v1.PdGroup/CallMember", Access::kNodes},
};

}  // namespace

std::optional<Access> AccessOf(std::string_view method) {
  // The map is never destroyed, because the poller may still admit calls while the process ends.
  static const auto* const by_method = [] {
    auto* const map = new std::unordered_map<std::string_view, Access>;
    for (const AccessRule& rule : kAccessRules) map->emplace(rule.method, rule.access);
    return map;
  }();
  const auto found = by_method->find(method);
  return found == by_method->end() ? std::nullopt : std::optional(found->second);
}

}  // namespace nokv::net
