#include "ops/backup/archive/archive.h"

#include "engine/vfs/fault_file_system.h"
#include "ops/backup/archive/part_boundaries.h"
#include "ops/backup/archive/test_rows.h"

#include <catch2/catch.hpp>

#include <algorithm>
#include <set>

namespace nokv::backup::archive_test {
namespace {

using Catch::Contains;

TEST_CASE("a backup returns the rows of any range", "[archive]") {
  vfs::MemFileSystem files;
  Random random(1);
  MapRows source;
  source.Fill(random, 0, 3000);
  source.Fill(random, 1500, 1503, 50'000);
  source.rows[""] = {"", 0};
  source.rows["\xff\xff"] = {"last", 7};
  RecordedProgress progress;
  const NewBackup backup{.created_ms = 5, .cluster_id = 6, .timestamp = 7, .part_bytes = 1024};
  const ArchiveInfo added = AddBackup(files, source, backup, progress).value();
  RequireBackup(files, 1, source.rows);
  CHECK(added.rows == 3002);
  CHECK(added.data_bytes == progress.done_bytes);
  CHECK(added.copied_bytes == added.size_bytes);
  CHECK(added.files == PartPaths(files).size() + 1);
  const ArchiveInfo listed = ListAll(files).at(0);
  CHECK(std::tie(listed.created_ms, listed.cluster_id, listed.timestamp, listed.size_bytes) ==
        std::tie(backup.created_ms, backup.cluster_id, backup.timestamp, added.size_bytes));

  for (int i = 0; i < 100; ++i) {
    const uint64_t from = random.Uniform(3100);
    const KeyRange range{MapRows::Key(from), MapRows::Key(from + random.Uniform(400))};
    const RowMap expected(source.rows.lower_bound(range.start), source.rows.lower_bound(range.end));
    REQUIRE((ReadBackup(files, 1, range).value() == expected));
  }
  const Archive archive = Archive::Open(files, kDirectory, Archive::Use::kList).value();
  const std::vector<Span> spans = archive.Rows(1).value()->Spans().value();
  uint64_t span_bytes = 0;
  for (const Span& span : spans) span_bytes += span.size_bytes;
  CHECK(spans.size() > 100);
  CHECK(spans.front().start.empty());
  CHECK(span_bytes == added.data_bytes);
}

TEST_CASE("a backup of no rows can be read", "[archive]") {
  vfs::MemFileSystem files;
  MapRows source;
  REQUIRE_OK(AddBackup(files, source, {}).status());
  RequireBackup(files, 1, {});
  REQUIRE_OK(VerifyBackups(files, {1}));
  CHECK(absl::IsNotFound(VerifyBackups(files, {2})));
}

TEST_CASE("parts depend neither on the spans nor on the threads", "[archive]") {
  vfs::MemFileSystem files;
  Random random(2);
  MapRows source;
  source.Fill(random, 0, 4000);
  REQUIRE_OK(AddBackup(files, source).status());
  const std::vector<std::string> paths = PartPaths(files);
  const std::unique_ptr<Executor> pool = NewThreadPool(6);
  Archive archive = Archive::Open(files, kDirectory, Archive::Use::kAdd).value();
  for (const uint64_t step_max : {3, 30, 3000}) {
    source.spans.resize(1);
    for (uint64_t at = 0; at < 4200; at += random.Uniform(step_max)) {
      source.spans.push_back({.start = MapRows::Key(at)});
    }
    const uint32_t id = archive.Add(source, {.part_bytes = 1024}, *pool, NoProgress()).value().id;
    CHECK(archive.Rows(id).value()->Fingerprint() == archive.Rows(1).value()->Fingerprint());
    CHECK((PartPaths(files) == paths));
    REQUIRE_OK(archive.Verify({&id, 1}, *pool, NoProgress()));
  }
  source.failing_key = MapRows::Key(100);
  CHECK(absl::IsUnavailable(archive.Add(source, {}, *pool, NoProgress()).status()));
  CHECK(ListAll(files).size() == 4);
}

TEST_CASE("a scan of an empty span doesn't search the later spans for a row", "[archive]") {
  vfs::MemFileSystem files;
  Random random(8);
  MapRows source;
  source.Fill(random, 1000, 1100);
  source.spans.push_back({});  // The first span is empty too.
  for (uint64_t at = 0; at <= 1000; ++at) source.spans.push_back({.start = MapRows::Key(at)});
  REQUIRE_OK(AddBackup(files, source).status());
  CHECK(source.unbounded_scans == 2);  // The first span and the last.
  RequireBackup(files, 1, source.rows);
}

TEST_CASE("after 1 % of 50 MB has changed in five ranges, a backup stores under 5 %", "[archive]") {
  vfs::MemFileSystem files;
  Random random(3);
  MapRows source;
  source.Fill(random, 0, 100'000, 490);
  source.spans[0].size_bytes = 50'000'000;
  const ArchiveInfo first = AddBackup(files, source, {}).value();
  for (uint64_t from = 7000; from < 100'000; from += 20'000) {
    source.Fill(random, from, from + 100, 300);
    for (uint64_t i = 100; i < 200; ++i) source.rows.erase(MapRows::Key(from + i));
  }
  // Old versions make the estimates of stores vary.
  source.spans[0].size_bytes = 300'000'000;
  CHECK(AddBackup(files, source, {}).value().copied_bytes < first.size_bytes / 20);
}

TEST_CASE("parts become larger only when a cluster has grown eightfold", "[archive]") {
  vfs::MemFileSystem files;
  MapRows source;
  const auto part_bytes_at = [&](uint64_t cluster_id, uint64_t size_bytes) {
    source.spans[0].size_bytes = size_bytes;
    const uint32_t id = AddBackup(files, source, {.cluster_id = cluster_id}).value().id;
    return Archive::Open(files, kDirectory, Archive::Use::kList)
        ->Rows(id)
        .value()
        ->list()
        .part_bytes;
  };
  CHECK(part_bytes_at(1, 100 << 20) == kPartBytesMin);
  CHECK(part_bytes_at(2, 256 << 20) == 256 << 10);
  CHECK(part_bytes_at(1, 700 << 20) == kPartBytesMin);
  CHECK(part_bytes_at(1, 1 << 30) == kPartBytesMax);
  CHECK(part_bytes_at(1, 0) == kPartBytesMax);
}

TEST_CASE("deleting a backup keeps shared parts, and verifying reads them once", "[archive]") {
  vfs::MemFileSystem files;
  Random random(4);
  MapRows source;
  source.Fill(random, 0, 1000);
  const ArchiveInfo first = AddBackup(files, source).value();
  source.Fill(random, 400, 420);
  const ArchiveInfo second = AddBackup(files, source).value();
  RecordedProgress progress;
  REQUIRE_OK(VerifyBackups(files, {1, 2}, progress));
  CHECK(progress.done_bytes == progress.total_bytes);
  CHECK(progress.done_bytes < first.data_bytes * 12 / 10);

  CHECK(absl::IsNotFound(DeleteBackups(files, {1, 3})));
  REQUIRE_OK(DeleteBackups(files, {1}));
  RequireBackup(files, 2, source.rows);
  CHECK(PartPaths(files).size() + 1 == second.files);
  REQUIRE_OK(DeleteBackups(files, {2}));
  CHECK(PartPaths(files).empty());
}

TEST_CASE("a deletion reports its progress, and can be stopped before it deletes", "[archive]") {
  vfs::MemFileSystem files;
  Random random(9);
  MapRows source;
  for (int i = 0; i < 2; ++i) {
    source.Fill(random, 0, 100);
    REQUIRE_OK(AddBackup(files, source).status());
  }
  RecordedProgress progress;
  progress.is_cancelled = true;
  CHECK(absl::IsCancelled(DeleteBackups(files, {1}, progress)));
  CHECK(progress.total_bytes > 0);
  REQUIRE_OK(VerifyBackups(files, {1, 2}));
}

TEST_CASE("damage to any part is named, and the next backup repairs it", "[archive]") {
  vfs::MemFileSystem original;
  Random random(5);
  MapRows source;
  source.Fill(random, 0, 200);
  REQUIRE_OK(AddBackup(original, source).status());
  const std::string cause = GENERATE("is truncated", "was changed", "is missing");
  for (const std::string& path : PartPaths(original)) {
    const std::unique_ptr<vfs::MemFileSystem> files = original.Clone();
    const uint64_t offset = 16 + random.Uniform(files->FileSize(path).value() - 16);
    if (cause == "is truncated") REQUIRE_OK(files->CutAt(path, offset));
    if (cause == "was changed") REQUIRE_OK(files->FlipBit(path, offset, 3));
    if (cause == "is missing") REQUIRE_OK(files->Remove(path));
    for (const absl::Status& status :
         {VerifyBackups(*files, {1}), ReadBackup(*files, 1).status()}) {
      CHECK(absl::IsDataLoss(status));
      CHECK_THAT(status.ToString(), Contains(path) && Contains(cause));
    }
    RecordedProgress progress;
    REQUIRE_OK(AddBackup(*files, source, {.part_bytes = 1024}, progress).status());
    CHECK(progress.said.empty() == (cause == "is missing"));
    REQUIRE_OK(VerifyBackups(*files, {1, 2}));
  }
}

TEST_CASE("no part is removed while a list can't be read", "[archive]") {
  vfs::MemFileSystem files;
  Random random(6);
  MapRows source;
  for (int i = 0; i < 2; ++i) {
    source.Fill(random, 0, 100);
    REQUIRE_OK(AddBackup(files, source).status());
  }
  const std::vector<std::string> paths = PartPaths(files);
  REQUIRE_OK(files.CutAt("/far/backups/000002.cluster", 30));
  CHECK_THAT(ListAll(files).at(1).status.ToString(), Contains("000002.cluster: is truncated"));
  RecordedProgress progress;
  REQUIRE_OK(DeleteBackups(files, {1}, progress));
  CHECK_THAT(progress.said, Contains("backup 2 can't be read") && Contains("backup delete"));
  CHECK((PartPaths(files) == paths));
  CHECK(AddBackup(files, source).value().id == 3);
  REQUIRE_OK(DeleteBackups(files, {2}));
  RequireBackup(files, 3, source.rows);
}

TEST_CASE("a reader changes nothing, and stops deletions but not backups", "[archive]") {
  vfs::MemFileSystem disk;
  Random random(7);
  MapRows source;
  source.Fill(random, 0, 100);
  REQUIRE_OK(AddBackup(disk, source).status());
  vfs::FaultFileSystem files(disk);
  RequireBackup(files, 1, source.rows);
  REQUIRE_OK(VerifyBackups(files, {1}));
  CHECK(files.mutation_count() == 0);

  const Archive reader = Archive::Open(files, kDirectory, Archive::Use::kRead).value();
  REQUIRE_OK(AddBackup(files, source).status());
  CHECK(absl::IsFailedPrecondition(DeleteBackups(files, {1})));
  const Archive writer = Archive::Open(files, kDirectory, Archive::Use::kAdd).value();
  CHECK(absl::IsFailedPrecondition(AddBackup(files, source).status()));
  CHECK(ListAll(files).size() == 2);
}

TEST_CASE("a directory holds one kind of backups", "[archive]") {
  vfs::MemFileSystem files;
  MapRows source;
  CHECK(KindOfBackups(files, kDirectory).value() == BackupKind::kNone);
  REQUIRE_OK(AddBackup(files, source).status());
  CHECK(KindOfBackups(files, kDirectory).value() == BackupKind::kCluster);
  REQUIRE_OK(files.Create("/far/backups/000001.backup").status());
  CHECK(absl::IsFailedPrecondition(KindOfBackups(files, kDirectory).status()));
  REQUIRE_OK(files.Remove("/far/backups/000001.cluster"));
  CHECK(KindOfBackups(files, kDirectory).value() == BackupKind::kEmbedded);
  REQUIRE_OK(files.Remove("/far/backups/READERS"));
  CHECK_THAT(AddBackup(files, source).status().ToString(), Contains("of an embedded database"));
  CHECK_FALSE(files.Exists("/far/backups/READERS"));
}

}  // namespace
}  // namespace nokv::backup::archive_test
