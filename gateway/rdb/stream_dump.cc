#include "gateway/rdb/stream_dump.h"

#include "engine/base/codec.h"
#include "gateway/rdb/dump_format.h"
#include "gateway/rdb/listpack.h"
#include "gateway/resp/integer.h"
#include "gateway/text/words.h"
#include "gateway/types/stream_group.h"

#include <algorithm>
#include <optional>
#include <tuple>
#include <utility>
#include <vector>

namespace nokv::command {
namespace {

using types::ConsumerState;
using types::PendingEntry;
using types::Stream;
using types::StreamEntry;
using types::StreamGroup;
using types::StreamId;

constexpr int64_t kIsDeleted = 1;
constexpr int64_t kHasNodeNames = 2;

// A node that gets its entries one after the other.
class NodeWriter {
 public:
  explicit NodeWriter(const StreamEntry& first) : first_(first.id) {
    for (size_t i = 0; i < first.words.size(); i += 2) names_.emplace_back(first.words[i]);
  }

  void Add(const StreamEntry& entry) {
    const std::vector<std::string_view>& words = entry.words;
    bool has_names = words.size() == 2 * names_.size();
    for (size_t i = 0; has_names && i < names_.size(); ++i) has_names = words[2 * i] == names_[i];
    AddNumber(has_names ? kHasNodeNames : 0);
    AddNumber(static_cast<int64_t>(entry.id.ms - first_.ms));
    AddNumber(static_cast<int64_t>(entry.id.number - first_.number));
    const auto fields = static_cast<int64_t>(words.size() / 2);
    if (!has_names) AddNumber(fields);
    for (size_t i = 0; i < words.size(); ++i) {
      if (!has_names || i % 2 == 1) entries_.Add(words[i]);
    }
    AddNumber(fields + 3 + (has_names ? 0 : fields + 1));
    ++size_;
  }

  size_t size_bytes() const { return entries_.size_bytes(); }

  void Finish(DumpWriter& dump) const {
    ListpackWriter listpack;
    listpack.Add(std::to_string(size_));
    listpack.Add("0");
    listpack.Add(std::to_string(names_.size()));
    for (const std::string& name : names_) listpack.Add(name);
    listpack.Add("0");
    listpack.Append(entries_);
    dump.AddString(types::EncodeStreamId(first_));
    dump.AddString(std::move(listpack).Finish());
  }

 private:
  void AddNumber(int64_t number) { entries_.Add(std::to_string(number)); }

  const StreamId first_;
  std::vector<std::string> names_;
  ListpackWriter entries_;
  size_t size_ = 0;
};

void AddId(DumpWriter& dump, const StreamId& id) {
  dump.AddLength(id.ms);
  dump.AddLength(id.number);
}

void AddTime(DumpWriter& dump, uint64_t ms) {
  std::string bytes;
  PutFixed(bytes, ms);
  dump.AddBytes(bytes);
}

absl::Status AddNodes(Stream& stream, DumpWriter& dump) {
  ASSIGN_OR_RETURN(const std::vector<StreamId> starts, stream.NodeStarts());
  const size_t begin = dump.size_bytes();
  std::optional<NodeWriter> node;
  size_t nodes = 0;
  RETURN_IF_ERROR(stream.Visit({}, [&](const StreamEntry& entry) {
    // The first entries of a node can be gone, and so can the whole node.
    const bool begins = !node || (nodes < starts.size() && entry.id >= starts[nodes]);
    if (begins) {
      if (node) node->Finish(dump);
      node.emplace(entry);
      ++nodes;
    }
    node->Add(entry);
    return dump.size_bytes() + node->size_bytes() <= kStringBytesMax;
  }));
  if (node) node->Finish(dump);
  if (dump.size_bytes() > kStringBytesMax) {
    return ResourceExhaustedError("the dump has more than {} bytes", kStringBytesMax);
  }
  dump.InsertLength(begin, nodes);
  return absl::OkStatus();
}

absl::Status AddGroup(Stream& stream, std::string_view name, DumpWriter& dump) {
  ASSIGN_OR_RETURN(std::optional<StreamGroup> group, StreamGroup::Find(stream, name));
  if (!group) return InternalError("a consumer group of a stream has no record");
  dump.AddString(name);
  AddId(dump, group->state().last_id);
  dump.AddLength(group->state().entries_read.value_or(UINT64_MAX));
  ASSIGN_OR_RETURN(std::vector<PendingEntry> pending, group->ReadPending({}));
  dump.AddLength(pending.size());
  for (const PendingEntry& entry : pending) {
    dump.AddBytes(types::EncodeStreamId(entry.id));
    AddTime(dump, entry.delivered_ms);
    dump.AddLength(entry.deliveries);
  }
  std::vector<std::pair<std::string, ConsumerState>> consumers;
  RETURN_IF_ERROR(
      group->VisitConsumers([&](std::string_view consumer_name, const ConsumerState& consumer) {
        consumers.emplace_back(consumer_name, consumer);
        return true;
      }));
  dump.AddLength(consumers.size());
  std::sort(pending.begin(), pending.end(), [](const PendingEntry& a, const PendingEntry& b) {
    return std::tie(a.consumer_number, a.id) < std::tie(b.consumer_number, b.id);
  });
  for (const auto& [consumer_name, consumer] : consumers) {
    dump.AddString(consumer_name);
    AddTime(dump, consumer.seen_ms);
    dump.AddLength(consumer.pending);
    auto entry = std::lower_bound(
        pending.begin(), pending.end(), consumer.number,
        [](const PendingEntry& a, uint64_t number) { return a.consumer_number < number; });
    for (; entry != pending.end() && entry->consumer_number == consumer.number; ++entry) {
      dump.AddBytes(types::EncodeStreamId(entry->id));
    }
  }
  return absl::OkStatus();
}

// Reads the parts of a dump. After the first failure every read fails, and is_valid() is false.
class StreamReader {
 public:
  explicit StreamReader(std::string_view dump) : decoder_(dump) {}

  bool is_valid() const { return is_valid_; }

  bool is_done() const { return is_valid_ && decoder_.remaining() == 0; }

  void Refuse() { is_valid_ = false; }

  uint64_t Length() { return Check(is_valid_ ? ReadDumpLength(decoder_) : std::nullopt); }

  // A number of things that have at least one byte each.
  uint64_t Count() {
    const uint64_t count = Length();
    if (count <= decoder_.remaining()) return count;
    Refuse();
    return 0;
  }

  std::string Text() { return Check(is_valid_ ? ReadDumpString(decoder_) : std::nullopt); }

  // Two lengths.
  StreamId Id() {
    const uint64_t ms = Length();
    return {.ms = ms, .number = Length()};
  }

  StreamId RawId() {
    std::string_view bytes;
    if (is_valid_ && decoder_.Bytes(types::kStreamIdBytes, &bytes)) {
      return types::DecodeStreamId(bytes);
    }
    Refuse();
    return {};
  }

  uint64_t Time() {
    uint64_t ms = 0;
    if (!is_valid_ || !decoder_.Fixed(&ms)) Refuse();
    return ms;
  }

 private:
  template <typename T>
  T Check(std::optional<T> value) {
    if (value) return *std::move(value);
    Refuse();
    return {};
  }

  Decoder decoder_;
  bool is_valid_ = true;
};

// Reads the elements of a node one after the other.
class NodeReader {
 public:
  explicit NodeReader(std::vector<std::string> elements) : elements_(std::move(elements)) {}

  bool is_done() const { return next_ == elements_.size(); }

  bool has(uint64_t count) const { return count <= elements_.size() - next_; }

  std::string_view Text() { return elements_[next_++]; }

  // Returns nothing if the next element is not an integer, or if there is none.
  std::optional<int64_t> Number() { return has(1) ? resp::ParseInteger(Text()) : std::nullopt; }

  // A number of elements, or of pairs, that follow.
  std::optional<uint64_t> Count() {
    const std::optional<int64_t> count = Number();
    const bool is_valid = count && *count >= 0 && has(static_cast<uint64_t>(*count));
    return is_valid ? std::optional(static_cast<uint64_t>(*count)) : std::nullopt;
  }

 private:
  const std::vector<std::string> elements_;
  size_t next_ = 0;
};

// Adds the next entry of a node. Returns false if it is damaged.
absl::StatusOr<bool> LoadEntry(NodeReader& node, const StreamId& first,
                               const std::vector<std::string_view>& names, Stream* stream) {
  const std::optional<int64_t> flags = node.Number();
  const std::optional<int64_t> ms = node.Number();
  const std::optional<int64_t> number = node.Number();
  if (!flags || !ms || !number) return false;
  const bool has_names = (*flags & kHasNodeNames) == 0;
  const std::optional<uint64_t> fields =
      has_names ? node.Count() : std::optional<uint64_t>(names.size());
  if (!fields || !node.has(*fields * (has_names ? 2 : 1) + 1)) return false;
  std::vector<std::string_view> words;
  for (size_t i = 0; i < *fields; ++i) {
    words.push_back(has_names ? node.Text() : names[i]);
    words.push_back(node.Text());
  }
  node.Text();  // The number of elements, to read backwards.
  if ((*flags & kIsDeleted) != 0) return true;
  const StreamId id{.ms = first.ms + static_cast<uint64_t>(*ms),
                    .number = first.number + static_cast<uint64_t>(*number)};
  if (words.empty() || id <= stream->state().last_id) return false;
  RETURN_IF_ERROR(stream->Add(id, words, {.entries = 0, .bytes = 0}));
  return true;
}

absl::StatusOr<bool> LoadNode(StreamReader& reader, Stream* stream) {
  const std::string first = reader.Text();
  const std::string bytes = reader.Text();
  std::optional<std::vector<std::string>> elements = ReadListpack(bytes);
  if (first.size() != types::kStreamIdBytes || !elements) return false;
  NodeReader node(*std::move(elements));
  const bool has_sizes = node.Number() && node.Number();
  const std::optional<uint64_t> fields = has_sizes ? node.Count() : std::nullopt;
  if (!fields) return false;
  std::vector<std::string_view> names;
  for (uint64_t i = 0; i < *fields; ++i) names.push_back(node.Text());
  if (node.Number() != 0) return false;
  RETURN_IF_ERROR(stream->BeginNode());
  while (!node.is_done()) {
    ASSIGN_OR_RETURN(const bool is_valid,
                     LoadEntry(node, types::DecodeStreamId(first), names, stream));
    if (!is_valid) return false;
  }
  return true;
}

absl::Status LoadConsumers(StreamReader& reader, std::vector<PendingEntry>& pending,
                           StreamGroup& group) {
  for (uint64_t left = reader.Count(); left > 0 && reader.is_valid(); --left) {
    const std::string name = reader.Text();
    ASSIGN_OR_RETURN(const ConsumerState* const old, group.FindConsumer(name));
    if (old != nullptr) reader.Refuse();
    if (!reader.is_valid()) break;
    group.AddConsumer(name, reader.Time());
    for (uint64_t entries = reader.Count(); entries > 0 && reader.is_valid(); --entries) {
      const StreamId id = reader.RawId();
      const auto entry = std::lower_bound(
          pending.begin(), pending.end(), id,
          [](const PendingEntry& a, const StreamId& wanted) { return a.id < wanted; });
      if (entry == pending.end() || entry->id != id || entry->consumer_number != 0) {
        reader.Refuse();
        break;
      }
      entry->consumer = name;
      entry->consumer_number = 1;  // It has a consumer, even if the name is empty.
    }
  }
  return absl::OkStatus();
}

absl::Status LoadGroup(StreamReader& reader, bool is_old, Stream* stream) {
  const std::string name = reader.Text();
  ASSIGN_OR_RETURN(const std::optional<StreamGroup> old, StreamGroup::Find(*stream, name));
  if (old) reader.Refuse();
  if (!reader.is_valid()) return absl::OkStatus();
  StreamGroup group = StreamGroup::Create(*stream, name);
  types::GroupState& state = group.mutable_state();
  state.last_id = reader.Id();
  state.entries_read = types::CountAdded(stream->state(), state.last_id);
  if (!is_old) {
    const uint64_t entries_read = reader.Length();
    state.entries_read.reset();
    if (entries_read != UINT64_MAX) state.entries_read = entries_read;
  }
  std::vector<PendingEntry> pending;
  for (uint64_t left = reader.Count(); left > 0 && reader.is_valid(); --left) {
    PendingEntry entry;
    entry.id = reader.RawId();
    entry.delivered_ms = reader.Time();
    entry.deliveries = reader.Length();
    if (!pending.empty() && entry.id <= pending.back().id) reader.Refuse();
    pending.push_back(std::move(entry));
  }
  RETURN_IF_ERROR(LoadConsumers(reader, pending, group));
  for (const PendingEntry& entry : pending) {
    if (entry.consumer_number == 0) reader.Refuse();
    if (!reader.is_valid()) return absl::OkStatus();
    RETURN_IF_ERROR(group.Assign(std::nullopt, entry));
  }
  return group.Store();
}

}  // namespace

absl::StatusOr<std::string> DumpStream(Stream& stream) {
  DumpWriter dump(DumpType::kStream);
  RETURN_IF_ERROR(AddNodes(stream, dump));
  const types::StreamState& state = stream.state();
  dump.AddLength(state.size);
  AddId(dump, state.last_id);
  AddId(dump, state.first_id);
  AddId(dump, state.max_deleted_id);
  dump.AddLength(state.entries_added);
  ASSIGN_OR_RETURN(const std::vector<std::string> groups, types::GroupNames(stream));
  dump.AddLength(groups.size());
  for (const std::string& name : groups) RETURN_IF_ERROR(AddGroup(stream, name, dump));
  if (dump.size_bytes() <= kStringBytesMax) return std::move(dump).Finish();
  return ResourceExhaustedError("the dump has more than {} bytes", kStringBytesMax);
}

absl::StatusOr<bool> LoadStream(std::string_view dump, bool is_old, Stream* stream) {
  StreamReader reader(dump);
  for (uint64_t left = reader.Count(); left > 0 && reader.is_valid(); --left) {
    ASSIGN_OR_RETURN(const bool is_valid, LoadNode(reader, stream));
    if (!is_valid) return false;
  }
  types::StreamState& state = stream->mutable_state();
  const bool has_size = reader.Length() == state.size;
  const StreamId last_id = reader.Id();
  if (!has_size || last_id < state.last_id) return false;
  state.last_id = last_id;
  if (!is_old) {
    const bool has_first = reader.Id() == state.first_id;
    state.max_deleted_id = reader.Id();
    state.entries_added = reader.Length();
    if (!has_first || state.entries_added < state.size) return false;
  }
  for (uint64_t left = reader.Count(); left > 0 && reader.is_valid(); --left) {
    RETURN_IF_ERROR(LoadGroup(reader, is_old, stream));
  }
  return reader.is_done();
}

}  // namespace nokv::command
