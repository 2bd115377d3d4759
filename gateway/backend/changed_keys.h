// Finds the keys of a batch that matter for a page of SCAN. A script can scan and change keys in
// turns, so a page must not look at all changes. They are sorted only if there is a scan.
//
// Thread-safety: none.
#pragma once

#include "gateway/backend/key_encoding.h"
#include "gateway/backend/key_page.h"

#include <absl/container/btree_map.h>

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::backend {

// An Entry has an encoded `key` and `is_changed`.
template <typename Entry>
class ChangedKeys {
 public:
  // The entry must keep its address until Clear().
  void Mark(Entry& entry) {
    if (!entry.is_changed) unsorted_.push_back(&entry);
    entry.is_changed = true;
  }

  void Clear() {
    unsorted_.clear();
    sorted_.clear();
  }

  // Returns the changes from the cursor on, until they alone would fill the page. `type_of` returns
  // the type of an entry's object, or nullopt if the key is gone.
  template <typename TypeOf>
  std::vector<KeyChange> From(const ListRequest& request, const TypeOf& type_of) {
    for (const Entry* const entry : unsorted_) sorted_.emplace(entry->key, entry);
    unsorted_.clear();
    const std::string start = PlaceStart(request.database, request.cursor);
    std::vector<KeyChange> changes;
    size_t places = 0;  // With a key that is present.
    uint64_t last_place = kPlaces;
    for (auto item = sorted_.lower_bound(start); item != sorted_.end(); ++item) {
      const auto& [key, entry] = *item;
      if (DatabaseOf(key) != request.database || places > request.keys_max) break;
      if (!entry->is_changed || !Chooses(request.filter, key)) continue;
      const std::optional<ObjectType> type = type_of(*entry);
      changes.push_back({.encoded = key,
                         .is_present = type.has_value(),
                         .type = type.value_or(ObjectType::kString)});
      if (!type || PlaceOf(key) == last_place) continue;
      last_place = PlaceOf(key);
      ++places;
    }
    return changes;
  }

 private:
  std::vector<const Entry*> unsorted_;
  absl::btree_map<std::string_view, const Entry*> sorted_;
};

}  // namespace nokv::backend
