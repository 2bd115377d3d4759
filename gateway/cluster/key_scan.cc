#include "gateway/cluster/key_scan.h"

#include "gateway/backend/key_encoding.h"
#include "gateway/backend/object_encoding.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace nokv::cluster {
namespace {

constexpr size_t kKeyPageRowsMax = 16'384;
constexpr size_t kKeyPageRowsMin = 64;
constexpr uint64_t kScanParts = 32;

// A range that is read one page after the other.
class ScanPart {
 public:
  ScanPart(const KeyScan& scan, std::string start, std::string end, size_t page_rows)
      : found{.has_more = start < end, .next = std::move(start)},
        scan_(&scan),
        end_(std::move(end)),
        page_rows_(page_rows) {}

  bool is_done() const {
    return !found.has_more || backend::HasEnough(found.rows, scan_->rows_max) ||
           pages_ >= scan_->pages_max;
  }

  bool has_answer() const { return answer_ != nullptr && answer_->has_value(); }

  // Does nothing if a request is under way.
  void Request(SnapshotData& data) {
    if (answer_ != nullptr) return;
    // Read one row more than needed, to find out whether there are more.
    const size_t rows = std::min(scan_->rows_max, page_rows_) + 1;
    answer_ = data.Scan({.start = found.next,
                         .end = end_,
                         .is_keys_only = !scan_->wants_types,
                         .rows_max = static_cast<uint32_t>(rows),
                         .skipped = kRecords});
  }

  absl::Status TakeAnswer(Fetcher& fetcher) {
    const Future<client::ScanPage> answer = std::exchange(answer_, nullptr);
    RETURN_IF_ERROR(answer->value().status());
    client::ScanPage& page = *answer->value();
    std::string skip_to;
    for (client::Row& row : page.rows) {
      if (row.key < skip_to) continue;
      if (backend::IsRecordKey(row.key)) {
        skip_to = backend::NextSlotStart(row.key);
      } else if (backend::Chooses(scan_->filter, row.key)) {
        ++found.count;
        if (!scan_->wants_rows) continue;
        found.rows.push_back(
            {.encoded = std::move(row.key), .type = backend::TypeOf(row.value.bytes)});
      }
    }
    ++pages_;
    page_rows_ = skip_to.empty() ? std::min(4 * page_rows_, kKeyPageRowsMax) : kKeyPageRowsMin;
    // The records of one slot can fill many regions.
    if (page.resume && backend::IsRecordKey(*page.resume)) {
      skip_to = backend::NextSlotStart(*page.resume);
    }
    found.has_more = page.resume.has_value() && std::max(*page.resume, skip_to) < end_;
    if (found.has_more) found.next = std::max(*page.resume, skip_to);
    return fetcher.Step(page.rows.size());
  }

  ScannedKeys found;

 private:
  const KeyScan* scan_;
  std::string end_;
  size_t page_rows_;  // Small after a page with records, because more may follow.
  size_t pages_ = 0;
  Future<client::ScanPage> answer_;
};

// Ends the first part, and adds parts for the rest of its range.
void DivideRest(const KeyScan& scan, std::vector<ScanPart>& parts) {
  parts[0].found.has_more = false;
  std::string start = parts[0].found.next;
  for (uint64_t i = 1; i < kScanParts; ++i) {
    std::string end =
        backend::PlaceStart(backend::DatabaseOf(scan.start), backend::kPlaces / kScanParts * i);
    if (end <= start || end >= scan.end) continue;
    parts.emplace_back(scan, std::move(start), end, kKeyPageRowsMin);
    start = std::move(end);
  }
  parts.emplace_back(scan, std::move(start), scan.end, kKeyPageRowsMin);
}

}  // namespace

absl::StatusOr<ScannedKeys> ScanKeys(SnapshotData& data, Fetcher& fetcher, const KeyScan& scan) {
  RETURN_IF_ERROR(fetcher.RequireSnapshot());
  if (fetcher.is_dry_run()) return absl::CancelledError("a dry run scans no keys");
  std::vector<ScanPart> parts = {ScanPart(scan, scan.start, scan.end, kKeyPageRowsMax)};
  while (!std::ranges::all_of(parts, &ScanPart::is_done)) {
    for (ScanPart& part : parts) {
      if (!part.is_done()) part.Request(data);
    }
    RETURN_IF_ERROR(
        fetcher.Await([&parts] { return std::ranges::any_of(parts, &ScanPart::has_answer); }));
    for (ScanPart& part : parts) {
      if (part.has_answer()) RETURN_IF_ERROR(part.TakeAnswer(fetcher));
    }
    const bool is_long = scan.rows_max == SIZE_MAX && parts[0].found.has_more;
    if (is_long) DivideRest(scan, parts);
  }
  ScannedKeys all = std::move(parts[0].found);
  for (ScanPart& part : std::span(parts).subspan(1)) {
    std::ranges::move(part.found.rows, std::back_inserter(all.rows));
    all.count += part.found.count;
  }
  return all;
}

}  // namespace nokv::cluster
