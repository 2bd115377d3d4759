// A simulated machine, and the process of PD that is killed and restarted on it. The disk and the
// date outlive the process.
//
// Thread-safety: none; a world has one thread.
#pragma once

#include "engine/base/status.h"
#include "engine/vfs/mem_file_system.h"
#include "pd/group/member.h"
#include "tests/simulation/pd/group_world.h"

#include <absl/time/time.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace nokv::simulation {

inline constexpr char kMemberDirectory[] = "/pd";

enum class Ending : uint8_t {
  kKill,      // The machine keeps all that was written, and closes the connections.
  kPowerCut,  // Data that was not synced may be lost, and callers get no answer.
};

// The command line of a process.
struct MemberFlags {
  std::vector<std::string> join = {};
  uint64_t cluster_id = 0;
  uint64_t expected_cluster_id = 0;
  std::string advertised = {};  // Empty for the machine's own address.
};

class MemberHost {
 public:
  MemberHost(GroupWorld& world, HostId host);
  ~MemberHost();

  // Starts a process, unless one runs.
  void Start(MemberFlags flags);

  // Like `nokv init`, asks the machine's processes for a new cluster until one has a cluster.
  void Init();

  // Ends the process. Only Start() starts another one.
  void TurnOff(Ending ending);

  // Ends the process, and starts one with the same flags after the pause.
  void Restart(Ending ending, absl::Duration pause);

  // Like Restart(), but in the middle of the `change`-th change of the disk from now on.
  void RestartWithinChange(uint64_t change, Ending ending, absl::Duration pause);

  // Like Restart(), but the member first passes its leadership on.
  void RestartGently(absl::Duration pause);

  // Removes the crash point of RestartWithinChange(), and repairs the disk.
  void Spare();

  void SetClockError(int64_t error_ms);

  // These four concern the present process. An infinite stall lasts until Spare().
  void PauseMachine(absl::Duration duration);
  void StallDisk(absl::Duration duration);
  void SetDiskFull(bool is_full);
  void SlowDisk(absl::Duration delay);

  // Sets the faults that a daemon finds in its own process. They last until Spare().
  void SetFaults(HealthFaults faults) { faults_ = std::move(faults); }

  std::unique_ptr<vfs::MemFileSystem> CopyDisk() const;

  // Call these only while the machine is turned off.
  void ReplaceDisk(std::unique_ptr<vfs::MemFileSystem> disk) { disk_ = std::move(disk); }

  void LoseDisk() { ReplaceDisk(std::make_unique<vfs::MemFileSystem>()); }

  vfs::MemFileSystem& disk() { return *disk_; }

  // Null unless a process runs.
  pd::Member* member();

  // Empty unless a process runs and belongs to a cluster.
  pd::v1::MembersResponse View();

  // Not OK if the last process has ended by itself, or didn't start. The machine is then off.
  const absl::Status& failure() const { return failure_; }

  bool is_on() const { return is_on_; }

  HostId id() const { return host_; }

  const std::string& address() const { return address_; }

 private:
  struct Process;

  void Launch();
  void End(Ending ending);
  void Tick();
  void Watch();
  void AwaitLeave(absl::Duration patience, absl::Duration pause);

  GroupWorld& world_;
  const HostId host_;
  const std::string address_;
  std::unique_ptr<vfs::MemFileSystem> disk_ = std::make_unique<vfs::MemFileSystem>();
  int64_t clock_error_ms_ = 0;
  MemberFlags flags_;
  HealthFaults faults_;
  uint64_t new_cluster_id_ = 0;  // Not 0 while Init() waits.
  bool is_on_ = false;
  absl::Status failure_;
  std::unique_ptr<Process> process_;
};

}  // namespace nokv::simulation
