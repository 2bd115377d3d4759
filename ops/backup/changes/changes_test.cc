// Follows a model of a cluster through faults, and compares restores with the model's snapshots.
#include "lib/auth/users/user_store.h"
#include "ops/backup/archive/test_rows.h"
#include "ops/backup/changes/changed_rows.h"
#include "ops/backup/changes/segment_writer.h"
#include "ops/backup/changes/timeline.h"
#include "ops/backup/objects/directory_store.h"
#include "pd/timestamp.h"

#include <catch2/catch.hpp>

namespace nokv::backup::changes_test {
namespace {

using archive_test::MapRows;
using archive_test::RowMap;

constexpr uint64_t kCluster = 7;

struct ModelCluster {
  struct Change {
    uint64_t ts = 0;
    RowChange row = {};
  };

  void Commit(Random& random) {
    now_ts += pd::kTimestampsPerMs;
    for (uint64_t key = random.Next() % 30; key < 40; key += 1 + random.Next() % 20) {
      RowChange row{.key = MapRows::Key(key)};
      if (!random.OneIn(4)) row.value = random.OneIn(8) ? "" : std::to_string(now_ts);
      if (random.OneIn(4)) row.expiry_ms = pd::PhysicalMs(now_ts) + 3;
      changes.push_back({now_ts, row});
    }
  }

  RowMap Snapshot(uint64_t ts) const {
    RowMap rows;
    for (const auto& [commit_ts, row] : changes) {
      if (commit_ts > ts) break;
      rows.erase(row.key);
      const bool is_alive = row.expiry_ms == 0 || row.expiry_ms > pd::PhysicalMs(ts);
      if (row.value && is_alive) rows[row.key] = {*row.value, row.expiry_ms};
    }
    return rows;
  }

  std::vector<Change> changes;
  uint64_t now_ts = pd::MakeTimestamp(1'700'000'000'000, 0);
  uint64_t gc_ts = 0;
  uint64_t held_ts = 0;
};

// Its batches end anywhere, also inside a transaction.
class ModelFeed final : public ChangeFeed {
 public:
  ModelFeed(ModelCluster& cluster, Random& random) : cluster_(cluster), random_(random) {}

  absl::StatusOr<FeedPosition> Next(const FeedPosition& from, ChangeVisitor visit) override {
    const auto& changes = cluster_.changes;
    if (!std::exchange(is_open_, true)) {
      const uint64_t ts = from.complete_ts == 0 ? cluster_.now_ts : from.complete_ts;
      for (next_ = 0; next_ < changes.size() && changes[next_].ts <= ts;) ++next_;
      return FeedPosition{ts};
    }
    if (from.complete_ts < cluster_.gc_ts || random_.OneIn(10)) {
      is_open_ = false;
      return from.complete_ts < cluster_.gc_ts ? absl::OutOfRangeError("GC")
                                               : UnavailableError("PD");
    }
    for (; next_ < changes.size() && !random_.OneIn(6); ++next_) {
      const RowChange& row = changes[next_].row;
      RETURN_IF_ERROR(
          visit({changes[next_].ts, {row.key, row.value.value_or(""), row.expiry_ms}, !row.value}));
    }
    return FeedPosition{next_ < changes.size() ? changes[next_].ts - 1 : cluster_.now_ts};
  }

  absl::Status Hold(uint64_t ts) override {
    cluster_.held_ts = ts;
    return absl::OkStatus();
  }

 private:
  ModelCluster& cluster_;
  Random& random_;
  bool is_open_ = false;
  size_t next_ = 0;
};

// Serves `requests_left` requests, and loses the reply of the last one. Later requests fail.
class EndingStore final : public ObjectStore {
 public:
  explicit EndingStore(ObjectStore& store) : store_(store) {}

  absl::Status Create(const std::string& name, std::string_view bytes) override {
    return Serve([&] { return store_.Create(name, bytes); });
  }

  absl::Status Put(const std::string&, std::string_view) override { return InternalError("Put"); }

  absl::StatusOr<std::string> Get(const std::string& name, uint64_t size_max) override {
    RETURN_IF_ERROR(Serve([] { return absl::OkStatus(); }));
    return store_.Get(name, size_max);
  }

  absl::Status List(const Listing& listing, ObjectVisitor visit) override {
    return Serve([&] { return store_.List(listing, visit); });
  }

  absl::Status Delete(const std::string& name) override {
    return Serve([&] { return store_.Delete(name); });
  }

  std::string PathOf(std::string_view name) const override { return store_.PathOf(name); }

  int requests_left = INT32_MAX;

 private:
  absl::Status Serve(absl::FunctionRef<absl::Status()> request) {
    if (requests_left == 0) return UnavailableError("503");
    --requests_left;
    RETURN_IF_ERROR(request());
    return requests_left == 0 ? UnavailableError("no reply") : absl::OkStatus();
  }

  ObjectStore& store_;
};

struct Scratch {
  Scratch() {
    Options options;
    options.directory = "/scratch";
    options.memory_bytes = 32 << 20;
    options.segment_bytes_max = 1 << 20;
    options.reserve_bytes = 0;
    options.environment = {.files = &files, .executor = &executor};
    db = DB::Open(options).value();
  }

  vfs::MemFileSystem files;
  ManualExecutor executor;
  std::unique_ptr<DB> db;
};

// Scans span by span, and a few rows at a time.
RowMap AllRows(RowSource& source) {
  const std::vector<Span> spans = source.Spans().value();
  RowMap rows;
  for (size_t i = 0; i < spans.size(); ++i) {
    KeyRange range{spans[i].start, i + 1 < spans.size() ? spans[i + 1].start : ""};
    for (bool is_cut = true; std::exchange(is_cut, false);) {
      const auto add = [&](const Row& row) {
        REQUIRE((!is_cut && (rows.empty() || rows.rbegin()->first < row.key)));
        rows[std::string(row.key)] = {std::string(row.value), row.expiry_ms};
        is_cut = rows.size() % 7 == 0;
        return !is_cut;
      };
      REQUIRE_OK(source.Scan(range, add));
      if (is_cut) range.start = rows.rbegin()->first + '\0';
    }
  }
  return rows;
}

struct Site {
  explicit Site(uint64_t seed) : random(seed) {
    REQUIRE_OK(Restart());
    Run(5);
    CHECK(cluster.held_ts == 0);
    first_ts = BackUp();
  }

  absl::Status Restart() {
    writer.emplace(link, feed.emplace(cluster, random), clock, progress);
    writer->set_base_ts(first_ts);
    return writer->Open(kCluster);
  }

  absl::Status Step() {
    clock.Advance(absl::Milliseconds(600));
    return writer->Step();
  }

  void Run(int commits) {
    for (int i = 0; i < commits; ++i) {
      cluster.Commit(random);
      const absl::Status status = Step();
      REQUIRE((status.ok() || absl::IsUnavailable(status)));
    }
  }

  void CatchUp() {
    link.requests_left = INT32_MAX;
    for (int i = 0; i < 1000 && cluster.held_ts < cluster.now_ts; ++i) Step().IgnoreError();
    REQUIRE(cluster.held_ts == cluster.now_ts);
  }

  uint64_t BackUp() {
    MapRows source;
    source.rows = cluster.Snapshot(cluster.now_ts);
    const NewBackup backup{.cluster_id = kCluster, .timestamp = cluster.now_ts, .part_bytes = 256};
    REQUIRE_OK(archive_test::AddBackup(files, source, backup).status());
    writer->set_base_ts(cluster.now_ts);
    return cluster.now_ts;
  }

  Timeline Times() const {
    return Timeline::Read(Archive::Open(store, Archive::Use::kList).value()).value();
  }

  // A restore that succeeds must be right.
  absl::Status Restore(uint64_t ts) {
    const Archive archive = Archive::Open(store, Archive::Use::kRead).value();
    ASSIGN_OR_RETURN(const RestorePlan plan, Times().Plan(ts));
    ASSIGN_OR_RETURN(const auto base, archive.Rows(plan.backup_id));
    const Scratch scratch;
    ChangedRows rows(*base, *scratch.db, ts);
    RETURN_IF_ERROR(SegmentFiles(*store).Replay(
        plan.changes, executor, progress,
        [&](const CommittedRow& change) { return rows.Apply(change); }));
    REQUIRE((AllRows(rows) == cluster.Snapshot(ts)));
    return absl::OkStatus();
  }

  void RequireAllTimesFrom(uint64_t ts) {
    for (; ts <= cluster.held_ts; ts += pd::kTimestampsPerMs) REQUIRE_OK(Restore(ts));
  }

  Random random;
  ManualClock clock;
  ManualExecutor executor;
  vfs::MemFileSystem files;
  const std::shared_ptr<ObjectStore> store = NewDirectoryStore(files, archive_test::kDirectory);
  EndingStore link{*store};
  archive_test::RecordedProgress progress;
  ModelCluster cluster;
  std::optional<ModelFeed> feed;
  std::optional<SegmentWriter> writer;
  uint64_t first_ts = 0;
};

TEST_CASE("every time is restored after outages, lost replies and restarts", "[backup]") {
  const uint64_t seed = GENERATE(range(1, 11));
  CAPTURE(seed);
  Site site(seed);
  for (int round = 0; round < 10; ++round) {
    site.link.requests_left = static_cast<int>(site.random.Next() % 5);
    site.Run(6);
    site.cluster.gc_ts = site.cluster.held_ts;
    if (site.cluster.held_ts != 0) REQUIRE_OK(site.Restore(site.cluster.held_ts));
    site.link.requests_left = INT32_MAX;
    if (site.random.OneIn(3)) REQUIRE_OK(site.Restart());
    if (site.random.OneIn(3)) site.BackUp();
  }
  site.CatchUp();
  site.RequireAllTimesFrom(site.first_ts);
  REQUIRE_OK(site.Times().Verify(site.executor, site.progress));
  CHECK(site.Times().Latest().value() == site.cluster.now_ts);
  CHECK(absl::IsNotFound(site.Restore(site.first_ts - 1)));
  CHECK(absl::IsNotFound(site.Restore(site.cluster.now_ts + 1)));
}

TEST_CASE("a kill and a power cut after each request lose no reported time", "[backup][crash]") {
  Site site(1);
  site.CatchUp();
  for (int requests = 1; requests <= 20; ++requests) {
    site.link.requests_left = requests;
    site.Restart().IgnoreError();
    while (site.link.requests_left > 0) site.Run(1);
    site.files.PowerCut(site.random, vfs::PowerCutMode::kKeepNothing);
    REQUIRE_OK(site.Restore(site.cluster.held_ts));
  }
  site.CatchUp();
  site.RequireAllTimesFrom(site.first_ts);
}

TEST_CASE("the last segment is found across gaps and folders", "[backup]") {
  vfs::MemFileSystem files;
  const auto store = NewDirectoryStore(files, "/backups");
  Random random(1);
  for (uint64_t number = 9'950; number < 10'100; number += random.OneIn(10) ? 7 : 1) {
    REQUIRE_OK(store->Put(SegmentFiles::NameOf(number), ""));
    REQUIRE(SegmentFiles(*store).Last().value() == number);
  }
}

TEST_CASE("a writer makes the segment durable that it continues", "[backup]") {
  Site site(1);
  const uint64_t number = SegmentFiles(*site.store).Last().value();
  const std::string name = SegmentFiles::NameOf(number);
  const std::string file = site.store->Get(name, 1 << 20).value();
  REQUIRE_OK(site.store->Delete(name));
  REQUIRE_OK(site.store->Sync(std::string(vfs::DirectoryOf(name))));
  REQUIRE_OK(site.store->Put(name, file));  // As after a kill before the sync.
  ModelFeed feed(site.cluster, site.random);
  REQUIRE_OK(SegmentWriter(*site.store, feed, site.clock, site.progress).Open(kCluster));
  const auto disk = site.files.Clone();
  disk->PowerCut(site.random, vfs::PowerCutMode::kKeepNothing);
  CHECK(disk->Exists(site.store->PathOf(name)));
}

TEST_CASE("one of two writers stops, and another cluster is refused", "[backup]") {
  Site site(GENERATE(1, 2, 3));
  ModelFeed feed(site.cluster, site.random);
  SegmentWriter second(*site.store, feed, site.clock, site.progress);
  CHECK(absl::IsFailedPrecondition(second.Open(kCluster + 1)));
  REQUIRE_OK(second.Open(kCluster));
  site.Run(30);
  absl::Status status;
  for (int i = 0; i < 100 && !absl::IsAlreadyExists(status); ++i) {
    site.clock.Advance(absl::Seconds(1));
    status = second.Step();
  }
  CHECK(absl::IsAlreadyExists(status));
  site.CatchUp();
  site.RequireAllTimesFrom(site.first_ts);
}

TEST_CASE("a missing, changed or foreign segment stops only the times that need it", "[backup]") {
  const int damage = GENERATE(range(0, 5));
  CAPTURE(damage);
  Site site(1);
  site.Run(15);
  site.CatchUp();
  const uint64_t before_ts = site.cluster.now_ts;
  const uint64_t number = site.Times().index().last + 1;
  site.Run(15);
  const uint64_t second_ts = site.BackUp();
  site.Run(5);
  site.CatchUp();

  const std::string name = SegmentFiles::NameOf(number);
  std::string file = site.store->Get(name, 1 << 20).value();
  if (damage == 1) file[file.size() / 2] ^= 1;
  if (damage == 2) file.pop_back();
  if (damage == 3) file = site.store->Get(SegmentFiles::NameOf(number + 1), 1 << 20).value();
  if (damage == 4) file = EncodeSegment(DecodeSegment(file).value().header, "").value();
  REQUIRE_OK(damage == 0 ? site.store->Delete(name) : site.store->Put(name, file));

  const auto names_it = Catch::Contains(damage == 4 ? SegmentFiles::NameOf(number + 1) : name);
  CHECK_THAT(site.Restore(second_ts - 1).ToString(), names_it);
  CHECK_THAT(site.Times().Verify(site.executor, site.progress).ToString(), names_it);
  const Chain newest = site.Times().index().chains.back();
  REQUIRE_OK(site.Times().VerifyAfter(newest, second_ts, site.executor, site.progress));
  REQUIRE_OK(site.Restore(before_ts));
  site.RequireAllTimesFrom(second_ts);
}

TEST_CASE("lost history and a damaged last segment begin a new chain", "[backup]") {
  Site site(2);
  site.Run(20);
  site.CatchUp();
  const uint64_t end_ts = site.cluster.now_ts;
  site.cluster.Commit(site.random);
  if (GENERATE(false, true)) {
    site.cluster.gc_ts = site.cluster.now_ts;
  } else {
    REQUIRE_OK(site.store->Put(SegmentFiles::NameOf(site.Times().index().last + 1), "x"));
    CHECK(absl::IsDataLoss(site.Times().Latest().status()));
  }
  REQUIRE_OK(site.Restart());
  site.Run(10);
  CHECK_THAT(site.progress.said, Catch::Contains("WARNING"));
  CHECK(site.cluster.held_ts == end_ts);
  CHECK(absl::IsNotFound(site.Restore(site.Times().Latest().value())));
  const uint64_t second_ts = site.BackUp();
  site.Run(5);
  site.CatchUp();
  CHECK(site.Times().Ranges().size() == 2);
  CHECK(site.Times().BeginsChain(2));
  REQUIRE_OK(site.Restore(end_ts));
  CHECK(absl::IsNotFound(site.Restore(end_ts + 1)));
  site.RequireAllTimesFrom(second_ts);
}

TEST_CASE("the latest time doesn't pass over a backup that may be newer", "[backup]") {
  Site site(1);
  site.CatchUp();
  const uint64_t end_ts = site.cluster.now_ts;
  MapRows source;
  source.rows = site.cluster.Snapshot(end_ts);
  const NewBackup later{.cluster_id = kCluster + 1, .timestamp = end_ts + 1, .part_bytes = 256};
  REQUIRE_OK(archive_test::AddBackup(site.files, source, later).status());
  const auto advises = Catch::Contains(fmt::format("--at {}", end_ts));
  CHECK_THAT(site.Times().Latest().status().ToString(), Catch::Contains("2 clusters"));
  CHECK(site.Times().Latest(1).value() == end_ts);
  CHECK(site.Times().Latest(2).value() == end_ts + 1);
  REQUIRE_OK(site.Restore(end_ts));
  REQUIRE_OK(site.Times().Verify(site.executor, site.progress));

  REQUIRE_OK(site.store->Put("000002.cluster", "x"));
  CHECK_THAT(site.Times().Latest().status().ToString(),
             Catch::Contains("backup 2 can't be read") && advises);
  REQUIRE_OK(site.Restore(end_ts));
}

TEST_CASE("no time chooses between two clusters", "[backup]") {
  Site site(1);
  site.Run(5);
  site.CatchUp();
  const uint64_t end_ts = site.cluster.now_ts;
  MapRows source;
  const NewBackup lost{.cluster_id = kCluster + 1, .timestamp = 1, .part_bytes = 256};
  REQUIRE_OK(archive_test::AddBackup(site.files, source, lost).status());
  const auto names_own = Catch::Contains("1 for cluster 0000000000000007");
  const auto names_lost = Catch::Contains("2 for cluster 0000000000000008");
  CHECK_THAT(site.Times().Plan(end_ts).status().ToString(), names_own && names_lost);
  CHECK(site.Times().Plan(end_ts, 1).value().backup_id == 1);
  CHECK_THAT(site.Times().Latest().status().ToString(), names_own && names_lost);

  REQUIRE_OK(SegmentFiles(*site.store).DeleteBefore(UINT64_MAX, site.executor, site.progress));
  CHECK_THAT(site.Times().Latest().status().ToString(), names_own && names_lost);
  CHECK(site.Times().Latest(2).value() == 1);
}

TEST_CASE("retention keeps the chains of the remaining backups, also if it is killed", "[backup]") {
  Site site(GENERATE(1, 2, 3));
  site.Run(20);
  const uint64_t second_ts = site.BackUp();
  site.Run(20);
  site.CatchUp();
  REQUIRE_OK(site.Times().Trim(site.executor, site.progress));
  site.RequireAllTimesFrom(site.first_ts);

  REQUIRE_OK(archive_test::DeleteBackups(site.files, {1}));
  const uint64_t needed = site.Times().Plan(second_ts + 1).value().changes.first;
  for (int requests = 1; requests <= 3; ++requests) {
    site.link.requests_left = requests;
    CHECK_FALSE(SegmentFiles(site.link).DeleteBefore(needed, site.executor, site.progress).ok());
    REQUIRE_OK(site.Times().Verify(site.executor, site.progress));
  }
  REQUIRE_OK(site.Times().Trim(site.executor, site.progress));
  CHECK(site.Times().index().chains.front().first == needed);
  site.RequireAllTimesFrom(second_ts);
}

TEST_CASE("changes replace all users at once, and added data gets spans", "[backup]") {
  const std::string all(users::kRowsStart);
  MapRows base;
  base.rows = {{all + "removed", {"1", 0}}};
  const Scratch scratch;
  ChangedRows rows(base, *scratch.db, 1);
  for (const char* name : {"first", "second"}) {
    std::string value;
    AppendRow(value, {all + name, "2"});
    REQUIRE_OK(rows.Apply({.row = {all, value}}));
  }
  CHECK((AllRows(rows) == RowMap{{all + "second", {"2", 0}}}));
  for (int i = 0; i < 40; ++i) {
    REQUIRE_OK(rows.Apply({.row = {MapRows::Key(i), std::string(64 << 10, 'v')}}));
  }
  CHECK(rows.Spans().value().size() == 3);
  CHECK(AllRows(rows).size() == 41);
}

}  // namespace
}  // namespace nokv::backup::changes_test
