// Numbers the keys of a batch in the order of their first use.
//
// A hash table with open addressing and linear probing, at most half full. A slot is in use only if
// it holds the number of the current batch, so Clear() costs nothing. The hash is seeded with the
// address of the index, so clients can't choose keys that all collide.
//
// Thread-safety: none.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

namespace nokv::backend {

class KeyIndex {
 public:
  KeyIndex() = default;

  KeyIndex(const KeyIndex&) = delete;
  KeyIndex& operator=(const KeyIndex&) = delete;

  void Clear();

  // Returns the number of `key`; a new key gets the next number. The bytes of `key` must stay valid
  // until Clear().
  uint32_t NumberOf(std::string_view key);

  // Returns nullopt if `key` has no number.
  std::optional<uint32_t> Find(std::string_view key) const;

  uint32_t size() const { return static_cast<uint32_t>(keys_.size()); }

 private:
  struct Slot {
    // Number of the batch that last used this slot.
    uint32_t batch = 0;
    uint32_t number = 0;
    uint32_t hash = 0;
  };

  uint32_t HashOf(std::string_view key) const;
  // Returns the index of the slot of `key`, or of the free slot where it belongs.
  size_t SlotOfKey(std::string_view key, uint32_t hash) const;
  void Grow();

  std::vector<Slot> slots_;             // Empty until a key is added.
  std::vector<std::string_view> keys_;  // By number. Not in the slots, so that these stay small.
  uint32_t batch_ = 1;
};

}  // namespace nokv::backend
