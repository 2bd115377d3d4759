// The settings of `nokv pd`, from its command line and the topology. They have been checked.
//
// Thread-safety: values and pure functions.
#pragma once

#include "engine/base/status.h"
#include "lib/net/socket/address.h"
#include "lib/region/region.h"
#include "ops/daemon/security.h"
#include "ops/topology/topology.h"

#include <absl/time/time.h>

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace nokv::placement {

// The values of the flags as they were typed. An empty string means that the flag was not given.
struct Words {
  std::string config = {};
  std::string scope = "host";
  std::string workdir = {};
  std::string addr = {};
  std::string advertise_addr = {};
  std::optional<std::string> join = {};
  std::optional<uint64_t> member = {};
  std::string metrics_addr = {};
  std::string advertise_metrics_addr = {};
  std::string cluster_id = {};  // In hexadecimal, as in messages.
  std::string expect_cluster_id = {};
  uint64_t id_start = 1;
  uint64_t ts_start = 1;
  std::optional<std::string> gc_lag = {};
  std::string store_down_after = "30m";
  std::string region_size = "256MiB";
  std::string split_requests = "200";
  std::string merge_after = "1h";
  std::string scrub_interval = {};
  std::string log_level = "info";
  std::string host_name = "localhost";  // Of this machine. It is no flag.
  daemon::TlsFlags tls = {};
};

struct Settings {
  std::string workdir = {};
  std::string listen_address = {};
  std::string address = {};  // Where others reach this process.
  std::vector<std::string> join = {};
  std::optional<net::Address> metrics_address = {};
  std::optional<net::Address> page_address = {};  // Where browsers reach `metrics_address`.
  uint64_t cluster_id = 0;  // 0 uses the ID stored in the directory, or a new one.
  uint64_t expected_cluster_id = 0;
  uint64_t id_start = 1;
  uint64_t timestamp_start = 0;
  uint64_t gc_lag_ms = 0;
  bool is_gc_lag_fixed = false;  // It was given, so a full disk doesn't shorten it.
  uint64_t store_down_after_ms = 0;
  uint64_t region_bytes = 0;
  uint64_t split_requests = UINT64_MAX;  // In a second. UINT64_MAX if load splits no region.
  absl::Duration merge_after = absl::InfiniteDuration();  // Infinite if regions never merge.
  std::vector<Region> regions = {};  // The regions of the topology. Without any, PD creates one.
  uint64_t highest_store_id = 0;     // Of the topology.
  absl::Duration scrub_interval = absl::InfiniteDuration();
  std::optional<tls::Settings> tls = {};
};

// Checks the flags. If one is wrong, returns InvalidArgument with its name. `topology` is null
// without --config.
absl::StatusOr<Settings> Interpret(const Words& words, const config::Topology* topology);

}  // namespace nokv::placement
