#include "ops/backup/embedded/settled_counts.h"

#include "gateway/backend/arena.h"
#include "gateway/backend/engine_records.h"
#include "gateway/backend/key_encoding.h"
#include "gateway/backend/record_changes.h"
#include "gateway/types/sorted_set.h"

#include <memory>
#include <string>

namespace nokv::backup {
namespace {

using backend::Collection;
using backend::Object;

// A keyspace without objects. It reads the records of one collection from a snapshot, and keeps
// their changes in memory.
class SnapshotRecords final : public backend::Keyspace {
 public:
  SnapshotRecords(DB& db, const Snapshot& snapshot, const Collection& collection)
      : db_(db),
        snapshot_(snapshot),
        rows_(db.NewIterator({.snapshot = &snapshot,
                              .lower_bound = backend::RecordKey(collection, {}),
                              .upper_bound = backend::RecordsEnd(collection)})) {}

  absl::Status ReadRecords(std::span<backend::RecordRead> reads) override {
    std::string value;
    for (backend::RecordRead& read : reads) {
      const std::string key = backend::RecordKey(read.collection, read.key);
      if (const backend::RecordChanges::Change* const change = changes_.Find(key)) {
        read.is_found = change->is_present;
        read.value = change->value;
        continue;
      }
      ASSIGN_OR_RETURN(read.is_found, db_.Get({.snapshot = &snapshot_}, key, &value));
      read.value = read.is_found ? Keep(value) : std::string_view();
    }
    return absl::OkStatus();
  }

  absl::Status VisitRecords(std::span<const backend::RecordRange> ranges,
                            backend::RecordVisitor visit) override {
    for (size_t i = 0; i < ranges.size(); ++i) {
      const backend::EncodedRange bounds(ranges[i]);
      backend::EngineRecords stored(*rows_, bounds, ranges[i].is_reverse);
      const bool goes_on =
          backend::VisitRange(ranges[i], bounds, changes_.sorted(), stored,
                              [&](const backend::Record& record) { return visit(i, record); });
      RETURN_IF_ERROR(rows_->status());
      if (!goes_on) break;
    }
    return absl::OkStatus();
  }

  void PutRecord(const Collection& collection, std::string_view key,
                 std::string_view value) override {
    changes_.Set(arena_, collection, key, {.value = value});
  }

  void RemoveRecord(const Collection& collection, std::string_view key) override {
    changes_.Set(arena_, collection, key, {.value = {}, .is_present = false});
  }

  std::unique_ptr<backend::CollectionCache>* CacheOf(const Collection&) override { return &cache_; }

  std::string_view Keep(std::string_view bytes) override { return arena_.Copy(bytes); }

  uint64_t now_ms() const override { return 0; }

  absl::StatusOr<const Object*> Find(int, std::string_view) override { return NoObjects(); }

  absl::Status Put(int, std::string_view, const Object&) override { return NoObjects(); }

  absl::StatusOr<bool> Remove(int, std::string_view) override { return NoObjects(); }

  absl::StatusOr<Collection> NewCollection(int, std::string_view) override { return NoObjects(); }

  absl::Status Clear(std::optional<int>) override { return NoObjects(); }

  absl::StatusOr<backend::KeyCounts> Count(int) override { return NoObjects(); }

  absl::StatusOr<backend::KeyPage> List(const backend::ListRequest&) override {
    return NoObjects();
  }

  absl::StatusOr<backend::KeyStamp> Stamp(int, std::string_view) override { return NoObjects(); }

 private:
  static absl::Status NoObjects() {
    return InternalError("the journal of a sorted set used a key");
  }

  DB& db_;
  const Snapshot& snapshot_;
  const std::unique_ptr<Iterator> rows_;
  backend::Arena arena_;
  backend::RecordChanges changes_;
  std::unique_ptr<backend::CollectionCache> cache_;
};

}  // namespace

absl::Status VisitSettledRecords(DB& db, const Snapshot& snapshot, const Object& sorted_set,
                                 const backend::RecordRange& range, backend::RecordVisitor visit) {
  SnapshotRecords records(db, snapshot, sorted_set.collection);
  RETURN_IF_ERROR(types::SortedSet(records, 0, {}, &sorted_set).SettleJournal());
  return records.VisitRecords({&range, 1}, visit);
}

}  // namespace nokv::backup
