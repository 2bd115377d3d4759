// Injects faults into a cluster. The seed decides which kinds happen in a run, and how often.
//
// Thread-safety: none; a world has one thread.
#pragma once

#include "tests/simulation/cluster/administrator.h"
#include "tests/simulation/cluster/cluster.h"

#include <absl/time/time.h>

#include <cstdint>
#include <string>

namespace nokv::simulation {

struct Harm {
  bool kills = false;           // Processes die, one or all at once.
  bool power_cuts = false;      // Most kills are power cuts.
  bool within_changes = false;  // Processes die in the middle of a disk write.
  bool pd = false;              // Kills, pauses, stalls and clock jumps also hit PD.
  // The network is cut between two hosts or around a store, in one or both directions. These cuts
  // also hit PD and clients.
  bool partitions = false;
  bool streams = false;      // Between stores: late frames, broken and half-open streams.
  bool calls = false;        // Late and lost commands and replies.
  bool pauses = false;       // Processes or whole machines pause, some for several elections.
  bool stalls = false;       // Disks stall.
  bool clocks = false;       // Clocks jump, and those of stores change their rates.
  bool handovers = false;    // Stores transfer their leaderships and restart.
  bool commits = false;      // Clients and stores are hit between a prewrite and the commit.
  bool disks = false;        // Disks are lost, replaced by old copies, or started twice.
  bool stores = false;       // Stores are added and removed.
  bool copies = false;       // Stores and PD are hit while a region is copied.
  bool orders = false;       // The same while PD splits, merges or changes peers.
  bool splits = false;       // Regions split (reshaper.h).
  bool moves = false;        // Replicas move to other stores. Needs more than three of them.
  bool merges = false;       // Borders are released, and PD merges the regions beside them.
  bool sleep = false;        // All clients pause again and again, so that regions fall asleep.
  bool deposals = false;     // Leaders are replaced at once, and learn of it late.
  bool late_writes = false;  // Writes arrive after their client has given up.
  // See supervisor.h. Not together with other faults that take disks or stores away.
  bool emptied_disks = false;
  bool young_copy = false;                         // See Administrator::UseYoungCopy().
  absl::Duration interval_max = absl::Seconds(2);  // Between two faults.
};

Harm DrawHarm(Random& random);

// Like DrawHarm(), but also with the faults that only transactions notice.
Harm DrawTransactionHarm(Random& random);

// Like DrawHarm(), but disks are lost, or stores are added and removed.
Harm DrawTurnoverHarm(Random& random);

// Adds splits, and merges in three of four runs. In half of the runs replicas move too, unless
// stores come and go, which moves them anyway.
Harm WithSplits(Harm harm, Random& random);

// The names of the enabled faults.
std::string Describe(const Harm& harm);

class Nemesis {
 public:
  Nemesis(Cluster& cluster, Administrator& administrator, const Harm& harm)
      : cluster_(cluster), administrator_(administrator), harm_(harm) {}

  Nemesis(const Nemesis&) = delete;
  Nemesis& operator=(const Nemesis&) = delete;

  void Begin();

  // Ends the faults and heals all cuts. A process that is down or paused returns at its planned
  // time.
  void End();

  uint64_t acts() const { return acts_; }

 private:
  void ActLater();
  void Act();
  void Kill();

  void KillPd(uint64_t pd, absl::Duration pause) { cluster_.KillPd(pd, AnyDeath(), pause); }

  void Cut();
  void IsolatePd(bool is_one_way);
  void Pause();
  void PauseMachine(uint64_t store, uint64_t pd);
  void HarmClock(uint64_t store, uint64_t pd);
  void Depose();
  void ResetStreams(uint64_t store);
  void HandOverUnheard(uint64_t store);

  void HandOver() { cluster_.RestartStore(AnyStore()); }

  void UseYoungCopy() { administrator_.UseYoungCopy(); }

  void HarmDisk() {
    if (random().OneIn(3)) administrator_.StartTwin();
    random().OneIn(3) ? administrator_.LoseDisk() : administrator_.CopyDisk();
  }

  void ChangeStores() {
    random().OneIn(2) ? administrator_.AddStore() : administrator_.RemoveStore();
  }

  // Makes a fault hit one of the next copies or changes of a region.
  void AwaitChange() { awaits_change_ = true; }

  // Gets the stores that take part in a copy or a change of a region.
  void HitChange(StoreId one, StoreId other);

  // Makes a fault hit the next prewrite or commit.
  void AwaitCommit() { awaits_commit_ = true; }

  // Gets each command that a client sends. Returns how long the client must hold it back.
  absl::Duration HitCommit(HostId from, const std::string& address, const kv::v1::Command& command);

  // Makes one of the next commands that decide a write arrive late.
  void AwaitWrite() { awaits_write_ = true; }

  void HoldWrite(HostId from, const kv::v1::Command& command);

  // Often the store of a leader, where a fault has the most effects.
  uint64_t AnyStore();

  // Often the one that leads.
  uint64_t AnyPd();

  // Between 100 ms and 6.4 s: some are too short for an election, others last for several.
  absl::Duration AnyWhile() {
    return absl::Milliseconds((100 + random().Uniform(100)) << random().Uniform(6));
  }

  HostId AnyHost();
  Death AnyDeath();

  Random& random() { return cluster_.world().queue.random(); }

  Cluster& cluster_;
  Administrator& administrator_;
  const Harm harm_;
  bool is_over_ = false;
  bool awaits_commit_ = false;  // A fault will hit the next prewrite or commit.
  bool awaits_write_ = false;
  bool awaits_change_ = false;  // A fault will hit the next copy or change of a region.
  uint64_t acts_ = 0;
};

}  // namespace nokv::simulation
