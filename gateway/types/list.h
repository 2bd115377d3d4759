// A Redis list. It has two storage formats:
//
//   small: packed.h, with the elements in order
//   large: payload = flags:u8 front:varint back:varint pages:varint node...    list_nodes.h
//
// `front` and `back` are the next IDs of records at each end, `pages` the next ID of a page. A
// record of a large list has several short elements (packed.h) or a single long one. So besides the
// payload, a push writes one record, a pop usually none, and a change in the middle one record and
// a few pages of the directory.
//
// Thread-safety: as Keyspace.
#pragma once

#include "gateway/backend/keyspace.h"
#include "gateway/types/list_nodes.h"
#include "gateway/types/long_records.h"
#include "gateway/types/packed.h"

#include <absl/functional/function_ref.h>

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::types {

enum class ListEnd : uint8_t { kFront, kBack };

// The limits apply only to new data: lists that were stored with other limits stay valid. These are
// the limits on a cluster, where each record that a command reads or changes costs more than its
// bytes.
struct ListLimits {
  size_t packed_bytes_max = kPackedBytesMax;  // The payload of a small list.
  size_t record_bytes_max = 2048;  // At most this. Elements of half the size get their own record.
  size_t nodes_max = 128;          // The most nodes in the header; at least 8.
};

class List {
 public:
  // `object` is the list at the key, or null if the key is absent. DataLoss if its header can't be
  // decoded.
  static absl::StatusOr<List> Open(backend::Keyspace& keyspace, int database, std::string_view key,
                                   const backend::Object* object);
  static absl::StatusOr<List> Open(backend::Keyspace& keyspace, int database, std::string_view key,
                                   const backend::Object* object, const ListLimits& limits);

  // The number of elements.
  uint64_t size() const { return size_; }

  // The elements that are passed to the functions below must stay valid until the batch ends.
  using Elements = std::span<const std::string_view>;

  // Pushes one element after the other. So with kFront, the last one becomes the head of the list.
  absl::Status Push(ListEnd end, Elements elements);

  // Visits the elements in [first, end), or up to the end of the list, until `visit` returns false.
  // The views are valid only during the call.
  struct Range {
    uint64_t first = 0;
    uint64_t end = UINT64_MAX;
    bool is_reverse = false;
    bool may_end_early = false;  // Reads a few elements first, and more in each further step.
  };

  using Visitor = absl::FunctionRef<bool(uint64_t index, std::string_view element)>;
  absl::Status Visit(Range range, Visitor visit) const;

  // The index must be less than size().
  absl::Status Set(uint64_t index, std::string_view element);

  // Inserts the element before the one at `index`. If `index` is size(), appends it.
  absl::Status Insert(uint64_t index, std::string_view element);

  // Removes the elements at these indexes, which must be in ascending order. If no element is left,
  // removes the key.
  absl::Status Remove(std::span<const uint64_t> indexes);

  // Removes all elements outside of [first, end).
  absl::Status Trim(uint64_t first, uint64_t end);

 private:
  static constexpr uint64_t kCopiedElementsMax = 1000;  // The most that Trim() copies.

  using Strings = std::vector<std::string_view>;

  List(backend::Keyspace& keyspace, int database, std::string_view key, const ListLimits& limits)
      : keyspace_(&keyspace), database_(database), key_(key), limits_(limits) {}

  bool IsAlone(std::string_view element) const {
    return element.size() >= limits_.record_bytes_max / 2;
  }

  absl::Status LoadHeader();
  absl::Status VisitOnce(const Range& range, bool* goes_on, Visitor visit) const;
  absl::Status VisitLeaves(std::span<const ListNode> leaves,
                           absl::FunctionRef<bool(const ListNode&, std::string_view)> visit) const;
  absl::StatusOr<std::vector<Strings>> ReadLeaves(std::span<const ListNode> leaves) const;
  absl::Status PushToRecords(ListEnd end, Elements elements);
  absl::Status Edit(uint64_t index, absl::FunctionRef<void(Strings&, size_t place)> edit);
  absl::Status RemoveFromRecords(std::span<const uint64_t> indexes);
  absl::Status TrimRecords(uint64_t first, uint64_t end);
  absl::Status CopyToNewRecords(uint64_t first, uint64_t end);
  ListNodes PutElements(const Strings& elements, const ListNode* replaced, ListEnd growth,
                        size_t bytes_max);
  void RemoveRecord(const ListNode& node);
  absl::Status StoreElements(const Strings& elements);
  absl::Status StoreHeader();
  absl::Status Store(std::string payload);

  backend::Keyspace* keyspace_;
  int database_;
  std::string_view key_;
  ListLimits limits_;
  backend::Object object_;
  uint64_t size_ = 0;

  // Used only if the list is large.
  RecordWriter writer_;
  ListNodes nodes_;
  ListNodes opened_;  // Pages whose nodes are now in `nodes_`. StoreHeader() removes their records.
  uint64_t next_front_ = 1;
  uint64_t next_back_ = 0;
  uint64_t next_page_ = 0;
};

}  // namespace nokv::types
