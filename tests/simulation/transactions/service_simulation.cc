#include "tests/simulation/transactions/service_simulation.h"

#include "percolator/mvcc/record.h"
#include "tests/simulation/cluster/cluster_run.h"
#include "tests/simulation/transactions/service_user.h"

#include <memory>

namespace nokv::simulation {
namespace {

constexpr int kApplications = 10;

absl::Status CopyVersions(DB& db, transactions::VersionLog& log) {
  const auto records = db.NewIterator({.column_family = *db.FindColumnFamily("write")});
  for (records->SeekToFirst(); records->Valid(); records->Next()) {
    ASSIGN_OR_RETURN(const mvcc::WriteRecord record, mvcc::DecodeWrite(records->value()));
    if (!mvcc::IsVersion(record.kind)) continue;
    ASSIGN_OR_RETURN(const mvcc::VersionKeyParts parts, mvcc::SplitVersionKey(records->key()));
    ASSIGN_OR_RETURN(const std::string key, mvcc::DecodeUserKey(parts.prefix));
    const transactions::StoredVersion version{std::optional<std::string>(record.value),
                                              record.expiry_ms};
    if (log[key].try_emplace(parts.timestamp.bits(), version).first->second != version) {
      return InternalError("key {} has two versions at {}", key, parts.timestamp.bits());
    }
  }
  return records->status();
}

}  // namespace

ServiceSimulationResult SimulateService(const TransactionSimulationOptions& options) {
  TransactionSetting setting = DrawSetting(options);
  ServiceRecord record;
  transactions::VersionLog log;
  absl::Status copied;
  const auto copy = [&](DB& db) { copied.Update(CopyVersions(db, log)); };
  // A version can come and go between two copies at intervals. Garbage collection deletes only what
  // it has read, so copy before each background read.
  setting.cluster.before_read = copy;
  ServiceHosts hosts;
  ClusterRun run(hosts.Install(setting.cluster), setting.harm);
  record.keys = run.cluster().options().workload.registers;
  for (int i = 0; i < kApplications; ++i) hosts.Add(std::make_unique<ServiceUser>(hosts, record));
  run.world().on_one_phase = [&record](const kv::v1::PrewriteRequest& request) {
    if (!request.read_keys().empty()) ++record.coverage["one phase with read keys"];
    if (!request.read_ranges().empty()) ++record.coverage["one phase with read ranges"];
  };
  run.AwaitTransactions();
  run.Run(options.seconds);
  for (uint64_t store = 1; store <= run.cluster().stores(); ++store) {
    run.cluster().store(store).WithDatabase(copy);
  }
  if (!copied.ok()) run.world().oracle.Violate(copied.ToString());

  transactions::CallRules rules{.counter_bits = mvcc::Timestamp::kCounterBits};
  if (!setting.harm.clocks) rules.ttl_error_ms = 100;
  record.coverage["calls"] = record.calls.size();
  record.coverage["splits"] = run.cluster().splits();
  record.coverage["merges"] = run.cluster().merges();
  record.coverage["deleted versions"] = run.cluster().versions_deleted();
  return {.violation =
              run.is_well() ? CheckCalls(record.calls, log, rules) : run.world().oracle.violation(),
          .setting = Describe(setting.harm),
          .trace = run.world().queue.trace(),
          .coverage = record.coverage};
}

}  // namespace nokv::simulation
