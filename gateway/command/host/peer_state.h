// The state that this gateway shares with the other gateways of its cluster.
//
// Thread-safety: the event loop's thread owns it, except for the atomic members.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <map>
#include <set>
#include <string>

namespace nokv::command {

// A change waits at most this long for the other gateways. By then those that don't answer have
// read it from the cluster, as they do every second.
inline constexpr uint64_t kPeersWaitMs = 2000;

// The changes that are in force at a gateway.
struct SharedVersions {
  uint64_t users = 0;
  uint64_t script_epoch = 0;
};

struct PeerState {
  static constexpr uint64_t kSeveralLayouts = 1;

  // True if each other gateway has said that it has at least these versions.
  bool AllHave(const SharedVersions& wanted) const {
    // A new gateway follows this one before this one finds its record.
    const auto is_linked = [this](uint64_t id) { return versions.contains(id); };
    const auto has = [&wanted](const auto& peer) {
      return peer.second.users >= wanted.users && peer.second.script_epoch >= wanted.script_epoch;
    };
    return std::ranges::all_of(followers, is_linked) && std::ranges::all_of(versions, has);
  }

  void NoteScriptEpoch(uint64_t epoch) {
    uint64_t known = script_epoch;
    while (known < epoch && !script_epoch.compare_exchange_weak(known, epoch)) {
    }
  }

  void NoteShownLayout(uint64_t layout) {
    uint64_t known = 0;
    if (layout == 0 || shown_layout.compare_exchange_strong(known, layout)) return;
    if (known != layout) shown_layout = kSeveralLayouts;
  }

  uint64_t gateway_id = 0;     // Identifies this gateway in its cluster.
  std::string token;           // Sent by gateways that want messages; empty without a cluster.
  uint32_t event_classes = 0;  // The keyspace events that other gateways want (event_classes.h).

  std::set<uint64_t> followers;                 // The IDs of the gateways that follow this one.
  std::map<uint64_t, SharedVersions> versions;  // By ID, for each gateway that this one follows.
  uint64_t newest_users = 0;                    // The highest version that any of them has named.
  std::atomic<uint64_t> script_epoch = 0;       // See backend/script_store.h; 0: not known yet.
  std::atomic<uint64_t> shown_layout = 0;       // See referrals.h; 0: none.

  // For Tracking.
  bool track_keys = false;  // Another gateway wants to know which keys change here.
  bool misses_changes =
      false;  // Another gateway doesn't tell this one yet which keys change there.
};

}  // namespace nokv::command
