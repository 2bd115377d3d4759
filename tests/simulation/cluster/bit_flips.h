// Bad disks: bits flip in any file of some machines, whether their stores run or not. These stores
// also scrub their files, as the daemon does.
//
// Thread-safety: none; a world has one thread.
#pragma once

#include "tests/simulation/cluster/administrator.h"
#include "tests/simulation/cluster/cluster.h"

#include <absl/time/time.h>

#include <cstdint>
#include <string>

namespace nokv::simulation {

class BitFlips {
 public:
  // The first `machines` have bad disks for `duration` from now on.
  BitFlips(Cluster& cluster, const Administrator& administrator, uint64_t machines,
           absl::Duration duration);

  BitFlips(const BitFlips&) = delete;
  BitFlips& operator=(const BitFlips&) = delete;

  // Call at the end. It is a violation if a running store still has damage.
  void CheckRepaired();

  uint64_t flips() const { return flips_; }

 private:
  void Run(uint64_t machine);
  void Flip(vfs::MemFileSystem& disk);
  void Scrub(StoreHost& store);

  Cluster& cluster_;
  const Administrator& administrator_;
  const uint64_t machines_;
  const uint64_t end_nanos_;
  uint64_t flips_ = 0;
};

}  // namespace nokv::simulation
