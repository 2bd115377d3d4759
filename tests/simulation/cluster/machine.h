// A simulated machine. Its disk and its date outlive the processes that run on it. The disk can be
// copied and replaced.
//
// Thread-safety: none; a world has one thread.
#pragma once

#include "engine/base/random.h"
#include "engine/vfs/fault_file_system.h"
#include "engine/vfs/mem_file_system.h"
#include "tests/simulation/cluster/disk_executor.h"
#include "tests/simulation/cluster/world.h"
#include "tests/simulation/host.h"

#include <absl/time/time.h>

#include <cstdint>
#include <memory>
#include <utility>

namespace nokv::simulation {

// How a process ends.
enum class Death : uint8_t {
  kProcess,   // Killed. Its machine keeps everything that was written.
  kPowerCut,  // Data that was not synced may be lost, and other hosts are not notified.
};

class Machine {
 public:
  // The dependencies that the machine provides to a process.
  struct Process {
    explicit Process(Machine& machine);

    SimClock clock;
    SimExecutor executor;
    DiskExecutor disk_executor;
    Random random;
    vfs::FaultFileSystem files;
  };

  Machine(World& world, HostId host) : world_(world), host_(host) {}

  // Stops all events of the process. The caller must destroy the process next.
  void BeginDeath(Process& process, Death death);

  // Decides what remains on the disk. Call this after the process was destroyed.
  void EndDeath(Death death);

  // A copy of the disk as it is now. Data that was not synced may be missing.
  std::unique_ptr<vfs::MemFileSystem> CopyDisk(vfs::PowerCutMode mode = vfs::PowerCutMode::kRandom);

  // Call this only while no process runs.
  void ReplaceDisk(std::unique_ptr<vfs::MemFileSystem> disk) { disk_ = std::move(disk); }

  // Makes the date jump for all later processes.
  void JumpClock(int64_t millis) { jumped_millis_ += millis; }

  uint64_t WallMillis() const;

  vfs::MemFileSystem& disk() { return *disk_; }

  World& world() { return world_; }

  HostId host() const { return host_; }

 private:
  World& world_;
  const HostId host_;
  std::unique_ptr<vfs::MemFileSystem> disk_ = std::make_unique<vfs::MemFileSystem>();
  int64_t jumped_millis_ = 0;
};

}  // namespace nokv::simulation
