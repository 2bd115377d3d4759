#include "gateway/cluster/known_records.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace nokv::cluster {

void KnownRecords::Cursor::Next() {
  ++passed_;
  if (is_reverse_) {
    --last_;
  } else {
    ++first_;
  }
}

void KnownRecords::Add(const client::ScanRequest& request, client::ScanPage&& page) {
  for (client::Row& row : page.rows) {
    rows_.try_emplace(std::move(row.key), std::move(row.value.bytes));
  }
  std::string start = request.start;
  std::string end = request.end;
  if (page.resume) (request.is_reverse ? start : end) = *page.resume;
  if (start >= end) return;
  auto other = ends_.upper_bound(start);
  if (other != ends_.begin() && std::prev(other)->second >= start) --other;
  while (other != ends_.end() && other->first <= end) {
    start = std::min(start, other->first);
    end = std::max(end, other->second);
    other = ends_.erase(other);
  }
  ends_.emplace(std::move(start), std::move(end));
}

std::optional<const std::string*> KnownRecords::Find(const std::string& key) const {
  const auto after = ends_.upper_bound(key);
  if (after == ends_.begin() || std::prev(after)->second <= key) return std::nullopt;
  const auto found = rows_.find(key);
  return found == rows_.end() ? nullptr : &found->second;
}

std::optional<backend::EncodedRange> KnownRecords::FirstPart(const backend::EncodedRange& bounds,
                                                             bool is_reverse) const {
  const auto after = is_reverse ? ends_.lower_bound(bounds.end) : ends_.upper_bound(bounds.start);
  if (after == ends_.begin()) return std::nullopt;
  const auto& [start, end] = *std::prev(after);
  if (is_reverse ? end < bounds.end : end <= bounds.start) return std::nullopt;
  backend::EncodedRange part = bounds;
  part.start = std::max(part.start, start);
  part.end = std::min(part.end, end);
  return part;
}

}  // namespace nokv::cluster
