// Keeps a batch's changes to the records of collections, and merges them with the stored records.
//
// The changes are found by a hash table. They are sorted only when a range is visited, because most
// commands on hashes, sets and lists never do that. Some kinds of records are never read by their
// keys, such as the order of a sorted set. Their changes stay *loose*, outside of the hash table,
// for as long as possible.
//
// Thread-safety: none.
#pragma once

#include "gateway/backend/arena.h"
#include "gateway/backend/collection.h"
#include "gateway/backend/key_index.h"

#include <absl/container/btree_map.h>
#include <absl/functional/function_ref.h>

#include <array>
#include <cstddef>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace nokv::backend {

// The bounds of a range as encoded keys.
struct EncodedRange {
  explicit EncodedRange(const RecordRange& range);

  std::string start;
  std::string end;
};

class RecordChanges {
 public:
  struct Change {
    std::string_view value;
    bool is_present = true;  // False: the record is removed.
    uint32_t room = 0;       // If SetCopy() has copied the value: the size of its memory.
  };

  // The keys are encoded (key_encoding.h).
  using Item = std::pair<std::string_view, Change>;
  using Map = absl::btree_map<std::string_view, Change>;

  void Clear();

  // Copies the key to `arena`. The arena and the value must stay valid until Clear().
  void Set(Arena& arena, const Collection& collection, std::string_view key, const Change& change);

  // Also copies the value, into the memory of the record's last copy if it fits there.
  void SetCopy(Arena& arena, const Collection& collection, std::string_view key,
               std::string_view value);

  // Returns null if the record was not changed. Valid until the next Set().
  const Change* Find(std::string_view encoded) const;

  // Calls `visit` with each Item. If a record has several, the last one counts.
  template <typename Visit>
  void ForEach(const Visit& visit) const {
    for (const Item& item : items_) visit(item);
    for (const Item& item : loose_) visit(item);
  }

  // The number of these items.
  size_t size() const { return items_.size() + loose_.size(); }

  // The last change of each record, in the order of the keys. Valid until the next Set().
  const Map& sorted() const;

  // As sorted(), but it may leave out changes that are in none of the ranges. Valid until the next
  // Set() or Within().
  const Map& Within(std::span<const EncodedRange> ranges) const;

 private:
  // Returns true if the key is new. Then its bytes must stay valid.
  bool Index(std::string_view encoded, const Change& change) const;
  // Indexes the loose changes, and all further ones until Clear().
  void IndexLoose() const;

  // Readers arrange the changes as they need them, so these are mutable.
  mutable KeyIndex index_;
  mutable std::vector<Item> items_;  // By their numbers in index_.
  mutable std::vector<Item> loose_;  // In the order of the calls.
  mutable bool may_be_loose_ = true;
  mutable std::array<bool, 256> is_searched_{};  // By kind, the first byte of a record's own key.
  mutable Map sorted_;                           // Has the first sorted_.size() items.
  mutable Map within_;                           // The last result of Within().
  mutable size_t passes_ = 0;                    // How often Within() has looked at all items.
};

// Iterates over the stored records of a range, in the order of the range.
class StoredRecords {
 public:
  virtual ~StoredRecords() = default;

  // Returns false after the last record.
  virtual bool Valid() const = 0;
  virtual std::string_view key() const = 0;  // Encoded.
  virtual std::string_view value() = 0;
  virtual void Next() = 0;
};

// Visits the records of the range: the stored ones, with the batch's changes applied. Returns false
// if the visitor ended the visit.
bool VisitRange(const RecordRange& range, const EncodedRange& bounds,
                const RecordChanges::Map& changes, StoredRecords& stored,
                absl::FunctionRef<bool(const Record&)> visit);

}  // namespace nokv::backend
