// Checks that the tests would detect each fault of injected_fault.h: its scenario succeeds without
// the fault and fails with it.
#include "lib/raft/raft.h"
#include "raftstore/command/command.h"
#include "raftstore/store/requests/test_conditions.h"
#include "raftstore/store/runtime/injected_fault.h"
#include "raftstore/store/test_cluster.h"
#include "raftstore/store/test_copy_faults.h"
#include "raftstore/store/test_merge_cluster.h"
#include "raftstore/store/test_read_faults.h"
#include "raftstore/store/test_split_faults.h"

namespace nokv::store::injected_faults_test {
namespace {

StoreId NextOf(StoreId id) { return id % 3 + 1; }

// Options with which no command times out.
StoreOptions Patient() {
  StoreOptions options;
  options.unknown_outcome_wait = absl::Minutes(30);
  options.timeout_default = absl::Minutes(30);
  options.timeout_max = absl::Minutes(30);
  return options;
}

bool IsDone(const ReplyPtr& reply) {
  return reply->is_there() && reply->answer->ok() && reply->prewrite().has_done();
}

bool IsRefused(const ReplyPtr& reply) {
  return reply->is_there() && reply->answer->ok() && reply->prewrite().has_region_error();
}

ReplyPtr Add(TestCluster& cluster, StoreId id) {
  return cluster.Submit(id, cluster.AddCommand(id, "n", 10, cluster.GetTimestamp()));
}

// --- Scenarios. Each returns true if a guarantee was broken.

// The new leader has the last acknowledged addition in its log, but has not applied it.
bool EvaluatesTooEarly() {
  TestCluster cluster({TestCluster::Region(1, "", "")}, Patient());
  cluster.MustPut("k", "v");
  const StoreId old = cluster.Leader();
  bool is_acknowledged = false;
  cluster.Lose([&](StoreId from, StoreId, const raft::Message& message) {
    // Drop empty appends, which could tell the followers the commit index, and all appends of the
    // next leader.
    return message.type == raft::MessageType::kAppend && (from != old || message.entries.empty());
  });
  const ReplyPtr first = Add(cluster, old);
  cluster.Settle();
  is_acknowledged = IsDone(first);
  REQUIRE(is_acknowledged);
  cluster.Isolate(old);
  ReplyPtr second;
  for (int i = 0; i < 500 && second == nullptr; ++i) {
    cluster.Pass(absl::Milliseconds(20));
    for (const StoreId id : {NextOf(old), NextOf(NextOf(old))}) {
      if (second == nullptr && cluster.StatusOf(id, 1)->is_leader) second = Add(cluster, id);
    }
  }
  REQUIRE(second != nullptr);
  cluster.Settle();
  cluster.Lose(nullptr);
  cluster.Pass(absl::Seconds(5));
  return IsDone(second) && second->prewrite().done().sums(0) != 20;
}

// Leadership is lost and won again between evaluation and proposal.
bool ProposesStaleEvaluation() {
  TestCluster cluster({TestCluster::Region(1, "", "")}, Patient());
  cluster.MustPut("k", "v");
  const StoreId first = cluster.Leader();
  cluster.pd(first).is_held = true;
  const ReplyPtr stale = Add(cluster, first);
  cluster.Settle();
  // Elections would take too long: a store that gets no timestamp for 4 s refuses to lead.
  const auto hand_over = [&cluster](StoreId to) {
    auto& reply = cluster.pd(cluster.Leader()).store_reply;
    pd::v1::Order& order = *reply.add_orders();
    order.set_region_id(1);
    order.mutable_epoch()->set_version(1);
    order.mutable_epoch()->set_conf_version(1);
    order.mutable_transfer_leader()->mutable_to()->set_id(10 + to);
    for (int i = 0; i < 30 && cluster.Leader() != to; ++i) cluster.Pass(absl::Milliseconds(100));
    reply.clear_orders();
    REQUIRE(cluster.Leader() == to);
  };
  hand_over(first % 3 + 1);
  const ReplyPtr add = Add(cluster, cluster.Leader());
  cluster.Settle();
  REQUIRE(IsDone(add));
  hand_over(first);
  cluster.pd(first).is_held = false;
  for (const auto& held : cluster.pd(first).held) held();
  cluster.Settle();
  return IsDone(stale) && cluster.MustGet("n") != "h20";
}

bool DeposedLeaderAnswers(bool with_conflict) {
  TestCluster cluster;
  const uint64_t start = cluster.GetTimestamp();
  cluster.MustPut("k", "v");
  const StoreId old = cluster.Leader();
  cluster.Isolate(old);
  const ReplyPtr reply = with_conflict
                             ? cluster.Submit(old, cluster.PutCommand(old, "k", "x", start))
                             : cluster.Get(old, "k");
  cluster.Settle();
  return reply->is_there();
}

bool SaysNo() { return DeposedLeaderAnswers(true); }

bool AnswersRead() { return DeposedLeaderAnswers(false); }

bool AcknowledgesAnothersEntry() {
  TestCluster cluster({TestCluster::Region(1, "", "")}, Patient());
  cluster.MustPut("k", "v");
  const StoreId old = cluster.Leader();
  cluster.Isolate(old);
  const ReplyPtr lost = cluster.Put(old, "k", "lost");
  cluster.Settle();
  cluster.MustPut("other", "w");
  cluster.Rejoin(old);
  cluster.Pass(absl::Seconds(5));
  return IsDone(lost) && cluster.MustGet("k") != "lost";
}

// The followers have the entry, but their replies to the leader are lost.
bool RefusesWhatHappens() {
  TestCluster cluster;
  cluster.MustPut("k", "v");
  const StoreId old = cluster.Leader();
  cluster.Lose([old](StoreId, StoreId to, const raft::Message&) { return to == old; });
  const ReplyPtr write = cluster.Put(old, "k", "w");
  cluster.Settle();
  cluster.Lose(nullptr);
  cluster.Isolate(old);
  cluster.Pass(absl::Seconds(6));
  return IsRefused(write) && cluster.MustGet("k") == "w";
}

bool AnswersUncommitted() {
  TestCluster cluster;
  cluster.MustPut("k", "v");
  const StoreId old = cluster.Leader();
  cluster.Isolate(old);
  const ReplyPtr write = cluster.Put(old, "k", "w");
  cluster.Settle();
  return IsDone(write);
}

bool AppliesForAnotherRange() {
  TestCluster cluster({TestCluster::Region(1, "b", "m")});
  cluster.Isolate(1);
  const mvcc::Change change{
      .family = mvcc::Family::kWrite, .key = mvcc::KeyPrefix("z"), .value = "x"};
  command::EntryBuilder builder;
  builder.AddWrite(2, std::span(&change, 1));
  cluster.CommitFirst(TestCluster::Region(1, "b", "m"), builder.Take());
  REQUIRE(cluster.StatusOf(1, 1)->applied == 2);
  return !cluster.DataOf(1).empty();
}

bool LosesAppliedData() {
  TestCluster cluster;
  for (int round = 0; round < 5; ++round) {
    cluster.MustPut("k", fmt::format("{}", round));
    const StoreId victim = cluster.Leader();
    cluster.Kill(victim, true);
    cluster.Open(victim);
    cluster.Pass(absl::Seconds(3));
    cluster.Leader();
    cluster.Pass(absl::Seconds(1));
    if (cluster.DataOf(1) != cluster.DataOf(2) || cluster.DataOf(2) != cluster.DataOf(3)) {
      return true;
    }
  }
  return false;
}

// The region of the third store is smaller, and the test writes keys outside of it.
bool LeavesOutWhatItAcknowledged() {
  TestCluster cluster({TestCluster::Region(1, "", "z")});
  cluster.Kill(3, true);
  cluster.node(3).disk = std::make_shared<vfs::MemFileSystem>();
  cluster.Open(3, {TestCluster::Region(1, "", "m")});
  cluster.Isolate(3);
  const StoreId leader = cluster.Leader();
  cluster.Rejoin(3);
  cluster.Pass(absl::Seconds(1));
  cluster.Isolate(3 - leader);
  const ReplyPtr write = cluster.Put(leader, "p", "v");
  cluster.Settle();
  // A quorum has acknowledged the write, but one of its stores doesn't have it.
  return IsDone(write);
}

bool OverlooksLatch() {
  TestCluster cluster;
  cluster.MustPut("k", "old");
  const StoreId leader = cluster.Leader();
  cluster.pd(leader).is_held = true;
  const ReplyPtr write = cluster.Put(leader, "k", "new");
  cluster.Settle();
  const uint64_t snapshot = cluster.next_timestamp() + 1000;
  const ReplyPtr read = cluster.Get(leader, "k", snapshot);
  cluster.Settle();
  for (const auto& held : cluster.pd(leader).held) held();
  cluster.Settle();
  REQUIRE(IsDone(write));
  REQUIRE(write->prewrite().done().one_phase_commit_ts() <= snapshot);
  return read->get().found().value() != "new";
}

bool CommitsAfterDeadline() {
  TestCluster cluster;
  cluster.MustPut("k", "old");
  const StoreId leader = cluster.Leader();
  const mvcc::Timestamp start(cluster.GetTimestamp());
  kv::v1::Command late = cluster.PutCommand(leader, "k", "new", start.bits());
  late.mutable_prewrite()->mutable_context()->set_deadline_ms(start.millis());
  cluster.next_timestamp() += uint64_t{1} << mvcc::Timestamp::kCounterBits;
  const ReplyPtr write = cluster.Submit(leader, late);
  cluster.Settle();
  return !write->prewrite().region_error().has_deadline_passed() || cluster.MustGet("k") != "old";
}

// Followers can confirm the read, but can't make the write durable.
bool ReadsPastProposal() {
  TestCluster cluster;
  cluster.MustPut("k", "old");
  const StoreId leader = cluster.Leader();
  cluster.Freeze(NextOf(leader));
  cluster.Freeze(NextOf(NextOf(leader)));
  const ReplyPtr write = cluster.Put(leader, "k", "new");
  cluster.Settle();
  const ReplyPtr read = cluster.Get(leader, "k");
  cluster.Settle();
  cluster.Thaw(NextOf(leader));
  cluster.Settle();
  REQUIRE(IsDone(write));
  return read->get().found().value() != "new";
}

bool AddsSideBySide() {
  TestCluster cluster;
  const StoreId leader = cluster.Leader();
  const ReplyPtr first = Add(cluster, leader);
  const ReplyPtr second = Add(cluster, leader);
  cluster.Settle();
  REQUIRE(IsDone(first));
  return IsDone(second) && cluster.MustGet("n") != "h20";
}

bool AcknowledgesUnsynced() {
  TestCluster cluster;
  cluster.MustPut("k", "v");
  const StoreId leader = cluster.Leader();
  cluster.Freeze(NextOf(leader));
  cluster.Freeze(NextOf(NextOf(leader)));
  const ReplyPtr write = cluster.Put(leader, "k", "w");
  cluster.Settle();
  return IsDone(write);
}

bool SleepsWithoutLeader() {
  TestCluster cluster({TestCluster::Region(1, "", "")}, {.sleep_after = absl::Seconds(1)});
  const StoreId leader = cluster.Leader();
  cluster.Pass(absl::Seconds(4));
  REQUIRE(cluster.StatusOf(NextOf(leader), 1)->is_asleep);
  cluster.Kill(leader, /*is_power_cut=*/false);
  cluster.Pass(absl::Seconds(10));
  return !cluster.StatusOf(NextOf(leader), 1)->is_leader &&
         !cluster.StatusOf(NextOf(NextOf(leader)), 1)->is_leader;
}

// A transaction commits its first key while a read of both keys waits for a worker.
bool ReadsHalfOfTransaction() {
  TestCluster cluster({TestCluster::Region(1, "", "")}, {.loop_reads_max = 0});
  for (const StoreId id : {1, 2, 3}) {
    cluster.Stop(id);
    cluster.node(id).has_readers = true;
    cluster.Open(id);
  }
  const StoreId leader = cluster.Leader();
  const auto run = [&](const kv::v1::Command& command) {
    ReplyPtr reply = cluster.Submit(leader, command);
    cluster.Settle();
    return reply;
  };
  cluster.node(leader).holds_reads = true;
  kv::v1::Command command;
  *command.mutable_batch_get()->mutable_context() = cluster.ContextFor(leader);
  command.mutable_batch_get()->set_read_ts(UINT64_MAX);
  for (const char* key : {"a", "b"}) command.mutable_batch_get()->add_keys(key);
  const ReplyPtr read = run(command);
  const uint64_t start = cluster.GetTimestamp();
  for (const char* key : {"a", "b"}) {
    command = cluster.PutCommand(leader, key, "v", start);
    command.mutable_prewrite()->set_is_one_phase(false);
    command.mutable_prewrite()->set_primary_key("a");
    command.mutable_prewrite()->set_mutations_hash(1);
    command.mutable_prewrite()->set_lock_ttl_ms(3'000);
    REQUIRE(run(command)->prewrite().has_done());
  }
  kv::v1::CommitRequest& commit = *command.mutable_commit();
  *commit.mutable_context() = cluster.ContextFor(leader);
  commit.add_keys("a");
  commit.set_start_ts(start);
  commit.set_commit_ts(cluster.GetTimestamp());
  commit.set_trust_commit_ts(true);
  commit.set_mutations_hash(1);
  REQUIRE(run(command)->result().commit().has_done());
  cluster.node(leader).holds_reads = false;
  cluster.Settle();
  return read->result().batch_get().found().pairs_size() == 1;
}

struct Case {
  Fault fault;
  const char* name;
  bool (*is_broken)();
};

constexpr Case kCases[] = {
    {Fault::kEvaluateBeforeOwnTerm, "evaluation before an entry of the own term",
     EvaluatesTooEarly},
    {Fault::kStaleEvaluationAccepted, "an evaluation of an older term", ProposesStaleEvaluation},
    {Fault::kNoWithoutReadIndex, "a negative answer by a deposed leader", SaysNo},
    {Fault::kReadWithoutReadIndex, "a read by a deposed leader", AnswersRead},
    {Fault::kMarkOutlivesTerm, "a witness that has voted for another leader", TrustsOldMark},
    {Fault::kConfirmedByEarlierQuestion, "an answer from before the read", TrustsEarlierAnswer},
    {Fault::kLeaseWithoutPromise, "a lease that no follower protects",
     TrustsFollowersWithoutLeases},
    {Fault::kWorkerReadsLaterState, "a worker that sees half a commit", ReadsHalfOfTransaction},
    {Fault::kProposalKnownByIndexOnly, "the wrong acknowledgement", AcknowledgesAnothersEntry},
    {Fault::kUnknownIsRefused, "a refusal of what happens", RefusesWhatHappens},
    {Fault::kDeadlineIgnored, "a write that lands after its deadline", CommitsAfterDeadline},
    {Fault::kAnswerBeforeApply, "an answer before it is committed", AnswersUncommitted},
    {Fault::kApplyWithoutEpochCheck, "apply without epoch check", AppliesForAnotherRange},
    {Fault::kMarkWithoutData, "a mark ahead of its data", LosesAppliedData},
    {Fault::kRegionsNotCompared, "peers of unlike regions", LeavesOutWhatItAcknowledged},
    {Fault::kVoteWithoutAskingPd, "a vote from a restored directory", ElectsWithOldDirectory},
    {Fault::kCopyKeepsOldRows, "a copy with rows that the region has deleted", KeepsDeletedRows},
    {Fault::kRemovedPeersVote, "a message of a removed peer", ElectsWithRemovedPeer},
    {Fault::kCopyDoneTooEarly, "a copy that is used before it is durable", UsesUnsyncedCopy},
    {Fault::kReadWithOldBounds, "a read served after a split with the old bounds",
     ScansHalfOfRegion},
    {Fault::kEntryJudgedTooEarly, "an entry judged before the entries ahead of it",
     WritesIntoChild},
    {Fault::kCopyOverwritesNeighbour, "a copy that overwrites a neighbour",
     MixesCopiesOfParentAndChild},
    {Fault::kSealedAcceptsWrites, "a merge while the source accepts writes", MergesWhileWriting},
    {Fault::kSleepsWithoutLeader, "a sleeping region that never elects a new leader",
     SleepsWithoutLeader},
    {Fault::kReadIgnoresLatches, "a snapshot that misses a write below it", OverlooksLatch},
    {Fault::kNewestReadsAtOnce, "a read that misses a proposed write", ReadsPastProposal},
    {Fault::kWritesShareKeys, "two writes of a key side by side", AddsSideBySide},
    {Fault::kCheckIgnoresLatches, "a check that misses a write in progress", CommitsWriteSkew},
    {Fault::kCheckAtStart, "a version that expires before the commit", AcceptsExpiredVersion},
    {Fault::kGuardIgnored, "a stale row for a newer object", ReadsRowOfOtherVersion},
    {Fault::kSendBeforeSync, "a promise before its sync", AcknowledgesUnsynced},
};

}  // namespace

TEST_CASE("every injected fault has a scenario, and each scenario goes well without it",
          "[store][faults]") {
  REQUIRE(std::size(kCases) + 1 == static_cast<size_t>(Fault::kCount));
  injected_fault = Fault::kNone;
  for (const Case& scenario : kCases) {
    INFO(scenario.name);
    REQUIRE_FALSE(scenario.is_broken());
  }
}

TEST_CASE("every injected fault is found", "[store][faults]") {
  for (const Case& scenario : kCases) {
    INFO(scenario.name);
    injected_fault = scenario.fault;
    const bool is_broken = scenario.is_broken();
    injected_fault = Fault::kNone;
    CHECK(is_broken);
  }
}

}  // namespace nokv::store::injected_faults_test
