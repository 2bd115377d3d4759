// The part of List that sets, inserts and removes elements, and stores the list.
#include "engine/base/codec.h"
#include "gateway/types/list.h"
#include "gateway/types/members.h"
#include "gateway/types/payload.h"

#include <algorithm>
#include <utility>

namespace nokv::types {

absl::Status List::Set(uint64_t index, std::string_view element) {
  return Edit(index, [element](Strings& elements, size_t place) { elements[place] = element; });
}

absl::Status List::Insert(uint64_t index, std::string_view element) {
  if (index == size_) return Push(ListEnd::kBack, {&element, 1});
  return Edit(index, [element](Strings& elements, size_t place) {
    elements.insert(elements.begin() + static_cast<ptrdiff_t>(place), element);
  });
}

// Loads the elements of the record that contains `index`, or all elements of a small list. Calls
// `edit` to change them, and stores them again.
absl::Status List::Edit(uint64_t index, absl::FunctionRef<void(Strings&, size_t place)> edit) {
  Strings elements;
  if (!object_.collection) {
    // If the list becomes large, its records refer to this payload until the batch ends.
    const Packed packed(keyspace_->Keep(object_.payload));
    for (auto entry = packed.First(); entry; entry = packed.After(*entry)) {
      elements.push_back(entry->text);
    }
    edit(elements, index);
    size_ = elements.size();
    return StoreElements(elements);
  }
  const auto has_index = [index](uint64_t start, const ListNode& page) {
    return start <= index && index < start + page.size;
  };
  RETURN_IF_ERROR(OpenPages(*keyspace_, object_.collection, has_index, &nodes_, &opened_));
  uint64_t start = 0;
  auto leaf = nodes_.begin();
  while (!has_index(start, *leaf)) start += (leaf++)->size;
  ASSIGN_OR_RETURN(std::vector<Strings> leaves, ReadLeaves({&*leaf, 1}));
  edit(leaves[0], index - start);

  // If the record must be split, leave some room in both parts for further changes.
  size_t bytes = Packed::kHeaderBytes;
  for (const std::string_view element : leaves[0]) bytes += element.size() + 2;
  const size_t bytes_max = limits_.record_bytes_max;
  const ListNodes changed = PutElements(leaves[0], &*leaf, ListEnd::kBack,
                                        bytes > bytes_max ? bytes_max * 3 / 4 : bytes_max);
  size_ = size_ - leaf->size + leaves[0].size();
  nodes_.insert(nodes_.erase(leaf), changed.begin(), changed.end());
  return StoreHeader();
}

absl::Status List::Remove(std::span<const uint64_t> indexes) {
  if (indexes.empty()) return absl::OkStatus();
  if (object_.collection) return RemoveFromRecords(indexes);
  Strings kept;
  uint64_t index = 0;
  const Packed packed(object_.payload);
  for (auto entry = packed.First(); entry; entry = packed.After(*entry), ++index) {
    if (!std::binary_search(indexes.begin(), indexes.end(), index)) kept.push_back(entry->text);
  }
  size_ = kept.size();
  return Store(Pack(kept));
}

absl::Status List::RemoveFromRecords(std::span<const uint64_t> indexes) {
  const auto count_in = [&](uint64_t start, const ListNode& node) {
    const auto first = std::lower_bound(indexes.begin(), indexes.end(), start);
    return static_cast<uint64_t>(std::lower_bound(first, indexes.end(), start + node.size) - first);
  };
  const auto has_any = [&](uint64_t start, const ListNode& page) {
    return count_in(start, page) > 0;
  };
  RETURN_IF_ERROR(OpenPages(*keyspace_, object_.collection, has_any, &nodes_, &opened_));

  // Read only the records that lose some of their elements, but not all.
  ListNodes cut;
  uint64_t start = 0;
  for (const ListNode& node : nodes_) {
    const uint64_t count = count_in(start, node);
    if (count > 0 && count < node.size) cut.push_back(node);
    start += node.size;
  }
  ASSIGN_OR_RETURN(const std::vector<Strings> leaves, ReadLeaves(cut));

  const size_t kept_bytes_max = keyspace_->kept_bytes() + keyspace_->kept_bytes_max();
  ListNodes result;
  size_t next_leaf = 0;
  start = 0;
  for (const ListNode& node : nodes_) {
    const uint64_t count = count_in(start, node);
    if (count == 0) {
      result.push_back(node);
    } else if (count == node.size) {
      RemoveRecord(node);
    } else {
      Strings kept;
      uint64_t index = start;
      for (const std::string_view element : leaves[next_leaf++]) {
        if (!std::binary_search(indexes.begin(), indexes.end(), index++)) kept.push_back(element);
      }
      const ListNodes changed = PutElements(kept, &node, ListEnd::kBack, limits_.record_bytes_max);
      result.insert(result.end(), changed.begin(), changed.end());
    }
    start += node.size;
    if (keyspace_->kept_bytes() > kept_bytes_max) {
      return ResourceExhaustedError("this change of a list needs more than {} bytes of memory",
                                    keyspace_->kept_bytes_max());
    }
  }
  nodes_ = std::move(result);
  size_ -= indexes.size();
  return StoreHeader();
}

absl::Status List::Trim(uint64_t first, uint64_t end) {
  end = std::min(end, size_);
  first = std::min(first, end);
  if (size_ == 0) return absl::OkStatus();
  if (first == end) {
    size_ = 0;
    return Store({});
  }
  if (object_.collection) return TrimRecords(first, end);
  PackedEditor editor(object_.payload);
  size_t start_byte = 0;
  size_t end_byte = 0;
  uint64_t index = 0;
  for (auto entry = editor.packed().First(); entry; entry = editor.packed().After(*entry)) {
    if (index == first) start_byte = entry->start;
    if (++index == end) end_byte = entry->end;
  }
  editor.Erase(end_byte, editor.size_bytes(), size_ - end);
  editor.Erase(Packed::kHeaderBytes, start_byte, first);
  size_ = end - first;
  return Store(std::move(editor).Take());
}

absl::Status List::TrimRecords(uint64_t first, uint64_t end) {
  const uint64_t kept = end - first;
  bool removes_page = false;
  uint64_t start = 0;
  for (const ListNode& node : nodes_) {
    removes_page |= node.level > 0 && (start + node.size <= first || start >= end);
    start += node.size;
  }
  // If most of a long list goes, copy the rest to new records. The backend removes the old ones
  // later.
  const bool is_rest = kept <= kCopiedElementsMax && kept < size_ / 16;
  if (removes_page && is_rest) return CopyToNewRecords(first, end);
  const auto is_cut = [&](uint64_t page_start, const ListNode& page) {
    return page_start < first || page_start + page.size > end;
  };
  RETURN_IF_ERROR(OpenPages(*keyspace_, object_.collection, is_cut, &nodes_, &opened_));
  ListNodes removed;
  ClipNodes(first, end, &nodes_, &removed);
  for (const ListNode& node : removed) RemoveRecord(node);
  size_ = kept;
  return StoreHeader();
}

absl::Status List::CopyToNewRecords(uint64_t first, uint64_t end) {
  Strings kept;
  const auto keep = [&](uint64_t, std::string_view element) {
    kept.push_back(keyspace_->Keep(element));
    return true;
  };
  RETURN_IF_ERROR(Visit({.first = first, .end = end}, keep));
  ASSIGN_OR_RETURN(object_.collection, keyspace_->NewCollection(database_, key_));
  opened_.clear();
  nodes_ = PutElements(kept, nullptr, ListEnd::kBack, limits_.record_bytes_max);
  size_ = kept.size();
  return StoreHeader();
}

// Writes the elements into as few records as possible. Fills them from the end opposite to
// `growth`, so that the record with free space is where the list grows. The first record that is
// filled gets the key of `replaced`, unless it is null.
ListNodes List::PutElements(const Strings& elements, const ListNode* replaced, ListEnd growth,
                            size_t bytes_max) {
  const bool is_back = growth == ListEnd::kBack;
  const size_t count = elements.size();
  const auto bytes_of = [&](size_t i) { return elements[is_back ? i : count - 1 - i].size() + 2; };
  ListNodes nodes;
  for (size_t done = 0; done < count;) {
    size_t end = done;
    size_t bytes = Packed::kHeaderBytes;
    do {
      bytes += bytes_of(end++);
    } while (end < count && bytes + bytes_of(end) <= bytes_max);
    const auto part = std::span(elements).subspan(is_back ? done : count - end, end - done);
    ListNode node{.is_alone = part.size() == 1 && IsAlone(part[0]), .size = part.size()};
    if (replaced != nullptr && nodes.empty()) {
      node.id = replaced->id;
    } else {
      node.id = static_cast<int64_t>(is_back ? next_back_++ : 0 - next_front_++);
    }
    writer_.Put(*keyspace_, &object_, KeyOf(node),
                node.is_alone ? part[0] : keyspace_->Keep(Pack(part)));
    nodes.push_back(node);
    done = end;
  }
  if (!is_back) std::reverse(nodes.begin(), nodes.end());
  return nodes;
}

void List::RemoveRecord(const ListNode& node) { writer_.Remove(*keyspace_, object_, KeyOf(node)); }

// Stores the elements of a small list. If they no longer fit, the list becomes large.
absl::Status List::StoreElements(const Strings& elements) {
  if (TotalBytes(elements) <= limits_.packed_bytes_max) {  // Avoids a copy of long elements.
    std::string packed = Pack(elements);
    if (packed.size() <= limits_.packed_bytes_max) return Store(std::move(packed));
  }
  ASSIGN_OR_RETURN(object_.collection, keyspace_->NewCollection(database_, key_));
  nodes_ = PutElements(elements, nullptr, ListEnd::kBack, limits_.record_bytes_max);
  return StoreHeader();
}

absl::Status List::StoreHeader() {
  if (size_ == 0) return Store({});
  for (const ListNode& page : std::exchange(opened_, {})) RemoveRecord(page);
  const auto put_page = [this](std::span<const ListNode> nodes) {
    const ListNode page{.level = 1, .id = static_cast<int64_t>(next_page_++)};
    std::string value;
    PutNodes(value, nodes);
    keyspace_->PutRecord(object_.collection, KeyOf(page), keyspace_->Keep(value));
    return page.id;
  };
  FoldNodes(limits_.nodes_max, put_page, &nodes_);
  RETURN_IF_ERROR(writer_.Finish(*keyspace_, object_));
  std::string header(1, '\0');  // No flags are defined yet.
  PutVarint(header, next_front_);
  PutVarint(header, next_back_);
  PutVarint(header, next_page_);
  PutNodes(header, nodes_);
  return Store(std::move(header));
}

absl::Status List::Store(std::string payload) {
  if (size_ == 0) return keyspace_->Remove(database_, key_).status();
  SetPayload(*keyspace_, std::move(payload), &object_);
  return keyspace_->Put(database_, key_, object_);
}

}  // namespace nokv::types
