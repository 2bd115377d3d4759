// The state of the process that commands use: its clients, settings and statistics.
//
// Thread-safety: only the statistics are safe; the event loop's thread owns the rest.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/random.h"
#include "gateway/backend/backend.h"
#include "gateway/clients/latency_events.h"
#include "gateway/clients/outbox.h"
#include "gateway/clients/pause.h"
#include "gateway/clients/session.h"
#include "gateway/clients/slow_log.h"
#include "gateway/clients/statistics.h"
#include "gateway/clients/subscriptions.h"
#include "gateway/clients/tracking.h"
#include "gateway/clients/waiters.h"
#include "gateway/types/stream_nodes.h"

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

namespace nokv::script {
class LoadedFunctions;
class Scripts;
}  // namespace nokv::script

namespace nokv::command {

// The Redis version whose behaviour the gateway follows.
inline constexpr std::string_view kRedisVersion = "7.0.15";

// The time limit for all scripts of one command batch together.
inline constexpr uint64_t kScriptNanosMax = 5'000'000'000;

// Process figures for INFO.
struct ProcessFigures {
  uint64_t memory_bytes = 0;
  uint64_t memory_peak_bytes = 0;
  uint64_t system_memory_bytes = 0;
  double cpu_user_seconds = 0;
  double cpu_system_seconds = 0;
  double thread_user_seconds = 0;  // Of the thread that serves the clients.
  double thread_system_seconds = 0;
};

struct Host {
  Host(Clock& host_clock, const backend::Backend& host_backend);

  Clock& clock;
  const backend::Backend& backend;
  Statistics statistics;
  Random random{EntropySeed()};

  std::string password;  // If empty, clients need no password.
  std::string version;   // Version of this program.
  std::string durability = "L1";
  int64_t process_id = 0;
  uint16_t port = 0;
  std::string run_id = std::string(40, '0');  // New at each start of the process.
  uint64_t started_ms = 0;                    // Monotonic, like the times in Session.
  uint64_t expired_keys_at_reset = 0;
  std::function<ProcessFigures()> figures = [] { return ProcessFigures(); };

  std::map<std::string, std::string, std::less<>> settings;  // For CONFIG; names in lower case.
  types::NodeLimits node_limits;                             // As in `settings`.
  std::map<uint64_t, Session*> sessions;                     // By id.
  Waiters waiters;                                           // Of these sessions.
  Subscriptions subscriptions;                               // Of these sessions.
  Tracking tracking;                                         // Of these sessions.
  Outbox outbox;                                             // Messages of all open batches.

  // The keyspace events that are sent (event_classes.h). `event_classes` combines the setting of
  // this gateway and those of the other gateways in the cluster.
  uint32_t event_classes = 0;
  uint32_t own_event_classes = 0;
  uint32_t peer_event_classes = 0;

  // For Tracking on a cluster. `peers_track_keys`: another gateway wants to know which keys change
  // here. `misses_changes`: another gateway doesn't tell this one yet which keys change there.
  bool peers_track_keys = false;
  bool misses_changes = false;
  uint64_t unknown_change_ends_ms = 0;  // See NoteUnknownChange(); 0: there is none.

  size_t reply_bytes = 0;      // Size of the replies of all batches that are not done.
  bool has_followers = false;  // Other gateways get the messages of this one.
  std::string peer_token;      // Sent by gateways that want messages; empty without a cluster.
  uint64_t gateway_id = 0;     // Identifies this gateway in its cluster.
  Pause pause;
  std::set<uint64_t> monitors;   // The clients of MONITOR.
  std::vector<uint64_t> killed;  // The server disconnects these clients after the batch.
  SlowLog slow_log;
  LatencyEvents latency;

  std::shared_ptr<script::Scripts> scripts;  // Null until a client loads or runs a script.
  std::shared_ptr<script::LoadedFunctions> functions;  // See function_store.h.
  uint64_t scripts_end_nanos = UINT64_MAX;  // Monotonic time at which running scripts are stopped.

  // The allocator's own report, as text, and a function that returns unused memory to the system.
  std::function<std::string()> allocator_report = [] {
    return std::string("Stats not supported for the current allocator");
  };
  std::function<void()> purge_memory = [] {};

  // Writes what scripts log.
  std::function<void(const std::string& line)> log = [](const std::string&) {};

  // Starts a transfer for a client that sleeps, and wakes it afterwards.
  std::function<void(uint64_t client, std::shared_ptr<Transfer>)> start_transfer;

  // Turns the sync after each write on or off. Null if that can't be changed.
  std::function<void(bool)> sync_writes;

  // Returns true if SLOWLOG or LATENCY needs the durations of commands.
  bool times_commands() const {
    return slow_log.is_on() || latency.threshold_nanos() != UINT64_MAX;
  }

  // Returns true if commands must add the keys that they change to the outbox.
  bool notes_changes() const { return tracking.is_on() || peers_track_keys; }

  // Idle time after which TCP keepalive probes a connection; 0 means never.
  int keepalive_seconds() const;

  // Call this when own_event_classes or peer_event_classes has changed.
  void CombineEventClasses();

  // Uses the monotonic clock, because the wall clock may be set back.
  uint64_t now_ms() const { return clock.MonotonicNanos() / 1'000'000; }

  // Returns the client's line for CLIENT LIST, without the line end. `running_bytes` is the size of
  // the command that the client is running.
  std::string Describe(const Session& session, size_t running_bytes = 0) const;
};

}  // namespace nokv::command
