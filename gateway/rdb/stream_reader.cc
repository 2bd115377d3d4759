#include "gateway/rdb/stream_reader.h"

#include "gateway/rdb/stream_dump.h"
#include "gateway/resp/integer.h"

namespace nokv::command {

void StreamReader::Begin(Format format) {
  format_ = format;
  stage_ = Stage::kNodes;
  has_producers_ = false;
  node_ = {};
  nodes_left_ = input_.Length();
}

void StreamReader::ReadPart() {
  const bool is_in_consumer = stage_ == Stage::kOwned || stage_ == Stage::kReleased;
  if (stage_ != Stage::kNodes && stage_ != Stage::kGroups) {
    AddNamed({.kind = StreamStep::Kind::kSameGroup}, group_);
  }
  if (is_in_consumer) AddNamed({.kind = StreamStep::Kind::kSameConsumer}, consumer_);
  while (!is_done() && input_.ok() && !words_.is_full()) {
    ReadStep();
    words_.CountElement();
  }
}

void StreamReader::ReadStep() {
  switch (stage_) {
    case Stage::kNodes:
      if (!node_.is_done()) return ReadEntry();
      return nodes_left_ > 0 ? ReadNode() : ReadTotals();
    case Stage::kGroups:
      if (groups_left_ > 0) return ReadGroup();
      if (format_ >= Format::kProducers) SkipProducers();
      stage_ = Stage::kDone;
      return;
    case Stage::kPending:
      if (ids_left_ > 0) return ReadPending();
      consumers_left_ = input_.Length();
      stage_ = Stage::kConsumers;
      return;
    case Stage::kConsumers:
      return consumers_left_ > 0 ? ReadConsumer() : EndConsumers();
    case Stage::kOwned:
    case Stage::kReleased:
      if (ids_left_ > 0) {
        --ids_left_;
        Add({.kind = StreamStep::Kind::kOwned, .id = ReadRawId()});
      } else if (stage_ == Stage::kOwned) {
        stage_ = Stage::kConsumers;
      } else {
        Add({.kind = StreamStep::Kind::kGroupEnd, .count = group_pending_});
        stage_ = Stage::kGroups;
      }
      return;
    case Stage::kDone:
      return;
  }
}

void StreamReader::ReadNode() {
  --nodes_left_;
  input_.ReadString(&node_bytes_);
  if (node_bytes_.size() != types::kStreamIdBytes) {
    return input_.Refuse("a node of a stream has no ID");
  }
  node_id_ = types::DecodeStreamId(node_bytes_);
  ClearPartBuffer(&node_bytes_);
  input_.AppendString(&node_bytes_);
  node_ = CompactReader(CompactForm::kListpack, node_bytes_);
  NodeNumber();  // The numbers of entries, and of deleted ones.
  NodeNumber();
  node_fields_ = NodeNumber();
  node_names_ = node_;
  for (uint64_t i = 0; i < node_fields_ && input_.ok(); ++i) NodeElement(node_);
  if (NodeNumber() != 0) input_.Refuse("a node of a stream has a wrong header");
  Add({.kind = StreamStep::Kind::kNode});
}

void StreamReader::ReadEntry() {
  const uint64_t flags = NodeNumber();
  const uint64_t ms = node_id_.ms + NodeNumber();
  const types::StreamId id{.ms = ms, .number = node_id_.number + NodeNumber()};
  const bool has_names = (flags & kStreamEntryHasNodeNames) == 0;
  const bool is_deleted = (flags & kStreamEntryIsDeleted) != 0;
  const uint64_t fields = has_names ? NodeNumber() : node_fields_;
  if (!is_deleted) {
    if (fields == 0) return input_.Refuse("an entry of a stream has no fields");
    Add({.kind = StreamStep::Kind::kEntry, .words = 2 * fields, .id = id});
  }
  CompactReader names = node_names_;
  for (uint64_t i = 0; i < fields && input_.ok(); ++i) {
    const CompactElement name = NodeElement(has_names ? node_ : names);
    const CompactElement value = NodeElement(node_);
    if (is_deleted) continue;
    words_.Add(name);
    words_.Add(value);
  }
  NodeElement(node_);  // The number of elements, to read backwards.
}

void StreamReader::ReadTotals() {
  const uint64_t size = input_.Length();
  Add({.kind = StreamStep::Kind::kEnd, .id = ReadId(), .count = size});
  if (format_ >= Format::kCounters) {
    ReadId();  // The first ID follows from the entries.
    const types::StreamId max_deleted = ReadId();
    Add({.kind = StreamStep::Kind::kCounters, .id = max_deleted, .count = input_.Length()});
  }
  groups_left_ = input_.Length();
  stage_ = Stage::kGroups;
}

void StreamReader::ReadGroup() {
  --groups_left_;
  input_.ReadString(&group_);
  AddNamed({.kind = StreamStep::Kind::kGroup, .id = ReadId()}, group_);
  if (format_ >= Format::kCounters) {
    Add({.kind = StreamStep::Kind::kEntriesRead, .count = input_.Length()});
  }
  ids_left_ = group_pending_ = input_.Length();
  last_pending_.reset();
  stage_ = Stage::kPending;
}

void StreamReader::ReadPending() {
  --ids_left_;
  StreamStep step{.kind = StreamStep::Kind::kPending, .id = ReadRawId()};
  step.time_ms = input_.Fixed<uint64_t>();
  step.count = input_.Length();
  if (last_pending_ && step.id <= *last_pending_) {
    return input_.Refuse("the pending entries of a group are out of order");
  }
  last_pending_ = step.id;
  Add(step);
}

void StreamReader::ReadConsumer() {
  --consumers_left_;
  input_.ReadString(&consumer_);
  AddNamed({.kind = StreamStep::Kind::kConsumer, .time_ms = input_.Fixed<uint64_t>()}, consumer_);
  if (format_ >= Format::kActiveTimes) input_.Skip(sizeof(uint64_t));
  ids_left_ = input_.Length();
  stage_ = Stage::kOwned;
}

void StreamReader::EndConsumers() {
  ids_left_ = format_ >= Format::kReleases ? input_.Length() : 0;
  if (ids_left_ == 0) {
    Add({.kind = StreamStep::Kind::kGroupEnd, .count = group_pending_});
    stage_ = Stage::kGroups;
    return;
  }
  consumer_.clear();
  AddNamed({.kind = StreamStep::Kind::kSameConsumer}, consumer_);
  stage_ = Stage::kReleased;
}

void StreamReader::SkipProducers() {
  input_.SkipLengths(2);
  for (uint64_t producers = input_.Length(); producers > 0 && input_.ok(); --producers) {
    input_.SkipString();
    for (uint64_t ids = input_.Length(); ids > 0 && input_.ok(); --ids) {
      input_.SkipString();
      ReadId();
      has_producers_ = true;
    }
  }
  input_.SkipLengths(2);
}

void StreamReader::Add(const StreamStep& step) {
  words_.Add(std::string_view(reinterpret_cast<const char*>(&step), sizeof(step)));
}

void StreamReader::AddNamed(StreamStep step, std::string_view name) {
  step.words = 1;
  Add(step);
  words_.Add(name);
}

CompactElement StreamReader::NodeElement(CompactReader& elements) {
  CompactElement element;
  if (!elements.Next(&element)) input_.Refuse("a node of a stream can't be decoded");
  return element;
}

// Negative numbers wrap around, as the differences of IDs must.
uint64_t StreamReader::NodeNumber() {
  const CompactElement element = NodeElement(node_);
  const std::optional<int64_t> number =
      element.integer ? element.integer : resp::ParseInteger(element.text);
  if (!number) input_.Refuse("a node of a stream has text instead of a number");
  return static_cast<uint64_t>(number.value_or(0));
}

types::StreamId StreamReader::ReadId() {
  const uint64_t ms = input_.Length();
  return {.ms = ms, .number = input_.Length()};
}

types::StreamId StreamReader::ReadRawId() {
  char bytes[types::kStreamIdBytes];
  input_.Copy(bytes, sizeof(bytes));
  return types::DecodeStreamId({bytes, sizeof(bytes)});
}

}  // namespace nokv::command
