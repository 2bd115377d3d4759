#include "ops/backup/archive/archive.h"
#include "ops/backup/archive/file_rows.h"
#include "ops/backup/archive/test_rows.h"

#include <catch2/catch.hpp>

#include <functional>

namespace nokv::backup::archive_test {
namespace {

struct BucketContent {
  struct Object {
    std::string bytes;
    absl::Duration age = {};
  };

  void Pass(absl::Duration time) {
    MutexLock lock(mutex);
    for (auto& entry : objects) entry.second.age += time;
  }

  Mutex mutex;
  std::map<std::string, Object> objects;
};

// One process's connection. `before` can pause it and let another process work.
class MemBucket final : public ObjectStore {
 public:
  explicit MemBucket(BucketContent& content) : content_(content) {}

  absl::Status Create(const std::string& name, std::string_view bytes) override {
    MutexLock lock(Request());
    const auto entry = content_.objects.insert({name, {std::string(bytes)}}).first;
    return entry->second.bytes == bytes ? absl::OkStatus() : AlreadyExistsError("{}", name);
  }

  absl::Status Put(const std::string& name, std::string_view bytes) override {
    MutexLock lock(Request());
    content_.objects[name] = {std::string(bytes)};
    return absl::OkStatus();
  }

  absl::StatusOr<std::string> Get(const std::string& name, uint64_t) override {
    MutexLock lock(Request());
    if (!content_.objects.contains(name)) return NotFoundError("{}", name);
    return content_.objects[name].bytes;
  }

  absl::Status List(const Listing& listing, ObjectVisitor visit) override {
    MutexLock lock(Request());
    for (const auto& [name, object] : content_.objects) {
      if (listing.folder.empty() ? !FolderOf(name).empty() : !name.starts_with(listing.folder))
        continue;
      RETURN_IF_ERROR(visit({name, object.bytes.size(), object.age}).status());
    }
    return absl::OkStatus();
  }

  absl::Status Delete(const std::string& name) override {
    MutexLock lock(Request());
    content_.objects.erase(name);
    return absl::OkStatus();
  }

  std::string PathOf(std::string_view name) const override { return std::string(name); }

  std::function<void()> before = [] {};

 private:
  Mutex& Request() {
    MutexLock lock(pause_);
    before();
    return content_.mutex;
  }

  BucketContent& content_;
  Mutex pause_;
};

struct BucketWithBackup {
  explicit BucketWithBackup(uint64_t rows = 40) {
    source.Fill(random, 0, rows);
    REQUIRE_OK(Add(Connect()));
  }

  std::shared_ptr<MemBucket> Connect() { return std::make_shared<MemBucket>(content); }

  absl::Status Add(const std::shared_ptr<MemBucket>& bucket) {
    ASSIGN_OR_RETURN(Archive archive, Archive::Open(bucket, Archive::Use::kAdd));
    ManualExecutor executor;
    return archive.Add(source, {.created_ms = ++added, .part_bytes = 1024}, executor, NoProgress())
        .status();
  }

  static absl::Status Delete(const std::shared_ptr<MemBucket>& bucket, uint32_t id = 1) {
    ASSIGN_OR_RETURN(Archive archive, Archive::Open(bucket, Archive::Use::kDelete));
    return archive.Delete(std::vector<uint32_t>{id}, NoProgress());
  }

  static RowMap RowsIn(RowSource& rows, const KeyRange& range) {
    RowMap found;
    REQUIRE_OK(rows.Scan(range, [&](const Row& row) {
      found[std::string(row.key)] = {std::string(row.value), row.expiry_ms};
      return true;
    }));
    return found;
  }

  // Returns the `created_ms` of all backups, which must be whole.
  std::set<uint64_t> WholeBackups() {
    const Archive archive = Archive::Open(Connect(), Archive::Use::kList).value();
    const std::vector<ArchiveInfo> infos = archive.List().value();
    std::set<uint64_t> whole;
    for (const ArchiveInfo& info : infos) {
      REQUIRE((RowsIn(*archive.Rows(info.id).value(), {}) == source.rows));
      whole.insert(info.created_ms);
    }
    return whole;
  }

  Random random{3};
  BucketContent content;
  MapRows source;
  uint64_t added = 0;
};

TEST_CASE("a backup or deletion that pauses at any request harms no backup", "[archive][bucket]") {
  const bool pauses_backup = GENERATE(true, false);
  const absl::Duration pause = absl::Minutes(GENERATE(0, 5));
  for (int paused_at = 1;; ++paused_at) {
    CAPTURE(pauses_backup, pause, paused_at);
    BucketWithBackup test;
    absl::Status added;
    const auto run = [&](bool is_backup, const std::shared_ptr<MemBucket>& bucket) {
      is_backup ? added.Update(test.Add(bucket)) : BucketWithBackup::Delete(bucket).IgnoreError();
    };
    const auto paused = test.Connect();
    int requests = 0;
    paused->before = [&] {
      if (++requests != paused_at) return;
      test.content.Pass(pause);
      run(!pauses_backup, test.Connect());
    };
    run(pauses_backup, paused);
    if (requests < paused_at) break;
    CHECK(test.WholeBackups().contains(2) == added.ok());
    const bool has_expired = pauses_backup && pause > absl::ZeroDuration();
    CHECK((added.ok() || (has_expired && absl::IsAborted(added))));
  }
}

TEST_CASE("two backups at once get two IDs", "[archive][bucket]") {
  for (int paused_at = 1;; ++paused_at) {
    BucketWithBackup test;
    const auto paused = test.Connect();
    int requests = 0;
    paused->before = [&] {
      if (++requests == paused_at) test.Add(test.Connect()).IgnoreError();
    };
    REQUIRE_OK(test.Add(paused));
    if (requests < paused_at) break;
    CHECK(test.WholeBackups().size() == 3);
  }
}

TEST_CASE("a reader delays deletions, and old signs and deletions go", "[archive][bucket]") {
  BucketWithBackup test;
  {
    const auto reader = Archive::Open(test.Connect(), Archive::Use::kRead);
    CHECK(absl::IsFailedPrecondition(BucketWithBackup::Delete(test.Connect())));
  }
  REQUIRE_OK(BucketWithBackup::Delete(test.Connect()));
  REQUIRE_OK(test.Add(test.Connect()));
  REQUIRE_OK(test.Connect()->Put("running/0123456789abcdef", ""));
  test.content.Pass(absl::Hours(25));
  REQUIRE_OK(BucketWithBackup::Delete(test.Connect(), 3));
  CHECK(test.content.objects.size() == 5);  // Four tombstones, and the last deletion.
  REQUIRE_OK(test.Connect()->Put("001000.cluster", "deleted\n"));
  REQUIRE_OK(test.Add(test.Connect()));
  CHECK(test.content.objects.begin()->first == "001000.cluster");
}

TEST_CASE("a truncated list is not taken for a tombstone", "[archive][bucket]") {
  BucketWithBackup test;
  test.content.objects["000001.cluster"].bytes.resize(8);
  const Archive archive = Archive::Open(test.Connect(), Archive::Use::kList).value();
  CHECK(absl::IsDataLoss(archive.List().value().at(0).status));
}

TEST_CASE("a backup replaces each damaged object that it would reuse", "[archive][bucket]") {
  const bool has_right_checksum = GENERATE(false, true);
  BucketWithBackup test;
  for (auto& [name, object] : test.content.objects) {
    if (!name.starts_with("parts/")) continue;
    std::string& file = object.bytes;
    ++file[file.size() - 8];
    if (has_right_checksum)
      file = FrameFile(ArchiveFileKind::kPart, file.substr(16, file.size() - 20));
  }
  REQUIRE_OK(test.Add(test.Connect()));
  CHECK(test.WholeBackups().size() == 2);
}

TEST_CASE("short scans in turn download each file once", "[archive][bucket]") {
  BucketWithBackup test(2000);
  const auto bucket = test.Connect();
  const Archive archive = Archive::Open(bucket, Archive::Use::kList).value();
  std::atomic<size_t> requests = 0;
  bucket->before = [&] { ++requests; };
  const auto rows = archive.Rows(1).value();
  RowMap found;
  for (uint64_t at = 0; at < 2000; at += 25) {
    found.merge(BucketWithBackup::RowsIn(*rows, {MapRows::Key(at), MapRows::Key(at + 25)}));
  }
  CHECK((found == test.source.rows));
  CHECK(requests == test.content.objects.size());
}

TEST_CASE("exactly the named range is missing after damage to a file", "[archive][bucket]") {
  BucketWithBackup test(600);
  const Archive archive = Archive::Open(test.Connect(), Archive::Use::kList).value();
  for (auto& [name, object] : test.content.objects) {
    if (!name.starts_with("parts/")) continue;
    ++object.bytes[30];
    auto rows = archive.Rows(1).value();
    ManualExecutor executor;
    const auto damage = rows->FindDamage({KeyRange()}, executor, NoProgress()).value();
    REQUIRE(damage.size() == 1);
    const KeyRange& lost = damage[0].range;
    RowMap rest = test.source.rows;
    rest.erase(rest.lower_bound(lost.start), lost.end.empty() ? rest.end() : rest.find(lost.end));
    CHECK((BucketWithBackup::RowsIn(*rows, {}) == rest));
    REQUIRE_OK(rows->Spans().status());
    rows.reset();
    --object.bytes[30];
  }
}

TEST_CASE("files of any size return from an archive, and each is checked", "[archive]") {
  vfs::MemFileSystem files;
  std::map<std::string, FileRows::Check> names;
  std::set<uint64_t> checked;
  const std::set<uint64_t> sizes = {0, 1, kFileRowBytes, 2 * kFileRowBytes + 1};
  for (const uint64_t size : sizes) {
    REQUIRE_OK(vfs::ReplaceFile(files, fmt::format("/{}", size), std::string(size, 'x')));
    names[std::to_string(size)] = [&](const vfs::ReadableFile& file) {
      checked.insert(file.size_bytes());
      return absl::OkStatus();
    };
  }
  FileRows source(files, "/", names);
  REQUIRE_OK(AddBackup(files, source, {.part_bytes = kFileRowBytes}).status());
  CHECK(checked == sizes);
  const Archive archive = Archive::Open(files, kDirectory, Archive::Use::kRead).value();
  REQUIRE_OK(WriteFileRows(*archive.Rows(1).value(), files, "/far", NoProgress()));
  for (const uint64_t size : sizes) {
    CHECK((vfs::ReadFile(files, fmt::format("/far/{}", size), size).value() ==
           std::string(size, 'x')));
  }
  for (const char* key : {"../a 0000000000000000", "b 0000000000100000", "c 0000000000000000"}) {
    MapRows forged;
    forged.rows[key].first.resize(key[0] == 'c' ? kFileRowBytes : 1);
    CHECK(absl::IsDataLoss(WriteFileRows(forged, files, "/far", NoProgress())));
  }
}

}  // namespace
}  // namespace nokv::backup::archive_test
