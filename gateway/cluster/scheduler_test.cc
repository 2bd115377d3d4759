// Tests the scheduler's decision for one run, without a cluster.
#include "gateway/cluster/scheduler.h"

#include <catch2/catch.hpp>

namespace nokv::cluster::scheduler_test {
namespace {

struct OneWrite {
  Decision Decide() const {
    return Place(waiting, round, [this] { return regions; });
  }

  ClusterOptions options;
  absl::flat_hash_map<uint64_t, Running> running;
  KeyOwners owners;
  BusyKeys busy_keys;
  Round round{options, running, owners, busy_keys};
  Regions regions{.ids = {1}, .failing_keys = {}};
  Waiting waiting{.run = {.commands = 1, .may_write = true, .keys = {"k"}},
                  .deadline_nanos = 1'000'000'000};
};

TEST_CASE_METHOD(OneWrite, "a run joins the plan of its regions if that has time", "[cluster]") {
  CHECK(std::get<StartPlan>(Decide()).regions == regions.ids);
  round.plans[7] = {.members = {Member()}, .deadline_nanos = waiting.deadline_nanos / 2};
  round.by_regions[{true, regions.ids}] = 7;
  CHECK(std::get<JoinPlan>(Decide()).id == 7);
  --round.plans[7].deadline_nanos;
  CHECK(std::get<StartPlan>(Decide()).is_open);
}

TEST_CASE_METHOD(OneWrite, "an old run reserves its keys unless the owner is stuck", "[cluster]") {
  owners.Take(7, "k");
  running[7] = {};
  const int waited_ms = GENERATE(10, 100, 400);
  round.now_nanos = Nanos(absl::Milliseconds(waited_ms));
  CHECK(std::get<KeepWaiting>(Decide()).blocker == 7);
  CHECK(std::get<KeepWaiting>(Decide()).reserves_keys == (waited_ms == 100));
}

TEST_CASE_METHOD(OneWrite, "a write to a busy key takes a turn only if it reads", "[cluster]") {
  busy_keys.NoteConflict("k", 0);
  CHECK(std::get<StartPlan>(Decide()).skips_turn);
  waiting.run.wanted = {"k"};
  CHECK(std::get<StartPlan>(Decide()).takes_turn);
}

TEST_CASE_METHOD(OneWrite, "a blind write that has met a long turn takes one too", "[cluster]") {
  waiting.run.needs_turn = true;
  CHECK(std::get<StartPlan>(Decide()).takes_turn);
}

TEST_CASE_METHOD(OneWrite, "a write to two regions waits once for a failing one", "[cluster]") {
  regions = {.ids = {1, 2}, .failing_keys = {"k"}};
  CHECK(std::get<KeepWaiting>(Decide()).failing_keys == regions.failing_keys);
  waiting.has_awaited_regions = true;
  CHECK(std::holds_alternative<StartPlan>(Decide()));
}

}  // namespace
}  // namespace nokv::cluster::scheduler_test
