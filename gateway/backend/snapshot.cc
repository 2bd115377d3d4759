#include "gateway/backend/snapshot.h"

#include "gateway/backend/key_encoding.h"
#include "gateway/backend/object_encoding.h"

#include <algorithm>
#include <utility>

namespace nokv::backend {
namespace {

constexpr size_t kHeadsAhead = 16;  // The number of collections that are read in advance.
constexpr size_t kHeadBytesMax = 128 << 10;
constexpr size_t kRangesAhead = 8;

absl::Status NotInSnapshots() { return UnimplementedError("a snapshot only reads values"); }

}  // namespace

Snapshot::Cursor Snapshot::Begin(Range range) {
  Cursor cursor{.range = std::move(range)};
  if (cursor.range.start >= cursor.range.end || cursor.range.rows_max == 0) return cursor;
  if (IsInHead(cursor.range)) {
    cursor.next = [this, wanted = cursor.range] { return CopyFromHead(wanted); };
  } else {
    cursor.next = Scan(cursor.range);
  }
  return cursor;
}

bool Snapshot::IsInHead(const Range& range) const {
  return range.start >= head_range_.start && range.end <= head_range_.end;
}

Snapshot::Page Snapshot::CopyFromHead(const Range& range) const {
  const auto is_before = [](const Row& row, const std::string& key) { return row.key < key; };
  Page page;
  page.rows.assign(std::lower_bound(head_.begin(), head_.end(), range.start, is_before),
                   std::lower_bound(head_.begin(), head_.end(), range.end, is_before));
  if (range.is_reverse) std::reverse(page.rows.begin(), page.rows.end());
  return page;
}

absl::StatusOr<Snapshot::Page> Snapshot::Await(const PendingPage& page) {
  if (is_cancelled_.load()) return absl::CancelledError("the snapshot is no longer wanted");
  return page();
}

// Asks for the page after the returned one, unless that has `rows_wanted` rows.
absl::StatusOr<Snapshot::Page> Snapshot::NextPage(Cursor& cursor, size_t rows_wanted) {
  ASSIGN_OR_RETURN(Page page, Await(std::exchange(cursor.next, nullptr)));
  if (!page.resume || page.rows.size() >= rows_wanted) return page;
  Range& range = cursor.range;
  (range.is_reverse ? range.end : range.start) = *page.resume;
  // Older stores don't skip records, and those of one slot can fill many regions.
  if (range.skips_records && IsRecordKey(range.start)) {
    range.start = std::max(range.start, NextSlotStart(range.start));
  }
  cursor = Begin(std::move(range));
  return page;
}

// Reads a range of one key. A page may end before it has reached the key.
absl::StatusOr<Snapshot::Page> Snapshot::ReadOne(Cursor cursor) {
  Page page;
  while (cursor.next && page.rows.empty()) {
    ASSIGN_OR_RETURN(page, NextPage(cursor, 1));
  }
  return page;
}

absl::Status Snapshot::Decode(const Row& row, Object* object) const {
  RETURN_IF_ERROR(DecodeObject(row.value, object));
  if (row.expiry_ms != 0) object->expiry_ms = row.expiry_ms;
  return absl::OkStatus();
}

absl::Status Snapshot::VisitObjects(ObjectVisitor visit) {
  Cursor cursor = Begin({.start = SpaceStart(kObjectSpace, 0),
                         .end = SpaceStart(kObjectSpace, kDatabases),
                         .skips_records = true});
  while (cursor.next) {
    ASSIGN_OR_RETURN(const Page page, NextPage(cursor, SIZE_MAX));
    RETURN_IF_ERROR(VisitPage(page, visit));
  }
  return absl::OkStatus();
}

absl::Status Snapshot::VisitPage(const Page& page, ObjectVisitor visit) {
  std::vector<std::pair<std::string_view, Object>> objects;
  std::vector<Collection> collections;
  for (const Row& row : page.rows) {
    if (IsRecordKey(row.key)) continue;
    Object object;
    RETURN_IF_ERROR(Decode(row, &object));
    if (HasExpired(object)) continue;
    if (object.collection) collections.push_back(object.collection);
    objects.emplace_back(row.key, std::move(object));
  }
  std::deque<Cursor> heads;
  auto ahead = collections.begin();
  for (const auto& [encoded, object] : objects) {
    for (; ahead != collections.end() && heads.size() < kHeadsAhead; ++ahead) {
      Range all{
          .start = RecordKey(*ahead, {}), .end = RecordsEnd(*ahead), .bytes_max = kHeadBytesMax};
      PendingPage first = Scan(all);
      heads.push_back({.range = std::move(all), .next = std::move(first)});
    }
    if (object.collection) {
      ASSIGN_OR_RETURN(Page head, Await(heads.front().next));
      head_ = std::move(head.rows);
      head_range_ = std::move(heads.front().range);
      if (head.resume) head_range_.end = *std::move(head.resume);
      heads.pop_front();
    }
    const std::optional<DecodedKey> key = DecodeObjectKey(encoded);
    if (!key) return DataLossError("an object has an invalid key of {} bytes", encoded.size());
    RETURN_IF_ERROR(visit(key->database, key->key, object));
  }
  return absl::OkStatus();
}

absl::StatusOr<bool> Snapshot::HasExpiringFields() {
  Cursor cursor = Begin({.start = DueHashBound(0), .end = DueHashBound(UINT64_MAX)});
  while (cursor.next) {
    ASSIGN_OR_RETURN(const Page page, NextPage(cursor, SIZE_MAX));
    for (const Row& row : page.rows) {
      const std::optional<DecodedKey> key = DecodeObjectKey(DecodeDueHashKey(row.key).object_key);
      if (!key) continue;
      ASSIGN_OR_RETURN(const Object* const hash, Find(key->database, key->key));
      if (hash != nullptr && hash->fields && hash->fields.last_ms >= now_ms_) return true;
      Forget();
    }
  }
  return false;
}

void Snapshot::Forget() {
  found_.clear();
  arena_.Clear();
}

absl::StatusOr<const Object*> Snapshot::Find(int database, std::string_view key) {
  if (!KeyFits(key)) return nullptr;
  const std::string encoded = EncodeObjectKey(database, key);
  ASSIGN_OR_RETURN(const Page page, ReadOne(Begin({.start = encoded, .end = encoded + '\0'})));
  if (page.rows.empty()) return nullptr;
  Object object;
  RETURN_IF_ERROR(Decode(page.rows[0], &object));
  if (HasExpired(object)) return nullptr;
  object.payload = Keep(object.payload);
  return &found_.emplace_back(std::move(object));
}

absl::Status Snapshot::ReadRecords(std::span<RecordRead> reads) {
  std::deque<Cursor> cursors;
  auto ahead = reads.begin();
  for (RecordRead& read : reads) {
    for (; ahead != reads.end() && cursors.size() < kRangesAhead; ++ahead) {
      const std::string key = RecordKey(ahead->collection, ahead->key);
      cursors.push_back(Begin({.start = key, .end = key + '\0'}));
    }
    ASSIGN_OR_RETURN(const Page page, ReadOne(std::move(cursors.front())));
    cursors.pop_front();
    read.is_found = !page.rows.empty();
    read.value = read.is_found && read.wants_value ? Keep(page.rows[0].value) : std::string_view();
  }
  return absl::OkStatus();
}

absl::Status Snapshot::VisitRecords(std::span<const RecordRange> ranges, RecordVisitor visit) {
  std::deque<Cursor> cursors;
  auto ahead = ranges.begin();
  for (size_t i = 0; i < ranges.size(); ++i) {
    for (; ahead != ranges.end() && cursors.size() < kRangesAhead; ++ahead) {
      Range range{.start = RecordKey(ahead->collection, ahead->start),
                  .end = ahead->end.empty() ? RecordsEnd(ahead->collection)
                                            : RecordKey(ahead->collection, ahead->end),
                  .is_reverse = ahead->is_reverse};
      range.rows_max = std::min(range.rows_max, ahead->records_max);
      cursors.push_back(Begin(std::move(range)));
    }
    ASSIGN_OR_RETURN(const bool goes_on,
                     VisitRange(ranges[i], std::move(cursors.front()),
                                [&](const Record& record) { return visit(i, record); }));
    cursors.pop_front();
    if (!goes_on) break;
  }
  return absl::OkStatus();
}

// Returns false if the visitor has ended the visit.
absl::StatusOr<bool> Snapshot::VisitRange(const RecordRange& range, Cursor cursor,
                                          absl::FunctionRef<bool(const Record&)> visit) {
  size_t records_left = range.records_max;
  size_t bytes = 0;
  while (cursor.next) {
    ASSIGN_OR_RETURN(const Page page, NextPage(cursor, records_left));
    for (const Row& row : page.rows) {
      const Record record{.key = std::string_view(row.key).substr(kRecordPrefixBytes),
                          .value = range.wants_values ? row.value : std::string_view()};
      if (!visit(record)) return false;
      bytes += row.key.size() + record.value.size();
      if (--records_left == 0 || bytes >= range.bytes_max) return true;
    }
  }
  return true;
}

absl::Status Snapshot::Put(int, std::string_view, const Object&) { return NotInSnapshots(); }

absl::StatusOr<bool> Snapshot::Remove(int, std::string_view) { return NotInSnapshots(); }

absl::StatusOr<Collection> Snapshot::NewCollection(int, std::string_view) {
  return NotInSnapshots();
}

absl::Status Snapshot::Clear(std::optional<int>) { return NotInSnapshots(); }

absl::StatusOr<KeyCounts> Snapshot::Count(int) { return NotInSnapshots(); }

absl::StatusOr<KeyPage> Snapshot::List(const ListRequest&) { return NotInSnapshots(); }

absl::StatusOr<KeyStamp> Snapshot::Stamp(int, std::string_view) { return NotInSnapshots(); }

}  // namespace nokv::backend
