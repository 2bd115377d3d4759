#include "tests/simulation/cluster/bit_flips.h"

#include "engine/integrity.h"

#include <algorithm>
#include <vector>

namespace nokv::simulation {
namespace {

// After a crash, damage in the last writes of the log may look like an interrupted write.
constexpr size_t kSparedLogBytes = 1 << 10;

}  // namespace

BitFlips::BitFlips(Cluster& cluster, const Administrator& administrator, uint64_t machines,
                   absl::Duration duration)
    : cluster_(cluster),
      administrator_(administrator),
      machines_(machines),
      end_nanos_(cluster.world().queue.now_nanos() +
                 static_cast<uint64_t>(absl::ToInt64Nanoseconds(duration))) {
  for (uint64_t machine = 1; machine <= machines; ++machine) Run(machine);
}

// A replacement gets no damage before the old store is gone, so a machine costs one replica at
// most.
void BitFlips::Run(uint64_t machine) {
  EventQueue& queue = cluster_.world().queue;
  queue.After(kWorld, queue.Between({}, absl::Seconds(1)), [this, machine] { Run(machine); });
  StoreHost& store = cluster_.store(machine);
  if (queue.now_nanos() >= end_nanos_ || queue.random().OneIn(3)) return Scrub(store);
  if (store.is_known() && administrator_.WhatIsMissing().empty()) Flip(store.DiskToDamage());
}

void BitFlips::Flip(vfs::MemFileSystem& disk) {
  Random& random = cluster_.world().queue.random();
  const std::vector<std::string> names = disk.List("/store").value();
  const std::string path = "/store/" + names[random.Uniform(names.size())];
  const auto file = disk.OpenRead(path).value();
  std::string bytes(file->size_bytes(), '\0');
  if (!file->Read(0, bytes.size(), bytes.data()).ok()) return;
  size_t size = bytes.find_last_not_of('\0') + 1;
  if (path.ends_with(".log")) size -= std::min(size, kSparedLogBytes);
  // The tiny tables with the store's own records would otherwise end it in nearly every run.
  if (size <= random.Uniform(4 << 10)) return;
  const uint64_t bit = random.Uniform(size * 8);
  if (disk.FlipBit(path, bit / 8, static_cast<int>(bit % 8)).ok()) ++flips_;
}

void BitFlips::Scrub(StoreHost& store) {
  store.WithDatabase([](DB& db) {
    absl::StatusOr<ScrubStep> step = ScrubStep();
    do {
      step = db.integrity()->Scrub(step->position, 1 << 20);
    } while (step.ok() && !step->position.empty());
  });
}

void BitFlips::CheckRepaired() {
  // A repair waits for the snapshots of copies, which may outlive their receivers by 30 s.
  if (machines_ > 0) cluster_.world().queue.RunFor(absl::Seconds(30));
  for (uint64_t machine = 1; machine <= machines_; ++machine) {
    Scrub(cluster_.store(machine));
    cluster_.store(machine).WithDatabase([&](DB& db) {
      for (const Damage& damage : db.integrity()->List()) {
        cluster_.world().oracle.Violate(
            fmt::format("machine {} still lacks {} ranges and {} entries: {}", machine,
                        damage.keys.size(), damage.entries.size(), damage.message));
      }
    });
  }
}

}  // namespace nokv::simulation
