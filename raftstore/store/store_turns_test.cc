// Tests of turns on many keys, and of the commands that wait behind them.
#include "raftstore/store/requests/turn_index.h"
#include "raftstore/store/test_cluster.h"

#include <google/protobuf/text_format.h>

namespace nokv::store::store_turns_test {
namespace {

struct Leader {
  // Sends a command in protobuf's text format.
  ReplyPtr Send(std::string_view name, std::string_view fields) {
    kv::v1::Command command;
    const std::string context = cluster.ContextFor(id).ShortDebugString();
    REQUIRE(google::protobuf::TextFormat::ParseFromString(
        fmt::format("{} {{context {{{}}} {}}}", name, context, fields), &command));
    ReplyPtr reply = cluster.Submit(id, command);
    cluster.Settle();
    return reply;
  }

  ReplyPtr Take(int owner, std::string_view keys = "writes {start_key: 'k'}") {
    return Send("take_turn", fmt::format("owner: {} {}", owner, keys));
  }

  void End(int owner) { Send("end_turns", fmt::format("owner: {} ends_all: true", owner)); }

  void KeepAWhile(int owner) {
    Send("end_turns", fmt::format("owner: {} only_extends: true", owner));
    cluster.Pass(absl::Milliseconds(800));
  }

  ReplyPtr Prewrite(std::string_view fields, uint64_t start = 0) {
    return Send("prewrite",
                fmt::format("mutations {{kind: MUTATION_KIND_PUT key: 'k'}} start_ts: {} {}",
                            start != 0 ? start : cluster.GetTimestamp(), fields));
  }

  ReplyPtr Commit(uint64_t start, uint64_t commit) {
    return Send("commit",
                fmt::format("keys: 'k' mutations_hash: 1 is_exact: true start_ts: {} commit_ts: {}",
                            start, commit));
  }

  TestCluster cluster;
  StoreId id = cluster.Leader();
};

constexpr std::string_view kBlind = "is_one_phase: true is_blind: true";
constexpr std::string_view kPart =
    "primary_key: 'k' mutations_hash: 1 lock_ttl_ms: 60000 txn_size: 2";

bool IsDone(const ReplyPtr& reply) {
  return reply->is_there() &&
         (reply->result().take_turn().has_done() || reply->result().prewrite().has_done());
}

}  // namespace

TEST_CASE("readers share a turn, and nobody passes an earlier rival", "[store][turns]") {
  Leader leader;
  REQUIRE(IsDone(leader.Take(1, "reads {start_key: 'a' end_key: 'm'}")));
  REQUIRE(IsDone(leader.Take(2, "reads {start_key: 'k'} writes {start_key: 'm'}")));
  const ReplyPtr writer = leader.Take(3, "writes {start_key: 'k'} writes {start_key: 'z'}");
  const ReplyPtr late = leader.Take(4, "reads {start_key: 'z'}");
  leader.End(2);
  REQUIRE_FALSE(writer->is_there());
  leader.End(1);
  REQUIRE(IsDone(writer));
  REQUIRE(IsDone(leader.Prewrite("is_one_phase: true turn_owner: 3 keeps_turn: true")));
  REQUIRE_FALSE(late->is_there());
  REQUIRE(IsDone(leader.Prewrite("is_one_phase: true turn_owner: 3")));
  REQUIRE(IsDone(late));
}

TEST_CASE("a write keeps its place behind a turn, for a bounded time", "[store][turns]") {
  Leader leader;
  leader.Take(1, GENERATE("writes {start_key: 'k'}", "reads {start_key: 'k'}"));
  const uint64_t start = leader.cluster.GetTimestamp();
  ReplyPtr write = leader.Prewrite(kBlind, start);
  int repeats = 0;
  for (; !IsDone(write) && repeats < 20; ++repeats) {
    const ReplyPtr later = leader.Take(2);
    leader.KeepAWhile(1);
    REQUIRE(later->result().take_turn().has_queued());
    REQUIRE(write->result().prewrite().region_error().has_stale_command());
    write = leader.Prewrite(kBlind, start);
  }
  REQUIRE(repeats == 9);
  REQUIRE(IsDone(leader.Take(2)));
}

TEST_CASE("a job that lost its turn to a write gets more time for its written keys",
          "[store][turns]") {
  Leader leader;
  const bool only_reads = GENERATE(true, false);
  for (const int owner : {1, 2}) {
    REQUIRE(IsDone(
        leader.Take(owner, only_reads ? "reads {start_key: 'k'}" : "writes {start_key: 'k'}")));
    const uint64_t start = leader.cluster.GetTimestamp();
    int repeats = 0;
    for (; !IsDone(leader.Prewrite(kBlind, start)) && repeats < 100; ++repeats)
      leader.KeepAWhile(owner);
    REQUIRE(repeats == (owner == 1 || only_reads ? 9 : 75));
  }
}

TEST_CASE("only written keys hold up other turns without limit", "[store][turns]") {
  Leader leader;
  const bool only_reads = GENERATE(true, false);
  leader.Take(1, only_reads ? "reads {start_key: 'k'}" : "writes {start_key: 'k'}");
  const uint64_t start = leader.cluster.GetTimestamp();
  for (int i = 0; i < 15; ++i) {
    leader.Take(2);
    leader.Prewrite("is_one_phase: true primary_key: 'k' mutations_hash: 1 will_take_turn: true",
                    start);
    leader.KeepAWhile(1);
  }
  REQUIRE(IsDone(leader.Take(2)) == only_reads);
}

TEST_CASE("all queued turns of a dead process end together", "[store][turns]") {
  Leader leader;
  for (int owner = 1; owner <= 64; ++owner) leader.Take(owner);
  leader.cluster.Pass(absl::Milliseconds(2500));
  const ReplyPtr alive = leader.Take(100);
  REQUIRE_FALSE(alive->is_there());
  leader.cluster.Pass(absl::Milliseconds(400));
  REQUIRE(IsDone(alive));
  REQUIRE(leader.cluster.StatisticsOf(leader.id).turns_expired == 64);
}

TEST_CASE("a turn waits for earlier locks, and names those that stay", "[store][turns]") {
  Leader leader;
  const uint64_t start = leader.cluster.GetTimestamp();
  REQUIRE(IsDone(leader.Prewrite(kPart, start)));
  ReplyPtr turn = leader.Take(1);
  leader.cluster.Pass(absl::Milliseconds(200));
  REQUIRE(turn->result().take_turn().key_error().locked().start_ts() == start);
  turn = leader.Take(1);
  REQUIRE(IsDone(leader.Prewrite(kPart, start)));
  REQUIRE_FALSE(turn->is_there());
  leader.Commit(start, leader.cluster.GetTimestamp());
  REQUIRE(IsDone(turn));
}

TEST_CASE("turns pause for a loser that takes none", "[store][turns]") {
  Leader leader;
  leader.Take(1);
  const bool will_take_turn = GENERATE(true, false);
  const ReplyPtr part =
      leader.Prewrite(fmt::format("{} will_take_turn: {}", kPart, will_take_turn));
  REQUIRE(part->result().prewrite().key_errors().errors(0).has_write_conflict());
  const ReplyPtr next = leader.Take(2);
  const ReplyPtr queued = leader.Prewrite(kBlind);
  leader.End(1);
  REQUIRE(IsDone(next) == will_take_turn);
  REQUIRE(IsDone(queued) == !will_take_turn);
  REQUIRE_FALSE(IsDone(leader.Prewrite("is_one_phase: true will_take_turn: true")));
  REQUIRE(IsDone(leader.Prewrite("is_one_phase: true")) == !will_take_turn);
  leader.cluster.Pass(absl::Milliseconds(400));
  REQUIRE(IsDone(next));
}

TEST_CASE("the owner of a turn on a single key may write without naming it", "[store][turns]") {
  Leader leader;
  REQUIRE(IsDone(leader.Take(1, "key: 'k' ttl_ms: 250")));
  const ReplyPtr next = leader.Take(2);
  REQUIRE(IsDone(leader.Prewrite("is_one_phase: true")));
  REQUIRE_FALSE(next->is_there());
  leader.Send("end_turns", GENERATE("owner: 1 keys: 'k'", "owner: 1 ends_all: true"));
  REQUIRE(IsDone(next));
}

TEST_CASE("readers wait for a commit that they have pushed once", "[store][turns]") {
  Leader leader;
  const uint64_t start = leader.cluster.GetTimestamp();
  const auto push = [&] {
    return leader.Send(
        "check_txn_status",
        fmt::format("primary_key: 'k' start_ts: {0} caller_start_ts: {1} current_ts: {1}", start,
                    leader.cluster.GetTimestamp()));
  };
  leader.Prewrite(kPart, start);
  uint64_t commit = leader.cluster.GetTimestamp();
  REQUIRE(push()->result().check_txn_status().has_alive());
  REQUIRE(leader.Commit(start, commit)->result().commit().key_error().has_commit_ts_too_small());
  commit = leader.cluster.GetTimestamp();
  const ReplyPtr waiting = push();
  REQUIRE_FALSE(waiting->is_there());
  SECTION("until it is decided") {
    REQUIRE(leader.Commit(start, commit)->result().commit().has_done());
    REQUIRE(waiting->result().check_txn_status().committed().commit_ts() == commit);
  }
  SECTION("unless its client is dead") {
    leader.cluster.Pass(absl::Seconds(3));
    REQUIRE(push()->result().check_txn_status().has_alive());
  }
}

TEST_CASE("a turn with unsorted or empty ranges is refused", "[store][turns]") {
  Leader leader;
  const char* const keys = GENERATE("writes {start_key: 'b'} writes {start_key: 'a'}",
                                    "reads {start_key: 'b' end_key: 'a'}");
  REQUIRE(leader.Take(1, keys)->result().take_turn().has_region_error());
}

TEST_CASE("the index of turns finds the same rivals as a comparison of all", "[store][turns]") {
  Random random(1);
  const auto some = [&random]() -> std::vector<TurnSpan> {
    const auto first = static_cast<char>('a' + random.Uniform(20));
    if (random.Uniform(4) > 0) return {TurnSpan::OfKey({first})};
    return {{.start = {first}, .end = {static_cast<char>(first + 3)}}};
  };
  TurnIndex index;
  std::map<TurnIndex::Id, TurnSpans> members;
  for (TurnIndex::Id id = 1; id < 300; ++id) {
    const TurnSpans spans{.writes = some(), .reads = some()};
    absl::btree_set<TurnIndex::Id> rivals;
    for (const auto& [other_id, other] : members) {
      if (ShareKeys(spans.writes, other.writes) || ShareKeys(spans.writes, other.reads) ||
          ShareKeys(spans.reads, other.writes)) {
        rivals.insert(other_id);
      }
    }
    REQUIRE(index.Rivals(spans) == rivals);
    index.Add(id, members[id] = spans);
    REQUIRE(index.LastRival(spans, id) == (rivals.empty() ? 0 : *rivals.rbegin()));
    if (const auto gone = members.extract(random.Uniform(id)))
      index.Remove(gone.key(), gone.mapped());
  }
}

}  // namespace nokv::store::store_turns_test
