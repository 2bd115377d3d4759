// Finds the faults of a member, and decides whether another member is better fit to lead or to take
// clients. README.md has the rules.
//
// Thread-safety: none. Times are those of the monotonic clock.
#pragma once

#include "engine/base/health.h"
#include "engine/base/status.h"
#include "pd/group/links.h"
#include "pd/group/membership_plan.h"
#include "proto/pd_group.pb.h"

#include <cstdint>
#include <map>
#include <optional>
#include <utility>

namespace nokv::pd {

// A write that waits for this long hangs.
inline constexpr uint64_t kHangingWriteMs = 1'000;

class Fitness {
 public:
  // `roster` and `links` must outlive this object.
  Fitness(raft::PeerId self, const v1::Roster& roster, const Links& links)
      : self_(self), roster_(roster), links_(links) {}

  // Sets the faults that were found outside the replica.
  void set_process_faults(HealthFaults faults) { process_faults_ = std::move(faults); }

  void BeginWrite(uint64_t now_ms) { write_begun_ms_ = now_ms; }

  void EndWrite(uint64_t now_ms);

  bool is_writing() const { return write_begun_ms_.has_value(); }

  uint64_t WriteMs(uint64_t now_ms) const { return now_ms - write_begun_ms_.value_or(now_ms); }

  // True for a fault of the process or its disk, whatever the network does.
  bool IsImpaired(uint64_t now_ms) const;

  meta::v1::ProcessHealth Report(uint64_t now_ms) const;

  // Has this member, and the voters that it hears.
  std::map<raft::PeerId, Handicap> Handicaps(uint64_t now_ms) const;

  // Returns the voter that should lead instead of this member now, or kNobody. Call this in each
  // tick. `candidates` have nearly all of the log; there are none unless this member leads.
  // `is_outpaced` means that the others have committed entries that this member has not written.
  raft::PeerId ChooseRelief(const std::set<raft::PeerId>& candidates, bool is_outpaced,
                            uint64_t now_ms);

 private:
  bool IsDiskSlow(uint64_t now_ms) const;

  const raft::PeerId self_;
  const v1::Roster& roster_;
  const Links& links_;
  HealthFaults process_faults_;
  std::optional<uint64_t> write_begun_ms_;
  uint64_t slow_writes_ms_ = 0;  // The time of all writes since the last fast one.
  std::optional<uint64_t> worse_since_ms_;
  int attempts_ = 0;  // Hand-overs that were begun since this member last had no handicap.
};

// The faults of the member that has made `view`.
HealthFaults OwnFaults(const v1::MembersResponse& view);

// Unavailable if clients are better off at another member than at the one that has made `view`.
absl::Status CheckFitness(const v1::MembersResponse& view);

}  // namespace nokv::pd
