// The part of TransactionKeyspace for the records of large collections.
#include "gateway/backend/key_encoding.h"
#include "gateway/cluster/transaction_keyspace.h"

#include <algorithm>
#include <utility>

namespace nokv::cluster {

using backend::Collection;
using backend::EncodedRange;
using backend::Record;
using backend::RecordRange;
using backend::RecordRead;

namespace {

constexpr size_t kRecordPageRowsMax = 16'384;
constexpr size_t kRecordPageBytesMax = 1 << 20;

constexpr size_t kChangesPerStep = 4096;

// A transaction keeps at most this many bytes of a range. It visits the rest without keeping it.
constexpr size_t kKeptRangeBytesMax = 2 << 20;

}  // namespace

// Uses the snapshot's timestamp as the ID. No two transactions that write have the same one. `part`
// tells apart the collections of one transaction.
absl::StatusOr<Collection> TransactionKeyspace::NewCollection(int database, std::string_view key) {
  RETURN_IF_ERROR(fetcher_.RequireSnapshot());
  return Collection{.id = data_.snapshot().value().bits(),
                    .part = new_collections_++,
                    .slot = backend::SlotOf(key),
                    .database = static_cast<uint8_t>(database)};
}

// A command can change millions of records in a row. So others run now and then, and the changes
// are sorted as they come. A later call returns the failure again.
void TransactionKeyspace::NoteRecordChange() {
  if (++uncounted_steps_ < kChangesPerStep) return;
  record_changes_.sorted();
  fetcher_.Step(std::exchange(uncounted_steps_, 0)).IgnoreError();
}

void TransactionKeyspace::PutRecord(const Collection& collection, std::string_view key,
                                    std::string_view value) {
  NoteRecordChange();
  changed_bytes_ += backend::kRecordPrefixBytes + key.size() + value.size();
  record_changes_.Set(arena_, collection, key, {.value = value});
}

void TransactionKeyspace::PutRecordCopy(const Collection& collection, std::string_view key,
                                        std::string_view value) {
  NoteRecordChange();
  if (const auto* const last = record_changes_.Find(backend::RecordKey(collection, key))) {
    changed_bytes_ -= backend::kRecordPrefixBytes + key.size() + last->value.size();
  }
  changed_bytes_ += backend::kRecordPrefixBytes + key.size() + value.size();
  record_changes_.SetCopy(arena_, collection, key, value);
}

void TransactionKeyspace::RemoveRecord(const Collection& collection, std::string_view key) {
  NoteRecordChange();
  changed_bytes_ += backend::kRecordPrefixBytes + key.size();
  record_changes_.Set(arena_, collection, key, {.value = {}, .is_present = false});
}

absl::Status TransactionKeyspace::AwaitRecords(const Collection& collection,
                                               const bool& has_arrived) {
  if (!is_dry_run()) data_.ReadAhead(collection);
  return fetcher_.Await([&has_arrived] { return has_arrived; });
}

absl::Status TransactionKeyspace::ReadRecords(std::span<RecordRead> reads) {
  RETURN_IF_ERROR(fetcher_.Step(reads.size() + std::exchange(uncounted_steps_, 0)));
  std::vector<std::pair<RecordRead*, const SnapshotData::Row*>> stored;
  for (RecordRead& read : reads) {
    read.is_found = false;
    read.value = {};
    const std::string encoded = backend::RecordKey(read.collection, read.key);
    if (const backend::RecordChanges::Change* const change = record_changes_.Find(encoded)) {
      read.is_found = change->is_present;
      read.value = change->value;
    } else if (!IsNew(read.collection) && backend::RecordKeyFits(read.key.size())) {
      stored.emplace_back(&read, &data_.Want(encoded));
    }
  }
  // The records are wanted already, so the first request at the snapshot has them too.
  RETURN_IF_ERROR(fetcher_.RequireRecords(reads.size()));
  for (const auto& item : stored) {
    const SnapshotData::Row& row = *item.second;
    if (!row.has_arrived) RETURN_IF_ERROR(AwaitRecords(item.first->collection, row.has_arrived));
    RETURN_IF_ERROR(row.status);
    item.first->is_found = row.value.has_value();
    if (row.value) item.first->value = row.value->bytes;
  }
  return absl::OkStatus();
}

// Reads at least as many records as the visit has passed. So commands that remove the first records
// one after the other need few requests.
client::ScanRequest TransactionKeyspace::NextPageOf(const Rest& rest) {
  const size_t rows = std::max(rest.range.records_max, rest.passed_rows);
  const size_t bytes = std::max(rest.range.bytes_max, rest.passed_bytes);
  return {.start = rest.bounds.start,
          .end = rest.bounds.end,
          .is_reverse = rest.range.is_reverse,
          .is_keys_only = !rest.range.wants_values,
          .rows_max = static_cast<uint32_t>(std::min(rows, kRecordPageRowsMax)),
          .bytes_max = std::clamp<size_t>(bytes, 1, kRecordPageBytesMax)};
}

absl::Status TransactionKeyspace::VisitRecords(std::span<const RecordRange> ranges,
                                               backend::RecordVisitor visit) {
  std::vector<Rest> rests;
  rests.reserve(ranges.size());
  size_t records = 0;
  for (const RecordRange& range : ranges) {
    const Rest& rest = rests.emplace_back(Rest{.range = range, .bounds = EncodedRange(range)});
    records += std::min(range.records_max, kRecordPageRowsMax);
    const bool is_empty = rest.bounds.start >= rest.bounds.end || range.records_max == 0;
    if (is_empty || IsNew(range.collection) || !data_.keeps_pages()) continue;
    const KnownRecords& known = data_.RecordsFor(rest.bounds, range);
    if (!known.FirstPart(rest.bounds, range.is_reverse)) data_.Want(NextPageOf(rest));
  }
  RETURN_IF_ERROR(fetcher_.RequireRecords(records));
  for (size_t i = 0; i < rests.size(); ++i) {
    const auto visit_one = [&visit, i](const Record& record) { return visit(i, record); };
    ASSIGN_OR_RETURN(const bool goes_on, Visit(rests[i], visit_one));
    if (!goes_on) break;
  }
  return absl::OkStatus();
}

absl::StatusOr<bool> TransactionKeyspace::Visit(Rest& rest,
                                                absl::FunctionRef<bool(const Record&)> visit) {
  const bool is_reverse = rest.range.is_reverse;
  while (rest.bounds.start < rest.bounds.end && rest.range.records_max > 0) {
    RETURN_IF_ERROR(fetcher_.Step(1 + std::exchange(uncounted_steps_, 0)));
    KnownRecords unkept;
    const KnownRecords* known = &data_.RecordsFor(rest.bounds, rest.range);
    std::optional<EncodedRange> part =
        IsNew(rest.range.collection) ? rest.bounds : known->FirstPart(rest.bounds, is_reverse);
    if (!part && rest.passed_bytes < kKeptRangeBytesMax && data_.keeps_pages()) {
      const SnapshotData::Page& page = data_.Want(NextPageOf(rest));
      RETURN_IF_ERROR(AwaitRecords(rest.range.collection, page.has_arrived));
      RETURN_IF_ERROR(page.status);
      continue;
    }
    if (!part) {
      if (is_dry_run()) return absl::CancelledError("a dry run reads no long ranges");
      RETURN_IF_ERROR(fetcher_.RequireSnapshot());
      const client::ScanRequest request = NextPageOf(rest);
      const Future<client::ScanPage> answer = data_.Scan(request);
      RETURN_IF_ERROR(fetcher_.Await([&answer] { return answer->has_value(); }));
      RETURN_IF_ERROR(answer->value().status());
      unkept.Add(request, *std::move(answer->value()));
      known = &unkept;
      part = unkept.FirstPart(rest.bounds, is_reverse);
    }
    if (part && !VisitPart(*known, *part, rest, visit)) return false;
  }
  return true;
}

bool TransactionKeyspace::VisitPart(const KnownRecords& known, const EncodedRange& part, Rest& rest,
                                    absl::FunctionRef<bool(const Record&)> visit) {
  KnownRecords::Cursor stored(known, part, rest.range.is_reverse);
  size_t records = 0;
  size_t bytes = 0;
  const auto count = [&](const Record& record) {
    ++records;
    bytes += backend::kRecordPrefixBytes + record.key.size() + record.value.size();
    return visit(record);
  };
  const bool goes_on =
      backend::VisitRange(rest.range, part, record_changes_.sorted(), stored, count);
  uncounted_steps_ += std::max(records, stored.passed());
  rest.passed_rows += stored.passed();
  rest.passed_bytes += bytes;
  const bool has_enough_bytes = records > 0 && bytes >= rest.range.bytes_max;
  rest.range.records_max = has_enough_bytes ? 0 : rest.range.records_max - records;
  rest.range.bytes_max -= std::min(bytes, rest.range.bytes_max);
  if (rest.range.is_reverse) {
    rest.bounds.end = part.start;
  } else {
    rest.bounds.start = part.end;
  }
  return goes_on;
}

}  // namespace nokv::cluster
