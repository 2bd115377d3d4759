// Ten situations in which the change feeds of other databases went wrong, and one from random runs.
#include "percolator/client/cause.h"
#include "tests/simulation/watch/test_scene.h"

#include <catch2/catch.hpp>

namespace nokv::simulation {

using mvcc::Timestamp;
using store::Statistics;

namespace {

void LoseCommitsOf(Scene& scene, const std::string& key) {
  scene.world().on_command = [key](HostId, const std::string&, const kv::v1::Command& command) {
    const bool is_lost = command.has_commit() && command.commit().keys(0) == key;
    return absl::Hours(is_lost ? 1 : 0);
  };
}

void HoldGcAt(Scene& scene, Timestamp at) {
  pd::v1::HoldGcRequest request;
  request.set_name("test");
  request.set_start_ts(at.bits());
  request.set_ttl_ms(600'000);
  scene.AskPd(&pd::PdClient::HoldGc, request);
}

void AwaitDeletedVersions(Scene& scene, uint64_t count) {
  scene.Await("GC", [&] { return scene.Total(&Statistics::versions_deleted) >= count; });
}

void CheckIdle(Scene& scene, const Stream& stream) {
  const auto activity = [&scene] {
    uint64_t asleep = 0;
    for (uint64_t store = 1; store <= 4; ++store) asleep += scene.ReportOf(store).asleep.peers;
    CHECK(asleep == 9);
    return scene.Total(&Statistics::sleeps) + scene.Total(&Statistics::entries);
  };
  scene.Pass(20);
  const uint64_t before = activity();
  const size_t batches = stream.batches.size();
  scene.CatchUp(scene.Watch());
  scene.Pass(20);
  CHECK(activity() == before);
  CHECK(stream.batches.size() >= batches + 20);
  CHECK(scene.Now().millis() - stream.resolved().millis() < 3000);
}

}  // namespace

TEST_CASE("progress waits for a write that has its timestamp and is not applied", "[scenario]") {
  Scene scene;
  const Timestamp before = scene.Now();
  for (uint64_t store = 2; store <= 3; ++store) {
    scene.cluster().store(store).StallDisk(absl::Milliseconds(800));
  }
  const Timestamp& commit = scene.BeginCommit({.mutations = Scene::Puts({"a"})});
  scene.Pass(0.1);
  const Stream& stream =
      scene.Watch({.ranges = {client::PrefixRange("a")}, .after = before, .until = scene.Now()});
  scene.Pass(0.5);
  REQUIRE_FALSE(commit.is_issued());
  scene.Await("the end", [&] { return stream.is_complete(); });
  CHECK(stream.changes() == 1);
}

TEST_CASE("a lost secondary commit arrives although its primary is collected", "[scenario]") {
  Scene scene({.gc_lag = absl::Seconds(5)});
  const Stream& stream = scene.Watch({.ranges = {client::PrefixRange("z")}});
  LoseCommitsOf(scene, "z");
  scene.Commit(Scene::Puts({"a", "z"}));
  scene.Commit(Scene::Puts({"a"}));
  AwaitDeletedVersions(scene, 1);
  scene.CatchUp(stream);
  CHECK(stream.failure.ok());
  CHECK(stream.changes() == 1);
}

TEST_CASE("the child of a split inherits no later progress of its parent", "[scenario]") {
  Scene scene;
  const Stream& stream = scene.Watch({.ranges = {{.start = "a", .end = "d"}}});
  scene.CatchUp(stream);
  scene.Separate(ClientHostId(2), StoreHostId(2));
  scene.Lead(scene.Split("b"), 2);
  const Timestamp commit = scene.Commit(Scene::Puts({"c"}));
  scene.Commit(Scene::Puts({"a"}));
  scene.Pass(5);
  CHECK(stream.resolved() < commit);
  CHECK_FALSE(stream.batches.back().obstacle.empty());
  scene.world().network.Heal();
  scene.CatchUp(stream);
  CHECK(stream.changes() == 2);
}

TEST_CASE("an absorbed region reports no progress beside the merged one", "[scenario]") {
  Scene scene({.merge_after = absl::Seconds(1)});
  const Stream& stream = scene.Watch({.ranges = {client::PrefixRange("z")}});
  for (uint64_t store = 1; store <= 2; ++store) {  // Store 3 hears late of the merge.
    scene.world().network.Delay(StoreHostId(store), StoreHostId(3), absl::Milliseconds(60));
  }
  pd::v1::SetBorderRequest release;
  release.set_key(scene.cluster().regions()[2].start_key);
  release.set_is_released(true);
  scene.AskPd(&pd::PdClient::SetBorder, release);
  uint64_t commits = 0;
  scene.Await("the merge", [&] {
    scene.Commit(Scene::Puts({"z"}, ++commits));
    return scene.Total(&Statistics::merges) == 3;
  });
  scene.Commit(Scene::Puts({"z"}));
  scene.CatchUp(stream);
  CHECK(stream.changes() == commits + 1);
}

TEST_CASE("a watch does not make a slow serializable commit check again and again", "[scenario]") {
  Scene scene;
  const Stream& stream = scene.Watch();
  int checks = 0;
  scene.world().on_command = [&](HostId, const std::string&, const kv::v1::Command& command) {
    checks += command.has_check_reads() ? 1 : 0;
    return absl::Seconds(command.has_check_reads() ? 2 : 0);
  };
  const Timestamp& commit = scene.BeginCommit(
      {.mutations = Scene::Puts({"a", "z"}), .is_serializable = true, .read_keys = {"k004"}});
  scene.Await("the slow commit", [&] {
    scene.BeginCommit({.mutations = Scene::Puts({"b"})});  // These make the watch ask for progress.
    scene.Pass(0.05);
    return commit.is_issued();
  });
  CHECK(checks <= 3);
  scene.CatchUp(stream);
}

TEST_CASE("an idle watch wakes and writes nothing, also after a change of peers", "[scenario]") {
  Scene scene({.stores = 4, .store = {.sleep_after = absl::Seconds(1)}});
  const Stream& stream = scene.Watch();
  scene.Commit(Scene::Puts({"a", "z"}));
  CheckIdle(scene, stream);
  pd::v1::ChangeRegionRequest change;
  change.set_region_id(1);
  change.set_add_peer_to_store_id(4);
  scene.AskPd(&pd::PdClient::ChangeRegion, change);
  scene.Pass(10);
  change.set_remove_peer_from_store_id(2);
  change.set_is_for_good(true);
  scene.AskPd(&pd::PdClient::ChangeRegion, change);
  CheckIdle(scene, stream);
  scene.Commit(Scene::Puts({"a"}));
  scene.CatchUp(stream);
  CHECK(stream.changes() == 3);
}

TEST_CASE("a split and an election after many deletions start no scan", "[scenario]") {
  Scene scene;
  const Stream& stream = scene.Watch();
  scene.CatchUp(stream);
  Scene::Mutations mutations;
  for (int i = 0; i < 500; ++i) mutations.push_back({.key = fmt::format("c{}", i)});
  scene.Commit(mutations);
  for (client::Mutation& mutation : mutations) mutation.kind = client::Mutation::Kind::kDelete;
  scene.Commit(mutations);
  scene.CatchUp(stream);
  const uint64_t scanned = scene.Total(&Statistics::backlog_records);
  scene.Lead(scene.Split("b"), 2);
  scene.Commit(Scene::Puts({"a", "c"}));
  scene.CatchUp(stream);
  CHECK(stream.changes() == 1002);
  CHECK(scene.Total(&Statistics::backlog_records) == scanned);
}

TEST_CASE("a resume does not miss a deletion that lies exactly at the GC limit", "[scenario]") {
  Scene scene({.gc_lag = absl::Seconds(2)});
  HoldGcAt(scene, scene.Commit(Scene::Puts({"a"})));
  scene.Pass(5);
  const Timestamp deletion = scene.Commit({{.kind = client::Mutation::Kind::kDelete, .key = "a"}});
  scene.Commit(Scene::Puts({"a"}));
  scene.Pass(5);
  HoldGcAt(scene, deletion);
  AwaitDeletedVersions(scene, 2);
  REQUIRE(scene.world().oracle.delete_ts() == deletion.bits());

  const Stream& below = scene.Watch({.after = Timestamp(deletion.bits() - 1)});
  scene.CatchUp(below);
  CHECK(client::CauseOf(below.failure) == client::Cause::kSnapshotTooOld);
  const Stream& at_limit = scene.Watch({.after = deletion});
  scene.CatchUp(at_limit);
  CHECK(at_limit.changes() == 1);
}

TEST_CASE("a consumer that GC overtakes gets an error, unless it has a hold", "[scenario]") {
  const bool has_hold = GENERATE(false, true);
  Scene scene({.gc_lag = absl::Seconds(3)});
  const Stream& stream = scene.Watch(
      {.hold = has_hold ? "consumer" : "", .hold_ttl = absl::Minutes(1), .buffer_bytes_max = 1000});
  scene.set_consumers_pause(true);
  for (int i = 0; i < 50; ++i) scene.Commit(Scene::Puts({"a"}));
  scene.Pass(20);
  scene.set_consumers_pause(false);
  scene.CatchUp(stream);
  CHECK((stream.changes() == 50) == has_hold);
  CHECK((client::CauseOf(stream.failure) == client::Cause::kSnapshotTooOld) != has_hold);
}

TEST_CASE("a replica that returns with a copy repeats and omits nothing", "[scenario]") {
  Scene scene;
  const Stream& stream = scene.Watch();
  const Timestamp before = scene.Commit(Scene::Puts({"z"}));
  scene.CatchUp(stream);
  for (uint64_t store = 1; store <= 2; ++store) scene.Separate(StoreHostId(store), StoreHostId(3));
  scene.Pass(15);
  for (int i = 0; i < 100; ++i) {
    scene.Commit(Scene::Puts({"z"}, 8000));
    scene.Pass(0.1);
  }
  scene.world().network.Heal();
  scene.Await("a copy", [&] { return scene.ReportOf(3).statistics.copies_done > 0; });
  scene.Lead(3, 3);
  const Stream& resumed = scene.Watch({.after = before});
  scene.CatchUp(stream);
  scene.CatchUp(resumed);
  CHECK(stream.changes() == 101);
  CHECK(resumed.changes() == 100);
}

TEST_CASE("a store that returns with an empty disk ends no watch", "[simulation]") {
  Scene scene;
  const Stream& stream = scene.Watch();
  scene.Pass(5);
  scene.Separate(StoreHostId(1), PdHostId(1));
  scene.cluster().KillStore(1, Death::kProcess, absl::Milliseconds(1));
  scene.cluster().store(1).LoseDisk();
  scene.world().queue.Pause(StoreHostId(2), absl::Seconds(6));
  scene.world().queue.Pause(StoreHostId(3), absl::Seconds(6));
  const Stream& later = scene.Watch();
  scene.Pass(10);
  scene.Commit(Scene::Puts({"a"}));
  for (const Stream* const each : {&stream, &later}) {
    scene.CatchUp(*each);
    CHECK(each->changes() == 1);
  }
}

}  // namespace nokv::simulation
