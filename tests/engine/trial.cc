#include "tests/engine/trial.h"

#include "engine/base/check.h"

#include <utility>

namespace nokv::tests {

Options TinyOptions() {
  Options options;
  options.directory = std::string(kDirectory);
  options.durability = Durability::kProcess;
  options.memory_bytes = 1 << 20;
  options.value_threshold_bytes = 256;
  options.segment_bytes_max = 64 << 10;
  options.log_distance_bytes_max = 256 << 10;
  options.reserve_bytes = 0;
  options.background_work = false;
  options.table_bytes_target = 4 << 10;
  options.level_base_bytes = 16 << 10;
  options.block_bytes_target = 512;
  return options;
}

absl::Status LoadBatch(DB& db, const WriteBatch& batch) {
  ASSIGN_OR_RETURN(const std::unique_ptr<BulkLoad> load, db.NewBulkLoad());
  absl::Status status;
  batch.ForEach([&](const Change& change) {
    if (status.ok()) status = load->Add(change);
  });
  RETURN_IF_ERROR(status);
  return load->Commit();
}

Trial::Trial(Remains remains, const Options& options, uint64_t seed)
    : disk_(std::move(remains.disk)),
      files_(*disk_),
      options_(options),
      random_(seed),
      executor_(&random_),
      clock_(remains.now_ms),
      history_(std::move(remains.history)),
      checkpoints_(std::move(remains.checkpoints)),
      backups_(std::move(remains.backups)),
      version_(seed % 1000 * 1000) {
  options_.environment = {.files = &files_, .clock = &clock_, .executor = &executor_};
}

Trial::~Trial() {
  files_.ClearFaults();
  db_.reset();
}

void Trial::Fail(std::string what) {
  if (violation_.empty()) violation_ = std::move(what);
}

void Trial::Expect(const absl::Status& status, std::string_view what) {
  if (!status.ok()) Fail(fmt::format("{}: {}", what, status.ToString()));
}

void Trial::Open() {
  if (!ok()) return;
  auto opened = DB::Open(options_);
  if (!opened.ok()) return Expect(opened.status(), "open");
  db_ = *std::move(opened);
}

void Trial::Close() {
  db_.reset();
  executor_.RunUntilIdle();
}

void Trial::Reopen() {
  if (!ok()) return;
  Close();
  Open();
  ExpectNewest();
}

void Trial::Recover(Crash crash) {
  Open();
  if (!ok()) return;
  const auto contents = ReadEverything(*db_);
  if (!contents.ok()) return Expect(contents.status(), "reading after recovery");
  const std::string before = history_.Describe();
  if (const std::string wrong = history_.Settle(*contents, crash, now_ms()); !wrong.empty()) {
    Fail(fmt::format("after recovery ({}): {}", before, wrong));
  }
}

void Trial::ExpectNewest() {
  if (!ok()) return;
  const auto contents = ReadEverything(*db_);
  if (!contents.ok()) return Expect(contents.status(), "reading");
  if (const std::string wrong = history_.Compare(*contents, now_ms()); !wrong.empty()) {
    Fail("reading finds\n" + wrong);
  }
}

void Trial::ExpectCheckpoints() {
  for (const CheckpointRecord& checkpoint : checkpoints_) {
    if (!ok()) return;
    Options options = options_;
    options.directory = checkpoint.directory;
    options.create_if_missing = false;
    auto opened = DB::Open(options);
    if (!opened.ok()) return Expect(opened.status(), "opening a checkpoint");
    const auto contents = ReadEverything(**opened);
    if (!contents.ok()) return Expect(contents.status(), "reading a checkpoint");
    const State expected = checkpoint.state.VisibleAt(now_ms(), contents->handles());
    if (!(expected == contents->state)) {
      Fail("checkpoint " + checkpoint.directory + ":\n" + Difference(expected, contents->state));
    }
    Expect((*opened)->Verify(), "verifying a checkpoint");
  }
}

void Trial::ExpectBackups() {
  if (!ok() || backups_.empty()) return;
  for (const BackupRecord& backup : backups_) {
    Options options = options_;
    // A crash may have left a restored database unfinished.
    do {
      options.directory = fmt::format("/restored{}", ++restored_count_);
    } while (disk_->Exists(options.directory));
    options.create_if_missing = false;
    Expect(RestoreBackup(kBackupDirectory, backup.id, options.directory, disk_.get()),
           "restoring a backup");
    if (!ok()) return;
    auto opened = DB::Open(options);
    if (!opened.ok()) return Expect(opened.status(), "opening a restored backup");
    const auto contents = ReadEverything(**opened);
    if (!contents.ok()) return Expect(contents.status(), "reading a restored backup");
    const State expected = backup.state.VisibleAt(now_ms(), contents->handles());
    if (!(expected == contents->state)) {
      Fail(fmt::format("backup {}:\n{}", backup.id, Difference(expected, contents->state)));
    }
    opened->reset();
    const std::vector<std::string> names = *disk_->List(options.directory);
    for (const std::string& name : names) {
      Expect(disk_->Remove(vfs::JoinPath(options.directory, name)), "removing a restored file");
    }
  }
}

void Trial::Set(std::string_view key, std::string_view value, Durability level) {
  WriteBatch batch;
  batch.Set(key, value);
  Write(batch, level);
}

void Trial::SetNext(std::string_view key, size_t size_bytes, Durability level) {
  Set(key, MakeValue(key, NextVersion(), size_bytes), level);
}

void Trial::SetWithTTL(std::string_view key, size_t size_bytes, absl::Duration ttl) {
  WriteBatch batch;
  const auto ttl_ms = static_cast<uint64_t>(absl::ToInt64Milliseconds(ttl));
  batch.SetWithExpiry(key, MakeValue(key, NextVersion(), size_bytes), now_ms() + ttl_ms);
  Write(batch);
}

void Trial::Del(std::string_view key, Durability level) {
  WriteBatch batch;
  batch.Delete(key);
  Write(batch, level);
}

void Trial::DeleteRange(std::string_view start, std::string_view end) {
  WriteBatch batch;
  batch.DeleteRange(start, end);
  Write(batch);
}

void Trial::Write(const WriteBatch& batch, Durability level) {
  if (ok() && !TryWrite(batch, level)) Fail("write: the disk is full");
}

bool Trial::TryWrite(const WriteBatch& batch, Durability level) {
  return WriteBy(batch, level,
                 [&](const WriteOptions& options) { return db_->Write(batch, options); });
}

bool Trial::WriteBy(const WriteBatch& batch, Durability level,
                    const std::function<absl::Status(const WriteOptions&)>& write) {
  if (!ok()) return false;
  history_.Submit(batch);
  const absl::Status status = write({.durability = level});
  if (status.ok()) {
    const bool is_power = level == Durability::kPower || options_.durability == Durability::kPower;
    history_.Acknowledge(is_power ? Durability::kPower : Durability::kProcess);
    return true;
  }
  if (absl::IsResourceExhausted(status) || absl::IsAborted(status)) {
    history_.Reject();
  } else {
    Expect(status, "write");
  }
  return false;
}

void Trial::Load(const WriteBatch& batch) {
  if (!ok()) return;
  history_.Submit(batch);
  Expect(LoadBatch(*db_, batch), "bulk load");
  if (ok()) history_.Acknowledge(Durability::kPower);
}

void Trial::SyncLog() {
  if (!ok()) return;
  bool is_done = false;
  absl::Status result;
  db_->SyncLog([&](absl::Status status) {
    is_done = true;
    result = std::move(status);
  });
  if (is_done) Fail("SyncLog() called back inside the call");
  executor_.RunUntilIdle();
  if (!is_done) Fail("SyncLog() never called back");
  Expect(result, "SyncLog()");
  if (ok()) history_.MarkDurable();
}

ColumnFamilyHandle Trial::CreateFamily(std::string_view name) {
  if (!ok()) return {};
  history_.SubmitCreate(name);
  const auto family = db_->CreateColumnFamily(name);
  Expect(family.status(), "CreateColumnFamily()");
  if (!ok()) return {};
  history_.AcknowledgeCreate(*family);
  return *family;
}

void Trial::DropFamily(ColumnFamilyHandle family) {
  if (!ok()) return;
  history_.SubmitDrop(family);
  Expect(db_->DropColumnFamily(family), "DropColumnFamily()");
  if (ok()) history_.AcknowledgeDrop();
}

void Trial::Flush() {
  if (!ok()) return;
  Expect(db_->Flush(), "Flush()");
  if (ok()) history_.MarkDurable();
}

void Trial::Compact(ColumnFamilyHandle family) {
  if (!ok()) return;
  Expect(db_->CompactRange(family, "", ""), "CompactRange()");
}

void Trial::Collect(double dead_ratio) {
  if (ok()) Expect(db_->RunValueLogGC(dead_ratio).status(), "RunValueLogGC()");
}

void Trial::Checkpoint(const std::string& directory) {
  if (!ok()) return;
  Expect(db_->Checkpoint(directory), "Checkpoint()");
  if (!ok()) return;
  history_.MarkDurable();
  checkpoints_.push_back({directory, history_.newest()});
}

void Trial::Backup() {
  if (!ok()) return;
  const auto info = db_->Backup(kBackupDirectory);
  if (!info.ok()) return Expect(info.status(), "Backup()");
  history_.MarkDurable();
  backups_.push_back({info->id, history_.newest()});
}

void Trial::DeleteBackup(size_t index) {
  if (!ok()) return;
  const auto backup = backups_.begin() + static_cast<std::ptrdiff_t>(index);
  const uint32_t id = backup->id;
  backups_.erase(backup);  // After a crash it may be there or not.
  Expect(nokv::DeleteBackup(kBackupDirectory, id, &files_), "DeleteBackup()");
}

void Trial::Verify() {
  if (ok()) Expect(db_->Verify(), "Verify()");
}

void Trial::RunBackground(int tasks) {
  for (int i = 0; i < tasks && ok() && executor_.RunOne(); ++i) {
  }
}

void Trial::MakeRoom() {
  disk_->SetCapacityBytes(UINT64_MAX);
  clock_.Advance(absl::Seconds(1));  // The engine looks for space only now and then.
}

Remains Trial::Copy() {
  return {std::shared_ptr<vfs::MemFileSystem>(disk_->Clone()), history_, checkpoints_, now_ms(),
          backups_};
}

}  // namespace nokv::tests
