// For tests: prewrites with conditions, and scenarios for their injected faults. Each scenario
// returns true if a guarantee was broken.
//
// Thread-safety: none.
#pragma once

#include "raftstore/store/test_cluster.h"

#include <string>

namespace nokv::store {

// A serializable transaction that starts now.
inline kv::v1::Command ReadAndPut(TestCluster& cluster, const std::string& read,
                                  const std::string& key) {
  const StoreId leader = cluster.Leader();
  kv::v1::Command command = cluster.PutCommand(leader, key, "v", cluster.GetTimestamp());
  kv::v1::PrewriteRequest& request = *command.mutable_prewrite();
  request.set_is_one_phase(false);
  request.set_primary_key(key);
  request.set_mutations_hash(42);
  request.set_lock_ttl_ms(3000);
  request.add_read_keys(read);
  request.mutable_mutations(0)->set_was_read(read == key);
  return command;
}

inline ReplyPtr RunAtLeader(TestCluster& cluster, const kv::v1::Command& command) {
  ReplyPtr reply = cluster.Submit(cluster.Leader(), command);
  cluster.Settle();
  return reply;
}

inline uint64_t CommitOf(const ReplyPtr& reply) {
  return reply->prewrite().done().one_phase_commit_ts();
}

// Writes a key that expires after one second, and returns its version.
inline uint64_t PutExpiring(TestCluster& cluster, const std::string& key) {
  const StoreId leader = cluster.Leader();
  kv::v1::Command put = cluster.PutCommand(leader, key, "v", cluster.GetTimestamp());
  put.mutable_prewrite()->mutable_mutations(0)->set_expiry_ms((cluster.next_timestamp() >> 18) +
                                                              1000);
  return CommitOf(RunAtLeader(cluster, put));
}

inline bool CommitsWriteSkew() {
  TestCluster cluster;
  const StoreId leader = cluster.Leader();
  const kv::v1::Command one = ReadAndPut(cluster, "a", "b");
  const kv::v1::Command two = ReadAndPut(cluster, "b", "a");
  const ReplyPtr first = cluster.Submit(leader, one);
  const ReplyPtr second = cluster.Submit(leader, two);
  cluster.Settle();
  REQUIRE(CommitOf(first) != 0);
  return CommitOf(second) != 0;
}

inline bool AcceptsExpiredVersion() {
  TestCluster cluster;
  const uint64_t version = PutExpiring(cluster, "k");
  kv::v1::Command command = cluster.PutCommand(cluster.Leader(), "k", "w", cluster.GetTimestamp());
  command.mutable_prewrite()->set_is_one_phase(false);
  command.mutable_prewrite()->set_is_blind(true);
  kv::v1::VersionCheck& check = *command.mutable_prewrite()->add_checks();
  check.set_key("k");
  check.set_version(version);
  cluster.next_timestamp() += 2000 << 18;
  return !RunAtLeader(cluster, command)->prewrite().has_key_errors();
}

// A deposed leader serves rows for the version that it has, but must not for a newer one.
inline bool ReadsRowOfOtherVersion() {
  TestCluster cluster;
  cluster.MustPut("row", "old");
  const uint64_t version = cluster.MustPut("object", "old");
  const StoreId old = cluster.Leader();
  cluster.Isolate(old);
  const auto is_served = [&](uint64_t guard) {
    kv::v1::Command command = cluster.GetCommand(old, "row", 0);
    command.mutable_get()->mutable_unconfirmed_guard()->set_key("object");
    command.mutable_get()->mutable_unconfirmed_guard()->set_version(guard);
    const ReplyPtr reply = cluster.Submit(old, command);
    cluster.Settle();
    return reply->get().has_found();
  };
  REQUIRE(is_served(version));
  return is_served(cluster.GetTimestamp());
}

}  // namespace nokv::store
