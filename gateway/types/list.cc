#include "gateway/types/list.h"

#include "engine/base/codec.h"
#include "gateway/types/payload.h"

#include <algorithm>
#include <optional>
#include <utility>

namespace nokv::types {
namespace {

using backend::Record;
using backend::RecordRange;
using backend::RecordRead;

using Strings = std::vector<std::string_view>;

// In an embedded database, copying a record or a header costs more than reading it.
constexpr ListLimits kEmbeddedLimits = {.record_bytes_max = 512, .nodes_max = 32};

// Up to this many leaves are read by their keys, which is faster than visiting ranges.
constexpr size_t kLeavesReadByKey = 4;

constexpr uint64_t kFirstElements = 1000;  // Visit() reads this many first if may_end_early.

// The size of an element in a packed record. Elements whose length needs more than two bytes don't
// fit into a record anyway.
size_t PackedBytes(std::string_view element) {
  return element.size() + (element.size() < 128 ? 1 : 2);
}

size_t PackedBytes(std::span<const std::string_view> elements) {
  size_t bytes = 0;
  for (const std::string_view element : elements) bytes += PackedBytes(element);
  return bytes;
}

// Adds the elements to a copy of `packed`. Returns nullopt if the copy would exceed `bytes_max`.
std::optional<std::string> PushToPacked(std::string_view packed, ListEnd end,
                                        std::span<const std::string_view> elements,
                                        size_t bytes_max) {
  const size_t added_bytes = PackedBytes(elements);
  if (packed.size() + Packed::kHeaderBytes + added_bytes > bytes_max) return std::nullopt;
  PackedEditor editor(packed, added_bytes);
  for (const std::string_view element : elements) {
    end == ListEnd::kBack ? editor.Append(element) : editor.Insert(Packed::kHeaderBytes, element);
  }
  return std::move(editor).Take();
}

Strings Unpack(std::string_view payload) {
  const Packed packed(payload);
  Strings elements;
  elements.reserve(packed.size());
  for (std::optional<PackedEntry> entry = packed.First(); entry; entry = packed.After(*entry)) {
    elements.push_back(entry->text);
  }
  return elements;
}

// Decodes the leaf's elements from its record. Returns false if the record has too few elements.
bool LoadLeaf(const ListNode& leaf, std::string_view record, Strings* elements) {
  elements->clear();
  if (leaf.is_alone) {
    elements->push_back(record);
    return leaf.size == 1 && !record.empty();
  }
  const Packed packed(record);
  std::optional<PackedEntry> entry = packed.At(packed.PositionOf(leaf.skipped));
  for (; entry && elements->size() < leaf.size; entry = packed.After(*entry)) {
    // Copying the whole view would wait for the two stores that have just made it.
    elements->emplace_back(entry->text.data(), entry->text.size());
  }
  return elements->size() == leaf.size;
}

absl::Status DamagedRecord() {
  return DataLossError("a record of a list is missing or has too few elements");
}

// Returns the ranges of keys that contain the leaves' records, in the order of the leaves. A run of
// successive IDs becomes one range. `keys` owns the bounds.
std::vector<RecordRange> RangesOf(const backend::Collection& collection,
                                  std::span<const ListNode> leaves,
                                  std::vector<std::string>* keys) {
  std::vector<RecordRange> ranges;
  keys->reserve(2 * leaves.size());  // The ranges refer to the strings, so they must not move.
  for (size_t i = 0; i < leaves.size();) {
    const int64_t step = i + 1 < leaves.size() ? leaves[i + 1].id - leaves[i].id : 0;
    size_t last = i;
    while ((step == 1 || step == -1) && last + 1 < leaves.size() &&
           leaves[last + 1].id - leaves[last].id == step) {
      ++last;
    }
    const bool is_reverse = step == -1;
    const std::string& start = keys->emplace_back(KeyOf(leaves[is_reverse ? last : i]));
    const std::string& end = keys->emplace_back(KeyOf(leaves[is_reverse ? i : last]) + '\0');
    ranges.push_back(
        {.collection = collection, .start = start, .end = end, .is_reverse = is_reverse});
    i = last + 1;
  }
  return ranges;
}

}  // namespace

absl::StatusOr<List> List::Open(backend::Keyspace& keyspace, int database, std::string_view key,
                                const backend::Object* object) {
  const bool is_embedded = keyspace.changes_max() == SIZE_MAX;
  return Open(keyspace, database, key, object, is_embedded ? kEmbeddedLimits : ListLimits());
}

absl::StatusOr<List> List::Open(backend::Keyspace& keyspace, int database, std::string_view key,
                                const backend::Object* object, const ListLimits& limits) {
  List list(keyspace, database, key, limits);
  list.object_.type = backend::ObjectType::kList;
  if (object == nullptr) return list;
  list.object_ = *object;
  if (object->collection) {
    RETURN_IF_ERROR(list.LoadHeader());
  } else {
    list.size_ = Packed(object->payload).size();
  }
  return list;
}

absl::Status List::LoadHeader() {
  Decoder header(object_.payload);
  uint8_t flags = 0;
  std::string_view nodes;
  const bool is_valid = header.Fixed(&flags) && header.Varint(&next_front_) &&
                        header.Varint(&next_back_) && header.Varint(&next_page_) &&
                        header.Bytes(header.remaining(), &nodes) && LoadNodes(nodes, &nodes_);
  if (!is_valid) return DataLossError("the header of a list is damaged");
  size_ = CountElements(nodes_);
  return absl::OkStatus();
}

absl::Status List::Push(ListEnd end, Elements elements) {
  if (elements.empty()) return absl::OkStatus();
  if (object_.collection) return PushToRecords(end, elements);
  size_ += elements.size();
  std::optional<std::string> packed =
      PushToPacked(object_.payload, end, elements, limits_.packed_bytes_max);
  if (packed) return Store(*std::move(packed));
  Strings all = Unpack(keyspace_->Keep(object_.payload));
  if (end == ListEnd::kBack) {
    all.insert(all.end(), elements.begin(), elements.end());
  } else {
    all.insert(all.begin(), elements.rbegin(), elements.rend());
  }
  return StoreElements(all);
}

absl::Status List::PushToRecords(ListEnd end, Elements elements) {
  const bool is_back = end == ListEnd::kBack;
  ListNode& last = is_back ? nodes_.back() : nodes_.front();
  const bool may_have_room = last.level == 0 && !last.is_alone && !IsAlone(elements[0]);
  size_ += elements.size();
  Strings all;
  if (may_have_room) {
    const std::string key = KeyOf(last);
    RecordRead read{.collection = object_.collection, .key = key};
    RETURN_IF_ERROR(keyspace_->ReadRecords({&read, 1}));
    const bool has_removed = last.skipped > 0 || Packed(read.value).size() != last.size;
    const std::optional<std::string> packed =
        has_removed ? std::nullopt
                    : PushToPacked(read.value, end, elements, limits_.record_bytes_max);
    if (packed) {
      keyspace_->PutRecord(object_.collection, key, keyspace_->Keep(*packed));
      last.size += elements.size();
      return StoreHeader();
    }
    if (!LoadLeaf(last, read.value, &all)) return DamagedRecord();
  }
  if (is_back) {
    all.insert(all.end(), elements.begin(), elements.end());
  } else {
    all.insert(all.begin(), elements.rbegin(), elements.rend());
  }
  const ListNodes added =
      PutElements(all, may_have_room ? &last : nullptr, end, limits_.record_bytes_max);
  if (may_have_room) nodes_.erase(is_back ? nodes_.end() - 1 : nodes_.begin());
  nodes_.insert(is_back ? nodes_.end() : nodes_.begin(), added.begin(), added.end());
  return StoreHeader();
}

absl::Status List::Visit(Range range, Visitor visit) const {
  range.end = std::min(range.end, size_);
  bool goes_on = true;
  uint64_t step = range.may_end_early ? kFirstElements : UINT64_MAX;
  while (goes_on && range.first < range.end) {
    Range part = range;
    const uint64_t count = std::min(step, range.end - range.first);
    if (range.is_reverse) {
      part.first = range.end = range.end - count;
    } else {
      part.end = range.first = range.first + count;
    }
    RETURN_IF_ERROR(VisitOnce(part, &goes_on, visit));
    step *= 4;  // The list ends long before this overflows.
  }
  return absl::OkStatus();
}

absl::Status List::VisitOnce(const Range& range, bool* goes_on, Visitor visit) const {
  uint64_t index = range.is_reverse ? range.end : range.first;
  const auto visit_all = [&](const Strings& elements) {
    for (size_t i = 0; i < elements.size() && *goes_on; ++i) {
      *goes_on = range.is_reverse ? visit(--index, elements[elements.size() - 1 - i])
                                  : visit(index++, elements[i]);
    }
    return *goes_on;
  };
  Strings elements;
  if (!object_.collection) {
    const ListNode all{.size = range.end - range.first, .skipped = range.first};
    if (!LoadLeaf(all, object_.payload, &elements)) return DamagedRecord();
    visit_all(elements);
    return absl::OkStatus();
  }
  // Take only the nodes that overlap the range. `skipped` elements are before them.
  uint64_t skipped = 0;
  auto node = nodes_.begin();
  while (skipped + node->size <= range.first) skipped += (node++)->size;
  ListNodes leaves;
  for (uint64_t start = skipped; start < range.end; start += (node++)->size) {
    leaves.push_back(*node);
  }
  const uint64_t first = range.first - skipped;
  const uint64_t end = range.end - skipped;
  const auto overlaps = [&](uint64_t start, const ListNode& page) {
    return start < end && start + page.size > first;
  };
  RETURN_IF_ERROR(OpenPages(*keyspace_, object_.collection, overlaps, &leaves, nullptr));
  ClipNodes(first, end, &leaves, nullptr);
  if (range.is_reverse) std::reverse(leaves.begin(), leaves.end());
  bool is_damaged = false;
  const auto visit_leaf = [&](const ListNode& leaf, std::string_view record) {
    is_damaged = !LoadLeaf(leaf, record, &elements);
    return !is_damaged && visit_all(elements);
  };
  RETURN_IF_ERROR(VisitLeaves(leaves, visit_leaf));
  return is_damaged ? DamagedRecord() : absl::OkStatus();
}

absl::Status List::VisitLeaves(
    std::span<const ListNode> leaves,
    absl::FunctionRef<bool(const ListNode&, std::string_view)> visit) const {
  std::vector<std::string> keys;
  if (leaves.size() <= kLeavesReadByKey) {
    std::vector<RecordRead> reads;
    for (const ListNode& leaf : leaves) keys.push_back(KeyOf(leaf));
    for (const std::string& key : keys) {
      reads.push_back({.collection = object_.collection, .key = key});
    }
    RETURN_IF_ERROR(ReadWholeRecords(*keyspace_, object_, reads));
    for (size_t i = 0; i < leaves.size() && visit(leaves[i], reads[i].value); ++i) continue;
    return absl::OkStatus();
  }
  size_t next = 0;
  bool goes_on = true;
  const auto visit_record = [&](size_t, const Record& record) {
    if (next == leaves.size() || record.key != KeyOf(leaves[next])) return false;
    goes_on = visit(leaves[next], record.value);
    ++next;
    return goes_on;
  };
  RETURN_IF_ERROR(VisitWholeRecords(*keyspace_, object_,
                                    RangesOf(object_.collection, leaves, &keys), visit_record));
  return goes_on && next < leaves.size() ? DamagedRecord() : absl::OkStatus();
}

absl::StatusOr<std::vector<List::Strings>> List::ReadLeaves(
    std::span<const ListNode> leaves) const {
  std::vector<std::string> keys;
  std::vector<RecordRead> reads;
  for (const ListNode& leaf : leaves) keys.push_back(KeyOf(leaf));
  for (const std::string& key : keys) {
    reads.push_back({.collection = object_.collection, .key = key});
  }
  RETURN_IF_ERROR(ReadWholeRecords(*keyspace_, object_, reads));
  std::vector<Strings> elements(leaves.size());
  for (size_t i = 0; i < leaves.size(); ++i) {
    if (!LoadLeaf(leaves[i], reads[i].value, &elements[i])) return DamagedRecord();
  }
  return elements;
}

}  // namespace nokv::types
