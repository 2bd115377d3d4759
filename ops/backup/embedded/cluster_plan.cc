#include "ops/backup/embedded/cluster_plan.h"

#include "engine/base/crc32c.h"
#include "gateway/backend/format_record.h"
#include "gateway/backend/key_encoding.h"
#include "gateway/types/long_records.h"
#include "gateway/types/rank_index_keys.h"
#include "gateway/types/rank_journal.h"

#include <algorithm>
#include <iterator>
#include <memory>
#include <utility>

namespace nokv::backup {
namespace {

constexpr uint64_t kPlannedSpanBytes = 4 << 20;
constexpr uint64_t kPlanReportBytes = 256 << 10;

std::string_view PrefixOf(const JournaledSet& set) {
  return {set.prefix.data(), set.prefix.size()};
}

// The counts and the journal lie between the elements and the members.
Rewrite RewriteOfCounts(const JournaledSet& set) {
  const std::string prefix(PrefixOf(set));
  return {.kind = Rewrite::Kind::kCounts,
          .start = prefix + types::LevelKey(1),
          .end = prefix + backend::kMemberSpace,
          .source = backend::PlaceStart(set.database, set.place)};
}

class Planner {
 public:
  Planner(DB& db, const Snapshot& snapshot) : db_(db), snapshot_(snapshot) {}

  absl::StatusOr<ClusterPlan> Run(Progress& progress) {
    ASSIGN_OR_RETURN(unused_id_, UnusedCollectionId(db_, &snapshot_));
    plan_.spans.emplace_back();
    const std::unique_ptr<Iterator> rows = db_.NewIterator({.snapshot = &snapshot_});
    DroppedRecords dropped(db_, snapshot_);
    uint64_t unreported = 0;
    for (rows->SeekToFirst(); rows->Valid();) {
      const KeyKind kind = KindOfKey(rows->key());
      if (kind == KeyKind::kRecord) {
        ASSIGN_OR_RETURN(const bool is_skipped, dropped.Skip(*rows));
        if (is_skipped) continue;
      }
      const std::string_view value = rows->value();
      RETURN_IF_ERROR(rows->status());
      RETURN_IF_ERROR(Add(kind, rows->key(), value));
      unreported += rows->key().size() + value.size();
      if (unreported >= kPlanReportBytes) {
        RETURN_IF_ERROR(progress.Advance(std::exchange(unreported, 0)));
      }
      SkipKey(*rows, kind);
    }
    RETURN_IF_ERROR(rows->status());
    RETURN_IF_ERROR(progress.Advance(unreported));
    std::sort(plan_.journals.begin(), plan_.journals.end(),
              [](const auto& a, const auto& b) { return PrefixOf(a) < PrefixOf(b); });
    return std::move(plan_);
  }

 private:
  absl::Status Add(KeyKind kind, std::string_view key, std::string_view value) {
    const bool is_long = key.size() + value.size() > kClusterRowBytesMax;
    if (key.size() > kKeyBytesMax) plan_.misfits.Add(kLongKeys, key);
    switch (kind) {
      case KeyKind::kPlain:
        if (is_long) plan_.misfits.Add("plain keys with values of more than 6 MiB", key);
        break;
      case KeyKind::kObject:
        RETURN_IF_ERROR(AddObject(key, value));
        break;
      case KeyKind::kRecord:
        if (is_long) AddLongRecord(key);
        break;
      case KeyKind::kUser:
        if (!IsValidUserRow({key, value})) plan_.misfits.Add(kForeignKeys, key);
        break;
      case KeyKind::kDropped:
      case KeyKind::kExpiry:
      case KeyKind::kDueHash:
      case KeyKind::kSummary:
        return absl::OkStatus();
      case KeyKind::kOfClusters:
      case KeyKind::kForeign:
        plan_.misfits.Add(kForeignKeys, key);
        break;
    }
    if (plan_.spans.back().size_bytes >= kPlannedSpanBytes) {
      plan_.spans.push_back({.start = std::string(key)});
    }
    plan_.spans.back().size_bytes += key.size() + value.size();
    return absl::OkStatus();
  }

  absl::Status AddObject(std::string_view key, std::string_view value) {
    ASSIGN_OR_RETURN(const backend::Object object, DecodeObjectAt(key, value));
    const size_t expiry_bytes = object.expiry_ms != 0 ? sizeof(object.expiry_ms) : 0;
    if (key.size() + value.size() - expiry_bytes > kClusterRowBytesMax) AddLongObject(key, object);
    if (object.type != backend::ObjectType::kSortedSet || !object.collection) {
      return absl::OkStatus();
    }
    const std::string journal = backend::RecordKey(object.collection, types::JournalKey(0));
    uint64_t expiry_ms = 0;
    ASSIGN_OR_RETURN(const bool has_journal,
                     db_.GetExpiry({.snapshot = &snapshot_}, journal, &expiry_ms));
    if (!has_journal) return absl::OkStatus();
    JournaledSet& set = plan_.journals.emplace_back();
    backend::EncodeRecordPrefix(object.collection, set.prefix.data());
    set.database = static_cast<uint8_t>(backend::DatabaseOf(key));
    set.place = backend::PlaceOf(key);
    return absl::OkStatus();
  }

  void AddLongObject(std::string_view key, const backend::Object& object) {
    const std::optional<backend::DecodedKey> name = backend::DecodeObjectKey(key);
    if (!name) return plan_.misfits.Add(kForeignKeys, key);
    // Gateways read the libraries of functions only in one chunk.
    if (object.type != backend::ObjectType::kString || name->database == backend::kSystemDatabase) {
      return plan_.misfits.Add("values of more than 6 MiB that can't be split", name->key);
    }
    // A restore that continues must choose the same collection, even if other strings have expired.
    backend::Collection collection{.id = unused_id_,
                                   .part = Crc32c(key),
                                   .slot = backend::SlotOf(name->key),
                                   .database = static_cast<uint8_t>(name->database)};
    while (plan_.chunks.contains(backend::RecordKey(collection, {}))) ++collection.part;
    plan_.long_strings.emplace(key, collection);
    AddChunks({.kind = Rewrite::Kind::kStringChunks,
               .start = backend::RecordKey(collection, {}),
               .end = backend::RecordsEnd(collection),
               .source = std::string(key)});
  }

  void AddLongRecord(std::string_view key) {
    const backend::Collection collection = backend::CollectionOf(key);
    const std::string_view own_key = key.substr(backend::kRecordPrefixBytes);
    plan_.getting_chunks.insert(collection);
    AddChunks({.kind = Rewrite::Kind::kValueChunks,
               .start = backend::RecordKey(collection, types::KeyOfValueChunk(own_key, 0)),
               .end = backend::RecordKey(collection, types::KeyOfValueChunk(own_key, UINT32_MAX)),
               .source = std::string(key)});
  }

  void AddChunks(const Rewrite& rewrite) { plan_.chunks[rewrite.start] = rewrite; }

  DB& db_;
  const Snapshot& snapshot_;
  uint64_t unused_id_ = 0;
  ClusterPlan plan_;
};

}  // namespace

std::optional<Rewrite> ClusterPlan::NextRewrite(std::string_view key) const {
  std::optional<Rewrite> next;
  const auto set = std::partition_point(
      journals.begin(), journals.end(),
      [&](const JournaledSet& each) { return RewriteOfCounts(each).end <= key; });
  if (set != journals.end()) next = RewriteOfCounts(*set);
  auto split = chunks.upper_bound(key);
  if (split != chunks.begin() && std::prev(split)->second.end > key) --split;
  if (split != chunks.end() && (!next || split->first < next->start)) next = split->second;
  return next;
}

absl::StatusOr<bool> DroppedRecords::Skip(Iterator& rows) {
  const std::string_view prefix = rows.key().substr(0, backend::kRecordPrefixBytes);
  if (prefix == kept_prefix_) return false;
  const backend::Collection collection = backend::CollectionOf(prefix);
  const std::string note = backend::CollectionKey(backend::kDroppedSpace, collection);
  uint64_t expiry_ms = 0;
  ASSIGN_OR_RETURN(const bool is_dropped,
                   db_.GetExpiry({.snapshot = &snapshot_}, note, &expiry_ms));
  if (is_dropped) {
    rows.Seek(backend::RecordsEnd(collection));
  } else {
    kept_prefix_ = prefix;
  }
  return is_dropped;
}

absl::StatusOr<ClusterPlan> PlanForCluster(DB& db, const Snapshot& snapshot, Progress& progress) {
  return Planner(db, snapshot).Run(progress);
}

absl::StatusOr<uint64_t> UnusedCollectionId(DB& db, const Snapshot* snapshot) {
  std::string record;
  ASSIGN_OR_RETURN(const bool has_format,
                   db.Get({.snapshot = snapshot}, backend::FormatKey(), &record));
  if (!has_format) return backend::FormatRecord().next_collection;
  ASSIGN_OR_RETURN(const backend::FormatRecord format, backend::DecodeFormat(record));
  return format.next_collection;
}

void SkipKey(Iterator& rows, KeyKind kind) {
  if (kind != KeyKind::kExpiry) return rows.Next();
  rows.Seek(backend::SpaceStart(backend::kExpirySpace, backend::kAllDatabases));
}

}  // namespace nokv::backup
