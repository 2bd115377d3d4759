#include "engine/db/shared_memory.h"

#include "engine/db/db_impl.h"
#include "engine/db/point/point_budget.h"

#include <algorithm>

namespace nokv {

std::shared_ptr<SharedMemory> NewSharedMemory(uint64_t bytes) {
  return std::make_shared<SharedMemoryImpl>(bytes);
}

std::shared_ptr<table::BlockCache> CacheFor(const std::shared_ptr<SharedMemory>& shared,
                                            uint64_t own_bytes) {
  if (shared == nullptr) return std::make_shared<table::BlockCache>(own_bytes);
  return static_cast<const SharedMemoryImpl&>(*shared).cache();
}

void DBImpl::ChargeMemory() {
  const uint64_t points = points_->size_bytes();
  const uint64_t bytes = options_.shared_memory != nullptr
                             ? state_.memtable_bytes().memory + points
                             : points - std::min(points, UsualPointBytes(options_.memory_bytes));
  if (bytes == charged_bytes_.load()) return;
  const uint64_t before = charged_bytes_.exchange(bytes);
  live_files_->cache().Charge(static_cast<int64_t>(bytes) - static_cast<int64_t>(before));
}

}  // namespace nokv
