#include "gateway/backend/eviction/key_sampler.h"

#include "gateway/backend/key_encoding.h"
#include "gateway/backend/pending_changes.h"

#include <algorithm>

namespace nokv::backend {
namespace {

constexpr size_t kRunKeys = 16;
constexpr size_t kFirstKeys = 256;
constexpr size_t kRunBytesMax = 64 << 10;

}  // namespace

void KeySampler::set_keys(uint64_t keys) {
  // Hands catch up with each other over time, so new keys must never stop moving them.
  offered_ = std::min(offered_, 2 * keys);
}

void KeySampler::Offer(std::string_view key) {
  const uint64_t hand = offered_ < hands_.size() ? offered_ : random_.Uniform(offered_ + 1);
  ++offered_;
  if (hand < hands_.size()) hands_[hand] = key;
}

std::unique_ptr<Iterator> KeySampler::NewIterator() {
  return db_.NewIterator({.lower_bound = SpaceStart(space_, 0),
                          .upper_bound = SpaceStart(space_, kDatabases),
                          .keys_only = true});
}

bool KeySampler::FindKey(Iterator& rows) const {
  return space_ == kObjectSpace ? SkipRecords(rows) : rows.Valid();
}

// Goes around the space at most once. A hand within the previous run begins where that one ends.
absl::StatusOr<std::vector<std::string>> KeySampler::Sample() {
  std::sort(hands_.begin(), hands_.end());
  const std::unique_ptr<Iterator> rows = NewIterator();
  std::vector<std::string> keys;
  const std::string start = std::max(hands_[0], SpaceStart(space_, 0));
  rows->Seek(start);
  bool has_wrapped = false;
  for (std::string& hand : hands_) {
    if (!has_wrapped && rows->Valid() && rows->key() < hand) rows->Seek(hand);
    for (size_t i = 0, bytes = 0; i < kRunKeys && bytes < kRunBytesMax; ++i, rows->Next()) {
      if (!FindKey(*rows) && !has_wrapped && rows->status().ok()) {
        has_wrapped = true;
        rows->SeekToFirst();
      }
      if (!FindKey(*rows) || (has_wrapped && rows->key() >= start)) {
        RETURN_IF_ERROR(rows->status());
        return keys;
      }
      bytes += keys.emplace_back(rows->key()).size();
    }
    hand = keys.back() + '\0';
  }
  return keys;
}

absl::StatusOr<std::vector<std::string>> KeySampler::First() {
  const std::unique_ptr<Iterator> rows = NewIterator();
  std::vector<std::string> keys;
  for (rows->SeekToFirst(); FindKey(*rows);) {
    const std::string end = SpaceEnd(space_, DatabaseOf(rows->key()));
    for (size_t i = 0, bytes = 0; i < kFirstKeys && bytes < kRunBytesMax; ++i, rows->Next()) {
      if (!FindKey(*rows) || rows->key() >= end) break;
      bytes += keys.emplace_back(rows->key()).size();
    }
    if (rows->Valid()) rows->Seek(end);
  }
  RETURN_IF_ERROR(rows->status());
  return keys;
}

}  // namespace nokv::backend
