// Holds the state of the process that commands use. Each part has one job, and a header in host/.
//
// Thread-safety: only the statistics and SlowLog::Newest() are safe; the event loop's thread owns
// the rest.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/random.h"
#include "gateway/backend/backend.h"
#include "gateway/backend/eviction/size_limit.h"
#include "gateway/clients/statistics.h"
#include "gateway/command/host/access.h"
#include "gateway/command/host/client_registry.h"
#include "gateway/command/host/command_times.h"
#include "gateway/command/host/configuration.h"
#include "gateway/command/host/gateway_membership.h"
#include "gateway/command/host/memory_limits.h"
#include "gateway/command/host/messaging.h"
#include "gateway/command/host/peer_state.h"
#include "gateway/command/host/process_info.h"
#include "gateway/command/host/script_state.h"

#include <atomic>
#include <cstdint>

namespace nokv::command {

class KeyTraffic;
class Saves;

struct Host {
  Host(Clock& host_clock, const backend::Backend& host_backend);

  // Uses the monotonic clock, because the wall clock may be set back.
  uint64_t now_ms() const { return clock.MonotonicNanos() / 1'000'000; }

  // Returns true while the gateway doesn't know the users yet, or joins the other gateways.
  bool is_starting() const { return !access.knows_users() || peers.is_joining; }

  // Returns true if commands must add the keys that they change to the outbox.
  bool notes_changes() const { return messages.tracking.is_on() || peers.track_keys; }

  // Returns true if the gateway appears to its clients as a node of Redis Cluster.
  bool is_in_cluster_mode() const { return membership.own().is_in_cluster_mode; }

  // Returns true if `size_limit` remembers when and how often keys are used.
  bool tracks_usage() const { return size_limit != nullptr && size_limit->is_on(); }

  // Returns true if commands that add data must fail with kOutOfMemory.
  bool is_full() const { return size_limit != nullptr && size_limit->is_full(); }

  backend::LimitFigures limit_figures() const {
    return size_limit == nullptr ? backend::LimitFigures() : size_limit->figures();
  }

  // Call this when the event classes of `config` or `peers` have changed.
  void CombineEventClasses();

  Clock& clock;
  const backend::Backend& backend;
  Statistics statistics;
  Random random{EntropySeed()};

  ProcessInfo process;
  Configuration config;
  MemoryLimits limits;
  ClientRegistry clients;
  Access access;
  Messaging messages;
  PeerState peers;
  GatewayMembership membership;
  // Other threads use these two. The server copies them to and from the roster.
  std::atomic<Impairment> impairment = Impairment::kNone;
  std::atomic<bool> may_be_worse_off = false;
  ScriptState scripting;
  CommandTimes times;
  KeyTraffic* key_traffic = nullptr;         // Null if the uses of keys are not counted.
  backend::SizeLimit* size_limit = nullptr;  // Null for a cluster.
  Saves* saves = nullptr;                    // Null if no server writes RDB files.

  // The keyspace events that are sent: those of `config` and `peers` together (event_classes.h).
  uint32_t event_classes = 0;
};

}  // namespace nokv::command
