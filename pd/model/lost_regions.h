// Decides whether regions are lost, and which regions replace them.
//
// Invariant: no recovered region replaces one that may have a live majority, and no empty region
// replaces one that may have a live replica. README.md, "Lost regions", has the reasons.
//
// Thread-safety: pure functions.
#pragma once

#include "pd/model/cluster.h"

#include <cstdint>
#include <map>
#include <string>
#include <variant>
#include <vector>

namespace nokv::pd {

// A store is lost when neither PD nor another store has heard it for this long.
inline constexpr uint64_t kLostAfterMs = 15'000;

struct RequestTime {
  uint64_t now_ms = 0;     // Monotonic.
  uint64_t uptime_ms = 0;  // Of PD, or of its leader's term.
  uint64_t waited_ms = 0;  // For how long the caller has been asking.
  // When other stores last asked for a recovery. They send no heartbeats meanwhile.
  std::map<StoreId, uint64_t> asked_ms = {};
};

// These four are as in proto/pd.proto.
struct SurvivingReplica {
  Region region = {};
  bool is_changing = false;
};

struct RecoveryRequest {
  StoreId store{};
  uint64_t identity = 0;
  uint64_t incarnation = 0;
  std::vector<SurvivingReplica> replicas = {};
  bool is_old_directory = false;
};

struct GiveUpRequest {
  RegionId region{};
  std::string key = {};
};

struct ReplacementRequest {
  std::variant<RecoveryRequest, GiveUpRequest> what = {};
  uint64_t waited_ms = 0;
  bool is_dry_run = false;
};

// A region or a peer with the ID 0 needs a new one.
struct Replacement {
  Region region = {};
  size_t replicas_wanted = 0;
  bool is_lost = false;  // The rest of a lost region, whose keys the caller doesn't have.
};

struct ReplacementPlan {
  // If one of these two is set, there are no replacements.
  std::string awaited = {};
  std::string refusal = {};
  bool is_old_directory = false;
  std::vector<Replacement> replacements = {};
  std::vector<Region> alive = {};
};

// Returns InvalidArgument for a malformed request.
absl::StatusOr<ReplacementPlan> PlanRecovery(const Cluster& cluster, const RecoveryRequest& request,
                                             const RequestTime& time);

// Returns FailedPrecondition instead of a plan with a refusal.
absl::StatusOr<ReplacementPlan> PlanGivingUp(const Cluster& cluster, const GiveUpRequest& request,
                                             const RequestTime& time);

// Older programs recover regions without asking. Returns FailedPrecondition if `reported` is such a
// region and would break the invariant, or if it is a part of a group that a recovery has replaced.
absl::Status CheckReportedRecovery(const Cluster& cluster, const Region& reported, uint64_t now_ms);

// True if the region was recovered, and has not changed its peers since.
bool IsRecovered(const Region& region);

// True if the region is from PlanGivingUp(), and its store may not have created it yet.
bool AwaitsCreation(const KnownRegion& known);

}  // namespace nokv::pd
