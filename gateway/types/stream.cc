#include "gateway/types/stream.h"

#include "engine/base/codec.h"
#include "gateway/types/stream_keys.h"
#include "gateway/types/stream_leftovers.h"

#include <algorithm>
#include <array>
#include <tuple>
#include <utility>

namespace nokv::types {
namespace {

using backend::Record;
using backend::RecordRange;

constexpr uint8_t kUsualFormat = 1;
constexpr uint8_t kFormatWithLeftovers = 2;

// Lists the numbers of the header in the order in which they are stored.
auto NumbersOf(StreamState& s) {
  return std::array{&s.size,
                    &s.entries_added,
                    &s.first_id.ms,
                    &s.first_id.number,
                    &s.last_id.ms,
                    &s.last_id.number,
                    &s.max_deleted_id.ms,
                    &s.max_deleted_id.number,
                    &s.groups,
                    &s.next_number,
                    &s.nodes,
                    &s.head.first.ms,
                    &s.head.first.number,
                    &s.head.last.ms,
                    &s.head.last.number,
                    &s.head.size,
                    &s.tail.first.ms,
                    &s.tail.first.number,
                    &s.tail.last.ms,
                    &s.tail.last.number,
                    &s.tail.size,
                    &s.tail.added,
                    &s.tail.bytes,
                    &s.tail.fields};
}

// Lists the numbers that follow in kFormatWithLeftovers.
auto NumbersOfLeftovers(StreamState& s) {
  return std::array{&s.old_from.ms, &s.old_from.number, &s.old_numbers, &s.removals_due};
}

void DecodeWords(std::string_view value, std::vector<std::string_view>* words) {
  words->clear();
  Decoder decoder(value);
  uint64_t count = 0;
  decoder.Varint(&count);
  for (std::string_view word; count > 0 && decoder.LengthPrefixed(&word); --count) {
    words->push_back(word);
  }
}

}  // namespace

absl::StatusOr<Stream> Stream::Open(backend::Keyspace& keyspace, int database, std::string_view key,
                                    const backend::Object* object) {
  Stream stream(RecordMap(keyspace, database, key, backend::ObjectType::kStream, object));
  if (object == nullptr) return stream;
  Decoder header(stream.records_.header());
  uint8_t format = 0;
  header.Fixed(&format);
  if (format > kFormatWithLeftovers) {
    return UnimplementedError("the stream has format {}, but this program supports only {}", format,
                              kFormatWithLeftovers);
  }
  for (uint64_t* const number : NumbersOf(stream.state_)) header.Varint(number);
  if (format == kFormatWithLeftovers) {
    for (uint64_t* const number : NumbersOfLeftovers(stream.state_)) header.Varint(number);
  }
  if (!header.done()) {
    return DataLossError("the header of a stream is damaged: {} bytes",
                         stream.records_.header().size());
  }
  return stream;
}

absl::Status Stream::Store() {
  ASSIGN_OR_RETURN(const std::string header, MakeHeader());
  return records_.Store(header);
}

absl::Status Stream::StoreQuietly() {
  ASSIGN_OR_RETURN(const std::string header, MakeHeader());
  return is_new() ? records_.Store(header) : records_.StoreQuietly(header);
}

// Encodes the header. Before that, removes some of the records that the stream no longer needs.
absl::StatusOr<std::string> Stream::MakeHeader() {
  // Keys have 32 bits for these numbers, and a range ends at the next number.
  if (state_.next_number > UINT32_MAX) {
    return InvalidArgumentError("this stream has had {} groups and consumers, and can't have more",
                                UINT32_MAX - 1);
  }
  if (HasLeftovers(state_)) RETURN_IF_ERROR(RemoveSomeLeftovers());
  const bool has_leftovers = HasLeftovers(state_);
  constexpr size_t kNumbersMax = 32;
  char header[1 + kNumbersMax * kVarintMaxBytes];
  header[0] = static_cast<char>(has_leftovers ? kFormatWithLeftovers : kUsualFormat);
  char* end = header + 1;
  for (const uint64_t* const number : NumbersOf(state_)) end = EncodeVarint(end, *number);
  if (has_leftovers) {
    for (const uint64_t* const number : NumbersOfLeftovers(state_)) {
      end = EncodeVarint(end, *number);
    }
  }
  static_assert(std::tuple_size_v<decltype(NumbersOf(state_))> +
                    std::tuple_size_v<decltype(NumbersOfLeftovers(state_))> <=
                kNumbersMax);
  return std::string(header, end);
}

absl::Status Stream::RemoveSomeLeftovers() {
  constexpr uint64_t kRecordsMin = 100;
  // Remove twice as many records as are added, so that the unneeded ones don't pile up.
  state_.removals_due += 2 * records_.put_count();
  if (records_.has_changed()) return absl::OkStatus();
  const uint64_t due = std::min<uint64_t>(state_.removals_due, records_.changes_max() / 10);
  state_.removals_due -= due;
  return RemoveLeftovers(std::max(due, kRecordsMin), &state_, &records_);
}

absl::Status Stream::Visit(const EntryRange& range, Visitor visit) {
  // Skip the keys before the first entry and after the last one. Passing many removed records is
  // slow.
  const StreamId first = std::max(range.start, state_.first_id);
  const StreamId last = std::min(range.end, state_.last_id);
  if (state_.size == 0 || range.count == 0 || first > last) return absl::OkStatus();
  const std::string start = stream_keys::Entry(first);
  const std::string end = stream_keys::Entry(last) + '\0';
  RecordRange records{.collection = {},
                      .start = start,
                      .end = end,
                      .is_reverse = range.is_reverse,
                      .records_max = std::min(range.count, state_.size)};
  StreamEntry entry;
  return records_.Visit({&records, 1}, [&](size_t, const Record& record) {
    entry.id = stream_keys::IdIn(record.key);
    DecodeWords(record.value, &entry.words);
    return visit(entry);
  });
}

absl::StatusOr<std::vector<StreamEntry>> Stream::Read(std::span<const StreamId> ids) {
  RETURN_IF_ERROR(records_.Load(KeysOf(ids)));
  std::vector<StreamEntry> entries(ids.size());
  for (size_t i = 0; i < ids.size(); ++i) {
    entries[i].id = ids[i];
    if (!IsInRange(ids[i])) continue;
    ASSIGN_OR_RETURN(const std::optional<std::string_view> value,
                     records_.Find(stream_keys::Entry(ids[i])));
    if (value) DecodeWords(*value, &entries[i].words);
  }
  return entries;
}

// Returns the record keys of those entries that the stream may have.
std::vector<std::string> Stream::KeysOf(std::span<const StreamId> ids) const {
  std::vector<std::string> keys;
  for (const StreamId& id : ids) {
    if (IsInRange(id)) keys.push_back(stream_keys::Entry(id));
  }
  return keys;
}

absl::StatusOr<std::vector<bool>> Stream::Contains(std::span<const StreamId> ids) {
  ASSIGN_OR_RETURN(const std::vector<bool> found, records_.Contains(KeysOf(ids)));
  std::vector<bool> contains;
  contains.reserve(ids.size());
  size_t next = 0;
  for (const StreamId& id : ids) contains.push_back(IsInRange(id) && found[next++]);
  return contains;
}

absl::Status Stream::Add(const StreamId& id, std::span<const std::string_view> words,
                         const NodeLimits& limits) {
  if (state_.tail.IsFull(words, limits)) RETURN_IF_ERROR(CloseTail());
  if (state_.tail.added == 0) ++state_.nodes;
  state_.tail.Add(id, words);
  std::string value;
  PutVarint(value, words.size());
  for (const std::string_view word : words) PutLengthPrefixed(value, word);
  RETURN_IF_ERROR(records_.Put(stream_keys::Entry(id), value));
  if (state_.size == 0) state_.first_id = id;
  ++state_.size;
  ++state_.entries_added;
  state_.last_id = id;
  return absl::OkStatus();
}

// Closes the last node, so that the next entry begins a new one.
absl::Status Stream::CloseTail() {
  const StreamNode closed = std::exchange(state_.tail, {});
  if (state_.head.size == 0) {
    state_.head = closed;
    return absl::OkStatus();
  }
  return records_.Put(stream_keys::Node(closed.first), EncodeNode(closed));
}

bool HasGaps(const StreamState& stream, const StreamId& start) {
  return stream.size > 0 && stream.max_deleted_id != StreamId() &&
         stream.first_id <= stream.max_deleted_id && start <= stream.max_deleted_id;
}

std::optional<uint64_t> CountAdded(const StreamState& stream, const StreamId& id) {
  if (stream.entries_added == 0) return 0;
  if (stream.size == 0 && id <= stream.last_id) return stream.entries_added;
  if (id == stream.last_id) return stream.entries_added;
  if (id > stream.last_id) return std::nullopt;
  const bool has_gap =
      stream.max_deleted_id != StreamId() && stream.max_deleted_id >= stream.first_id;
  if (has_gap || id > stream.first_id) return std::nullopt;
  return stream.entries_added - stream.size + (id == stream.first_id ? 1 : 0);
}

}  // namespace nokv::types
