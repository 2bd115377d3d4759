#include "gateway/rdb/stream_dump.h"

#include "engine/base/codec.h"
#include "gateway/rdb/listpack.h"
#include "gateway/rdb/value_writer.h"
#include "gateway/text/words.h"
#include "gateway/types/stream_group.h"
#include "gateway/types/stream_keys.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace nokv::command {
namespace {

namespace stream_keys = types::stream_keys;

constexpr size_t kNodesPerStep = 1024;
constexpr size_t kPendingPerStep = 4096;

// A node that gets its entries one after the other.
class NodeWriter {
 public:
  explicit NodeWriter(const types::StreamEntry& first) : first_(first.id) {
    for (size_t i = 0; i < first.words.size(); i += 2) names_.emplace_back(first.words[i]);
  }

  void Add(const types::StreamEntry& entry) {
    const std::vector<std::string_view>& words = entry.words;
    bool has_names = words.size() == 2 * names_.size();
    for (size_t i = 0; has_names && i < names_.size(); ++i) has_names = words[2 * i] == names_[i];
    AddNumber(has_names ? kStreamEntryHasNodeNames : 0);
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

  uint64_t size() const { return size_; }

  size_t size_bytes() const { return entries_.size_bytes(); }

  void Finish(DumpWriter& out) const {
    ListpackWriter listpack;
    listpack.Add(std::to_string(size_));
    listpack.Add("0");
    listpack.Add(std::to_string(names_.size()));
    for (const std::string& name : names_) listpack.Add(name);
    listpack.Add("0");
    listpack.Append(entries_);
    out.AddString(types::EncodeStreamId(first_));
    out.AddString(std::move(listpack).Finish());
  }

 private:
  void AddNumber(int64_t number) { entries_.Add(std::to_string(number)); }

  const types::StreamId first_;
  std::vector<std::string> names_;
  ListpackWriter entries_;
  uint64_t size_ = 0;
};

void WriteId(const types::StreamId& id, DumpWriter& out) {
  out.AddLength(id.ms);
  out.AddLength(id.number);
}

void WriteTime(uint64_t ms, DumpWriter& out) {
  std::string bytes;
  PutFixed(bytes, ms);
  out.AddBytes(bytes);
}

// Passes the numbers of entries of all nodes to `visit`, some at a time. It may use the keyspace.
absl::Status VisitNodeSizes(types::Stream& stream,
                            absl::FunctionRef<absl::Status(std::span<const uint64_t>)> visit) {
  const types::StreamState& state = stream.state();
  std::vector<uint64_t> sizes;
  if (state.head.size > 0) sizes.push_back(state.head.size);
  types::StreamId last = state.head.first;
  const std::string end = stream_keys::End(stream_keys::kNodes);
  while (state.head.size > 0) {
    const std::string start = stream_keys::AfterNode(last);
    backend::RecordRange range{
        .collection = {}, .start = start, .end = end, .records_max = kNodesPerStep};
    RETURN_IF_ERROR(stream.records().Visit({&range, 1}, [&](size_t, const backend::Record& record) {
      last = stream_keys::IdIn(record.key);
      sizes.push_back(types::DecodeNode(last, record.value).size);
      return true;
    }));
    if (sizes.size() < kNodesPerStep) break;
    RETURN_IF_ERROR(visit(sizes));
    sizes.clear();
  }
  if (state.tail.size > 0) sizes.push_back(state.tail.size);
  return visit(sizes);
}

// Writes nodes of these sizes. They begin at `next`, which then moves behind them.
absl::Status WriteNodes(types::Stream& stream, std::span<const uint64_t> sizes,
                        types::StreamId* next, ValueOutput& out) {
  constexpr size_t kNodeBytesMax = 1 << 30;  // Redis reads no larger listpack.
  uint64_t entries = 0;
  for (const uint64_t size : sizes) entries += size;
  ElementCounts nodes{.expected = sizes.size()};
  std::optional<NodeWriter> node;
  const auto add = [&](const types::StreamEntry& entry) {
    if (!node) node.emplace(entry);
    node->Add(entry);
    if (node->size_bytes() > kNodeBytesMax) return false;
    if (node->size() < sizes[nodes.written]) return true;
    node->Finish(out);
    node.reset();
    *next = types::After(entry.id).value_or(entry.id);
    return ++nodes.written < sizes.size() && out.GoesOn();
  };
  RETURN_IF_ERROR(stream.Visit({.start = *next, .count = entries}, add));
  if (node && node->size_bytes() > kNodeBytesMax) {
    return ResourceExhaustedError("a node of a stream has more than {} bytes", kNodeBytesMax);
  }
  return EndElements(out, nodes);
}

absl::Status WriteEntries(types::Stream& stream, ValueOutput& out) {
  uint64_t nodes = 0;
  ElementCounts entries{.expected = stream.state().size};
  RETURN_IF_ERROR(VisitNodeSizes(stream, [&](std::span<const uint64_t> sizes) {
    nodes += sizes.size();
    for (const uint64_t size : sizes) entries.written += size;
    return absl::OkStatus();
  }));
  RETURN_IF_ERROR(EndElements(out, entries));
  out.AddLength(nodes);
  types::StreamId next;
  return VisitNodeSizes(stream, [&](std::span<const uint64_t> sizes) {
    return WriteNodes(stream, sizes, &next, out);
  });
}

absl::Status WritePending(types::StreamGroup& group, ValueOutput& out) {
  ElementCounts counts{.expected = group.state().pending};
  out.AddLength(counts.expected);
  std::optional<types::StreamId> next = types::kFirstStreamId;
  while (next && counts.written < counts.expected && out.GoesOn()) {
    ASSIGN_OR_RETURN(const std::vector<types::PendingEntry> entries,
                     group.ReadPending({.start = *next, .count = kPendingPerStep}));
    for (const types::PendingEntry& entry : entries) {
      out.AddBytes(types::EncodeStreamId(entry.id));
      WriteTime(entry.delivered_ms, out);
      out.AddLength(entry.deliveries);
    }
    counts.written += entries.size();
    next = entries.empty() ? std::nullopt : types::After(entries.back().id);
  }
  return EndElements(out, counts);
}

// Writes the IDs of the consumer's pending entries.
absl::Status WriteOwned(types::Stream& stream, const types::GroupState& group,
                        const types::ConsumerState& consumer, ValueOutput& out) {
  ElementCounts counts{.expected = consumer.pending};
  out.AddLength(counts.expected);
  if (counts.expected == 0) return EndElements(out, counts);
  const std::string start = stream_keys::Owned(group.number, consumer.number, group.min_pending_id);
  const std::string end =
      stream_keys::Owned(group.number, consumer.number, group.max_pending_id) + '\0';
  backend::RecordRange range{.collection = {},
                             .start = start,
                             .end = end,
                             .records_max = counts.expected,
                             .wants_values = false};
  RETURN_IF_ERROR(stream.records().Visit({&range, 1}, [&](size_t, const backend::Record& record) {
    out.AddBytes(types::EncodeStreamId(stream_keys::IdIn(record.key)));
    ++counts.written;
    return out.GoesOn();
  }));
  return EndElements(out, counts);
}

absl::Status WriteGroup(types::Stream& stream, std::string_view name, ValueOutput& out) {
  ASSIGN_OR_RETURN(std::optional<types::StreamGroup> group, types::StreamGroup::Find(stream, name));
  if (!group) return InternalError("a consumer group of a stream has no record");
  out.AddString(name);
  WriteId(group->state().last_id, out);
  out.AddLength(group->state().entries_read.value_or(UINT64_MAX));
  RETURN_IF_ERROR(WritePending(*group, out));
  std::vector<std::pair<std::string, types::ConsumerState>> consumers;
  RETURN_IF_ERROR(
      group->VisitConsumers([&](std::string_view consumer_name, const types::ConsumerState& state) {
        consumers.emplace_back(consumer_name, state);
        return true;
      }));
  out.AddLength(consumers.size());
  for (const auto& [consumer_name, consumer] : consumers) {
    out.AddString(consumer_name);
    WriteTime(consumer.seen_ms, out);
    RETURN_IF_ERROR(WriteOwned(stream, group->state(), consumer, out));
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status WriteStream(types::Stream& stream, ValueOutput& out) {
  out.Begin(DumpType::kStream);
  RETURN_IF_ERROR(WriteEntries(stream, out));
  const types::StreamState& state = stream.state();
  out.AddLength(state.size);
  WriteId(state.last_id, out);
  WriteId(state.first_id, out);
  WriteId(state.max_deleted_id, out);
  out.AddLength(state.entries_added);
  ASSIGN_OR_RETURN(const std::vector<std::string> groups, types::GroupNames(stream));
  out.AddLength(groups.size());
  for (const std::string& name : groups) RETURN_IF_ERROR(WriteGroup(stream, name, out));
  return EndElements(out, {});
}

absl::StatusOr<std::string> DumpStream(types::Stream& stream) {
  DumpOutput out(kStringBytesMax);
  RETURN_IF_ERROR(WriteStream(stream, out));
  return std::move(out).Finish();
}

}  // namespace nokv::command
