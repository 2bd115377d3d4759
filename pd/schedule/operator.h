// Operators: PD's orders to change regions, and how each of them ended.
//
// A region has at most one operator at a time. An operator is valid only for one epoch of the
// region. If the region changes, the operator is dropped, because its decision may be wrong now. PD
// repeats an order with each heartbeat of the leader's store, until the region's heartbeats show
// the change or the operator expires. Carrying out an order twice does no harm.
//
// *Routine* operators split, merge and balance. They have their own limit on each store, so they
// never keep a repair or an administrator's command waiting.
//
// Operators are not saved. After a restart, PD decides again, based on what regions report.
//
// An administrator's command may contradict PD's own rules. PD doesn't undo such a command for
// kHeldMs, or until PD is restarted.
//
// The caller passes the present time, in monotonic milliseconds.
//
// Thread-safety: none.
#pragma once

#include "engine/base/status.h"
#include "pd/model/cluster.h"

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

namespace nokv::pd {

struct TransferLeader {
  PeerId from{};
  PeerId to{};
  StoreId from_store{};
  StoreId to_store{};
};

// Changes the peers of a region in one step of its Raft configuration.
struct ChangePeers {
  std::vector<Peer> add = {};       // New learners, and learners that become voters.
  std::vector<PeerId> remove = {};  // Peers of the region.
  StoreId leader_store{};           // Gets the order. Changes with the leader.
};

// Where a region is split. For a size or a load, its leader chooses the key.
enum class SplitGoal : uint8_t { kKey, kSize, kLoad };

struct SplitRegion {
  RegionId new_region{};  // 0 until PD has allocated it.
  SplitGoal goal = SplitGoal::kSize;
  std::string key = {};  // For kKey.
  StoreId leader_store{};
};

// The region takes over the keys of its right neighbour. This is the operator of both regions.
struct MergeRegions {
  Region right = {};
  StoreId leader_store{};
};

using OperatorStep = std::variant<TransferLeader, ChangePeers, SplitRegion, MergeRegions>;

struct Operator {
  uint64_t id = 0;
  RegionId region{};
  Epoch epoch = {};
  OperatorStep step = {};
  uint64_t created_ms = 0;
  std::optional<uint64_t> sent_ms = {};  // When the order was first sent to the leader's store.
  bool is_routine = false;
};

// Sets the store that gets the order. A transfer stays as it is: it ends when the leader changes.
void SetLeaderStore(Operator& op, StoreId store);

// Returns the stores that have to do something for the operator, without duplicates.
std::vector<StoreId> StoresOf(const Operator& op);

// Why an operator ended.
enum class OperatorEnd : uint8_t {
  kDone,
  kRegionChanged,  // Its range or its peers have changed in another way.
  kRegionGone,
  kLeaderMoved,    // The leader is now a peer that has nothing to do with the step.
  kTargetSilent,   // The leader gets no messages from the peer that should become the leader.
  kNeverSent,      // The leader's store sent no heartbeat in time, so it did not get the order.
  kNotCarriedOut,  // The order was sent, but not carried out in time.
  kPaused,         // An administrator has paused the balance.
  kWithdrawn,      // It is in the way of an administrator's command.
  kNoSplitKey,     // The leader finds no key that divides the data or the requests.
};

std::string_view ToString(OperatorEnd end);

struct EndedOperator {
  Operator op = {};
  OperatorEnd end = OperatorEnd::kDone;
  uint64_t ended_ms = 0;
};

// A decision of an administrator about a region. PD doesn't undo it for kHeldMs.
enum class Held : uint8_t {
  kLeader,    // The leader. The balance of leaders doesn't move it.
  kReplicas,  // The number of replicas. PD adds none.
  kPlaces,    // The stores of the replicas. Neither the balance nor a merge moves them.
};

// How long PD doesn't undo an administrator's command. The text of `nokv region --help` contains
// this time.
inline constexpr uint64_t kHeldMs = 10 * 60'000;

struct OperatorLimits {
  uint64_t send_within_ms = 10'000;
  uint64_t finish_within_ms = 30'000;  // After it was sent.
  size_t per_store_max = 4;  // Operators that involve one store, without the routine ones.
  size_t ended_kept_max = 256;
  size_t routine_per_store_max = 80;
};

// Operators that were done since PD started, by their kind.
struct DoneOperators {
  uint64_t leader_transfers = 0;
  uint64_t splits = 0;
  uint64_t merges = 0;
};

class OperatorBook {
 public:
  explicit OperatorBook(const OperatorLimits& limits) : limits_(limits) {}

  // Adds an operator, and sets its ID and times. Returns FailedPrecondition if the region already
  // has one, and ResourceExhausted if one of the stores has too many.
  absl::Status Add(Operator op, uint64_t now_ms);

  // Call this after a region's report was applied. Ends the region's operator if it is done or no
  // longer valid. `known` is the new state of the region, or null if the region no longer exists.
  void Observe(RegionId region, const KnownRegion* known, uint64_t now_ms);

  // Returns the orders for regions that `store` leads. Marks them as sent.
  std::vector<Operator> OrdersFor(StoreId store, uint64_t now_ms);

  // Ends operators and administrators' decisions that have expired.
  void Expire(uint64_t now_ms);

  void EndAll(OperatorEnd end, uint64_t now_ms);

  // Ends the routine operators that a pause stops: all except changes of peers, and splits by size
  // or at a key. A leader that has the order already may still carry it out.
  void EndBalancing(uint64_t now_ms);

  // Ends the region's operator if it transfers the leader for the balance, or merges.
  void Withdraw(RegionId region, uint64_t now_ms);

  const Operator* Find(RegionId region) const;

  // Protects an administrator's decision about the region for kHeldMs.
  void Hold(RegionId region, Held what, uint64_t now_ms);

  bool IsHeld(RegionId region, Held what, uint64_t now_ms) const;

  // Remembers that PD itself removes the region's replica from the store. Only the last few
  // thousand are kept.
  void NoteOwnRemoval(RegionId region, StoreId store);

  bool IsOwnRemoval(RegionId region, StoreId store) const;

  // Returns how the store's number of leaders will change when all operators are done.
  int64_t InfluenceOn(StoreId store) const;

  bool HasRoomOn(StoreId store) const { return RoomOn(store) > 0; }

  // Allows a store at least this many operators that are not routine.
  void SetRoomMin(size_t operators) { room_min_ = operators; }

  // Return how many more operators of each kind may involve the store.
  size_t RoomOn(StoreId store) const;
  size_t RoutineRoomOn(StoreId store) const;

  bool Involves(StoreId store) const { return influence_.contains(store); }

  const std::map<RegionId, Operator>& running() const { return running_; }

  const std::deque<EndedOperator>& ended() const { return ended_; }  // Oldest first.

  // Counts since PD started.
  uint64_t done_count() const { return done_count_; }

  uint64_t failed_count() const { return failed_count_; }

  // Number of completed operators that gave a new replica its vote, without routine ones.
  uint64_t replaced_count() const { return replaced_count_; }

  const DoneOperators& done() const { return done_; }

 private:
  struct Influence {
    int64_t leaders = 0;
    size_t operators = 0;  // Without the routine ones.
    size_t routine = 0;
    std::set<RegionId> orders = {};  // The operators whose orders this store gets.
  };

  using Running = std::map<RegionId, Operator>;

  void AddInfluence(const Operator& op);
  void RemoveInfluence(const Operator& op);
  void CountDone(const Operator& op);
  void ObservePartner(RegionId right, const KnownRegion* known, uint64_t now_ms);
  Running::iterator End(Running::iterator op, OperatorEnd end, uint64_t now_ms);

  const OperatorLimits limits_;
  size_t room_min_ = 0;
  uint64_t last_id_ = 0;
  uint64_t done_count_ = 0;
  uint64_t failed_count_ = 0;
  uint64_t replaced_count_ = 0;
  DoneOperators done_;
  Running running_;
  std::map<RegionId, RegionId> partners_;  // The left region of each merge, by the right one.
  std::map<StoreId, Influence> influence_;
  std::deque<EndedOperator> ended_;
  std::map<std::pair<RegionId, Held>, uint64_t> held_until_ms_;
  std::deque<std::pair<RegionId, StoreId>> own_removals_;
};

}  // namespace nokv::pd
