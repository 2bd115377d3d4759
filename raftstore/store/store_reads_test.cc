// Counts the messages that confirm reads, and those that tell followers of commits.
#include "raftstore/store/requests/read_index_batcher.h"
#include "raftstore/store/test_merge_cluster.h"

#include <map>
#include <set>
#include <vector>

namespace nokv::store::store_reads_test {
namespace {

using raft::MessageType;
using transport::Envelope;
using transport::Signal;

constexpr absl::Duration kHeartbeat = absl::Milliseconds(300);

StoreOptions Awake(bool lease_reads = false) {
  return {.lease_reads = lease_reads, .sleep_after = absl::InfiniteDuration()};
}

// Counts the messages of a cluster, and plays stores that misbehave.
struct Wire {
  explicit Wire(TestCluster& cluster) {
    cluster.Filter([this](StoreId from, StoreId to, Envelope& envelope) {
      raft::Message& message = envelope.message;
      if (envelope.signal == Signal::kQuestion && message.sent_tick != 0) ++questions[to];
      if (envelope.signal == Signal::kNone) ++sent[message.type];
      if (message.type == MessageType::kHeartbeatReply && old_programs.contains(from)) {
        message.hint = message.hint_term = 0;
      }
      if (message.type == MessageType::kHeartbeat && hides_commits) message.commit = 0;
      return silent.contains(from);
    });
  }

  void Clear() {
    questions.clear();
    sent.clear();
  }

  std::map<StoreId, int> questions;  // By receiver, without pings.
  std::map<MessageType, int> sent;
  std::set<StoreId> old_programs;
  std::set<StoreId> silent;
  bool hides_commits = false;  // Only appends tell the commit index.
};

// One region with a value, whose leader knows the marks of both followers.
struct Group : SplitCluster {
  explicit Group(bool lease_reads = false)
      : SplitCluster({Region(1, "", "")}, Awake(lease_reads)), wire(*this) {
    MustPut("k", "v");
    Pass(absl::Seconds(1));
    leader = Leader();
    first = leader == 1 ? 2 : 1;
    second = 6 - leader - first;
    wire.Clear();
  }

  ReplyPtr Read() {
    kv::v1::Command command = GetCommand(leader, "k", UINT64_MAX);
    *command.mutable_get()->mutable_context() = ContextAt(leader, 1);
    ReplyPtr read = Submit(leader, command);
    Settle();
    return read;
  }

  void MustRead() { REQUIRE(Read()->get().has_found()); }

  void Restart(StoreId id, bool lease_reads) {
    Stop(id);
    node(id).lease_reads = lease_reads;
    Open(id);
    Pass(absl::Seconds(1));
  }

  bool HaveAllApplied() {
    const raft::Index last = StatusOf(leader, 1)->last;
    return StatusOf(first, 1)->applied == last && StatusOf(second, 1)->applied == last;
  }

  Wire wire;
  StoreId leader = 0;
  StoreId first = 0;  // The witness, while both followers are equally fast.
  StoreId second = 0;
};

}  // namespace

TEST_CASE("the reads of 100 regions cost each store one question", "[store][reads]") {
  const auto key = [](uint64_t region) { return fmt::format("{:03}", region); };
  std::vector<Region> regions;
  for (uint64_t id = 1; id <= 100; ++id) {
    regions.push_back(
        TestCluster::Region(id, id == 1 ? "" : key(id), id == 100 ? "" : key(id + 1)));
  }
  TestCluster cluster(regions, Awake());
  cluster.Pass(absl::Seconds(6));
  Wire wire(cluster);
  for (const StoreId id : {1, 2, 3}) {
    const auto read_all = [&] {
      std::vector<ReplyPtr> reads;
      for (const PeerStatus& peer : cluster.ReportOf(id).peers) {
        if (!peer.is_leader) continue;
        const RegionId region = peer.region.id;
        reads.push_back(
            cluster.Submit(id, cluster.GetCommand(id, key(region), UINT64_MAX, region)));
      }
      cluster.Settle();
      REQUIRE(reads.size() > 10);
      for (const ReplyPtr& read : reads) REQUIRE(read->get().has_not_found());
    };
    read_all();  // The first reads also measure the other store.
    const uint64_t before = cluster.StatisticsOf(id).questions;
    read_all();
    REQUIRE(cluster.StatisticsOf(id).questions == before + 1);
  }
  REQUIRE(wire.sent.empty());
}

TEST_CASE("a silent witness delays one read until the next tick, and is replaced",
          "[store][reads]") {
  Group group;
  group.wire.silent = {group.first};
  const ReplyPtr read = group.Read();
  REQUIRE_FALSE(read->is_there());
  group.Pass(absl::Milliseconds(20));
  REQUIRE(read->get().has_found());

  group.wire.Clear();
  for (int i = 0; i < 5; ++i) group.MustRead();
  REQUIRE(group.wire.questions == std::map<StoreId, int>{{group.second, 5}});
  REQUIRE(group.wire.sent.empty());
  REQUIRE(group.StatisticsOf(group.leader).read_fallbacks == 1);
}

TEST_CASE("a store that has missed its heartbeats is no witness", "[store][reads]") {
  Group group;
  group.wire.silent = {group.first};
  group.Pass(absl::Seconds(2));
  group.MustRead();
}

TEST_CASE("a read doesn't wait for a witness whose connection has closed", "[store][reads]") {
  Group group;
  group.wire.silent = {group.first};
  const ReplyPtr read = group.Read();
  group.node(group.leader).store->OnDisconnected(group.first);
  group.Settle();
  REQUIRE(read->get().has_found());
}

TEST_CASE("a store that comes back with an older program gets no question", "[store][reads]") {
  Group group;
  group.node(group.leader).store->OnDisconnected(group.first);
  group.wire.old_programs = {group.first};
  for (int i = 0; i < 5; ++i) {
    group.MustRead();
    group.Pass(kHeartbeat);
  }
  REQUIRE(group.wire.questions == std::map<StoreId, int>{{group.second, 5}});

  group.wire.old_programs.insert(group.second);
  group.Pass(kHeartbeat);
  group.wire.Clear();
  group.MustRead();
  REQUIRE(group.wire.questions.empty());
  REQUIRE(group.wire.sent[MessageType::kHeartbeat] == 2);
}

TEST_CASE("a witness that has restarted confirms nothing with its old mark", "[store][reads]") {
  Group group;
  group.Stop(group.first);
  group.Open(group.first);
  group.Pass(absl::Milliseconds(20));
  group.wire.silent = {group.second};
  group.Lose([](StoreId, StoreId, const raft::Message& message) {
    return message.type == MessageType::kHeartbeatReply;
  });
  REQUIRE_FALSE(group.Read()->is_there());
  REQUIRE(group.StatisticsOf(group.leader).read_fallbacks == 1);
}

TEST_CASE("a learner is no witness, and four voters need two", "[store][reads]") {
  Group group;
  group.OpenEmpty(4);
  group.MustAdd(1, {14, 4, PeerRole::kLearner});
  group.Pass(absl::Seconds(3));
  group.wire.silent = {group.first, group.second};
  REQUIRE_FALSE(group.Read()->is_there());

  group.wire.silent.clear();
  group.Pass(absl::Seconds(1));
  group.MustAdd(1, {14, 4, PeerRole::kVoter});
  group.Pass(absl::Seconds(1));
  group.wire.Clear();
  group.MustRead();
  REQUIRE(group.wire.sent.empty());
  group.wire.silent = {group.first, group.second};
  REQUIRE_FALSE(group.Read()->is_there());
}

TEST_CASE("a mark is never 0", "[store][reads]") {
  ReadIndexBatcher read_index_batcher;
  read_index_batcher.Start(UINT64_MAX);
  read_index_batcher.ChangeMark();
  REQUIRE(read_index_batcher.mark() != 0);
}

TEST_CASE("a lease counts only followers that have leases", "[store][reads]") {
  Group group(/*lease_reads=*/true);
  const auto is_free = [&group] {
    group.wire.Clear();
    group.MustRead();
    return group.wire.questions.empty() && group.wire.sent.empty();
  };
  REQUIRE(is_free());
  group.Restart(group.first, /*lease_reads=*/false);
  REQUIRE(is_free());
  group.Restart(group.second, /*lease_reads=*/false);
  REQUIRE_FALSE(is_free());
  group.Restart(group.first, /*lease_reads=*/true);
  REQUIRE(is_free());
  REQUIRE(group.StatisticsOf(group.leader).leased_reads == 3);
}

TEST_CASE("with leases, the child of a split has its leader at once", "[store][reads]") {
  Group group(/*lease_reads=*/true);
  group.MustSplit(1, "m", 2);
  REQUIRE(group.StatusOf(group.leader, 2).value().may_evaluate);
}

TEST_CASE("followers learn of a small commit from the next message", "[store][commits]") {
  Group group;
  group.MustPut("k", "small");
  REQUIRE(group.wire.sent[MessageType::kAppend] == 2);
  REQUIRE_FALSE(group.HaveAllApplied());
  group.Pass(kHeartbeat);
  REQUIRE(group.wire.sent[MessageType::kAppend] == 2);
  REQUIRE(group.HaveAllApplied());
}

TEST_CASE("followers learn at once of a large write, a split and a new peer", "[store][commits]") {
  Group group;
  group.wire.hides_commits = true;
  group.MustPut("k", std::string(100 << 10, 'x'));
  REQUIRE(group.HaveAllApplied());
  group.MustSplit(1, "m", 2);
  REQUIRE(group.HaveAllApplied());
  group.OpenEmpty(4);
  group.MustAdd(1, {14, 4, PeerRole::kLearner});
  REQUIRE(group.HaveAllApplied());
}

TEST_CASE("a merge needs no heartbeat, even with a write behind its seal", "[store][commits]") {
  MergeCluster cluster;
  Wire wire(cluster);
  wire.hides_commits = true;
  cluster.OrderMerge();
  for (const StoreId id : {1, 2, 3}) {
    if (id != cluster.leader) cluster.Freeze(id);
  }
  const raft::Index before = cluster.StatusOf(cluster.leader, 2)->committed;
  cluster.Pass(absl::Milliseconds(200));
  cluster.PutAt(cluster.leader, 2, "x", "new");
  cluster.Settle();
  REQUIRE(cluster.StatusOf(cluster.leader, 2)->last == before + 2);
  // The followers acknowledge the write only after they have learned of the seal's commit.
  cluster.Lose([before](StoreId, StoreId, const raft::Message& message) {
    return message.type == MessageType::kAppendReply && message.to > 20 &&
           message.log_index > before + 1;
  });
  for (const StoreId id : {1, 2, 3}) cluster.Thaw(id);
  cluster.Settle();
  REQUIRE(cluster.StatusOf(cluster.leader, 2)->committed == before + 1);
  cluster.Lose(nullptr);
  cluster.Pass(absl::Milliseconds(600));
  for (const StoreId id : {1, 2, 3}) REQUIRE(cluster.StatusOf(id, 1)->region.end_key.empty());
}

}  // namespace nokv::store::store_reads_test
