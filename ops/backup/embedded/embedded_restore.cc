// Objects and records go into one bulk load. The records that are derived from them come in no
// useful order, so they are normal writes.
//
// A cluster keeps the records of a deleted value until its sweep finds them. An object may be far
// from its records, so temporary marks in the database match the two, in bounded memory:
//
//   mark = owner key 'o'      an object has the collection
//        | owner key 'r'      the collection has records
#include "ops/backup/embedded/embedded_restore.h"

#include "gateway/backend/key_encoding.h"
#include "gateway/backend/object_rows.h"
#include "ops/backup/embedded/row_forms.h"

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

namespace nokv::backup {
namespace {

constexpr uint64_t kRestoreReportBytes = 256 << 10;
constexpr size_t kUnsortedBatchBytes = 256 << 10;
constexpr char kOwnedMark = 'o';
constexpr char kRecordsMark = 'r';

absl::Status ScanWithProgress(RowSource& source, std::string_view step, Progress& progress,
                              absl::FunctionRef<absl::Status(const Row&)> take) {
  ASSIGN_OR_RETURN(const std::vector<Span> spans, source.Spans());
  uint64_t total_bytes = 0;
  for (const Span& span : spans) total_bytes += span.size_bytes;
  progress.BeginStep(step, total_bytes);
  uint64_t unreported = 0;
  const auto visit = [&](const Row& row) -> absl::StatusOr<bool> {
    RETURN_IF_ERROR(take(row));
    unreported += row.key.size() + row.value.size();
    if (unreported >= kRestoreReportBytes) {
      RETURN_IF_ERROR(progress.Advance(std::exchange(unreported, 0)));
    }
    return true;
  };
  RETURN_IF_ERROR(source.Scan({}, visit));
  return progress.Advance(unreported);
}

// Returns the kind of content if an embedded database can't hold the row, or else an empty text.
std::string_view MisfitInEmbedded(KeyKind kind, const Row& row) {
  const bool is_indexed = kind == KeyKind::kObject && row.expiry_ms != 0;
  if (row.key.size() + (is_indexed ? sizeof(row.expiry_ms) : 0) > kKeyBytesMax) return kLongKeys;
  const bool is_known = kind == KeyKind::kPlain || kind == KeyKind::kObject ||
                        kind == KeyKind::kRecord || kind == KeyKind::kOfClusters ||
                        (kind == KeyKind::kUser && IsValidUserRow(row));
  return is_known ? std::string_view() : kForeignKeys;
}

class RowLoader {
 public:
  RowLoader(DB& db, BulkLoad& load) : db_(db), load_(load) {}

  absl::Status Add(const Row& row) {
    const KeyKind kind = KindOfKey(row.key);
    if (kind == KeyKind::kOfClusters || kind == KeyKind::kDueHash) return absl::OkStatus();
    if (const std::string_view misfit = MisfitInEmbedded(kind, row); !misfit.empty()) {
      Misfits misfits;
      misfits.Add(misfit, row.key);
      return misfits.ToStatus("an embedded database");
    }
    if (kind == KeyKind::kObject) return AddObject(row);
    if (kind == KeyKind::kRecord) return AddRecord(row);
    has_users_ |= kind == KeyKind::kUser;
    return load_.SetWithExpiry(row.key, row.value, row.expiry_ms);
  }

  absl::Status Finish() {
    if (has_marks_) RETURN_IF_ERROR(DropUnowned());
    if (has_users_) objects_.NoteUsers();
    if (!has_marks_ && !has_objects_ && !has_users_) return absl::OkStatus();
    RETURN_IF_ERROR(objects_.Finish(store_));
    return Flush();
  }

 private:
  absl::Status Store(std::string_view key, std::string_view value, uint64_t expiry_ms) {
    if (key[1] == backend::kObjectSpace) return load_.SetWithExpiry(key, value, expiry_ms);
    unsorted_.Set(key, value);
    return unsorted_.size_bytes() < kUnsortedBatchBytes ? absl::OkStatus() : Flush();
  }

  absl::Status Flush() {
    return unsorted_.empty() ? absl::OkStatus() : db_.Write(std::exchange(unsorted_, {}));
  }

  // An expired object is stored like any other. The gateway then removes it with its records.
  absl::Status AddObject(const Row& row) {
    ASSIGN_OR_RETURN(const backend::Object object, ObjectOfRow(row));
    has_objects_ = true;
    if (object.collection) RETURN_IF_ERROR(Mark(object.collection, kOwnedMark));
    return objects_.Add(row.key, object, store_);
  }

  absl::Status AddRecord(const Row& row) {
    // Only the lease of an unpublished collection expires (gateway/cluster/collection_builder.h).
    if (row.expiry_ms != 0) return absl::OkStatus();
    if (const std::string_view prefix = row.key.substr(0, backend::kRecordPrefixBytes);
        prefix != last_prefix_) {
      last_prefix_ = prefix;
      RETURN_IF_ERROR(Mark(backend::CollectionOf(prefix), kRecordsMark));
    }
    return load_.Set(row.key, row.value);
  }

  absl::Status Mark(const backend::Collection& collection, char mark) {
    has_marks_ = true;
    return Store(backend::CollectionKey(backend::kOwnerSpace, collection) + mark, {}, 0);
  }

  absl::Status DropUnowned() {
    RETURN_IF_ERROR(Flush());
    const std::string start = {backend::kSystemByte, backend::kOwnerSpace};
    const std::string end = {backend::kSystemByte, backend::kOwnerSpace + 1};
    const std::unique_ptr<Iterator> marks =
        db_.NewIterator({.lower_bound = start, .upper_bound = end, .keys_only = true});
    std::optional<backend::Collection> owned;
    for (marks->SeekToFirst(); marks->Valid(); marks->Next()) {
      const backend::Collection collection = backend::CollectionOf(marks->key());
      if (marks->key().back() == kOwnedMark) owned = collection;
      if (collection == owned) continue;
      RETURN_IF_ERROR(objects_.AddDropped(collection, store_));
    }
    RETURN_IF_ERROR(marks->status());
    return db_.DeleteRange(start, end);
  }

  DB& db_;
  BulkLoad& load_;
  const std::function<absl::Status(std::string_view, std::string_view, uint64_t)> store_ =
      std::bind_front(&RowLoader::Store, this);
  backend::ObjectRows objects_;
  WriteBatch unsorted_;
  bool has_objects_ = false;
  bool has_marks_ = false;
  bool has_users_ = false;
  std::string last_prefix_;  // Names the collection of the last record.
};

}  // namespace

absl::Status CheckFitsEmbedded(RowSource& source, Progress& progress) {
  Misfits misfits;
  RETURN_IF_ERROR(ScanWithProgress(source, "checking the data", progress, [&](const Row& row) {
    const KeyKind kind = KindOfKey(row.key);
    if (kind == KeyKind::kOfClusters || kind == KeyKind::kDueHash) return absl::OkStatus();
    const std::string_view misfit = MisfitInEmbedded(kind, row);
    if (!misfit.empty()) misfits.Add(misfit, row.key);
    return kind == KeyKind::kObject ? ObjectOfRow(row).status() : absl::OkStatus();
  }));
  return misfits.ToStatus("an embedded database");
}

absl::Status StoreRows(RowSource& source, DB& db, Progress& progress) {
  ASSIGN_OR_RETURN(const std::unique_ptr<BulkLoad> load, db.NewBulkLoad());
  RowLoader loader(db, *load);
  RETURN_IF_ERROR(ScanWithProgress(source, "writing the database", progress,
                                   [&](const Row& row) { return loader.Add(row); }));
  RETURN_IF_ERROR(loader.Finish());
  RETURN_IF_ERROR(load->Commit());  // Also syncs the earlier writes.
  return db.Flush();
}

}  // namespace nokv::backup
