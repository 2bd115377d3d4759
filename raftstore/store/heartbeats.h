// Heartbeats to PD: the state of the store, and reports about the regions that it leads.
//
// Store heartbeats are sent at a fixed interval. A region is reported when its leader, its range,
// the state of its peers, its size or its load changes, and at a longer interval. One call reports
// many regions. At most one call of each kind is in progress. If a call fails, its regions are
// reported again.
//
// A region also reports when it falls asleep and when it wakes. In between it skips the interval.
//
// Thread-safety: used only by the loop.
#pragma once

#include "pd/client/pd_client.h"
#include "raftstore/store/commit_watch.h"
#include "raftstore/store/health/health_watch.h"
#include "raftstore/store/peer/peer_table.h"
#include "raftstore/store/runtime/mailbox.h"

#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace nokv::store {

// Callbacks for the heartbeats and for the replies of PD.
struct Orders {
  HealthWatch& health;
  // Returns true if the directory has a region, or has had one.
  std::function<bool()> has_regions;
  // Returns the highest ID of these regions, or 0.
  std::function<RegionId()> highest_region;
  // Returns the region that has the key on this store, or 0.
  std::function<RegionId(const std::string& key)> region_of;
  // See Dependencies::security. May be empty.
  std::function<meta::v1::ProcessSecurity()> security;
  // Adds the traffic, the running copies and the replicas that are behind.
  std::function<void(pd::v1::StoreStats& stats)> add_stats;
  // PD names its stage of restores. Called for each reply that accepts the store, before
  // `on_admission`. The heartbeat was sent at `asked_nanos`.
  std::function<void(const RestoreStage& stage, uint64_t asked_nanos)> on_restore;
  // PD sends the first regions of a cluster without a topology.
  std::function<void(const std::vector<Region>& regions)> on_first_regions;
  // PD sends a region that replaces a lost one.
  std::function<void(const Region& region)> on_empty_region;
  // PD orders a change, for example a transfer of leadership.
  std::function<void(const pd::v1::Order& order)> on_order;
  // See RedundancyWait::Take(). Called before `on_admission`.
  std::function<void(const std::string& missing)> on_redundancy;
  // PD has accepted the store. Called for each such reply, with the cluster version.
  std::function<void(uint32_t cluster_version)> on_admission;
  // PD has accepted the store and has GC limits. Called for each such reply.
  std::function<void(uint64_t gc_limit_ts, uint64_t gc_delete_ts)> on_gc_limits;
  // PD knows a newer state of a region than the one that this store has reported. The callback may
  // close peers.
  std::function<void(const Region& region)> on_newer_region;
  // PD refuses the store permanently.
  std::function<void(const absl::Status& why)> on_refusal;
  // PD refuses the store permanently, because its directory is an old copy.
  std::function<void(const std::string& why)> on_old_directory;
  // PD could not reach this process for a while, and has accepted another one with a copy of the
  // directory. If this store reports a lineage above `known_lineage`, PD accepts it again.
  std::function<void(uint64_t known_lineage)> on_directory_copied;
};

class Heartbeats {
 public:
  Heartbeats(pd::PdClient& pd, const std::shared_ptr<Mailbox>& mailbox, Shared& shared,
             PeerTable& peers, Orders orders)
      : pd_(pd),
        mailbox_(mailbox),
        shared_(shared),
        peers_(peers),
        orders_(std::move(orders)),
        answered_nanos_(shared.now_nanos) {}

  // Sends the store heartbeat in the next Run(). Call this when the state of the store has changed.
  void ReportStoreSoon() { store_due_nanos_ = 0; }

  // Reports this region in the next Run(). Call this when its leader or the state of its peers has
  // changed.
  void ReportSoon(RegionId region) { soon_.insert(region); }

  // Reports this region before all others, because a client waits for PD's answer.
  void ReportFirst(RegionId region) { urgent_.insert(region); }

  // An earlier process was accepted at this address of PD. So if another cluster's PD answers, the
  // mistake is PD's, and the store goes on.
  void TrustPdAddress() { is_pd_address_right_ = true; }

  // The next heartbeat tells PD that this store still runs.
  void NoteHeard(StoreId store) { heard_.insert(store); }

  // Sends these reports now, unless a call is in progress or the last one has failed.
  void SendUrgent();

  // Time of PD's last reply to a store heartbeat, even if PD refused the store. Before the first
  // reply, the time when the store started.
  uint64_t answered_nanos() const { return answered_nanos_; }

  // True if PD has accepted the store since the store was started.
  bool has_been_welcome() const { return accepted_nanos_.has_value(); }

  // True if PD knows that the store is about to end, and knows this lineage. Also true if PD
  // doesn't answer or doesn't accept the store, because then it is useless to wait.
  bool IsEndKnown(uint64_t lineage) const {
    return !has_been_welcome() || has_missed_driver_ || told_end_lineage_ >= lineage;
  }

  // Sends the heartbeats that are due.
  void Run();

 private:
  // The state of this store that a heartbeat has reported to PD.
  struct Told {
    bool is_leaving = false;
    uint64_t lineage = 0;
    uint64_t nanos = 0;
  };

  struct ToldRegion {
    RegionId id = 0;
    uint64_t version = 0;
    raft::Term term = 0;
    bool is_asleep = false;
  };

  pd::v1::StoreStats MakeStats();
  void AddHotKeys(pd::v1::StoreStats& stats);
  void ReportStore();
  void TakeStoreReply(const Told& told,
                      const absl::StatusOr<pd::v1::StoreHeartbeatResponse>& reply);
  void TakeSettings(const pd::v1::StoreHeartbeatResponse& reply);
  void TakeRefusal(const pd::v1::StoreRefusal& refusal);
  void RaiseNotAdmitted(std::string_view why);
  void ReportRegions();
  void TakeOutcome(const ToldRegion& told, const pd::v1::RegionOutcome& outcome);
  void TakeRegionsReply(const std::vector<ToldRegion>& told,
                        const absl::StatusOr<pd::v1::RegionHeartbeatResponse>& reply);

  pd::PdClient& pd_;
  const std::shared_ptr<Mailbox> mailbox_;
  Shared& shared_;
  PeerTable& peers_;
  const Orders orders_;

  uint64_t answered_nanos_;
  uint64_t store_due_nanos_ = 0;
  std::optional<uint64_t> accepted_nanos_;    // When PD first accepted this process.
  std::optional<uint64_t> held_since_nanos_;  // Since when PD says that another process runs.
  uint64_t told_end_lineage_ = 0;             // See IsEndKnown().
  bool has_missed_driver_ = false;            // The last call failed, so PD may have restarted.
  uint64_t pd_term_ = 0;                      // Of its leader.
  uint64_t pd_process_ = 0;                   // From its last reply.
  bool is_store_call_under_way_ = false;
  uint64_t regions_due_nanos_ = 0;
  bool is_regions_call_under_way_ = false;
  bool is_pd_address_right_ = false;
  std::set<StoreId> heard_;
  std::set<RegionId> soon_;
  std::set<RegionId> urgent_;
  bool has_regions_call_failed_ = false;
  bool must_report_sleepers_ = false;   // PD may have forgotten them.
  uint64_t last_sequence_ = 0;          // Of all reports of this process.
  std::optional<CommitWatch> commits_;  // While PD asks for the oldest commit.
};

}  // namespace nokv::store
