// The state that this gateway shares with the other gateways of its cluster.
//
// Thread-safety: the event loop's thread owns it, except for `seniority` and the atomic members.
#pragma once

#include "gateway/command/host/seniority.h"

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

  uint64_t gateway_id = 0;     // Identifies this gateway in its cluster.
  std::string token;           // Sent by gateways that want messages; empty without a cluster.
  uint32_t event_classes = 0;  // The keyspace events that other gateways want (event_classes.h).

  std::set<uint64_t> followers;                 // The IDs of the gateways that follow this one.
  std::map<uint64_t, SharedVersions> versions;  // By ID, for each gateway that this one follows.
  uint64_t newest_users = 0;                    // The highest version that any of them has named.
  std::atomic<uint64_t> script_epoch = 0;       // See backend/script_store.h; 0: not known yet.
  Seniority seniority;

  // True from the start until this gateway and all others follow each other, but at most until
  // kPeersWaitMs after its first list of them.
  std::atomic<bool> is_joining = false;
  std::atomic<bool> wants_list = false;   // A gateway follows that the last list didn't have.
  std::atomic<bool> lacks_space = false;  // Full disks refuse this gateway's record.
  std::string unreached;  // The address of a live gateway that gets no messages from this one.

  // For Tracking.
  bool track_keys = false;      // Another gateway wants to know which keys change here.
  bool misses_changes = false;  // Keys may change at another gateway without a message.
};

}  // namespace nokv::command
