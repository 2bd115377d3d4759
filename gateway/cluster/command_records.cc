// The part of CommandKeyspace for the records of large collections.
#include "gateway/backend/key_encoding.h"
#include "gateway/cluster/command_keyspace.h"
#include "gateway/cluster/expired_keys.h"
#include "gateway/cluster/stored_object.h"

#include <absl/container/flat_hash_set.h>

#include <utility>

namespace nokv::cluster {

using backend::Collection;
using backend::EncodedRange;
using backend::Record;
using backend::RecordChanges;
using backend::RecordRange;
using backend::RecordRead;
using client::Mutation;

namespace {

class ScannedRecords final : public backend::StoredRecords {
 public:
  // `scan` may be null if there are no records.
  explicit ScannedRecords(const RecordScan* scan) : scan_(scan) {}

  bool Valid() const override { return scan_ != nullptr && next_ < scan_->rows().size(); }

  std::string_view key() const override { return scan_->rows()[next_].key; }

  std::string_view value() override { return scan_->rows()[next_].value.bytes; }

  void Next() override { ++next_; }

 private:
  const RecordScan* const scan_;
  size_t next_ = 0;
};

}  // namespace

// Uses the snapshot's timestamp as the ID. No two transactions that write have the same one. `part`
// tells apart the collections of one transaction.
absl::StatusOr<Collection> CommandKeyspace::NewCollection(int database, std::string_view key) {
  if (!snapshot_) {
    WantSnapshot();
    return Suspended();
  }
  return Collection{.id = snapshot_->bits(),
                    .part = new_collections_++,
                    .slot = backend::SlotOf(key),
                    .database = static_cast<uint8_t>(database)};
}

absl::Status CommandKeyspace::ReadRecords(std::span<RecordRead> reads) {
  bool is_complete = true;
  for (RecordRead& read : reads) {
    read.is_found = false;
    read.value = {};
    std::string encoded = backend::RecordKey(read.collection, read.key);
    if (const RecordChanges::Change* const change = record_changes_.Find(encoded)) {
      read.is_found = change->is_present;
      read.value = change->value;
      continue;
    }
    if (IsNew(read.collection) || !backend::RecordKeyFits(read.key.size())) continue;
    Entries::value_type& item = *entries_.try_emplace(std::move(encoded)).first;
    if (!item.second.is_read) {
      WantValue(item);
      is_complete = false;
    } else if (item.second.value) {
      read.is_found = true;
      read.value = item.second.value->bytes;
    }
  }
  return is_complete ? absl::OkStatus() : Suspended();
}

// Finds or requests a scan of the stored records in the range. Returns null if the scan is not
// done. Each changed record in the range can hide a stored one, so the scan needs as many more
// rows.
const RecordScan* CommandKeyspace::FindRecords(const RecordRange& range,
                                               const EncodedRange& bounds) {
  const size_t changes = backend::CountChanges(record_changes_, bounds);
  const size_t rows_max =
      range.records_max > SIZE_MAX - changes ? SIZE_MAX : range.records_max + changes;
  for (const std::unique_ptr<RecordScan>& known : record_scans_) {
    if (known->Covers(range, bounds, rows_max)) return known->is_done() ? known.get() : nullptr;
  }
  record_scans_.push_back(std::make_unique<RecordScan>(range, bounds, rows_max));
  RecordScan* const scan = record_scans_.back().get();
  if (scan->is_done()) return scan;  // The range is empty.
  wanted_scans_.push_back(scan);
  return nullptr;
}

absl::Status CommandKeyspace::VisitRecords(std::span<const RecordRange> ranges,
                                           backend::RecordVisitor visit) {
  if (has_too_many_records_) {
    return InvalidArgumentError("a command can read at most {} bytes of a large value at once",
                                kVisitedBytesMax);
  }
  std::vector<std::pair<EncodedRange, const RecordScan*>> found;
  found.reserve(ranges.size());
  for (const RecordRange& range : ranges) {
    const EncodedRange bounds(range);
    const RecordScan* const scan = IsNew(range.collection) ? nullptr : FindRecords(range, bounds);
    found.emplace_back(scan == nullptr ? bounds : scan->ScannedBounds(), scan);
  }
  if (!wanted_scans_.empty()) return Suspended();
  for (size_t i = 0; i < ranges.size(); ++i) {
    ScannedRecords stored(found[i].second);
    const bool goes_on =
        backend::VisitRange(ranges[i], found[i].first, record_changes_.sorted(), stored,
                            [&](const Record& record) { return visit(i, record); });
    if (!goes_on) break;
  }
  return absl::OkStatus();
}

// Adds a due record for each key that gets a new expiry.
void CommandKeyspace::AddDueRecords(std::vector<Mutation>* records) const {
  for (const auto& [key, entry] : entries_) {
    if (!entry.is_changed || !entry.object || entry.object->expiry_ms == 0) continue;
    const uint64_t expiry_ms = VersionExpiryOf(*entry.object);
    const bool is_known = entry.is_read && entry.value && entry.value->expiry_ms == expiry_ms;
    if (!is_known) records->push_back(DueRecord(expiry_ms, key));
  }
}

// Returns the writes for changed records, and for the owner records of collections with a new
// owner.
std::vector<Mutation> CommandKeyspace::RecordMutations() const {
  std::vector<Mutation> mutations;
  absl::flat_hash_set<Collection> owned;
  for (const auto& [key, entry] : entries_) {
    if (!entry.is_changed || !entry.object || !entry.object->collection) continue;
    const Collection& collection = entry.object->collection;
    owned.insert(collection);
    const bool was_owner = entry.is_read && entry.value && CollectionIn(*entry.value) == collection;
    if (was_owner) continue;
    mutations.push_back({.kind = Mutation::Kind::kPut,
                         .key = backend::CollectionKey(backend::kOwnerSpace, collection),
                         .value = key});
  }
  if (owned.empty()) return mutations;
  for (const auto& [key, change] : record_changes_.sorted()) {
    if (!owned.contains(backend::CollectionOf(key))) continue;
    mutations.push_back({.kind = change.is_present ? Mutation::Kind::kPut : Mutation::Kind::kDelete,
                         .key = std::string(key),
                         .value = std::string(change.value)});
  }
  return mutations;
}

}  // namespace nokv::cluster
