#include "ops/import/rdb/value_keyspace.h"

#include "gateway/backend/engine_records.h"
#include "gateway/backend/key_encoding.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace nokv::backup {
namespace {

constexpr size_t kBytesPerChange = 128;  // In the tables of RecordChanges.
constexpr size_t kScratchBatchBytes = 1 << 20;
constexpr uint64_t kScratchEngineBytes = 128 << 20;

class NoStoredRecords final : public backend::StoredRecords {
 public:
  bool Valid() const override { return false; }

  std::string_view key() const override { return {}; }

  std::string_view value() override { return {}; }

  void Next() override {}
};

}  // namespace

absl::Status ValueKeyspace::Put(int, std::string_view, const Object& object) {
  object_ = object;
  has_object_ = true;
  return absl::OkStatus();
}

absl::StatusOr<bool> ValueKeyspace::Remove(int, std::string_view) {
  return std::exchange(has_object_, false);
}

absl::StatusOr<backend::Collection> ValueKeyspace::NewCollection(int database,
                                                                 std::string_view key) {
  has_collections_ = true;
  return Collection{.id = next_collection_++,
                    .slot = backend::SlotOf(key),
                    .database = static_cast<uint8_t>(database)};
}

std::string_view ValueKeyspace::ReserveKey(const Collection& collection, std::string_view key) {
  const size_t size = backend::kRecordPrefixBytes + key.size();
  char* const space = arena_.Reserve(size);
  backend::EncodeRecordPrefix(collection, space);
  std::copy(key.begin(), key.end(), space + backend::kRecordPrefixBytes);
  return {space, size};
}

void ValueKeyspace::PutRecord(const Collection& collection, std::string_view key,
                              std::string_view value) {
  if (!IsAppended(key)) return changes_.Set(arena_, collection, key, {.value = value});
  appended_.push_back({.key = arena_.Take(ReserveKey(collection, key).size()), .value = value});
}

absl::Status ValueKeyspace::PassAppended(RecordSink sink) {
  for (const backend::Record& record : appended_) RETURN_IF_ERROR(sink(record.key, record.value));
  appended_.clear();
  return absl::OkStatus();
}

absl::Status ValueKeyspace::ReadRecords(std::span<backend::RecordRead> reads) {
  std::vector<Lookup> lookups;
  std::vector<backend::RecordRead*> waiting;
  for (backend::RecordRead& read : reads) {
    read.is_found = false;
    if (IsAppended(read.key)) continue;
    const std::string_view key = ReserveKey(read.collection, read.key);
    const backend::RecordChanges::Change* const change = changes_.Find(key);
    read.is_found = change != nullptr && change->is_present;
    read.value = read.is_found ? change->value : std::string_view();
    if (change != nullptr || db_ == nullptr || !backend::RecordKeyFits(read.key.size())) continue;
    lookups.push_back({.key = arena_.Take(key.size()), .wants_value = read.wants_value});
    waiting.push_back(&read);
  }
  if (lookups.empty()) return absl::OkStatus();
  PinnedValues pinned;
  RETURN_IF_ERROR(db_->MultiGet({}, lookups, &pinned));
  for (size_t i = 0; i < lookups.size(); ++i) {
    waiting[i]->is_found = lookups[i].is_found;
    waiting[i]->value = Keep(lookups[i].value);
  }
  return absl::OkStatus();
}

absl::Status ValueKeyspace::VisitRecords(std::span<const backend::RecordRange> ranges,
                                         backend::RecordVisitor visit) {
  const std::vector<backend::EncodedRange> bounds(ranges.begin(), ranges.end());
  const backend::RecordChanges::Map& changed = changes_.Within(bounds);
  if (db_ != nullptr && iterator_ == nullptr) iterator_ = db_->NewIterator();
  bool goes_on = true;
  for (size_t i = 0; i < ranges.size() && goes_on; ++i) {
    const auto visit_one = [&](const backend::Record& record) { return visit(i, record); };
    if (db_ == nullptr) {
      NoStoredRecords stored;
      goes_on = backend::VisitRange(ranges[i], bounds[i], changed, stored, visit_one);
      continue;
    }
    backend::EngineRecords stored(*iterator_, bounds[i], ranges[i].is_reverse);
    goes_on = backend::VisitRange(ranges[i], bounds[i], changed, stored, visit_one);
    RETURN_IF_ERROR(iterator_->status());
  }
  return absl::OkStatus();
}

absl::Status ValueKeyspace::LimitMemory(RecordSink sink) {
  RETURN_IF_ERROR(PassAppended(sink));
  if (!only_appends_ || changes_.size() > 0) {
    const size_t bytes = arena_.size_bytes() + changes_.size() * kBytesPerChange;
    if (bytes <= options_.memory_bytes) return absl::OkStatus();
    RETURN_IF_ERROR(caches_.Finish(*this));
    RETURN_IF_ERROR(WriteChanges());
  }
  if (has_object_ && object_.owner == nullptr) {
    object_.owner = Adopt(std::string(object_.payload));
    object_.payload = *object_.owner;
  }
  caches_.NoteWritten();
  caches_.Begin();
  changes_.Clear();
  arena_.Clear();
  return absl::OkStatus();
}

absl::Status ValueKeyspace::WriteChanges() {
  iterator_.reset();
  if (db_ == nullptr) {
    Options options;
    options.directory = options_.directory;
    options.durability = Durability::kProcess;  // Scratch data.
    options.memory_bytes = kScratchEngineBytes;
    options.reserve_bytes = 0;
    options.sorted_after_scans = UINT32_MAX;
    options.prefer_mapping = false;  // Mapped pages would count as memory of the process.
    options.environment.files = &options_.files;
    ASSIGN_OR_RETURN(db_, DB::Open(options));
  }
  WriteBatch batch;
  absl::Status status;
  changes_.ForEach([&](const backend::RecordChanges::Item& item) {
    const auto& [key, change] = item;
    change.is_present ? batch.Set(key, change.value) : batch.Delete(key);
    if (batch.size_bytes() < kScratchBatchBytes) return;
    if (status.ok()) status = db_->Write(batch);
    batch.Clear();
  });
  return status.ok() && !batch.empty() ? db_->Write(batch) : status;
}

absl::Status ValueKeyspace::PassRecords(RecordSink sink) {
  RETURN_IF_ERROR(PassAppended(sink));
  RETURN_IF_ERROR(Finish(object_.collection));
  absl::Status status;
  std::string key = backend::RecordKey(object_.collection, {});
  const backend::RecordRange all{.collection = object_.collection};
  RETURN_IF_ERROR(VisitRecords({&all, 1}, [&](size_t, const backend::Record& record) {
    key.resize(backend::kRecordPrefixBytes);
    status = sink(key.append(record.key), record.value);
    return status.ok();
  }));
  return status;
}

absl::Status ValueKeyspace::EndValue(RecordSink sink) {
  if (has_object_ && object_.collection) RETURN_IF_ERROR(PassRecords(sink));
  has_object_ = false;
  object_.owner.reset();
  if (std::exchange(has_collections_, false)) {
    caches_ = {};
    changes_.Clear();
  }
  arena_.Clear();
  return db_ == nullptr ? absl::OkStatus() : RemoveDatabase();
}

absl::Status ValueKeyspace::RemoveDatabase() {
  iterator_.reset();
  db_.reset();
  ASSIGN_OR_RETURN(const std::vector<std::string> names, options_.files.List(options_.directory));
  for (const std::string& name : names) {
    RETURN_IF_ERROR(options_.files.Remove(vfs::JoinPath(options_.directory, name)));
  }
  return options_.files.Remove(options_.directory);
}

}  // namespace nokv::backup
