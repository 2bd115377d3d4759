// Tests of one-phase writes with conditions, and of blind writes with old starts.
#include "raftstore/store/requests/test_conditions.h"

namespace nokv::store::write_conditions_test {
namespace {

using kv::v1::Command;

void AddRange(Command& command, const std::string& start, const std::string& end) {
  kv::v1::KeyRange& range = *command.mutable_prewrite()->add_read_ranges();
  range.set_start_key(start);
  range.set_end_key(end);
}

std::string ConflictOf(const ReplyPtr& reply) {
  REQUIRE(reply->prewrite().has_key_errors());
  REQUIRE(reply->prewrite().key_errors().errors(0).has_write_conflict());
  return reply->prewrite().key_errors().errors(0).key();
}

TEST_CASE("transactions that read the same key commit in one entry", "[store][one-phase]") {
  TestCluster cluster;
  cluster.MustPut("shared", "v");
  const StoreId leader = cluster.Leader();
  const raft::Index before = cluster.StatusOf(leader, 1)->last;
  const Command one = ReadAndPut(cluster, "shared", "a");
  const Command two = ReadAndPut(cluster, "shared", "b");
  const ReplyPtr first = cluster.Submit(leader, one);
  const ReplyPtr second = cluster.Submit(leader, two);
  cluster.Settle();
  REQUIRE(CommitOf(first) != 0);
  REQUIRE(CommitOf(second) != 0);
  REQUIRE(cluster.StatusOf(leader, 1)->last == before + 1);

  cluster.MustPut("shared", "changed");
  REQUIRE(CommitOf(RunAtLeader(cluster, one)) == CommitOf(first));
}

TEST_CASE("the order of timestamps decides about a phantom in progress", "[store][one-phase]") {
  const bool is_insert_first = GENERATE(false, true);
  TestCluster cluster;
  cluster.MustPut("a", "v");
  const StoreId leader = cluster.Leader();
  Command command = ReadAndPut(cluster, "a", "c");
  AddRange(command, "b", "e");
  cluster.pd(leader).is_held = true;
  const ReplyPtr insert = cluster.Put(leader, "d", "v");
  cluster.Settle();
  const ReplyPtr reply = RunAtLeader(cluster, command);
  const auto held = cluster.pd(leader).held;
  REQUIRE(held.size() == 2);
  (is_insert_first ? held.front() : held.back())();
  cluster.Settle();
  REQUIRE_FALSE(reply->is_there());
  (is_insert_first ? held.back() : held.front())();
  cluster.Settle();
  if (is_insert_first) {
    REQUIRE(ConflictOf(reply) == "d");
  } else {
    REQUIRE(CommitOf(reply) != 0);
    REQUIRE(CommitOf(reply) < CommitOf(insert));
  }
}

TEST_CASE("a key that is read and written must not expire before the commit",
          "[store][one-phase]") {
  TestCluster cluster;
  PutExpiring(cluster, "k");
  Command command = ReadAndPut(cluster, "k", "k");
  cluster.next_timestamp() += 2000 << 18;
  REQUIRE(ConflictOf(RunAtLeader(cluster, command)) == "k");

  command.mutable_prewrite()->clear_read_keys();
  const ReplyPtr locked = RunAtLeader(cluster, command);
  REQUIRE(locked->prewrite().has_done());
  REQUIRE_FALSE(locked->prewrite().done().covers_reads());
}

TEST_CASE("a leader that can't check the reads locks the keys", "[store][one-phase]") {
  TestCluster cluster({TestCluster::Region(1, "", "m")});
  for (int i = 0; i < 10; ++i) cluster.MustPut(fmt::format("b{}", i), "v");
  Command command = ReadAndPut(cluster, "a", "a");
  SECTION("a key of another region") { command.mutable_prewrite()->add_read_keys("x"); }
  SECTION("a range that leaves the region") { AddRange(command, "c", ""); }
  SECTION("too many records") {
    for (int i = 0; i < 1000; ++i) AddRange(command, "b", "c");
  }
  SECTION("a lock") {
    RunAtLeader(cluster, ReadAndPut(cluster, "x", "d"));
    AddRange(command, "c", "e");
  }
  const ReplyPtr reply = RunAtLeader(cluster, command);
  REQUIRE(reply->prewrite().done().covers_reads());
  REQUIRE(CommitOf(reply) == 0);
}

TEST_CASE("a leader that can't check a version locks nothing", "[store][one-phase]") {
  TestCluster cluster({TestCluster::Region(1, "", "m")});
  Command command = ReadAndPut(cluster, "a", "a");
  command.mutable_prewrite()->add_checks()->set_key("x");
  REQUIRE_FALSE(RunAtLeader(cluster, command)->prewrite().has_done());
}

TEST_CASE("a blind write can ask to be told that its start is too old", "[store][one-phase]") {
  TestCluster cluster;
  cluster.MustPut("k", "v");
  Command command = cluster.AddCommand(cluster.Leader(), "n", 1, 12345);
  command.mutable_prewrite()->set_reports_forgotten(true);
  const ReplyPtr reply = RunAtLeader(cluster, command);
  REQUIRE(reply->prewrite().has_key_errors());
  REQUIRE(reply->prewrite().key_errors().errors(0).has_outcome_forgotten());
}

}  // namespace
}  // namespace nokv::store::write_conditions_test
