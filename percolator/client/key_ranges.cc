#include "percolator/client/key_ranges.h"

#include "percolator/client/cause.h"
#include "percolator/mvcc/key_codec.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace nokv::client {

KeyRange PrefixRange(std::string_view prefix) {
  KeyRange range{.start = std::string(prefix), .end = std::string(prefix)};
  while (range.end.ends_with('\xff')) range.end.pop_back();
  if (!range.end.empty()) range.end.back() = static_cast<char>(range.end.back() + 1);
  return range;
}

void EndBeforeSystemKeys(KeyRange& range) {
  if (range.end.empty() || range.end.starts_with('\xff')) range.end.assign(1, '\xff');
}

void ShortenBound(std::string& bound) {
  if (bound.size() != mvcc::kUserKeyBytesMax + 1 || bound.back() != '\0') return;
  std::string shorter = PrefixRange(bound.substr(0, mvcc::kUserKeyBytesMax)).end;
  if (!shorter.empty()) bound = std::move(shorter);
}

void JoinManyReads(std::vector<std::string>& keys, std::vector<KeyRange>& ranges) {
  if (keys.size() + ranges.size() <= kTransactionReadsMax) return;
  for (const std::string& key : keys) ranges.push_back({.start = key, .end = key + '\0'});
  keys.clear();
  JoinRanges(ranges);
  // A check reads all keys in the joined gaps, so most gaps should stay.
  JoinClosest(ranges, {.ranges_max = kTransactionReadsMax / 2, .bytes_max = SIZE_MAX});
  for (KeyRange& range : std::exchange(ranges, {})) {
    IsSingleKey(range) ? keys.push_back(std::move(range.start))
                       : ranges.push_back(std::move(range));
  }
}

bool IsInRanges(const std::vector<KeyRange>& ranges, std::string_view key) {
  const auto after = std::partition_point(
      ranges.begin(), ranges.end(), [key](const KeyRange& range) { return range.start <= key; });
  return after != ranges.begin() && IsInRange(*std::prev(after), key);
}

absl::Status CheckDeletedRange(const KeyRange& range, size_t keys, size_t bytes) {
  if (keys <= kTransactionKeysMax && bytes <= kTransactionBytesMax) return absl::OkStatus();
  return WithCause(
      Cause::kTooLarge,
      InvalidArgumentError("the range from \"{}\" to \"{}\" is too large for a transaction, which "
                           "can write {} keys and {} bytes; delete it in parts with DeleteRange "
                           "outside a transaction, or with `nokv kv del-range`",
                           mvcc::ShowKey(range.start), mvcc::ShowKey(range.end),
                           kTransactionKeysMax, kTransactionBytesMax));
}

}  // namespace nokv::client
