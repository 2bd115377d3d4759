// Tests of the memory limits for all regions of a store together.
#include "raftstore/store/runtime/part_of_total.h"
#include "raftstore/store/test_cluster.h"

namespace nokv::store::store_memory_test {

TEST_CASE("the parts of a total come and go", "[store]") {
  uint64_t total = 0;
  {
    PartOfTotal first(total, 1);
    PartOfTotal second(total);
    second.Set(5);
    REQUIRE(total == 6);
    second.Set(2);
    REQUIRE(total == 3);
  }
  REQUIRE(total == 0);
}

TEST_CASE("entries that can't be committed are limited for all regions together", "[store]") {
  StoreOptions options;
  options.uncommitted_bytes_max = 100'000;
  TestCluster cluster({TestCluster::Region(1, "", "m"), TestCluster::Region(2, "m", "")}, options);
  const StoreId leader = LeaderOfBoth(cluster);
  const auto put = [&](const std::string& key, RegionId region) {
    const ReplyPtr reply = cluster.Submit(
        leader,
        cluster.PutCommand(leader, key, std::string(60'000, 'v'), cluster.GetTimestamp(), region));
    cluster.Settle();
    return reply;
  };
  cluster.Isolate(leader);
  const ReplyPtr first = put("a", 1);
  const ReplyPtr second = put("x", 2);
  REQUIRE_FALSE(first->is_there());
  REQUIRE_FALSE(second->is_there());
  for (const RegionId region : {1, 2}) {
    const ReplyPtr refused = put(region == 1 ? "b" : "y", region);
    REQUIRE(refused->prewrite().region_error().server_is_busy().what() == "memory for replication");
  }
  cluster.Rejoin(leader);
  cluster.Pass(absl::Seconds(1));
  REQUIRE(first->prewrite().has_done());
  REQUIRE(second->prewrite().has_done());
  REQUIRE(put("b", 1)->prewrite().has_done());
}

}  // namespace nokv::store::store_memory_test
