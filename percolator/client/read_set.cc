#include "percolator/client/read_set.h"

#include "percolator/client/key_ranges.h"

#include <utility>

namespace nokv::client {
namespace {

bool Covers(const KeyRange& outer, const KeyRange& inner) {
  return outer.start <= inner.start &&
         (outer.end.empty() || (!inner.end.empty() && inner.end <= outer.end));
}

}  // namespace

void ReadSet::AddKey(std::string_view key, bool has_expiry) {
  keys_.emplace(key, has_expiry);
  Shrink();
}

void ReadSet::AddRange(KeyRange range) {
  // An iterator extends its range at each step.
  if (!ranges_.empty() && Covers(range, ranges_.back())) ranges_.pop_back();
  ranges_.push_back(std::move(range));
  Shrink();
}

void ReadSet::Shrink() {
  if (keys_.size() + ranges_.size() <= kTransactionReadsMax) return;
  std::vector<std::string> keys;
  keys.reserve(keys_.size());
  for (const auto& [key, has_expiry] : keys_) keys.push_back(key);
  JoinManyReads(keys, ranges_);
  std::erase_if(keys_, [this](const auto& read) { return IsInRanges(ranges_, read.first); });
  // A range of one key has become a key, whose value may expire.
  for (std::string& key : keys) keys_.emplace(std::move(key), true);
}

void ReadSet::MoveTo(const WriteBuffer& writes, CommitRequest& request) {
  for (const auto& [key, has_expiry] : keys_) {
    if (has_expiry || !writes.Contains(key)) request.read_keys.push_back(key);
  }
  keys_.clear();
  JoinRanges(ranges_);
  request.read_ranges = std::exchange(ranges_, {});
}

}  // namespace nokv::client
