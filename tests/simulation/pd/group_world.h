// The state that the members and the clients of a simulated PD share: time, network, the oracle.
//
// Thread-safety: none; a world has one thread.
#pragma once

#include "tests/simulation/cluster/call_network.h"
#include "tests/simulation/cluster/sim_member_network.h"
#include "tests/simulation/event_queue.h"
#include "tests/simulation/network.h"
#include "tests/simulation/pd/group_oracle.h"

#include <absl/time/time.h>

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>

namespace nokv::simulation {

struct GroupOptions {
  uint64_t seed = 1;
  uint64_t members = 3;
  // All machines start empty, with the list of all addresses. Otherwise the first is a single PD,
  // and the others join it.
  bool has_common_list = false;
  uint64_t log_entries_kept = 4096;
  uint64_t page_bytes = 1 << 20;
  absl::Duration disk_delay_max = absl::Milliseconds(2);
  absl::Duration task_delay_max = absl::Microseconds(200);  // Until a thread takes a task.
};

// How often each kind of event has happened, by its name.
using Tally = std::map<std::string, uint64_t>;

// The machines of the members are the hosts from 1 on.
inline constexpr HostId kClientsHost = 100;

inline std::string MemberAddress(HostId host) { return "pd" + std::to_string(host); }

struct GroupWorld {
  explicit GroupWorld(const GroupOptions& chosen)
      : options(chosen), queue(chosen.seed), network(queue, {}), calls(queue, network) {}

  GroupWorld(const GroupWorld&) = delete;
  GroupWorld& operator=(const GroupWorld&) = delete;

  // The true time.
  uint64_t NowMs() const { return 1'700'000'000'000 + queue.now_nanos() / 1'000'000; }

  Random& random() { return queue.random(); }

  void Count(const char* what) { ++tally[what]; }

  // Calls `action` after a random time of at most `delay_max`.
  void Within(absl::Duration delay_max, EventQueue::Action action) {
    queue.After(kWorld, queue.Between(absl::ZeroDuration(), delay_max), std::move(action));
  }

  // True for a write of the copy rate that its client has given up or repeated with success. The
  // network drops it, because the oracle couldn't tell its late effect from a lost write.
  bool IsObsolete(const pd::v1::SetSchedulingRequest& request) const {
    return request.copy_bytes_per_second() != 0 &&
           request.copy_bytes_per_second() != copy_rate_under_way;
  }

  const GroupOptions options;
  EventQueue queue;
  SimNetwork network;  // Only for its cuts.
  CallNetwork calls;
  RunningMembers members;
  GroupOracle oracle;
  Tally tally;
  uint64_t copy_rate_under_way = 0;

  // Calls from the host to the address fail at once, as if the process there had died.
  std::set<std::pair<HostId, std::string>> refused;

  // Called when a member asks for a page of records that is not the first of its copy.
  std::function<void(HostId receiver)> on_page = {};
};

}  // namespace nokv::simulation
