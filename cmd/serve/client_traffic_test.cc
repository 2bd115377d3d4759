#include "cmd/serve/client_traffic.h"

#include "cmd/serve/command_watch.h"
#include "proto/pd.pb.h"

#include <catch2/catch.hpp>

#include <numeric>
#include <string>
#include <utility>
#include <vector>

namespace nokv::serve::client_traffic_test {
namespace {

// Answers each command with `result` after `delay`.
struct WatchedStore final : rpc::KvHandler {
  void Submit(kv::v1::Command /*command*/, rpc::KvDone done) override {
    clock.Advance(delay);
    done(result);
  }

  void Run(kv::v1::Command command) {
    watch.Submit(std::move(command), [](const absl::StatusOr<kv::v1::CommandResult>&) {});
  }

  pd::v1::StoreTraffic Traffic() const {
    pd::v1::StoreTraffic traffic;
    watch.Traffic().Fill(traffic);
    return traffic;
  }

  ManualClock clock;
  absl::Duration delay;
  kv::v1::CommandResult result;
  CommandWatch watch{*this, clock, {}, {}};
};

kv::v1::Command Read(const std::vector<std::string>& keys) {
  kv::v1::Command command;
  for (const std::string& key : keys) command.mutable_batch_get()->add_keys(key);
  return command;
}

kv::v1::Command Write(const std::vector<std::string>& keys) {
  kv::v1::Command command;
  for (const std::string& key : keys) command.mutable_prewrite()->add_mutations()->set_key(key);
  return command;
}

uint64_t Total(const pd::v1::Durations& durations) {
  return std::accumulate(durations.counts().begin(), durations.counts().end(), uint64_t{0});
}

TEST_CASE("a store's traffic counts keys, and its durations count commands", "[serve]") {
  WatchedStore store;
  store.Run(Read({"a", "b", "\xffr"}));
  kv::v1::Command scan;
  scan.mutable_scan()->set_limit(100);
  store.Run(scan);
  store.Run(Write({"a", "b"}));
  kv::v1::Command commit;
  commit.mutable_commit()->add_keys("a");
  store.Run(commit);
  const pd::v1::StoreTraffic traffic = store.Traffic();
  CHECK(traffic.reads() == 4);
  CHECK(traffic.writes() == 2);
  CHECK(traffic.conflicts() == 0);
  CHECK(Total(traffic.read_durations()) == 2);
  CHECK(Total(traffic.write_durations()) == 2);
}

TEST_CASE("the records of gateways and refused commands are no traffic", "[serve]") {
  WatchedStore store;
  store.Run(Read({"\xffm1"}));
  store.Run(Write({"\xffm1", "\xffm1f"}));
  store.Run(Write({}));
  store.result.mutable_prewrite()->mutable_region_error()->mutable_not_leader();
  store.Run(Write({"a"}));
  CHECK(store.Traffic().reads() + store.Traffic().writes() == 0);
  CHECK(Total(store.Traffic().write_durations()) == 0);

  store.result.Clear();
  store.Run(Write({"\xffo1", "\xffr1"}));
  CHECK(store.Traffic().writes() == 2);
}

TEST_CASE("only another transaction's write or lock is a conflict", "[serve]") {
  WatchedStore store;
  errors::v1::KeyError& error =
      *store.result.mutable_prewrite()->mutable_key_errors()->add_errors();
  error.mutable_already_exists();
  store.Run(Write({"a"}));
  CHECK(store.Traffic().conflicts() == 0);
  error.mutable_write_conflict();
  store.Run(Write({"a", "b"}));
  store.result.mutable_batch_get()->mutable_key_error()->mutable_locked();
  store.Run(Read({"a"}));
  CHECK(store.Traffic().conflicts() == 2);
}

TEST_CASE("a duration is counted under a limit that is at most 30 % above it", "[serve]") {
  const uint64_t micros = GENERATE(10U, 11U, 480U, 481U, 25'000U, 10'000'000U, 10'000'001U);
  WatchedStore store;
  store.delay = absl::Microseconds(micros);
  store.Run(Read({"a"}));
  const pd::v1::Durations durations = store.Traffic().read_durations();
  REQUIRE(durations.counts_size() == durations.limits_us_size() + 1);
  REQUIRE(durations.limits_us_size() <= 64);
  int at = 0;
  while (durations.counts(at) == 0) ++at;
  if (at > 0) CHECK(durations.limits_us(at - 1) < micros);
  if (at == durations.limits_us_size()) return;
  CHECK(durations.limits_us(at) >= micros);
  CHECK(durations.limits_us(at) * 10 <= micros * 13);
}

}  // namespace
}  // namespace nokv::serve::client_traffic_test
