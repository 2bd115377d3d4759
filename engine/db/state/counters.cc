#include "engine/db/state/counters.h"

#include <bit>

namespace nokv {

void Counters::ChooseShard() {
  static constinit std::atomic<uint32_t> owned{0};  // A bit for each shard that a thread owns.
  static constinit std::atomic<uint32_t> sharers{0};
  static_assert(kOwnedShards == 32);

  struct Owner {
    ~Owner() {
      owned.fetch_and(~(uint32_t{1} << shard_));
      shard_ = kOwnedShards;  // Later destructors of this thread may still count.
    }
  };

  for (uint32_t seen = owned.load(); seen != UINT32_MAX;) {
    const auto free = static_cast<uint32_t>(std::countr_one(seen));
    if (!owned.compare_exchange_weak(seen, seen | uint32_t{1} << free)) continue;
    shard_ = free;
    thread_local const Owner owner;
    return;
  }
  shard_ = kOwnedShards + sharers.fetch_add(1) % (kShards - kOwnedShards);
}

}  // namespace nokv
