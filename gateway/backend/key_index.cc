#include "gateway/backend/key_index.h"

#include <xxhash.h>

#include <utility>

namespace nokv::backend {
namespace {

constexpr size_t kSlotsMin = 32;
constexpr size_t kSlotsKeptMax = 32 << 10;

}  // namespace

void KeyIndex::Clear() {
  keys_.clear();
  ++batch_;
  if (batch_ != 0 && slots_.size() <= kSlotsKeptMax) return;
  slots_ = std::vector<Slot>();
  keys_.shrink_to_fit();
  batch_ = 1;
}

uint32_t KeyIndex::HashOf(std::string_view key) const {
  return static_cast<uint32_t>(
      XXH3_64bits_withSeed(key.data(), key.size(), reinterpret_cast<uintptr_t>(this)));
}

std::optional<uint32_t> KeyIndex::Find(std::string_view key) const {
  if (keys_.empty()) return std::nullopt;
  const Slot& slot = slots_[SlotOfKey(key, HashOf(key))];
  return slot.batch == batch_ ? std::optional(slot.number) : std::nullopt;
}

uint32_t KeyIndex::NumberOf(std::string_view key) {
  if (slots_.empty()) slots_.resize(kSlotsMin);
  const uint32_t hash = HashOf(key);
  Slot& slot = slots_[SlotOfKey(key, hash)];
  if (slot.batch == batch_) return slot.number;
  const uint32_t number = size();
  slot = {.batch = batch_, .number = number, .hash = hash};
  keys_.push_back(key);
  if (2 * keys_.size() > slots_.size()) Grow();
  return number;
}

size_t KeyIndex::SlotOfKey(std::string_view key, uint32_t hash) const {
  const size_t mask = slots_.size() - 1;
  for (size_t i = hash & mask;; i = (i + 1) & mask) {
    const Slot& slot = slots_[i];
    if (slot.batch != batch_ || (slot.hash == hash && keys_[slot.number] == key)) return i;
  }
}

void KeyIndex::Grow() {
  const std::vector<Slot> old = std::exchange(slots_, std::vector<Slot>(2 * slots_.size()));
  for (const Slot& slot : old) {
    if (slot.batch == batch_) slots_[SlotOfKey(keys_[slot.number], slot.hash)] = slot;
  }
}

}  // namespace nokv::backend
