#include "ops/backup/cluster/cluster_restore.h"

#include "engine/base/random.h"
#include "gateway/backend/key_encoding.h"
#include "ops/backup/cluster/test_cluster.h"
#include "tests/support/require_ok.h"

#include <catch2/catch.hpp>

namespace nokv::backup {
namespace {

using Fate = client::TestWorld::Fate;

absl::StatusOr<std::unique_ptr<ClusterRestore>> BeginRestore(TestCluster& cluster,
                                                             RestoreOptions options = {}) {
  options.id = cluster.world.NextTimestamp();
  if (options.source.empty()) options.source = "source";
  options.description = "the " + options.source;
  return ClusterRestore::Begin(cluster.Access(options.id), options, NoProgress());
}

absl::Status RunRestore(TestCluster& cluster, RowSource& source, Progress& progress = NoProgress(),
                        const RestoreOptions& options = {}) {
  ASSIGN_OR_RETURN(const auto restore, BeginRestore(cluster, options));
  RETURN_IF_ERROR(restore->Copy(source, progress));
  return restore->Finish(progress);
}

// Runs a restore with a rate limit, and cancels it after so many bytes.
void InterruptRestore(TestCluster& cluster, RowSource& source, uint64_t bytes) {
  TestProgress progress;
  progress.on_advance = [&] {
    cluster.world.time.SleepFor(absl::Milliseconds(100));
    return progress.bytes < bytes ? absl::OkStatus() : absl::CancelledError("stop");
  };
  REQUIRE(absl::IsCancelled(RunRestore(cluster, source, progress)));
}

TEST_CASE("a restore creates regions, writes in one phase, and releases its borders", "[backup]") {
  TestCluster cluster({"key001200"});
  cluster.pd.kept = {"key001200"};
  TestSource source(NumberedRows(12'000, 100), 100);
  REQUIRE_OK(RunRestore(cluster, source));
  REQUIRE(cluster.Has(source.rows));
  REQUIRE(cluster.world.regions.size() >= 9);
  REQUIRE(cluster.two_phase_prewrites == 0);
  REQUIRE(cluster.pd.kept == std::set<std::string>{"key001200"});
}

TEST_CASE("a restore writes the largest values and owner rows, but no expired rows", "[backup]") {
  TestCluster cluster;
  TestSource source({}, GENERATE(1, 1000));
  for (int i = 0; i < 4; ++i) {
    const std::string key = backend::EncodeObjectKey(0, std::to_string(i));
    source.rows[key] = {std::string(client::kValueBytesMax - key.size(), 'v'), 0};
    source.owners[key] = fmt::format("\xffo{}", i);
  }
  const TestRows live = source.AllRows();
  source.rows["expired"] = {"value", 5};
  REQUIRE_OK(RunRestore(cluster, source));
  REQUIRE(cluster.Has(live));
  REQUIRE(cluster.world.data.Versions("expired").empty());
}

TEST_CASE("an interrupted restore continues, also with other spans", "[backup]") {
  TestCluster cluster;
  TestSource source(NumberedRows(20'000, 100), 100);
  for (size_t i = 0; i < 20'000; i += 50) {
    source.owners[fmt::format("key{:06}", i)] = fmt::format("an owner {}", i % 7919);
  }
  InterruptRestore(cluster, source, GENERATE(1'200'000, 1'900'000));
  REQUIRE(client::IsBeingRestored(cluster.Read().status()));
  TestSource other(source.rows, 777);
  other.owners = source.owners;
  cluster.rows_sent = 0;
  TestProgress progress;
  REQUIRE_OK(RunRestore(cluster, other, progress));
  REQUIRE(cluster.Has(source.AllRows()));
  REQUIRE(cluster.rows_sent < 14'000);
  REQUIRE(progress.earlier_bytes > 0);
  REQUIRE(cluster.pd.kept.empty());
}

TEST_CASE("a restore outlasts lost and late commits, splits and earlier runs", "[backup]") {
  Random random(GENERATE(1, 2, 3, 4));
  TestCluster cluster;
  TestSource source(NumberedRows(8000, 100), 100);
  cluster.world.fate = [&](const std::string&, const kv::v1::Command&) {
    if (random.OneIn(5)) cluster.world.Split(fmt::format("key{:06}", random.Uniform(8000)));
    return random.OneIn(3) ? static_cast<Fate>(random.Uniform(5)) : Fate::kArrives;
  };
  InterruptRestore(cluster, source, 400'000);
  REQUIRE_OK(RunRestore(cluster, source));
  cluster.world.fate = nullptr;
  REQUIRE(cluster.Has(source.rows));
}

TEST_CASE("a commit whose outcome stays unknown is repeated", "[backup]") {
  TestCluster cluster;
  TestSource source(NumberedRows(10, 10), 100);
  const uint64_t end_ms = cluster.world.time.WallMillis() + 30'000;
  cluster.world.fate = [&](const std::string&, const kv::v1::Command& command) {
    const bool is_lost = command.has_prewrite() && cluster.world.time.WallMillis() < end_ms;
    return is_lost ? Fate::kLate : Fate::kArrives;
  };
  REQUIRE_OK(RunRestore(cluster, source));
  REQUIRE(cluster.Has(source.rows));
}

TEST_CASE("a cluster with data is refused, and stays open", "[backup]") {
  TestCluster cluster;
  const TestRows data = {{backend::EncodeObjectKey(2, "a\nb"), {"value", 0}}};
  int closings = 0;
  const bool slips_in = GENERATE(false, true);
  if (!slips_in) cluster.Put(data);
  cluster.pd.before_closing = [&] {
    ++closings;
    cluster.Put(data);
  };
  const absl::Status status = BeginRestore(cluster, {.starts_over = true}).status();
  REQUIRE(absl::IsAlreadyExists(status));
  REQUIRE(Says(status, "the Redis key a\\x0ab in database 2"));
  REQUIRE(closings == (slips_in ? 1 : 0));
  REQUIRE(cluster.Has(data));
}

TEST_CASE("a restore keeps the rows of gateways, and erases dropped collections", "[backup]") {
  TestCluster cluster;
  const backend::Collection dropped{.id = 7};
  const TestRows of_gateways = {{"\xffm1", {"address", 0}}, {"\xffo\xff", {"time", 0}}};
  cluster.Put(of_gateways);
  cluster.Put({{backend::RecordKey(dropped, "element"), {}},
               {backend::CollectionKey(backend::kOwnerSpace, dropped), {}}});
  TestSource nothing({}, 1);
  REQUIRE_OK(ClusterRestore::Check(cluster.Access(), {.source = "source"}));
  REQUIRE_OK(RunRestore(cluster, nothing));
  REQUIRE(cluster.Has(of_gateways));
}

TEST_CASE("another source is refused until it starts over, which can be interrupted", "[backup]") {
  TestCluster cluster;
  TestSource first(NumberedRows(8000, 100), 100);
  InterruptRestore(cluster, first, 600'000);
  TestSource second({{"only", {"row", 0}}}, 1);
  const absl::Status refusal = RunRestore(cluster, second, NoProgress(), {.source = "second"});
  REQUIRE(absl::IsFailedPrecondition(refusal));
  REQUIRE((Says(refusal, "the source") && Says(refusal, "--start-over")));

  cluster.is_disk_full = true;
  REQUIRE_FALSE(BeginRestore(cluster, {.source = "second", .starts_over = true}).ok());
  cluster.is_disk_full = false;
  REQUIRE_OK(RunRestore(cluster, second, NoProgress(), {.source = "second"}));
  REQUIRE(cluster.Has(second.rows));
  REQUIRE(cluster.pd.kept.empty());
}

TEST_CASE("a full disk stops a restore, and the next run finishes it", "[backup]") {
  TestCluster cluster;
  TestSource source(NumberedRows(8000, 100), 100);
  TestProgress progress;
  progress.on_advance = [&] {
    cluster.world.time.SleepFor(absl::Milliseconds(100));
    cluster.is_disk_full = progress.bytes > 400'000;
    return absl::OkStatus();
  };
  const absl::Status status = RunRestore(cluster, source, progress);
  REQUIRE(absl::IsResourceExhausted(status));
  REQUIRE(Says(status, "run this command again"));
  cluster.is_disk_full = false;
  REQUIRE_OK(RunRestore(cluster, source));
  REQUIRE(cluster.Has(source.rows));
}

TEST_CASE("a restore names a full follower if its commits time out", "[backup]") {
  TestCluster cluster;
  TestSource source(NumberedRows(10, 10), 100);
  cluster.pd.full_store = 2;
  cluster.world.fate = [](const std::string&, const kv::v1::Command& command) {
    return command.has_prewrite() ? Fate::kLost : Fate::kArrives;
  };
  REQUIRE(Says(RunRestore(cluster, source), "the disk of store 2 is full"));
}

TEST_CASE("a run stops when another one has taken its restore over", "[backup]") {
  TestCluster cluster;
  const auto first = BeginRestore(cluster).value();
  REQUIRE_FALSE(first->is_continued());
  const auto second = BeginRestore(cluster).value();
  REQUIRE(second->is_continued());
  TestSource source(NumberedRows(10, 10), 100);
  REQUIRE(Says(first->Copy(source, NoProgress()), "has taken this restore over"));
  REQUIRE(Says(first->Finish(NoProgress()), "has taken this restore over"));
  REQUIRE_OK(second->Finish(NoProgress()));
  REQUIRE(cluster.Has({}));
}

TEST_CASE("a restore waits for a PD that is a little behind, and refuses others", "[backup]") {
  TestCluster cluster;
  const uint64_t now = cluster.world.NextTimestamp();
  const uint64_t second = mvcc::Timestamp::FromParts(1000, 0).bits();
  REQUIRE(Says(BeginRestore(cluster, {.timestamp = now + 3600 * second}).status(), "--ts-start"));
  REQUIRE_FALSE(cluster.pd.restore.has_value());
  REQUIRE_OK(BeginRestore(cluster, {.timestamp = now + 10 * second}).status());
  REQUIRE(cluster.world.NextTimestamp() > now + 10 * second);
}

TEST_CASE("a restore doesn't hang if PD neither splits nor moves", "[backup]") {
  TestCluster cluster;
  cluster.pd.stores = 5;
  cluster.pd.splits = GENERATE(false, true);
  TestSource source(NumberedRows(8000, 100), 100);
  TestProgress progress;
  REQUIRE_OK(RunRestore(cluster, source, progress));
  REQUIRE(cluster.Has(source.rows));
  REQUIRE_FALSE(progress.said.empty());
  REQUIRE(cluster.pd.kept.empty());
}

TEST_CASE("a store that doesn't confirm is named, and the cluster is opened again", "[backup]") {
  TestCluster cluster;
  cluster.pd.unconfirmed = {3};
  REQUIRE(Says(BeginRestore(cluster).status(), "is closed: 3"));
  REQUIRE(cluster.Has({}));
}

TEST_CASE("changes and deleted ranges follow a copy", "[backup]") {
  TestCluster cluster({"key000500", "key002000"});
  TestSource source(NumberedRows(3000, 10), 100);
  const auto restore = BeginRestore(cluster).value();
  REQUIRE_OK(restore->Copy(source, NoProgress()));
  std::vector<RowChange> changes = {{.key = "new", .value = ""}, {.key = "key000001"}};
  const auto write = [&] { REQUIRE_OK(restore->Write(changes)); };
  REQUIRE(cluster.world.RoundTrips(write) <= 3);
  REQUIRE_OK(restore->DeleteRange({"key000100", "key002900"}));
  REQUIRE_OK(restore->Finish(NoProgress()));
  source.rows["new"] = {};
  source.rows.erase("key000001");
  source.rows.erase(source.rows.find("key000100"), source.rows.find("key002900"));
  REQUIRE(cluster.Has(source.rows));
}

}  // namespace
}  // namespace nokv::backup
