// Checks the invariants of a whole cluster. The hosts report what happens, and the oracle keeps the
// first violation.
//
// Thread-safety: none; a world has one thread.
#pragma once

#include "tests/simulation/cluster/issued.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <tuple>
#include <utility>

namespace nokv::simulation {

class Oracle {
 public:
  // A peer acted as the leader of a region in a term. No other peer may ever lead in that term.
  void SawLeader(uint64_t region, uint64_t term, uint64_t peer, uint64_t store) {
    const auto [entry, is_new] = leaders_.try_emplace({region, term}, peer);
    auto& [newest_term, newest_store] = newest_leaders_[region];
    if (term > newest_term) std::tie(newest_term, newest_store) = std::pair(term, store);
    if (is_new || entry->second == peer) return;
    Violate(fmt::format("region {} has two leaders in term {}: peers {} and {}", region, term,
                        entry->second, peer));
  }

  // A peer voted for a candidate. It may do so only once in a term.
  void SawVote(uint64_t region, uint64_t term, uint64_t voter, uint64_t candidate) {
    const auto [entry, is_new] = votes_.try_emplace({region, term, voter}, candidate);
    if (is_new || entry->second == candidate) return;
    Violate(fmt::format("peer {} of region {} votes twice in term {}: for {} and {}", voter, region,
                        term, entry->second, candidate));
  }

  // The leader of a term knows that the entries up to `index` are committed.
  void SawCommit(uint64_t region, uint64_t term, uint64_t index) {
    uint64_t& committed = committed_[{region, term}];
    committed = std::max(committed, index);
  }

  // A peer told the leader of a term that it has all entries up to `index`.
  void SawAcknowledgement(uint64_t region, uint64_t term, uint64_t peer, uint64_t index) {
    uint64_t& acknowledged = acknowledged_[{region, peer}][term];
    acknowledged = std::max(acknowledged, index);
  }

  // The log of a peer ends at `last`. It must have the committed entries that the peer has
  // acknowledged. It may lose others, because they differ from those of the next leader.
  void SawLog(uint64_t region, uint64_t peer, uint64_t last) {
    for (const auto& [term, index] : acknowledged_[{region, peer}]) {
      const uint64_t promised = std::min(index, committed_[{region, term}]);
      if (promised <= last) continue;
      return Violate(fmt::format("peer {} of region {} has entries up to {}, and acknowledged {}",
                                 peer, region, last, promised));
    }
  }

  // PD handed out `count` timestamps, starting with `first`. They must be new, and greater than
  // `before`, the last_timestamp() when the call arrived.
  void SawTimestamps(uint64_t first, uint64_t count, uint64_t before = 0) {
    if (first <= before || !issued_.Add(first, count)) {
      Violate(fmt::format("{} timestamps from {} on were given after {}", count, first,
                          last_timestamp()));
    }
    timestamps_ += count;
  }

  uint64_t last_timestamp() const { return issued_.highest(); }

  // A replica has applied its log up to `applied`, and its data has this hash. All replicas must
  // have the same hash at the same index.
  void SawReplica(uint64_t region, uint64_t applied, uint64_t hash, uint64_t store) {
    const auto [entry, is_new] = replicas_.try_emplace({region, applied}, std::pair(hash, store));
    if (!is_new) ++replicas_compared_;
    if (is_new || entry->second.first == hash) return;
    Violate(fmt::format("region {} differs at index {} on stores {} and {}: {:x} and {:x}", region,
                        applied, entry->second.second, store, entry->second.first, hash));
  }

  // A replica has the keys in [start, end); an empty `end` has no bound. All replicas of a region
  // must have the same keys at the same version, and no key is in two regions of the same version.
  void SawRange(uint64_t region, uint64_t version, const std::string& start,
                const std::string& end) {
    std::map<uint64_t, std::pair<std::string, std::string>>& ranges = ranges_[version];
    const auto [entry, is_new] = ranges.try_emplace(region, start, end);
    if (entry->second != std::pair(start, end)) {
      return Violate(fmt::format("region {} has two ranges in version {}", region, version));
    }
    if (!is_new) return;
    for (const auto& [other, range] : ranges) {
      const bool is_before = !range.second.empty() && range.second <= start;
      const bool is_after = !end.empty() && end <= range.first;
      if (other == region || is_before || is_after) continue;
      Violate(fmt::format("regions {} and {} share keys in version {}", other, region, version));
    }
  }

  // PD has allowed a store to delete old versions below this timestamp.
  void SawDeleteLimit(uint64_t delete_ts) { delete_ts_ = std::max(delete_ts_, delete_ts); }

  uint64_t delete_ts() const { return delete_ts_; }

  // A store has granted a lock. `delete_ts` is the limit from before the request arrived. Below it,
  // the records that decide the transaction may be gone.
  void SawLock(uint64_t region, uint64_t start_ts, uint64_t delete_ts) {
    if (start_ts >= delete_ts) return;
    Violate(fmt::format("region {} takes a lock of transaction {}, below the delete limit {}",
                        region, start_ts, delete_ts));
  }

  // The store has compared replicas, and this many differed since its start. Without damage, all
  // replicas are equal.
  void SawDifferences(uint64_t store, uint64_t count) {
    if (count == 0 || has_damage_) return;
    Violate(fmt::format("store {} has found {} replicas that differ", store, count));
  }

  // The test changes a replica.
  void ExpectDifferences() { has_damage_ = true; }

  void Violate(std::string what) {
    if (violation_.empty()) violation_ = std::move(what);
  }

  const std::string& violation() const { return violation_; }

  // The store of the region's newest known leader; 0 if none is known.
  uint64_t StoreOfLeader(uint64_t region) const {
    const auto newest = newest_leaders_.find(region);
    return newest == newest_leaders_.end() ? 0 : newest->second.second;
  }

  uint64_t terms() const { return leaders_.size(); }

  uint64_t timestamps() const { return timestamps_; }

  uint64_t replicas_compared() const { return replicas_compared_; }

 private:
  std::map<std::pair<uint64_t, uint64_t>, uint64_t> leaders_;         // By region and term.
  std::map<uint64_t, std::pair<uint64_t, uint64_t>> newest_leaders_;  // Term and store, by region.
  std::map<std::tuple<uint64_t, uint64_t, uint64_t>, uint64_t> votes_;  // By region, term, voter.
  std::map<std::pair<uint64_t, uint64_t>, uint64_t> committed_;         // By region and term.
  // By region and peer, then by term.
  std::map<std::pair<uint64_t, uint64_t>, std::map<uint64_t, uint64_t>> acknowledged_;
  std::map<std::pair<uint64_t, uint64_t>, std::pair<uint64_t, uint64_t>> replicas_;
  // By version, then by region.
  std::map<uint64_t, std::map<uint64_t, std::pair<std::string, std::string>>> ranges_;
  Issued issued_;
  uint64_t delete_ts_ = 0;
  uint64_t timestamps_ = 0;
  uint64_t replicas_compared_ = 0;
  bool has_damage_ = false;
  std::string violation_;
};

}  // namespace nokv::simulation
