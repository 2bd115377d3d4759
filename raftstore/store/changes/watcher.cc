#include "raftstore/store/changes/watcher.h"

#include "raftstore/store/requests/answers.h"

#include <xxhash.h>

#include <algorithm>
#include <utility>

namespace nokv::store {
namespace {

constexpr int kWatchedRangesMax = 1024;

}  // namespace

Refusal CheckChanges(const kv::v1::ChangesRequest& request) {
  if (request.watcher_id() == 0) return NotServed("watcher_id must not be 0");
  if (request.ranges_size() > kWatchedRangesMax) {
    return NotServed(fmt::format("a watch may have at most {} ranges", kWatchedRangesMax));
  }
  const kv::v1::ChangePosition& after = request.after();
  if (after.commit_ts() == UINT64_MAX || after.key().size() > mvcc::kUserKeyBytesMax ||
      (after.start_ts() != 0 && after.commit_ts() == 0)) {
    return NotServed("`after` is not the position of a change");
  }
  const std::string* last_end = nullptr;
  for (const kv::v1::KeyRange& range : request.ranges()) {
    const std::string& end = range.end_key();
    if ((!end.empty() && end <= range.start_key()) ||
        (last_end != nullptr && (last_end->empty() || range.start_key() < *last_end))) {
      return NotServed("the ranges must be sorted and disjoint, and none may be empty");
    }
    if (std::max(range.start_key().size(), end.size()) > mvcc::kUserKeyBytesMax + 1) {
      return NotServed("a bound of a range is longer than any key");
    }
    if (EndsBefore("\xff", end) && !request.context().may_use_system_keys()) {
      return NotServed("keys from byte FF on belong to the system; end the range there");
    }
    last_end = &end;
  }
  return std::nullopt;
}

std::vector<KeySpan> SpansOf(const kv::v1::ChangesRequest& request) {
  std::vector<KeySpan> spans;
  for (const kv::v1::KeyRange& range : request.ranges()) {
    spans.push_back({.start = range.start_key(), .end = range.end_key()});
  }
  return spans;
}

std::string PositionOf(const kv::v1::ChangePosition& position) {
  if (position.start_ts() == 0) return PositionAfter(position.commit_ts());
  std::string bytes;
  SetReference(bytes, position.commit_ts(), position.start_ts(), mvcc::KeyPrefix(position.key()));
  return bytes;
}

KeySpan Overlap(const KeySpan& span, const Region& region) {
  return {.start = std::max(span.start, region.start_key),
          .end = EndsBefore(span.end, region.end_key) ? span.end : region.end_key};
}

RowRange RowsOf(const KeySpan& span) {
  return {.start = EncodedBound(span.start), .end = EncodedBound(span.end)};
}

WatchedKeys::WatchedKeys(std::vector<KeySpan> parts) {
  for (KeySpan& part : parts) {
    if (!spans.empty() && spans.back().end == part.start) {
      spans.back().end = std::move(part.end);
    } else {
      spans.push_back(std::move(part));
    }
  }
  std::string bounds;
  for (const KeySpan& span : spans) {
    rows.Append(RowsOf(span));
    PutLengthPrefixed(bounds, span.start);
    PutLengthPrefixed(bounds, span.end);
  }
  hash = XXH3_64bits(bounds.data(), bounds.size()) | 1;
  memory_bytes = 2 * bounds.size() + 256 * (spans.size() + 1);
}

std::shared_ptr<const WatchedKeys> CoveredKeys(const WatchedKeys& watched,
                                               const Resolver& resolver) {
  std::vector<KeySpan> parts;
  for (const KeySpan& span : watched.spans) {
    resolver.ForEachCovered(span,
                            [&](Peer& peer) { parts.push_back(Overlap(span, peer.region())); });
  }
  return std::make_shared<const WatchedKeys>(std::move(parts));
}

void ChangesCall::Answer(const WatchedKeys& covered, kv::v1::ChangesPage page) {
  kv::v1::ChangePosition& through = *page.mutable_through();
  through.set_commit_ts(CommitTsOf(cursor));
  if (!PrefixOf(cursor).empty()) {
    absl::StatusOr<std::string> key = mvcc::DecodeUserKey(PrefixOf(cursor));
    if (!key.ok()) return pending->Answer(key.status());
    through.set_start_ts(StartTsOf(cursor));
    through.set_key(*std::move(key));
  }
  page.set_coverage(covered.hash);
  if (covered.hash != request().known_coverage()) {
    for (const KeySpan& span : covered.spans) {
      kv::v1::KeyRange& range = *page.add_covered();
      range.set_start_key(span.start);
      range.set_end_key(span.end);
    }
  }
  CommandResult result;
  *result.mutable_changes()->mutable_page() = std::move(page);
  pending->Answer(std::move(result));
}

}  // namespace nokv::store
