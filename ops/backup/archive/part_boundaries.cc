#include "ops/backup/archive/part_boundaries.h"

#include <xxhash.h>

#include <algorithm>
#include <bit>

namespace nokv::backup {

uint64_t PartBytesFor(uint64_t data_bytes) {
  return std::clamp(std::bit_floor(data_bytes / 1024), kPartBytesMin, kPartBytesMax);
}

bool BeginsPart(const Row& row, uint64_t part_bytes) {
  const uint64_t weight = std::bit_floor(row.key.size() + row.value.size() + 3) * 3 / 2;
  return XXH3_64bits(row.key.data(), row.key.size()) % part_bytes < weight;
}

bool BeginsPage(std::string_view first_key) {
  // The first keys of parts have special hashes, so this needs another seed.
  return XXH3_64bits_withSeed(first_key.data(), first_key.size(), 1) % kPartsPerPage == 0;
}

}  // namespace nokv::backup
