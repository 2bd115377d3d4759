#include "raftstore/store/requests/key_traffic.h"

#include "raftstore/store/test_cluster.h"

namespace nokv::store::key_traffic_test {

TEST_CASE("a store tells PD its most read and most written keys", "[store][hot]") {
  TestCluster cluster;
  for (int i = 0; i < 20; ++i) {
    cluster.MustPut("written", "v");
    cluster.MustGet("read");
    cluster.MustGet(fmt::format("rare {}", i));
  }
  cluster.Pass(absl::Milliseconds(1'200));
  const StoreId leader = cluster.Leader();
  const hot::Hottest hottest = cluster.ReportOf(leader).hot_keys;
  REQUIRE(hottest.most_read.at(0).key == "read");
  REQUIRE(hottest.most_written.at(0).key == "written");
  const pd::v1::StoreStats& stats = cluster.pd(leader).store_heartbeats.back().stats();
  REQUIRE(stats.hot_keys_size() >= 2);
  REQUIRE(stats.hot_keys(0).key() == "read");
  REQUIRE(stats.hot_keys(0).region_id() == 1);
  REQUIRE(stats.hot_keys(stats.hot_keys_size() - 1).writes_per_second() > 0);
}

TEST_CASE("a store refuses the writes of a key above its limit, and names the key",
          "[store][hot]") {
  TestCluster cluster({TestCluster::Region(1, "", "")}, {.key_writes_max = 3});
  for (int i = 0; i < 3; ++i) cluster.MustPut("k", "allowed");
  const ReplyPtr refused = cluster.Put(cluster.Leader(), "k", "refused");
  cluster.Settle();
  REQUIRE(refused->prewrite().region_error().key_too_hot().key() == "k");
  REQUIRE(refused->prewrite().region_error().key_too_hot().writes_per_second_max() == 3);
  REQUIRE(cluster.MustGet("k") == "allowed");
  cluster.MustPut("other", "v");
  cluster.Pass(absl::Seconds(1));
  cluster.MustPut("k", "later");
}

TEST_CASE("the limit counts only requests that change keys, and are admitted", "[store][hot]") {
  ManualClock clock;
  KeyTraffic traffic(clock, /*seed=*/1, /*writes_max=*/1);
  const auto admits = [&traffic](const Command& command) {
    return !traffic.Admit(command, 1'000'000'000).has_value();
  };
  const auto prewrite = [](kv::v1::MutationKind kind, const std::vector<std::string>& keys) {
    Command command;
    for (const std::string& key : keys) {
      kv::v1::Mutation& mutation = *command.mutable_prewrite()->add_mutations();
      mutation.set_kind(kind);
      mutation.set_key(key);
    }
    return command;
  };
  REQUIRE(admits(prewrite(kv::v1::MUTATION_KIND_PUT, {"k"})));
  REQUIRE_FALSE(admits(prewrite(kv::v1::MUTATION_KIND_DELETE, {"a", "b", "k"})));
  REQUIRE(admits(prewrite(kv::v1::MUTATION_KIND_PUT, {"a"})));
  REQUIRE(admits(prewrite(kv::v1::MUTATION_KIND_LOCK, {"k"})));
  Command end;
  end.mutable_commit()->add_keys("k");
  REQUIRE(admits(end));
  end.mutable_batch_rollback()->add_keys("k");
  REQUIRE(admits(end));
}

}  // namespace nokv::store::key_traffic_test
