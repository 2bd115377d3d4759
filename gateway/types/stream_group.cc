#include "gateway/types/stream_group.h"

#include "engine/base/codec.h"
#include "gateway/types/stream_keys.h"
#include "gateway/types/stream_leftovers.h"

#include <absl/container/btree_set.h>

#include <algorithm>
#include <array>
#include <utility>

namespace nokv::types {
namespace {

using backend::Record;
using backend::RecordRange;

// The first programs with streams wrote no `min_pending_id` and `released`. They ignore these
// numbers, and drop them when they change the group.
std::string EncodeGroup(const GroupState& group) {
  std::string value;
  const uint64_t entries_read = group.entries_read ? *group.entries_read + 1 : 0;
  for (const uint64_t number :
       {group.number, group.last_id.ms, group.last_id.number, entries_read, group.pending,
        group.consumers, group.max_pending_id.ms, group.max_pending_id.number,
        group.min_pending_id.ms, group.min_pending_id.number, group.released}) {
    PutVarint(value, number);
  }
  return value;
}

GroupState DecodeGroup(std::string_view value) {
  GroupState group;
  uint64_t entries_read = 0;
  Decoder decoder(value);
  for (uint64_t* const number :
       {&group.number, &group.last_id.ms, &group.last_id.number, &entries_read, &group.pending,
        &group.consumers, &group.max_pending_id.ms, &group.max_pending_id.number,
        &group.min_pending_id.ms, &group.min_pending_id.number, &group.released}) {
    decoder.Varint(number);
  }
  if (entries_read > 0) group.entries_read = entries_read - 1;
  return group;
}

std::string EncodeConsumer(const ConsumerState& consumer) {
  std::string value;
  PutVarint(value, consumer.number);
  PutVarint(value, consumer.seen_ms);
  PutVarint(value, consumer.pending);
  return value;
}

ConsumerState DecodeConsumer(std::string_view value) {
  ConsumerState consumer;
  Decoder decoder(value);
  decoder.Varint(&consumer.number) && decoder.Varint(&consumer.seen_ms) &&
      decoder.Varint(&consumer.pending);
  return consumer;
}

std::string EncodePending(const PendingEntry& entry) {
  std::string value;
  PutVarint(value, entry.consumer_number);
  PutVarint(value, entry.delivered_ms);
  PutVarint(value, entry.deliveries);
  return value + entry.consumer;
}

PendingEntry DecodePending(const StreamId& id, std::string_view value) {
  PendingEntry entry;
  entry.id = id;
  Decoder decoder(value);
  std::string_view consumer;
  decoder.Varint(&entry.consumer_number) && decoder.Varint(&entry.delivered_ms) &&
      decoder.Varint(&entry.deliveries) && decoder.Bytes(decoder.remaining(), &consumer);
  entry.consumer = consumer;
  return entry;
}

// Removes all records of the group whose keys begin with `space`.
absl::Status RemoveAll(RecordMap& records, char space, uint64_t group) {
  const std::string start = stream_keys::Numbered(space, group);
  const std::string end = stream_keys::Numbered(space, group + 1);
  std::vector<std::string> removed;
  RecordRange range{.collection = {}, .start = start, .end = end, .wants_values = false};
  RETURN_IF_ERROR(records.Visit({&range, 1}, [&](size_t, const Record& record) {
    removed.emplace_back(record.key);
    return true;
  }));
  for (const std::string& key : removed) records.Remove(key);
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<std::optional<StreamGroup>> StreamGroup::Find(Stream& stream,
                                                             std::string_view name) {
  if (stream.state().groups == 0) return std::nullopt;
  ASSIGN_OR_RETURN(const std::optional<std::string_view> value,
                   stream.records().Find(stream_keys::Group(name)));
  if (!value) return std::nullopt;
  StreamGroup group(stream, name);
  group.state_ = DecodeGroup(*value);
  if (stream.state().old_numbers > 0) RETURN_IF_ERROR(group.FindRemovedConsumers());
  return group;
}

absl::Status StreamGroup::FindRemovedConsumers() {
  const std::string start = stream_keys::Numbered(stream_keys::kOldNumbers, state_.number);
  const std::string end = stream_keys::Numbered(stream_keys::kOldNumbers, state_.number + 1);
  RecordRange range{.collection = {}, .start = start, .end = end, .wants_values = false};
  return stream_->records().Visit({&range, 1}, [&](size_t, const Record& record) {
    removed_consumers_.push_back(backend::LoadBigEndian(record.key.substr(start.size())));
    return true;
  });
}

bool StreamGroup::IsOfRemovedConsumer(const PendingEntry& entry) const {
  return std::binary_search(removed_consumers_.begin(), removed_consumers_.end(),
                            entry.consumer_number);
}

StreamGroup StreamGroup::Create(Stream& stream, std::string_view name) {
  StreamGroup group(stream, name);
  group.state_.number = stream.mutable_state().next_number++;
  ++stream.mutable_state().groups;
  return group;
}

absl::StatusOr<ConsumerState*> StreamGroup::FindConsumer(std::string_view name) {
  if (const auto known = consumers_.find(name); known != consumers_.end()) return &known->second;
  ASSIGN_OR_RETURN(const std::optional<std::string_view> value,
                   stream_->records().Find(ConsumerKey(name)));
  if (!value) return nullptr;
  return &consumers_.emplace(name, DecodeConsumer(*value)).first->second;
}

ConsumerState& StreamGroup::AddConsumer(std::string_view name, uint64_t now_ms) {
  ConsumerState& consumer = consumers_[std::string(name)];
  consumer = {.number = stream_->mutable_state().next_number++, .seen_ms = now_ms};
  ++state_.consumers;
  return consumer;
}

absl::Status StreamGroup::VisitConsumers(ConsumerVisitor visit) {
  const std::string start = ConsumerKey({});
  const std::string end = stream_keys::Numbered(stream_keys::kConsumers, state_.number + 1);
  RecordRange range{.collection = {}, .start = start, .end = end};
  const bool is_in_order = !stream_->records().may_have_long_keys();
  std::map<std::string, ConsumerState> sorted;
  RETURN_IF_ERROR(stream_->records().Visit({&range, 1}, [&](size_t, const Record& record) {
    const std::string_view name = record.key.substr(start.size());
    if (is_in_order) return visit(name, DecodeConsumer(record.value));
    sorted.emplace(name, DecodeConsumer(record.value));
    return true;
  }));
  for (const auto& [name, consumer] : sorted) {
    if (!visit(name, consumer)) break;
  }
  return absl::OkStatus();
}

absl::StatusOr<std::vector<PendingEntry>> StreamGroup::ReadPending(const PendingRange& range) {
  if (range.consumer != nullptr) return ReadOwned(range);
  std::vector<PendingEntry> entries;
  const uint64_t wanted = std::min(range.count, state_.pending);
  // Passing the records of acknowledged entries is slow.
  PendingRange rest = range;
  rest.start = std::max(range.start, state_.min_pending_id);
  rest.end = std::min(range.end, state_.max_pending_id);
  while (entries.size() < wanted && rest.start <= rest.end) {
    // Entries of removed consumers don't count, so a step may not find enough others.
    constexpr uint64_t kEntriesPerStep = 1000;
    const uint64_t left = wanted - entries.size();
    const uint64_t step = removed_consumers_.empty() ? left : std::max(left, kEntriesPerStep);
    const std::string start = PendingKey(rest.start);
    const std::string end = PendingKey(rest.end) + '\0';
    RecordRange records{.collection = {},
                        .start = start,
                        .end = end,
                        .is_reverse = range.is_reverse,
                        .records_max = step};
    uint64_t seen = 0;
    StreamId last;
    RETURN_IF_ERROR(stream_->records().Visit({&records, 1}, [&](size_t, const Record& record) {
      ++seen;
      last = stream_keys::IdIn(record.key);
      PendingEntry entry = DecodePending(last, record.value);
      if (!IsOfRemovedConsumer(entry)) entries.push_back(std::move(entry));
      return entries.size() < wanted;
    }));
    const std::optional<StreamId> next = range.is_reverse ? Before(last) : After(last);
    if (seen < step || !next) break;
    (range.is_reverse ? rest.end : rest.start) = *next;
  }
  return entries;
}

// Returns the IDs of the consumer's pending entries.
absl::StatusOr<std::vector<StreamId>> StreamGroup::FindOwned(const PendingRange& range) {
  std::vector<StreamId> ids;
  const uint64_t wanted = std::min(range.count, range.consumer->pending);
  const StreamId first = std::max(range.start, state_.min_pending_id);
  const StreamId last = std::min(range.end, state_.max_pending_id);
  if (wanted == 0 || first > last) return ids;
  const std::string start = OwnedKey(range.consumer->number, first);
  const std::string end = OwnedKey(range.consumer->number, last) + '\0';
  RecordRange records{.collection = {},
                      .start = start,
                      .end = end,
                      .is_reverse = range.is_reverse,
                      .records_max = wanted,
                      .wants_values = false};
  RETURN_IF_ERROR(stream_->records().Visit({&records, 1}, [&](size_t, const Record& record) {
    ids.push_back(stream_keys::IdIn(record.key));
    return true;
  }));
  return ids;
}

absl::StatusOr<std::vector<PendingEntry>> StreamGroup::ReadOwned(const PendingRange& range) {
  ASSIGN_OR_RETURN(const std::vector<StreamId> ids, FindOwned(range));
  std::vector<std::string> keys;
  for (const StreamId& id : ids) keys.push_back(PendingKey(id));
  RETURN_IF_ERROR(stream_->records().Load(keys));
  std::vector<PendingEntry> entries;
  for (const StreamId& id : ids) {
    ASSIGN_OR_RETURN(std::optional<PendingEntry> entry, FindPending(id));
    if (entry) entries.push_back(*std::move(entry));
  }
  return entries;
}

absl::Status StreamGroup::LoadPending(std::span<const StreamId> ids) {
  std::vector<std::string> keys;
  for (const StreamId& id : ids) {
    if (IsInBounds(id)) keys.push_back(PendingKey(id));
  }
  RETURN_IF_ERROR(stream_->records().Load(keys));
  absl::btree_set<std::string> consumers;
  for (const StreamId& id : ids) {
    ASSIGN_OR_RETURN(const std::optional<PendingEntry> entry, FindPending(id));
    if (entry) consumers.insert(ConsumerKey(entry->consumer));
  }
  return stream_->records().Load(std::vector<std::string>(consumers.begin(), consumers.end()));
}

absl::StatusOr<std::optional<PendingEntry>> StreamGroup::FindPending(const StreamId& id) {
  if (!IsInBounds(id)) return std::nullopt;
  ASSIGN_OR_RETURN(const std::optional<std::string_view> value,
                   stream_->records().Find(PendingKey(id)));
  if (!value) return std::nullopt;
  std::optional<PendingEntry> entry = DecodePending(id, *value);
  if (IsOfRemovedConsumer(*entry)) entry.reset();
  return entry;
}

absl::Status StreamGroup::Assign(const std::optional<PendingEntry>& before, PendingEntry entry) {
  ASSIGN_OR_RETURN(ConsumerState* const consumer, FindConsumer(entry.consumer));
  entry.consumer_number = consumer->number;
  if (!before || before->consumer_number != consumer->number) {
    if (before) RETURN_IF_ERROR(Release(*before));
    RETURN_IF_ERROR(stream_->records().Put(OwnedKey(consumer->number, entry.id), {}));
    const bool is_only = state_.pending == 0;
    state_.min_pending_id = is_only ? entry.id : std::min(state_.min_pending_id, entry.id);
    state_.max_pending_id = is_only ? entry.id : std::max(state_.max_pending_id, entry.id);
    ++consumer->pending;
    ++state_.pending;
  }
  return stream_->records().Put(PendingKey(entry.id), EncodePending(entry));
}

absl::Status StreamGroup::AddUnowned(const PendingEntry& entry) {
  return stream_->records().Put(PendingKey(entry.id), EncodePending(entry));
}

absl::StatusOr<bool> StreamGroup::AssignUnowned(const StreamId& id, std::string_view consumer) {
  ASSIGN_OR_RETURN(const std::optional<std::string_view> value,
                   stream_->records().Find(PendingKey(id)));
  if (!value) return false;
  PendingEntry entry = DecodePending(id, *value);
  if (entry.consumer_number != 0) return false;
  entry.consumer = consumer;
  RETURN_IF_ERROR(Assign(std::nullopt, std::move(entry)));
  return true;
}

absl::Status StreamGroup::Release(const PendingEntry& entry) {
  ASSIGN_OR_RETURN(ConsumerState* const consumer, FindConsumer(entry.consumer));
  if (consumer != nullptr) --consumer->pending;
  --state_.pending;
  ++state_.released;
  stream_->records().Remove(PendingKey(entry.id));
  stream_->records().Remove(OwnedKey(entry.consumer_number, entry.id));
  return absl::OkStatus();
}

absl::Status StreamGroup::RemoveConsumer(std::string_view name) {
  ASSIGN_OR_RETURN(const ConsumerState* const consumer, FindConsumer(name));
  if (consumer == nullptr) return absl::OkStatus();
  if (consumer->pending > kRemovedAtOnce / 2) {
    RETURN_IF_ERROR(LeaveRecords(state_.number, consumer->number, &stream_->mutable_state(),
                                 &stream_->records()));
    removed_consumers_.push_back(consumer->number);
    std::sort(removed_consumers_.begin(), removed_consumers_.end());
  } else {
    ASSIGN_OR_RETURN(const std::vector<StreamId> ids, FindOwned({.consumer = consumer}));
    for (const StreamId& id : ids) {
      stream_->records().Remove(PendingKey(id));
      stream_->records().Remove(OwnedKey(consumer->number, id));
    }
  }
  state_.pending -= consumer->pending;
  state_.released += consumer->pending;
  --state_.consumers;
  stream_->records().Remove(ConsumerKey(name));
  consumers_.erase(consumers_.find(name));
  return absl::OkStatus();
}

// Finds the first and the last pending entry.
absl::Status StreamGroup::CorrectBounds() {
  const std::string start = PendingKey(state_.min_pending_id);
  const std::string end = PendingKey(state_.max_pending_id) + '\0';
  std::array ranges = {RecordRange{.collection = {}, .start = start, .end = end},
                       RecordRange{.collection = {}, .start = start, .end = end}};
  ranges[1].is_reverse = true;
  for (RecordRange& range : ranges) {
    range.records_max = 1;
    range.wants_values = false;
  }
  state_.released = 0;
  return stream_->records().Visit(ranges, [&](size_t range, const Record& record) {
    (range == 0 ? state_.min_pending_id : state_.max_pending_id) = stream_keys::IdIn(record.key);
    return true;
  });
}

absl::Status StreamGroup::Store() {
  constexpr uint64_t kReleasedMax = 100;  // Reading costs a round trip on a cluster.
  if (state_.released >= kReleasedMax && state_.pending > 0 && !stream_->records().has_changed()) {
    RETURN_IF_ERROR(CorrectBounds());
  }
  for (const auto& [name, consumer] : consumers_) {
    RETURN_IF_ERROR(stream_->records().Put(ConsumerKey(name), EncodeConsumer(consumer)));
  }
  return stream_->records().Put(stream_keys::Group(name_), EncodeGroup(state_));
}

absl::Status StreamGroup::Remove() {
  const bool has_many = state_.consumers + 2 * state_.pending > kRemovedAtOnce;
  if (has_many || !removed_consumers_.empty()) {
    RETURN_IF_ERROR(LeaveRecords(state_.number, 0, &stream_->mutable_state(), &stream_->records()));
  } else {
    for (const char space : {stream_keys::kConsumers, stream_keys::kPending, stream_keys::kOwned}) {
      RETURN_IF_ERROR(RemoveAll(stream_->records(), space, state_.number));
    }
  }
  stream_->records().Remove(stream_keys::Group(name_));
  --stream_->mutable_state().groups;
  return absl::OkStatus();
}

absl::StatusOr<std::vector<std::string>> GroupNames(Stream& stream) {
  std::vector<std::string> names;
  if (stream.state().groups == 0) return names;
  RecordRange range{.collection = {}, .start = "g", .end = "h", .wants_values = false};
  RETURN_IF_ERROR(stream.records().Visit({&range, 1}, [&](size_t, const Record& record) {
    names.emplace_back(record.key.substr(1));
    return true;
  }));
  if (stream.records().may_have_long_keys()) std::sort(names.begin(), names.end());
  return names;
}

}  // namespace nokv::types
