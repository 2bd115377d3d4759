// The settings of `nokv serve`, from its command line and the topology. They have been checked.
//
// Thread-safety: values and pure functions.
#pragma once

#include "cmd/serve/memory_plan.h"
#include "engine/base/status.h"
#include "lib/net/socket/address.h"
#include "lib/region/region.h"
#include "ops/daemon/security.h"
#include "ops/topology/topology.h"
#include "raftstore/store/runtime/options.h"

#include <absl/time/time.h>

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace nokv::serve {

// The values of the flags as they were typed. An empty string means that the flag was not given.
struct Words {
  std::string config = {};
  std::string scope = "host";
  uint64_t store_id = 0;  // 0 uses the ID stored in the directory, or gets one from PD.
  std::string workdir = {};
  std::string addr = {};
  std::string advertise_addr = {};
  std::string zone = {};
  std::string rack = {};
  std::string host_name = {};
  std::string pd_addr = {};
  std::string expect_cluster_id = {};
  std::string pd_timeout = "2s";
  std::string metrics_addr = {};
  std::vector<std::string> peers = {};  // "ID=HOST:PORT".
  std::string tick_interval = "100ms";
  uint32_t election_ticks = 10;
  uint32_t heartbeat_ticks = 3;
  std::string memory = {};  // If empty: 512 MiB, or half of the machine's memory if that is less.
  uint32_t threads = 0;     // 0 follows the CPUs that the process may use.
  std::string raft_log_bytes_max = {};
  std::string compare_interval = "24h";
  std::string sleep_after = "5s";
  uint64_t key_writes_max = 0;
  bool lease_reads = false;
  std::string scrub_interval = {};
  std::string log_level = "info";
  bool is_bootstrap_only = false;
  daemon::TlsFlags tls = {};
};

struct Settings {
  std::string workdir = {};
  std::string listen_address = {};
  std::string pd_address = {};
  absl::Duration pd_timeout = {};
  std::optional<net::Address> metrics_address = {};
  std::map<StoreId, std::string> addresses = {};  // Known addresses of stores.
  std::vector<Region> regions = {};               // The regions with which the store begins.
  store::StoreOptions store = {};
  uint64_t memory_bytes = 0;
  uint32_t threads = 1;
  MemoryPlan plan = {};
  uint64_t raft_log_bytes_max = 0;  // If 0, DefaultRaftLogBytes() is used.
  bool is_bootstrap_only = false;
  absl::Duration scrub_interval = absl::InfiniteDuration();
  std::optional<tls::Settings> tls = {};
};

// Checks the flags. Returns an error that says what is wrong, or what is missing in the topology.
// `topology` is null without --config.
absl::StatusOr<Settings> Interpret(const Words& words, const config::Topology* topology);

// Returns the default limit for the Raft log. It is a tenth of the free space, but at least 1 and
// at most 16 GiB.
uint64_t DefaultRaftLogBytes(uint64_t free_bytes);

// Returns the topology's regions that have a peer on `store`. Returns InvalidArgument for an
// invalid region.
absl::StatusOr<std::vector<Region>> RegionsOf(const config::Topology& topology, StoreId store);

}  // namespace nokv::serve
