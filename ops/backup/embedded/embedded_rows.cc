#include "ops/backup/embedded/embedded_rows.h"

#include "engine/base/mutex.h"
#include "gateway/backend/key_encoding.h"
#include "gateway/backend/string_chunks.h"
#include "gateway/types/long_records.h"
#include "gateway/types/rank_index_keys.h"
#include "gateway/types/rank_journal.h"
#include "ops/backup/embedded/cluster_plan.h"
#include "ops/backup/embedded/row_forms.h"
#include "ops/backup/embedded/settled_counts.h"

#include <optional>
#include <string>
#include <utility>

namespace nokv::backup {
namespace {

using backend::Collection;
using backend::kRecordPrefixBytes;

constexpr uint8_t kConvertedChunkBits = 14;  // As SET splits a long string.

// One call of RowSource::Scan().
class EmbeddedScan {
 public:
  EmbeddedScan(DB& db, const Snapshot& snapshot, const ClusterPlan& plan, const KeyRange& range,
               RowVisitor visit)
      : db_(db),
        snapshot_(snapshot),
        plan_(plan),
        range_(range),
        visit_(visit),
        dropped_(db, snapshot) {}

  absl::Status Run() {
    if (!IsBeforeEnd(range_.start)) return absl::OkStatus();
    const std::unique_ptr<Iterator> rows = db_.NewIterator(
        {.snapshot = &snapshot_, .lower_bound = range_.start, .upper_bound = range_.end});
    rows->SeekToFirst();
    std::optional<Rewrite> next = plan_.NextRewrite(range_.start);
    for (; next && IsBeforeEnd(next->start); next = plan_.NextRewrite(next->end)) {
      RETURN_IF_ERROR(PassStored(*rows, next->start));
      if (has_ended_) return absl::OkStatus();
      RETURN_IF_ERROR(PassRewritten(*next));
      if (rows->Valid() && rows->key() < next->end) rows->Seek(next->end);
    }
    return PassStored(*rows, {});
  }

 private:
  bool IsBeforeEnd(std::string_view key) const { return range_.end.empty() || key < range_.end; }

  absl::Status Pass(const Row& row) {
    if (has_ended_) return absl::OkStatus();
    ASSIGN_OR_RETURN(const bool goes_on, visit_(row));
    has_ended_ = !goes_on;
    return absl::OkStatus();
  }

  absl::Status PassIfInRange(const Collection& collection, const backend::Record& record) {
    const std::string key = backend::RecordKey(collection, record.key);
    if (key < range_.start || !IsBeforeEnd(key)) return absl::OkStatus();
    return Pass({.key = key, .value = record.value});
  }

  // An empty `end` has no bound.
  absl::Status PassStored(Iterator& rows, std::string_view end) {
    while (!has_ended_ && rows.Valid() && (end.empty() || rows.key() < end)) {
      const KeyKind kind = KindOfKey(rows.key());
      if (kind == KeyKind::kRecord) {
        ASSIGN_OR_RETURN(const bool is_skipped, dropped_.Skip(rows));
        if (is_skipped) continue;
      }
      const std::string_view value = rows.value();
      RETURN_IF_ERROR(rows.status());
      if (kind == KeyKind::kPlain) RETURN_IF_ERROR(Pass({rows.key(), value, rows.expiry_ms()}));
      if (kind == KeyKind::kObject) RETURN_IF_ERROR(PassObject(rows.key(), value));
      if (kind == KeyKind::kRecord) RETURN_IF_ERROR(PassRecord(rows.key(), value));
      if (kind == KeyKind::kUser) RETURN_IF_ERROR(Pass({rows.key(), value}));
      SkipKey(rows, kind);
    }
    return rows.status();
  }

  // An expired object with records is passed on too. So the cluster's sweep removes them.
  absl::Status PassObject(std::string_view key, std::string_view value) {
    ASSIGN_OR_RETURN(backend::Object object, DecodeObjectAt(key, value));
    std::string header;
    if (object.collection) {
      object.has_chunks |= plan_.getting_chunks.contains(object.collection);
    } else if (const auto split = plan_.long_strings.find(key); split != plan_.long_strings.end()) {
      header = backend::EncodeStringHeader({object.payload.size(), kConvertedChunkBits});
      object.payload = header;
      object.collection = split->second;
      object.has_chunks = true;
    }
    RETURN_IF_ERROR(Pass(RowOfObject(key, object, &buffer_)));
    if (object.fields)
      RETURN_IF_ERROR(Pass({backend::DueHashKey(object.fields.first_ms, key), {}}));
    if (!object.collection) return absl::OkStatus();
    const std::string owner = backend::CollectionKey(backend::kOwnerSpace, object.collection);
    return Pass({.key = owner, .value = key});
  }

  absl::Status PassRecord(std::string_view key, std::string_view value) {
    if (key.size() + value.size() <= kClusterRowBytesMax) return Pass({key, value});
    return Pass({key, types::ReferenceToChunks({key.substr(kRecordPrefixBytes), value})});
  }

  absl::Status PassRewritten(const Rewrite& rewrite) {
    const Collection collection = backend::CollectionOf(rewrite.start);
    if (rewrite.kind == Rewrite::Kind::kCounts)
      return FindAndPassCounts(collection, rewrite.source);
    PinnedValue source;
    ASSIGN_OR_RETURN(const bool is_found,
                     db_.Get({.snapshot = &snapshot_}, rewrite.source, &source));
    if (!is_found) return absl::OkStatus();  // A string has expired since the plan was made.
    if (rewrite.kind == Rewrite::Kind::kValueChunks) {
      const std::string_view key = std::string_view(rewrite.source).substr(kRecordPrefixBytes);
      return PassValueChunks(collection, {key, source.value()});
    }
    ASSIGN_OR_RETURN(const backend::Object object, DecodeObjectAt(rewrite.source, source.value()));
    return PassStringChunks(collection, object.payload);
  }

  absl::Status PassValueChunks(const Collection& collection, backend::Record rest) {
    for (uint64_t i = 0; !rest.value.empty() && !has_ended_; ++i) {
      const std::string_view chunk = rest.value.substr(0, types::kLongChunkBytes);
      RETURN_IF_ERROR(PassIfInRange(collection, {types::KeyOfValueChunk(rest.key, i), chunk}));
      rest.value.remove_prefix(chunk.size());
    }
    return absl::OkStatus();
  }

  absl::Status PassStringChunks(const Collection& collection, std::string_view rest) {
    for (uint64_t i = 0; !rest.empty() && !has_ended_; ++i) {
      const std::string_view chunk = rest.substr(0, size_t{1} << kConvertedChunkBits);
      rest.remove_prefix(chunk.size());
      const std::string_view value = backend::EncodeStringChunk(chunk, &buffer_);
      if (value.empty()) continue;
      RETURN_IF_ERROR(PassIfInRange(collection, {backend::StringChunkKey(i), value}));
    }
    return absl::OkStatus();
  }

  // Only keys with the same hash lie between `start` and the sorted set.
  absl::Status FindAndPassCounts(const Collection& collection, const std::string& start) {
    const std::unique_ptr<Iterator> rows =
        db_.NewIterator({.snapshot = &snapshot_, .lower_bound = start});
    for (rows->SeekToFirst(); rows->Valid() && KindOfKey(rows->key()) == KeyKind::kObject;
         rows->Next()) {
      const std::string_view value = rows->value();
      RETURN_IF_ERROR(rows->status());
      ASSIGN_OR_RETURN(const backend::Object object, DecodeObjectAt(rows->key(), value));
      if (object.collection == collection) return PassCounts(object);
    }
    RETURN_IF_ERROR(rows->status());
    return InternalError("the snapshot has lost the sorted set of collection {}", collection.id);
  }

  absl::Status PassCounts(const backend::Object& sorted_set) {
    const std::string start = types::LevelKey(1);
    absl::Status status;
    const auto pass = [&](size_t, const backend::Record& record) {
      status = PassIfInRange(sorted_set.collection, record);
      return status.ok() && !has_ended_;
    };
    RETURN_IF_ERROR(VisitSettledRecords(
        db_, snapshot_, sorted_set,
        {.collection = sorted_set.collection, .start = start, .end = {&backend::kMemberSpace, 1}},
        pass));
    return status;
  }

  DB& db_;
  const Snapshot& snapshot_;
  const ClusterPlan& plan_;
  const KeyRange& range_;
  const RowVisitor visit_;
  DroppedRecords dropped_;
  std::string buffer_;
  bool has_ended_ = false;
};

class EmbeddedRows final : public RowSource {
 public:
  explicit EmbeddedRows(DB& db) : db_(db), snapshot_(db.NewSnapshot()) {}

  // The plan never changes once it is made.
  absl::StatusOr<const ClusterPlan*> Plan(Progress& progress) {
    MutexLock lock(mutex_);
    if (!plan_) {
      ASSIGN_OR_RETURN(plan_, PlanForCluster(db_, *snapshot_, progress));
    }
    return &*plan_;
  }

  absl::StatusOr<std::vector<Span>> Spans() override {
    ASSIGN_OR_RETURN(const ClusterPlan* const plan, FittingPlan());
    return plan->spans;
  }

  absl::Status Scan(const KeyRange& range, RowVisitor visit) override {
    ASSIGN_OR_RETURN(const ClusterPlan* const plan, FittingPlan());
    return EmbeddedScan(db_, *snapshot_, *plan, range, visit).Run();
  }

 private:
  absl::StatusOr<const ClusterPlan*> FittingPlan() {
    ASSIGN_OR_RETURN(const ClusterPlan* const plan, Plan(NoProgress()));
    RETURN_IF_ERROR(plan->misfits.ToStatus("a cluster"));
    return plan;
  }

  DB& db_;
  const std::unique_ptr<Snapshot> snapshot_;
  Mutex mutex_;
  std::optional<ClusterPlan> plan_ ABSL_GUARDED_BY(mutex_);
};

absl::Status FindOtherFamilies(DB& db, Misfits* misfits) {
  for (const auto& [name, family] : db.ListColumnFamilies()) {
    if (family == kDefaultColumnFamily) continue;
    const std::unique_ptr<Iterator> rows =
        db.NewIterator({.column_family = family, .keys_only = true});
    rows->SeekToFirst();
    RETURN_IF_ERROR(rows->status());
    if (rows->Valid()) misfits->Add("column families other than the default one", name);
  }
  return absl::OkStatus();
}

// The sweep of a cluster removes the records of a collection whose owner row names no object. So
// they don't stay if the cluster opens before the embedded database has removed them all.
RowChange OwnerOfDropped(std::string_view note, bool has_records) {
  const Collection collection = backend::CollectionOf(note);
  RowChange change{.key = backend::CollectionKey(backend::kOwnerSpace, collection)};
  if (has_records) change.value = backend::RecordKey(collection, {});
  return change;
}

}  // namespace

absl::StatusOr<std::unique_ptr<RowSource>> RowsOf(DB& db) {
  return std::unique_ptr<RowSource>(std::make_unique<EmbeddedRows>(db));
}

absl::StatusOr<std::unique_ptr<RowSource>> CheckedRowsOf(DB& db, Progress& progress) {
  auto rows = std::make_unique<EmbeddedRows>(db);
  ASSIGN_OR_RETURN(const uint64_t size_bytes, db.ApproximateSize(kDefaultColumnFamily, {}, {}));
  progress.BeginStep("checking the data", size_bytes);
  ASSIGN_OR_RETURN(const ClusterPlan* const plan, rows->Plan(progress));
  Misfits misfits = plan->misfits;
  RETURN_IF_ERROR(FindOtherFamilies(db, &misfits));
  RETURN_IF_ERROR(misfits.ToStatus("a cluster"));
  return std::unique_ptr<RowSource>(std::move(rows));
}

absl::Status CheckFitsCluster(DB& db, Progress& progress) {
  return CheckedRowsOf(db, progress).status();
}

absl::StatusOr<uint64_t> HighestCollectionId(DB& db) { return UnusedCollectionId(db, nullptr); }

absl::Status AppendRowChanges(DB& db, std::string_view key, std::vector<RowChange>* changes) {
  const KeyKind kind = KindOfKey(key);
  if (kind == KeyKind::kExpiry || kind == KeyKind::kSummary) return absl::OkStatus();
  if (kind == KeyKind::kForeign || kind == KeyKind::kOfClusters || kind == KeyKind::kUser) {
    return FailedPreconditionError("a cluster can't hold the key {}", QuoteName(key));
  }
  Lookup stored{.key = key};
  PinnedValues pin;
  RETURN_IF_ERROR(db.MultiGet({}, {&stored, 1}, &pin));
  if (kind == KeyKind::kDropped) {
    changes->push_back(OwnerOfDropped(key, stored.is_found));
    return absl::OkStatus();
  }
  RowChange change{.key = std::string(key)};
  Collection owned;
  if (stored.is_found && kind == KeyKind::kObject) {
    ASSIGN_OR_RETURN(const backend::Object object, DecodeObjectAt(key, stored.value));
    change.expiry_ms = RowOfObject(key, object, &change.value.emplace()).expiry_ms;
    owned = object.collection;
  } else if (stored.is_found) {
    change.value = stored.value;
    change.expiry_ms = stored.expiry_ms;
  }
  const bool is_journal = kind == KeyKind::kRecord && stored.is_found &&
                          key.substr(kRecordPrefixBytes) == types::JournalKey(0);
  if (is_journal || (change.value && key.size() + change.value->size() > kClusterRowBytesMax)) {
    return FailedPreconditionError("the row {} was not written with the limits of a cluster",
                                   QuoteName(key));
  }
  changes->push_back(std::move(change));
  if (owned) {
    changes->push_back(
        {.key = backend::CollectionKey(backend::kOwnerSpace, owned), .value = std::string(key)});
  }
  return absl::OkStatus();
}

}  // namespace nokv::backup
