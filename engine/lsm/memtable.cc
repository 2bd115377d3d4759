#include "engine/lsm/memtable.h"

#include "engine/base/check.h"
#include "engine/base/prefetch.h"
#include "engine/base/zeroed_memory.h"
#include "engine/table/table.h"

#include <cstring>
#include <new>
#include <span>

namespace nokv::lsm {
namespace {

constexpr size_t kKeyBytesAhead = 40;  // Most keys are not much longer.

}  // namespace

// Linear probing; a slot holds 16 bits of the hash above the 48 bits of a pointer.
struct MemTable::HashTable {
  using Slot = std::atomic<uint64_t>;

  explicit HashTable(size_t slot_count) : mask(slot_count - 1) {
    constexpr size_t kHugeSlotsMin = 256 << 10;  // They fill a huge page.
    if (slot_count >= kHugeSlotsMin) huge = ZeroedMemory::Allocate(slot_count * sizeof(Slot));
    if (huge == nullptr) small = std::vector<Slot>(slot_count);
    slots = {huge == nullptr ? small.data() : static_cast<Slot*>(huge->data()), slot_count};
  }

  static uint64_t Pack(const MemNode* node, uint64_t hash) {
    return (hash & kTagMask) | reinterpret_cast<uint64_t>(node);
  }

  static MemNode* NodeOf(uint64_t slot) { return reinterpret_cast<MemNode*>(slot & ~kTagMask); }

  static constexpr uint64_t kTagMask = 0xffffull << 48;

  const size_t mask;
  std::span<Slot> slots;  // In one of the following.
  std::unique_ptr<ZeroedMemory> huge;
  std::vector<Slot> small;
};

MemTable::MemTable(size_t keys_expected) : hash_(nullptr) {
  size_t slots = 64;
  while (slots < 2 * keys_expected) slots *= 2;
  hash_tables_.push_back(std::make_unique<HashTable>(slots));
  hash_.store(hash_tables_.back().get());
  table_bytes_.store(slots * sizeof(uint64_t));
}

MemTable::~MemTable() = default;

MemNode* MemTable::NewNode(std::string_view key, const MemVersion& version) {
  char* const memory = arena_.Allocate(sizeof(MemNode) + key.size());
  auto* const node = new (memory) MemNode;
  node->first = version;
  node->first.older = nullptr;
  node->newest.store(&node->first, std::memory_order_relaxed);
  node->key_size = static_cast<uint32_t>(key.size());
  node->has_ordinals = version.ordinal != kNoOrdinal;
  if (!key.empty()) std::memcpy(memory + sizeof(MemNode), key.data(), key.size());
  return node;
}

MemNode* MemTable::FindNode(std::string_view key, uint64_t hash) const {
  const HashTable& table = *hash_.load(std::memory_order_acquire);
  for (size_t i = hash & table.mask;; i = (i + 1) & table.mask) {
    const uint64_t slot = table.slots[i].load(std::memory_order_acquire);
    if (slot == 0) return nullptr;
    if (((slot ^ hash) & HashTable::kTagMask) != 0) continue;
    MemNode* const node = HashTable::NodeOf(slot);
    if (node->key() == key) return node;
  }
}

void MemTable::InsertIntoHash(MemNode* node, uint64_t hash) {
  HashTable& table = *hash_.load(std::memory_order_relaxed);
  size_t i = hash & table.mask;
  while (table.slots[i].load(std::memory_order_relaxed) != 0) i = (i + 1) & table.mask;
  table.slots[i].store(HashTable::Pack(node, hash), std::memory_order_release);
}

void MemTable::GrowHash() {
  const HashTable& old = *hash_.load(std::memory_order_relaxed);
  auto grown = std::make_unique<HashTable>(2 * (old.mask + 1));
  // A slot keeps only the top 16 bits of a hash, so hash the keys again.
  for (size_t from = 0; from <= old.mask; ++from) {
    constexpr size_t kSlotsAhead = 32;  // Writers wait meanwhile, mostly for the keys.
    const uint64_t later =
        old.slots[(from + kSlotsAhead) & old.mask].load(std::memory_order_relaxed);
    if (later != 0) PrefetchBytes(HashTable::NodeOf(later), 2 * kCacheLineBytes);
    const uint64_t packed = old.slots[from].load(std::memory_order_relaxed);
    if (packed == 0) continue;
    const uint64_t hash = table::Table::HashKey(HashTable::NodeOf(packed)->key());
    size_t i = hash & grown->mask;
    while (grown->slots[i].load(std::memory_order_relaxed) != 0) i = (i + 1) & grown->mask;
    grown->slots[i].store(packed, std::memory_order_relaxed);
  }
  table_bytes_.fetch_add((grown->mask + 1) * sizeof(uint64_t), std::memory_order_relaxed);
  hash_tables_.push_back(std::move(grown));
  hash_.store(hash_tables_.back().get(), std::memory_order_release);
}

const MemNode* MemTable::Add(std::string_view key, uint64_t hash, const MemVersion& version) {
  if (MemNode* const node = FindNode(key, hash); node != nullptr) {
    const MemVersion* const newest = node->newest.load(std::memory_order_relaxed);
    NOKV_DCHECK(newest->sequence < version.sequence);
    auto* const added = new (arena_.Allocate(sizeof(MemVersion))) MemVersion(version);
    added->older = newest;
    if (version.ordinal != kNoOrdinal) node->has_ordinals = true;
    node->newest.store(added, std::memory_order_release);
    return node;
  }

  MemNode* const node = NewNode(key, version);
  order_.Add(node);
  if (2 * keys() > hash_.load(std::memory_order_relaxed)->mask) GrowHash();
  InsertIntoHash(node, hash);
  return node;
}

std::vector<std::string_view> MemTable::SampleKeys(size_t count) const {
  std::vector<std::string_view> keys;
  for (const std::atomic<uint64_t>& slot : hash_.load(std::memory_order_acquire)->slots) {
    const uint64_t packed = slot.load(std::memory_order_acquire);
    if (packed == 0) continue;
    if (keys.size() == count) break;
    keys.push_back(HashTable::NodeOf(packed)->key());
  }
  return keys;
}

void MemTable::AddRangeTombstone(const table::RangeTombstone& tombstone) {
  range_tombstone_list_.push_back(tombstone);
  range_tombstone_sets_.push_back(std::make_unique<const RangeTombstones>(range_tombstone_list_));
  range_tombstones_.store(range_tombstone_sets_.back().get(), std::memory_order_release);
}

void MemTable::PrefetchSlot(uint64_t hash) const {
  const HashTable& table = *hash_.load(std::memory_order_acquire);
  PrefetchLine(&table.slots[hash & table.mask]);
}

void MemTable::PrefetchNode(uint64_t hash) const {
  const HashTable& table = *hash_.load(std::memory_order_acquire);
  for (size_t i = hash & table.mask;; i = (i + 1) & table.mask) {
    const uint64_t slot = table.slots[i].load(std::memory_order_acquire);
    if (slot == 0) return;
    if (((slot ^ hash) & HashTable::kTagMask) != 0) continue;
    const MemNode* const node = HashTable::NodeOf(slot);
    PrefetchLine(node);
    // The key. It often ends in another cache line.
    PrefetchLine(node + 1);
    PrefetchLine(reinterpret_cast<const char*>(node + 1) + kKeyBytesAhead);
    return;
  }
}

const MemVersion* MemTable::Find(std::string_view key, uint64_t hash, Sequence bound) const {
  const MemNode* const node = FindNode(key, hash);
  if (node == nullptr) return nullptr;
  return MemVersion::AtOrBelow(node->newest.load(std::memory_order_acquire), bound);
}

}  // namespace nokv::lsm
