// The machine of a store, and the store process that is killed and restarted on it: engine, store
// and transport, assembled as in the daemon.
//
// The machine may lose its disk, or get an old copy of it. PD must refuse such a store. Afterwards
// the machine runs a store with a new ID.
//
// Thread-safety: none; a world has one thread.
#pragma once

#include "engine/db.h"
#include "lib/region/region.h"
#include "raftstore/store/store.h"
#include "raftstore/transport/transport.h"
#include "tests/simulation/cluster/machine.h"

#include <absl/time/time.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace nokv::simulation {

struct StoreHostOptions {
  uint64_t id = 0;                   // Of the machine's first store.
  std::vector<Region> regions = {};  // All regions of the cluster.
  nokv::Options engine = {};         // StoreHost sets directory and environment.
  store::StoreOptions store = {};    // StoreHost sets IDs and address.
  bool resolves_old_locks = false;   // For garbage collection, as production does.
  bool has_readers = true;           // False: the store's loop does all reads.

  // Called when PD has refused the store and its process has ended. It is a violation if PD refuses
  // a member.
  std::function<void(uint64_t number)> on_refusal = {};

  // Called before each read in the background, such as a search for garbage.
  std::function<void(DB&)> before_read = {};
};

// Whether PD should admit a store.
enum class Standing : uint8_t {
  kMember,    // PD must admit it.
  kLeaving,   // An administrator removes it, so PD may refuse it at any moment.
  kOutdated,  // Its disk lacks promises. PD must refuse it before it takes part in Raft.
  kDoubtful,  // Its disk may lack promises that PD can't know of. It may take part, or be refused.
  kTwin,      // A copy at another address. It must wait for PD, and never learns of an admission.
  kBroken,    // It has ended with damage that it can't repair.
};

class StoreHost {
 public:
  // The machines of a world are numbered from 1.
  StoreHost(World& world, uint64_t number, const StoreHostOptions& options);
  ~StoreHost();

  // A planned death: the process dies in the middle of its `change`-th disk write from now on. Then
  // `then` runs as an event of the world, and must call Stop().
  struct Doom {
    uint64_t change = 1;
    std::function<void()> then;
  };

  void Start(uint64_t cluster_id, std::optional<Doom> doom = {});
  void Stop(Death death);

  bool is_up() const { return running_ != nullptr; }

  uint64_t number() const { return number_; }

  uint64_t id() const { return id_; }

  std::string address() const { return "machine-" + std::to_string(number_); }

  Standing standing() const { return standing_; }

  void set_standing(Standing standing) { standing_ = standing; }

  // True once PD knows the store's directory, and will know it after a restart.
  bool is_known() const { return known_lineage_ > 0; }

  // True once the store has synced what it wrote at its first admission.
  bool is_settled() const { return known_lineage_ > 1; }

  // Copies the disk, for RestoreDisk().
  void CopyDisk();

  // Returns another machine with a copy of the disk.
  std::unique_ptr<StoreHost> NewTwin(uint64_t number, Standing standing);

  // Whether PD recognises the copy as outdated. It accepts copies that were made shortly before.
  bool has_outdated_copy() const;

  // Each of these replaces the disk, while the process is down.
  void RestoreDisk();       // By the copy.
  void LoseDisk();          // By an empty one. The store keeps its ID.
  void Renew(uint64_t id);  // By an empty one, for a store with a new ID.

  // A disk and the store on it.
  struct Volume {
    std::unique_ptr<vfs::MemFileSystem> disk;
    uint64_t id = 0;
    uint64_t known_lineage = 0;
  };

  // Call both while the process is down. The store must not run between them.
  Volume SaveVolume() { return {machine_.CopyDisk(), id_, known_lineage_}; }

  void Mount(Volume volume) {
    Renew(volume.id);
    machine_.ReplaceDisk(std::move(volume.disk));
    known_lineage_ = volume.known_lineage;
  }

  void Meet(Doom doom);

  // Cancels the planned death, if it has not happened yet.
  void Spare();

  void JumpClock(int64_t millis);

  // Moves the monotonic clock forwards, unless the store has leases: its promises would end early.
  void JumpMonotonicClock(uint64_t millis);

  // See SimClock::PauseMachine(). With leases, only the process pauses: they need a running clock.
  void PauseMachine(absl::Duration duration);

  // See SimClock::set_rate_ppm(). A new process has a good clock.
  void SetClockRate(int64_t rate_ppm);

  void StallDisk(absl::Duration duration);

  // See DiskExecutor::SetSlowness(). A new process has a healthy disk.
  void SetDiskSlowness(absl::Duration slowness);

  // The store sees these values, also after a restart. They don't make any operation fail.
  void set_free_bytes(uint64_t bytes) { space_.available_bytes = bytes; }

  void set_process_faults(HealthFaults faults) { process_faults_ = std::move(faults); }

  // Transfers the leadership of its regions to other stores, before a restart.
  void HandOver();

  // Changes a value of the region behind the store's back. False if the region has none.
  bool ChangeValue(const Region& region);

  // From now on, reads may fail. If the store asks to be replaced, it counts as refused.
  vfs::MemFileSystem& DiskToDamage() {
    damaged_id_ = id_;
    return machine_.disk();
  }

  // Calls `use` if the store runs. Its reads take no time.
  void WithDatabase(const std::function<void(DB&)>& use);

  // Reports the hash of each replica to the oracle, and the store's report to `done`.
  void Inspect(std::function<void(const store::Report&)> done);

  // The number of rows outside the store's regions, as of the last Inspect().
  uint64_t stray_rows() const { return stray_rows_; }

 private:
  class AddressBook;
  class PdLink;

  // The parts of the process, in the order of their construction.
  struct Process;

  struct DiskCopy {
    std::unique_ptr<vfs::MemFileSystem> disk;
    uint64_t lineage_max = 0;  // The copy's lineage is at most this. 0: not known yet.
  };

  void Violate(const std::string& what, const absl::Status& status);
  void EndAfter(const std::string& what, const absl::Status& why);
  void NoteReport(uint64_t lineage);
  void NoteReply(uint64_t lineage, const pd::v1::StoreHeartbeatResponse& reply);
  absl::Status Make(uint64_t cluster_id);
  void ChargeReads();
  void Send(StoreId to, std::vector<transport::Envelope> envelopes);
  void ShowOracle(RegionId region, const raft::Message& message);
  void Tick();

  struct Rows {
    uint64_t count = 0;
    uint64_t locks = 0;
    bool is_damaged = false;
    uint64_t hash = 0xcbf29ce484222325;
  };

  void Submit(kv::v1::Command command, store::Done done);
  Rows ReadRows(const Region& region);

  Machine machine_;
  const uint64_t number_;
  const StoreHostOptions options_;
  uint64_t id_;
  Standing standing_ = Standing::kMember;
  uint64_t known_lineage_ = 0;  // The highest that PD has saved for this store; 0: none.
  std::optional<DiskCopy> copy_;
  uint64_t stray_rows_ = 0;
  store::DiskSpace space_ = {.capacity_bytes = UINT64_MAX, .available_bytes = UINT64_MAX};
  HealthFaults process_faults_;
  uint64_t damaged_id_ = 0;  // The last store whose disk was damaged.
  std::unique_ptr<Process> running_;
};

}  // namespace nokv::simulation
