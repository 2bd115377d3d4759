#include "engine/db/point/lookup_prefetch.h"

#include "engine/base/prefetch.h"

#include <array>

namespace nokv {
namespace {

struct Wanted {
  size_t number;  // The index of the lookup.
  std::string_view key;
  uint64_t hash;
};

// Removes those from `wanted` that the memtables have.
size_t PrefetchInMemtables(const MemtableSet& memtables, uint16_t family, Sequence bound,
                           std::span<const Lookup> lookups, std::span<Wanted> wanted) {
  const lsm::MemTable* const memtable = memtables.table(family);
  if (memtable == nullptr) return wanted.size();
  for (const Wanted& key : wanted) memtable->PrefetchSlot(key.hash);
  for (const Wanted& key : wanted) memtable->PrefetchNode(key.hash);
  size_t left = 0;
  for (const Wanted& key : wanted) {
    const lsm::MemVersion* const version = memtable->Find(key.key, key.hash, bound);
    if (version == nullptr) {
      wanted[left++] = key;
    } else if (lookups[key.number].wants_value || version->has_expiry) {
      const char* const record = memtables.Locate(*version).bytes;
      if (record != nullptr) PrefetchBytes(record, version->record_bytes);
    }
  }
  return left;
}

void PrefetchInTables(const lsm::Family& family, Sequence bound, std::span<const Wanted> wanted,
                      std::span<LookupHint> hints) {
  for (const lsm::TableRef& file : family.levels[0]) {
    for (const Wanted& key : wanted) file->table->PrefetchFilter(key.hash);
  }
  const lsm::TableList& bottom = family.levels[lsm::kBottomLevel];
  for (const Wanted& key : wanted) {
    const size_t index = lsm::FirstTableFor(bottom, key.key);
    if (index == bottom.size() || bottom[index]->summary.smallest_key > key.key) continue;
    hints[key.number].bottom.file = bottom[index].get();
    bottom[index]->table->PrefetchFilter(key.hash);
  }
  for (const Wanted& key : wanted) {
    BottomPlace& place = hints[key.number].bottom;
    if (place.file == nullptr) continue;
    const auto block = place.file->table->FindCachedBlock(key.key, key.hash, bound);
    if (!block) {
      place.file = nullptr;
    } else {
      place.block = *block;
    }
  }
  for (const Wanted& key : wanted) {
    const BottomPlace& place = hints[key.number].bottom;
    if (place.block != nullptr) place.block->PrefetchEntries(key.key, bound);
  }
}

}  // namespace

void PrefetchLookups(const ReadState& state, uint16_t family, Sequence bound,
                     std::span<const Lookup> lookups, std::span<LookupHint> hints) {
  std::array<Wanted, kLookupsTogether> keys;
  size_t count = 0;
  for (size_t i = 0; i < lookups.size(); ++i) {
    if (hints[i].place) continue;
    keys[count++] = {.number = i, .key = lookups[i].key, .hash = hints[i].key_hash};
  }
  if (count == 0) return;
  std::span<Wanted> wanted(keys.data(), count);
  for (const std::shared_ptr<MemtableSet>& memtables : state.memtable_sets()) {
    wanted = wanted.first(PrefetchInMemtables(*memtables, family, bound, lookups, wanted));
  }
  const lsm::Family* const tables = state.version().family(family);
  if (tables != nullptr && !wanted.empty()) PrefetchInTables(*tables, bound, wanted, hints);
}

}  // namespace nokv
