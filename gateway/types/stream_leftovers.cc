#include "gateway/types/stream_leftovers.h"

#include "engine/base/codec.h"
#include "gateway/types/long_records.h"
#include "gateway/types/stream_keys.h"

#include <algorithm>
#include <array>
#include <optional>
#include <string>
#include <vector>

namespace nokv::types {
namespace {

using backend::Record;
using backend::RecordRange;

// A removed group or consumer.
struct OldNumber {
  std::string key;   // The key of the record that notes the removal.
  std::string last;  // The head of the last key that was removed.
  uint64_t group = 0;
  uint64_t consumer = 0;  // 0: the whole group.
};

absl::StatusOr<std::optional<OldNumber>> FindOldNumber(RecordMap& records) {
  std::optional<OldNumber> old;
  const std::string start = stream_keys::Start(stream_keys::kOldNumbers);
  const std::string end = stream_keys::End(stream_keys::kOldNumbers);
  RecordRange range{.collection = {}, .start = start, .end = end, .records_max = 1};
  RETURN_IF_ERROR(records.Visit({&range, 1}, [&](size_t, const Record& record) {
    old = {.key = std::string(record.key),
           .last = std::string(record.value),
           .group = backend::LoadBigEndian(record.key.substr(1, 4)),
           .consumer = backend::LoadBigEndian(record.key.substr(5, 4))};
    return true;
  }));
  return old;
}

// Returns the keys of the next records to remove for a removed group or consumer.
absl::StatusOr<std::vector<std::string>> OldKeys(const OldNumber& old, uint64_t records_max,
                                                 RecordMap& records) {
  std::vector<std::string> bounds;
  if (old.consumer != 0) {
    bounds = {stream_keys::Numbered(stream_keys::kOwned, old.group, old.consumer),
              stream_keys::Numbered(stream_keys::kOwned, old.group, old.consumer + 1)};
  } else {
    for (const char space : {stream_keys::kConsumers, stream_keys::kPending, stream_keys::kOwned}) {
      bounds.push_back(stream_keys::Numbered(space, old.group));
      bounds.push_back(stream_keys::Numbered(space, old.group + 1));
    }
  }
  std::vector<RecordRange> ranges;
  for (size_t i = 0; i < bounds.size(); i += 2) {
    bounds[i] = std::max(bounds[i], old.last);  // Passing removed records is slow.
    if (bounds[i] >= bounds[i + 1]) continue;
    ranges.push_back({.collection = {},
                      .start = bounds[i],
                      .end = bounds[i + 1],
                      .records_max = records_max,
                      .wants_values = false});
  }
  std::vector<std::string> keys;
  RETURN_IF_ERROR(records.Visit(ranges, [&](size_t, const Record& record) {
    keys.emplace_back(record.key);
    return keys.size() < records_max;
  }));
  return keys;
}

// Removes the entries with these IDs from the pending ones, unless another consumer has them now.
absl::Status RemovePendingOf(const OldNumber& old, std::span<const std::string> owned_keys,
                             RecordMap& records) {
  std::vector<std::string> keys;
  for (const std::string& key : owned_keys) {
    keys.push_back(stream_keys::Pending(old.group, stream_keys::IdIn(key)));
  }
  RETURN_IF_ERROR(records.Load(keys));
  for (const std::string& key : keys) {
    ASSIGN_OR_RETURN(const std::optional<std::string_view> value, records.Find(key));
    uint64_t consumer = 0;
    if (value && Decoder(*value).Varint(&consumer) && consumer == old.consumer) records.Remove(key);
  }
  return absl::OkStatus();
}

absl::Status RemoveOldNumber(uint64_t records_max, StreamState* state, RecordMap* records) {
  ASSIGN_OR_RETURN(const std::optional<OldNumber> old, FindOldNumber(*records));
  if (!old) return InternalError("a removed consumer group has no record");
  ASSIGN_OR_RETURN(const std::vector<std::string> keys, OldKeys(*old, records_max, *records));
  if (old->consumer != 0) RETURN_IF_ERROR(RemovePendingOf(*old, keys, *records));
  for (const std::string& key : keys) records->Remove(key);
  if (keys.size() == records_max) {
    // The next step begins at this key. Of a long key, only the head has a place in the order.
    return records->Put(old->key, keys.back().substr(0, kLongKeyHeadBytes));
  }
  records->Remove(old->key);
  --state->old_numbers;
  return absl::OkStatus();
}

}  // namespace

absl::Status RemoveOldEntries(uint64_t records_max, StreamState* state, RecordMap* records) {
  const std::string entries_start = stream_keys::Entry(state->old_from);
  const std::string entries_end = state->size > 0 ? stream_keys::Entry(state->first_id)
                                                  : stream_keys::End(stream_keys::kEntries);
  const std::string nodes_start = stream_keys::Node(state->old_from);
  // The header has the first node, so that node's own record is old, too. If the header has no
  // first node, no node needs a record.
  const std::string nodes_end = state->head.size > 0 ? stream_keys::AfterNode(state->head.first)
                                                     : stream_keys::End(stream_keys::kNodes);
  std::array ranges = {RecordRange{.collection = {}, .start = entries_start, .end = entries_end},
                       RecordRange{.collection = {}, .start = nodes_start, .end = nodes_end}};
  for (RecordRange& range : ranges) {
    range.records_max = records_max;
    range.wants_values = false;
  }
  std::array<std::vector<std::string>, 2> keys;
  RETURN_IF_ERROR(records->Visit(ranges, [&](size_t range, const Record& record) {
    keys[range].emplace_back(record.key);
    return true;
  }));
  // Entries and nodes are removed up to the same ID, so that one ID tells how far the removal has
  // got.
  StreamId end = kLastStreamId;
  for (const std::vector<std::string>& found : keys) {
    if (found.size() == records_max) end = std::min(end, stream_keys::IdIn(found.back()));
  }
  for (const std::vector<std::string>& found : keys) {
    for (const std::string& key : found) {
      if (stream_keys::IdIn(key) <= end) records->Remove(key);
    }
  }
  state->old_from = After(end).value_or(StreamId());
  return absl::OkStatus();
}

absl::Status LeaveRecords(uint64_t group, uint64_t consumer, StreamState* state,
                          RecordMap* records) {
  ++state->old_numbers;
  return records->Put(stream_keys::Numbered(stream_keys::kOldNumbers, group, consumer), {});
}

absl::Status RemoveLeftovers(uint64_t records_max, StreamState* state, RecordMap* records) {
  if (state->old_from != StreamId()) {
    RETURN_IF_ERROR(RemoveOldEntries(records_max, state, records));
  }
  return state->old_numbers > 0 ? RemoveOldNumber(records_max, state, records) : absl::OkStatus();
}

}  // namespace nokv::types
