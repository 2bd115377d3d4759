// Caches routes: which region holds a key, and which store leads the region. Routes can be
// outdated.
//
// Invariants: cached regions never overlap, and each region is cached only once. Insert() does not
// replace a newer route with an older one. It compares the epochs of the same region, and the
// versions of overlapping regions. There are at most `regions_max` regions, and fewer if their
// bounds are long. Those that were not used recently are dropped first.
//
// Thread-safety: none; used only under the client's lock (gate.h).
#pragma once

#include "proto/meta.pb.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <unordered_set>

namespace nokv::client {

// Where to send a command.
struct Target {
  std::shared_ptr<const meta::v1::Region> region;
  meta::v1::Peer peer;
  std::string address;
  bool is_guess = false;     // Not known to lead. If the peer answers as leader, call Confirm().
  bool is_doubtful = false;  // Ask PD for the route first. Use this one only if PD does not answer.
  // A peer has failed, and no leader has answered since then. If this one does, call Confirm().
  bool is_failing = false;
};

bool Contains(const meta::v1::Region& region, std::string_view key);

// False for a region that only a damaged reply can contain.
bool IsUsable(const meta::v1::Region& region);

class RegionCache {
 public:
  explicit RegionCache(size_t regions_max) : regions_max_(regions_max) {}

  // Returns nullopt if the region is unknown, or if no peer of the region has a known address.
  std::optional<Target> Find(std::string_view key);

  // Finds the region that holds the keys right before `end`. An empty end is after all keys.
  std::optional<Target> FindBefore(std::string_view end);

  // Returns the key to ask PD for when FindBefore() finds nothing. FindBefore() may need several
  // such requests before it succeeds.
  std::string KeyToLoadBefore(std::string_view end) const;

  // Returns the end of the last cached region that begins before `end`. Empty if there is none.
  std::string_view CachedEndBefore(std::string_view end) const;

  // True if the cache has the region with this epoch.
  bool Has(const meta::v1::Region& region) const;

  enum class News { kNew, kKnown, kOlder };

  // `leader_peer_id` is 0 if the leader is unknown.
  News Insert(const meta::v1::Region& region, uint64_t leader_peer_id);

  // Inserts the region and removes all overlapping regions, even newer ones.
  void Replace(const meta::v1::Region& region, uint64_t leader_peer_id);

  void SetAddress(uint64_t store_id, const std::string& address);

  std::optional<std::string> AddressOf(uint64_t store_id) const;

  void ForgetAddress(uint64_t store_id) { addresses_.erase(store_id); }

  // Marks the region's target as its leader. Call this when the target has answered as leader.
  void Confirm(uint64_t region_id);

  // Call this when a store has reported `peer_id` as the leader. Returns false and makes the route
  // doubtful if `peer_id` is not a voter of the region, if its store has no known address, or if
  // such hints were wrong too often.
  bool SetLeader(uint64_t region_id, uint64_t peer_id);

  // Call this when the store does not answer. Commands for its regions go to other peers, unless
  // one of them has reported this store as the leader.
  void NoteSilence(uint64_t store_id) { silent_stores_.insert(store_id); }

  // Call this when the store has answered.
  void NoteAnswer(uint64_t store_id) {
    if (!silent_stores_.empty()) silent_stores_.erase(store_id);
  }

  // Call this when `peer_id` did not answer or does not lead. If it is still the region's target,
  // the next peer becomes the target. After all peers have been tried, the route becomes doubtful.
  void TryNext(uint64_t region_id, uint64_t peer_id);

  // Makes the route doubtful, because it is wrong or outdated. It is still used if PD does not
  // answer.
  void Doubt(uint64_t region_id);

  size_t size() const { return by_start_.size(); }

 private:
  struct Entry {
    std::shared_ptr<const meta::v1::Region> region = {};
    int target = 0;   // Index of the peer that gets the commands.
    int strikes = 0;  // Peers tried and hints followed since a leader answered.
    bool is_leader_known = false;
    bool is_doubtful = false;
    bool is_failing = false;  // A route from PD doesn't end this: PD may not know of the failure.
    // Another peer reported the target as leader. So use the target even if its store was silent.
    bool is_hinted = false;
    bool is_used = false;  // Used since `hand_` last visited this entry.
  };

  using ByStart = std::map<std::string, Entry, std::less<>>;

  ByStart::iterator FindEntry(std::string_view key);
  ByStart::iterator FindEntryBefore(std::string_view end);
  std::optional<Target> TargetOf(ByStart::iterator found);
  void TurnFromSilence(Entry& entry) const;
  static void Turn(Entry& entry);
  ByStart::iterator FirstOverlap(const meta::v1::Region& region);
  void Doubt(Entry& entry);
  void Erase(ByStart::iterator entry);
  void MakeRoom(size_t weight);

  const size_t regions_max_;
  size_t weight_ = 0;  // Of all regions. One with short bounds weighs 1.
  ByStart by_start_;
  std::unordered_map<uint64_t, ByStart::iterator> by_id_;
  std::unordered_map<uint64_t, std::string> addresses_;  // By store ID.
  std::unordered_set<uint64_t> silent_stores_;
  std::string hand_;  // Where the next search for a region to drop begins (clock algorithm).
};

}  // namespace nokv::client
