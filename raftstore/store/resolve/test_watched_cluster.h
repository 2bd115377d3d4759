// For tests: the commands of transactions, and a caller of KvChanges at one store.
//
// Thread-safety: none.
#pragma once

#include "raftstore/store/test_merge_cluster.h"

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace nokv::store::resolver_test {

class Watcher {
 public:
  // Watches from now on, and requires that the store resolves the present time.
  Watcher(TestCluster& cluster, StoreId store, const std::string& end_key = "z")
      : cluster_(cluster), store_(store) {
    request_.set_watcher_id(cluster.GetTimestamp());
    *request_.mutable_context() = cluster.ContextFor(store);
    request_.add_ranges()->set_end_key(end_key);
    request_.mutable_after()->set_commit_ts(cluster.GetTimestamp());
    request_.set_wait_ms(2000);
    REQUIRE(ReachesNow());
  }

  // Returns true if the store resolves `ts` while no time passes. Otherwise its call stays open.
  bool Reaches(uint64_t ts) {
    request_.set_reach_ts(ts);
    while (through() < ts) {
      kv::v1::Command command;
      *command.mutable_changes() = request_;
      call = cluster_.Submit(store_, command);
      cluster_.Settle();
      if (!call->is_there()) return false;
      INFO(call->result().ShortDebugString());
      REQUIRE(call->result().changes().has_page());
      const kv::v1::ChangesPage& page = call->result().changes().page();
      if (page.coverage() != request_.known_coverage()) {
        covered_end = page.covered().empty() ? "" : page.covered().rbegin()->end_key();
      }
      request_.set_known_coverage(page.coverage());
      if (covered_end.empty()) return false;
      *request_.mutable_after() = page.through();
      for (const kv::v1::KeyChange& change : page.changes()) keys += change.key();
    }
    return true;
  }

  bool ReachesNow() { return Reaches(cluster_.GetTimestamp()); }

  uint64_t through() const {
    return request_.after().commit_ts() - (request_.after().start_ts() == 0 ? 0 : 1);
  }

  ReplyPtr call;
  std::string keys;  // Of all changes so far.
  std::string covered_end;

 private:
  TestCluster& cluster_;
  const StoreId store_;
  kv::v1::ChangesRequest request_;
};

// The first leader of region 1 is `leader`. All transactions have the primary key "a".
class WatchedCluster : public SplitCluster {
 public:
  explicit WatchedCluster(StoreOptions options = {},
                          std::vector<nokv::Region> regions = {Region(1, "", "")})
      : SplitCluster(std::move(regions), std::move(options)) {
    Pass(absl::Seconds(4));
  }

  static StoreOptions Sleepy() { return {.sleep_after = absl::Seconds(1)}; }

  kv::v1::Command LockCommand(StoreId store, const std::string& key, uint64_t start) const {
    kv::v1::Command command = PutCommand(store, key, "v", start);
    command.mutable_prewrite()->set_is_one_phase(false);
    command.mutable_prewrite()->set_mutations_hash(1);
    command.mutable_prewrite()->set_primary_key("a");
    return command;
  }

  // Returns the lock's floor.
  uint64_t MustLock(StoreId store, const std::string& key, uint64_t start) {
    const kv::v1::CommandResult result = Run(store, LockCommand(store, key, start));
    REQUIRE(result.prewrite().has_done());
    return result.prewrite().done().min_commit_ts();
  }

  // Commits up to 512 locks of the transaction.
  void MustResolve(StoreId store, uint64_t start, uint64_t commit) {
    kv::v1::Command command;
    kv::v1::ResolveLockRequest& request = *command.mutable_resolve_lock();
    *request.mutable_context() = ContextFor(store);
    request.set_start_ts(start);
    request.set_commit_ts(commit);
    request.set_trust_commit_ts(true);
    request.set_mutations_hash(1);
    REQUIRE(Run(store, command).resolve_lock().has_done());
  }

  kv::v1::CommandResult Run(StoreId store, const kv::v1::Command& command) {
    const ReplyPtr reply = Submit(store, command);
    Settle();
    return reply->result();
  }

  void LoseAppends() {
    Lose([](StoreId, StoreId, const raft::Message& message) { return !message.entries.empty(); });
  }

  const StoreId leader = Leader();
};

}  // namespace nokv::store::resolver_test
