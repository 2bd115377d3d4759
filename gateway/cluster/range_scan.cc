#include "gateway/cluster/range_scan.h"

#include "gateway/backend/key_encoding.h"
#include "gateway/backend/object_encoding.h"

#include <algorithm>
#include <iterator>

namespace nokv::cluster {
namespace {

constexpr size_t kPageRowsMax = 16'384;
constexpr size_t kPageRowsMin = 64;
constexpr size_t kPageBytesMax = 1 << 20;

}  // namespace

void KeyScan::Restart() {
  next_ = request_.start;
  page_rows_max_ = kPageRowsMax;
  pages_ = 0;
  rows_.clear();
  has_more_ = is_done_ = false;
}

client::ScanRequest KeyScan::NextRequest() const {
  // Read one row more than needed, to find out whether there are more.
  const size_t rows = std::min(request_.rows_max, page_rows_max_) + 1;
  return {.start = next_,
          .end = request_.end,
          .is_keys_only = !request_.wants_types,
          .rows_max = static_cast<uint32_t>(rows)};
}

void KeyScan::Take(client::ScanPage page) {
  std::string skip_to;
  for (client::Row& row : page.rows) {
    if (row.key < skip_to) continue;
    if (backend::IsRecordKey(row.key)) {
      skip_to = backend::NextSlotStart(row.key);
    } else if (backend::Chooses(request_.filter, row.key)) {
      rows_.push_back({.encoded = std::move(row.key), .type = backend::TypeOf(row.value.bytes)});
    }
  }
  page_rows_max_ = skip_to.empty() ? std::min(4 * page_rows_max_, kPageRowsMax) : kPageRowsMin;
  has_more_ = page.resume.has_value() && std::max(*page.resume, skip_to) < request_.end;
  is_done_ =
      !has_more_ || backend::HasEnough(rows_, request_.rows_max) || ++pages_ >= request_.pages_max;
  if (has_more_) next_ = std::max(*std::move(page.resume), skip_to);
}

void RecordScan::Restart() {
  next_ = is_reverse_ ? bounds_.end : bounds_.start;
  rows_.clear();
  size_bytes_ = 0;
  has_more_ = false;
  is_done_ = bounds_.start >= bounds_.end || rows_max_ == 0;
}

bool RecordScan::Covers(const backend::RecordRange& range, const backend::EncodedRange& bounds,
                        size_t rows_max) const {
  const bool has_enough =
      is_done_ ? !has_more_ || rows_.size() >= rows_max || size_bytes_ >= range.bytes_max
               : rows_max_ >= rows_max && bytes_max_ >= range.bytes_max;
  return has_enough && bounds_.start == bounds.start && bounds_.end == bounds.end &&
         is_reverse_ == range.is_reverse && (has_values_ || !range.wants_values);
}

backend::EncodedRange RecordScan::ScannedBounds() const {
  backend::EncodedRange bounds = bounds_;
  if (!has_more_ || rows_.empty()) return bounds;
  if (is_reverse_) {
    bounds.start = rows_.back().key;
  } else {
    bounds.end = rows_.back().key + '\0';
  }
  return bounds;
}

client::ScanRequest RecordScan::NextRequest() const {
  const size_t rows = std::min(rows_max_ - rows_.size(), kPageRowsMax);
  return {.start = is_reverse_ ? bounds_.start : next_,
          .end = is_reverse_ ? next_ : bounds_.end,
          .is_reverse = is_reverse_,
          .is_keys_only = !has_values_,
          .rows_max = static_cast<uint32_t>(rows),
          .bytes_max = std::min(kPageBytesMax, bytes_max_ - size_bytes_)};
}

void RecordScan::Take(client::ScanPage page) {
  for (const client::Row& row : page.rows) size_bytes_ += row.key.size() + row.value.bytes.size();
  std::move(page.rows.begin(), page.rows.end(), std::back_inserter(rows_));
  has_more_ = page.resume.has_value();
  is_done_ = !has_more_ || rows_.size() >= rows_max_ || size_bytes_ >= bytes_max_;
  if (!is_done_) next_ = *std::move(page.resume);
}

}  // namespace nokv::cluster
