// Compares the replicas of the regions that this store leads.
//
//   propose "compare rows" ─► every replica hashes its rows as of this entry ─► collect the hashes
//     ─► find the majority ─► quarantine the replicas that differ from it
//
// One region is compared at a time. If the region's leader or replicas change, or a store restarts,
// the comparison ends without a result, and the region is compared again later.
//
// Thread-safety: used only by the loop.
#pragma once

#include "raftstore/store/compare/region_hashes.h"
#include "raftstore/store/peer/peer_table.h"
#include "raftstore/store/runtime/dependencies.h"
#include "raftstore/store/runtime/mailbox.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace nokv::store {

// Returns the positions of the replicas that differ from the majority. Returns nullopt if no
// majority is equal.
std::optional<std::vector<size_t>> FindDifferent(std::span<const RegionHash> replicas);

class Comparisons {
 public:
  using Ask = std::function<void(StoreId to, raft::v1::CopyRequest request, CopyReply done)>;

  // `quarantine` is called with a peer of this store that differs from the other replicas.
  Comparisons(const std::shared_ptr<Mailbox>& mailbox, Shared& shared, RegionHashes& hashes,
              Ask ask, std::function<void(Peer& peer)> quarantine)
      : mailbox_(mailbox),
        shared_(shared),
        hashes_(hashes),
        ask_(std::move(ask)),
        quarantine_(std::move(quarantine)) {}

  // Continues the comparison in progress, or begins the next one. Call it about every 100 ms. To
  // begin a comparison, the region's leader proposes a log entry. Returns the peer whose region is
  // compared, which the caller must touch, or null.
  Peer* Run(const PeerTable& peers);

  // Answers an operator who wants the region of `peer` to be compared now. If the peer doesn't
  // lead, returns nullopt. But if there is a result, returns it even then, because it may say that
  // this peer had to stop leading.
  std::optional<raft::v1::Comparison> Serve(const Peer& peer,
                                            const raft::v1::CompareReplicas& request);

 private:
  struct Member {
    nokv::Peer peer;
    std::optional<RegionHash> hash = {};
    bool is_different = false;
    bool is_quarantined = false;
    bool is_asked = false;        // A call to its store is in progress.
    uint64_t next_nanos = 0;      // Earliest time of the next call.
    uint64_t pause_nanos = 0;     // Pause before the next call if the hash isn't finished.
    uint64_t answered_nanos = 0;  // Time of the store's last answer.
  };

  struct Comparison {
    RegionId region = 0;  // 0 if no comparison is in progress.
    raft::Term term = 0;  // The term in which this store leads the region.
    Epoch epoch = {};
    raft::Index index = 0;  // Index of the entry that asks for the comparison.
    uint64_t begun_nanos = 0;
    // When all hashes had arrived and were compared. 0 if some are missing.
    uint64_t judged_nanos = 0;
    absl::Status failure = {};
    std::vector<Member> members = {};  // The peer on this store is the last one.
  };

  // An operator's request.
  struct Request {
    raft::Index index_min = 0;
    uint64_t nanos = 0;
  };

  struct Result {
    raft::v1::ComparisonResult result = {};
    uint64_t nanos = 0;
  };

  Peer* Begin(const PeerTable& peers);
  std::string WhyNot(const Peer& peer) const;
  void RepeatAlarms(const PeerTable& peers);
  void Collect(Peer& peer);
  void Send(size_t member, raft::v1::CopyRequest request);
  void Take(Member& member, const absl::StatusOr<raft::v1::CopyResponse>& reply);
  void Judge();
  void ReplaceDifferent(Peer& peer);
  void End(Peer* peer, const absl::Status& status);

  const std::shared_ptr<Mailbox> mailbox_;
  Shared& shared_;
  RegionHashes& hashes_;
  const Ask ask_;
  const std::function<void(Peer& peer)> quarantine_;

  Comparison current_;
  uint64_t run_ = 0;  // Number of the comparison, to ignore late answers to earlier ones.
  uint64_t looked_nanos_ = 0;
  RegionId last_due_ = 0;  // The next look begins after this region.
  std::map<RegionId, Request> requests_;
  std::map<RegionId, Result> results_;         // For operators.
  std::map<RegionId, std::string> undecided_;  // Alarm texts for regions without an equal majority.
};

}  // namespace nokv::store
