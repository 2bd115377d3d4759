#include "engine/db/files/live_files.h"

#include "engine/base/epoch.h"
#include "engine/base/fork.h"
#include "engine/base/injected_fault.h"
#include "engine/lsm/compaction_job.h"
#include "engine/lsm/manifest.h"

#include <algorithm>
#include <utility>

namespace nokv {
namespace {

// Removes from `shelf` the retired numbers whose files are no longer open, and returns them.
template <typename ShelfType>
auto TakeUnused(ShelfType& shelf) {
  decltype(shelf.retired) unused;
  decltype(shelf.retired) waiting;
  for (const auto number : shelf.retired) {
    const auto open = shelf.open.find(number);
    if (open != shelf.open.end() && !open->second.expired()) {
      waiting.push_back(number);
      continue;
    }
    if (open != shelf.open.end()) shelf.open.erase(open);
    unused.push_back(number);
  }
  shelf.retired = std::move(waiting);
  return unused;
}

}  // namespace

LiveFiles::LiveFiles(const LiveFilesOptions& options)
    : options_(options), children_mark_(ChildrenMark()) {}

absl::StatusOr<std::shared_ptr<const table::Table>> LiveFiles::OpenTable(uint64_t number,
                                                                         Sequence sequence) {
  {
    MutexLock lock(mutex_);
    const auto found = tables_.open.find(number);
    if (found != tables_.open.end()) {
      if (auto table = found->second.lock(); table != nullptr) return table;
    }
  }
  const std::string path = PathOf(lsm::TableFileName(number));
  ASSIGN_OR_RETURN(std::unique_ptr<vfs::ReadableFile> file, options_.files->OpenRead(path));
  ASSIGN_OR_RETURN(std::shared_ptr<const table::Table> table,
                   table::Table::Open(std::move(file), path, *options_.cache, sequence));
  MutexLock lock(mutex_);
  tables_.open[number] = table;
  return table;
}

absl::StatusOr<std::shared_ptr<const table::Table>> LiveFiles::OpenDamagedTable(
    const lsm::NewTable& table, const absl::Status& error) {
  if (tolerated_ == nullptr || !absl::IsDataLoss(error)) return error;
  const std::string path = PathOf(lsm::TableFileName(table.number));
  ASSIGN_OR_RETURN(std::unique_ptr<vfs::ReadableFile> file, options_.files->OpenRead(path));
  auto opened =
      table::Table::OpenDamaged(std::move(file), path, *options_.cache, table.summary, error);
  tolerated_->push_back(error);
  MutexLock lock(mutex_);
  tables_.open[table.number] = opened;
  return opened;
}

absl::StatusOr<std::shared_ptr<const log::ValueLogReader>> LiveFiles::OpenSegment(uint32_t number) {
  ASSIGN_OR_RETURN(std::shared_ptr<const log::Segment> segment, OpenLogSegment(number));
  return std::shared_ptr<const log::ValueLogReader>(std::move(segment));
}

absl::StatusOr<std::shared_ptr<const log::Segment>> LiveFiles::OpenLogSegment(uint32_t number) {
  {
    MutexLock lock(mutex_);
    const auto found = segments_.open.find(number);
    if (found != segments_.open.end()) {
      if (auto segment = found->second.lock(); segment != nullptr) return segment;
    }
  }
  ASSIGN_OR_RETURN(
      std::shared_ptr<log::Segment> segment,
      log::Segment::Open(
          *options_.files, options_.directory, number,
          {.database_id = options_.database_id, .read_only = true, .map = options_.map}));
  if (!segment->sealed()) {
    return DataLossError("{}: has no footer, but tables or groups use it", segment->file_name());
  }
  // Another thread may have opened it meanwhile. Purge() must know every user of the file.
  MutexLock lock(mutex_);
  if (auto other = segments_.open[number].lock(); other != nullptr) return other;
  segments_.open[number] = segment;
  return std::shared_ptr<const log::Segment>(std::move(segment));
}

void LiveFiles::AddSegment(const std::shared_ptr<const log::Segment>& segment) {
  MutexLock lock(mutex_);
  segments_.open[segment->number()] = segment;
  last_segment_ = std::max(last_segment_, segment->number());
}

absl::StatusOr<std::shared_ptr<const log::ValueLogReader>> LiveFiles::OpenInValueFile(
    uint32_t value_file, uint32_t segment) {
  std::shared_ptr<const log::ValueFile> file;
  {
    MutexLock lock(mutex_);
    const auto found = value_files_.open.find(value_file);
    if (found != value_files_.open.end()) file = found->second.lock();
  }
  if (file == nullptr) {
    ASSIGN_OR_RETURN(file, log::ValueFile::Open(*options_.files, options_.directory, value_file,
                                                options_.database_id, options_.map));
    MutexLock lock(mutex_);
    value_files_.open[value_file] = file;
  }
  std::shared_ptr<const log::ValueLogReader> reader = log::ValueFile::ReaderOf(file, segment);
  if (reader == nullptr) {
    return DataLossError("{}: contains no values of segment {}",
                         PathOf(log::ValueFileName(value_file)), segment);
  }
  return reader;
}

void LiveFiles::ReserveNumbersBelow(uint64_t number) {
  if (next_number_.load() < number) next_number_.store(number);
}

void LiveFiles::RetireTable(uint64_t number) {
  MutexLock lock(mutex_);
  tables_.retired.push_back(number);
}

void LiveFiles::RetireSegment(uint32_t number) {
  MutexLock lock(mutex_);
  segments_.retired.push_back(number);
}

void LiveFiles::RetireValueFile(uint32_t number) {
  MutexLock lock(mutex_);
  value_files_.retired.push_back(number);
}

void LiveFiles::RetireManifest(uint64_t number) {
  MutexLock lock(mutex_);
  manifests_.push_back(number);
}

bool LiveFiles::HasRetired() {
  MutexLock lock(mutex_);
  return !tables_.retired.empty() || !segments_.retired.empty() || !value_files_.retired.empty();
}

void LiveFiles::MarkSegmentsShared() {
  if (Injected(Fault::kCheckpointSharesRecycledSegment)) return;
  MutexLock lock(mutex_);
  last_shared_ = last_segment_;
}

uint32_t LiveFiles::LastSharedSegment() {
  const uint32_t mark = ChildrenMark();
  if (std::exchange(children_mark_, mark) != mark || mark % 2 != 0) last_shared_ = last_segment_;
  return last_shared_;
}

bool LiveFiles::IsShared(const std::string& path) const {
  if (Injected(Fault::kCheckpointSharesRecycledSegment)) return false;
  const absl::StatusOr<uint64_t> links = options_.files->LinkCount(path);
  return !links.ok() || *links > 1;
}

void LiveFiles::Remove(const std::string& name) {
  // If this fails, the next open removes the file, because no manifest names it.
  options_.files->Remove(PathOf(name)).IgnoreError();
}

void LiveFiles::HoldRemovals() {
  MutexLock lock(mutex_);
  ++holds_;
}

void LiveFiles::ReleaseRemovals() {
  MutexLock lock(mutex_);
  --holds_;
}

size_t LiveFiles::Purge(log::Writer* writer, uint64_t spare_bytes) {
  EpochCollect();
  std::vector<uint64_t> tables;
  std::vector<uint32_t> segments;
  std::vector<uint32_t> value_files;
  std::vector<uint64_t> manifests;
  size_t waiting = 0;
  uint32_t last_shared = 0;
  {
    MutexLock lock(mutex_);
    if (holds_ > 0) {
      return tables_.retired.size() + segments_.retired.size() + value_files_.retired.size();
    }
    tables = TakeUnused(tables_);
    segments = TakeUnused(segments_);
    last_shared = LastSharedSegment();  // Later forks inherit none of these.
    value_files = TakeUnused(value_files_);
    manifests = std::move(manifests_);
    manifests_.clear();
    waiting = tables_.retired.size() + segments_.retired.size() + value_files_.retired.size();
  }
  for (const uint64_t number : tables) Remove(lsm::TableFileName(number));
  for (const uint32_t number : value_files) Remove(log::ValueFileName(number));
  for (const uint64_t number : manifests) Remove(lsm::ManifestFileName(number));
  for (const uint32_t number : segments) {
    const std::string name = log::SegmentFileName(number);
    if (writer != nullptr && spare_bytes > 0 && number > last_shared && !IsShared(PathOf(name))) {
      writer->RecycleOrRemove(number, spare_bytes).IgnoreError();
    } else {
      Remove(name);
    }
  }
  return waiting;
}

}  // namespace nokv
