// The health of this store, compared with that of the stores that it watches. Hand-overs,
// elections, readiness and heartbeats all ask this class. health/README.md has the rules.
//
// Thread-safety: none.
#pragma once

#include "engine/base/health.h"
#include "lib/region/region.h"

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

namespace nokv::store {

// A set of bits: one for each HealthCause, and the three below. Stores send it to each other.
using Troubles = uint32_t;

constexpr Troubles TroubleOf(HealthCause cause) { return Troubles{1} << static_cast<int>(cause); }

inline constexpr Troubles kDiskHangs = 1 << 16;
inline constexpr Troubles kCutOff = 1 << 17;       // See `is_cut_off` in proto/pd.proto.
inline constexpr Troubles kOnProbation = 1 << 18;  // The store has stepped aside lately.

struct Standing {
  Troubles now = 0;
  Troubles recent = 0;  // Also has those of the last seconds, and kOnProbation.

  bool operator==(const Standing&) const = default;
};

// The lower the rank, the better a store can lead. 0 without troubles.
uint32_t RankOf(Troubles troubles);

class StoreHealth {
 public:
  // A store or PD counts as unreachable after this time without an answer.
  static constexpr uint64_t kSilentMs = 4'000;

  struct Observation {
    uint64_t passed_ms = 0;    // Since the last observation, without pauses of the process.
    HealthFaults faults = {};  // Those of the disk and of the process.
    bool does_disk_hang = false;
    bool has_new_timestamp = false;
    bool is_cut_off = false;
    bool knows_leaders = false;  // The store has replicas, and each of them has a leader.
  };

  // --- Inputs.

  void Watch(const std::set<StoreId>& stores);  // Forgets all other stores.
  void NoteAnswer(StoreId store);
  void NoteStanding(StoreId store, std::optional<Standing> standing);  // Older programs have none.
  void Observe(Observation observation);
  void NoteHandOver();
  void NoteGrace(StoreId store, uint64_t ticks);  // For this store too.

  // --- This store.

  const HealthFaults& faults() const { return faults_; }

  const Standing& standing() const { return own_; }

  std::vector<StoreId> Unreachable() const;

  // True if a trouble has lasted, and some other store is better off.
  bool steps_aside() const { return steps_aside_; }

  // True if PD should give this store neither leaders nor replicas.
  bool RefusesWork() const;

  // Returns the faults for which a load balancer should prefer other stores.
  HealthFaults ReasonsToAvoid() const;

  // --- Other stores.

  // Returns nullopt for a store that doesn't answer.
  std::optional<Standing> StandingOf(StoreId store) const;

  // True if the store is so clearly better off that leaders should move there.
  bool ShouldYieldTo(StoreId store) const;

  // False if leaders would be worse off there than here.
  bool MayYieldTo(StoreId store) const;

  // A sender that knows this store's standing has chosen it for lack of a better one.
  bool AcceptsTransferFrom(StoreId store) const;

  // --- Regions. `self` is this store.

  // Returns the ticks by which Raft's timeouts are longer, because a store has had long rounds.
  uint64_t GraceOf(const Region& region) const;
  uint64_t GraceOf(StoreId store) const;

  // True if the voter here should let the others campaign first.
  bool ShouldCampaignLate(const Region& region, StoreId self) const;

  // True if a majority could save the first entry of a new leader, which serves nothing before.
  bool CanElect(const Region& region, StoreId self) const;

  // True if each majority has a full disk. Puts would then use up the space that deletes need.
  bool LacksSpace(const Region& region, StoreId self) const;

 private:
  struct Other {
    uint64_t answered_ms = 0;
    std::optional<Standing> standing = {};
  };

  // The occurrences of one trouble that follow each other closely.
  struct Episode {
    uint64_t began_ms = 0;
    uint64_t ends_ms = 0;
  };

  bool IsIsolated() const;
  void FollowEpisodes(Troubles now);
  bool HasMajorityWithout(Troubles troubles, const Region& region, StoreId self) const;

  uint64_t now_ms_ = 0;
  uint64_t timestamp_ms_ = 0;
  std::map<StoreId, Other> others_;
  std::map<StoreId, uint64_t> grace_ends_ms_;
  std::array<Episode, 32> episodes_ = {};
  HealthFaults faults_;
  Standing own_;
  Troubles lasting_ = 0;  // The part of `own_.now` on which the store acts.
  bool steps_aside_ = false;
  bool knows_full_disk_ = false;
  bool has_handed_over_ = false;  // In this probation.
  uint64_t probation_ms_ = 0;
  uint64_t probation_ends_ms_ = 0;
};

}  // namespace nokv::store
