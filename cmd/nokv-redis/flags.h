// The command line of nokv-redis.
//
// Thread-safety: values.
#pragma once

#include "engine/options.h"
#include "gateway/command/host/memory_limits.h"
#include "gateway/server/options.h"
#include "lib/net/socket/address.h"
#include "lib/net/tls/certificates.h"

#include <absl/time/time.h>

#include <optional>
#include <string>

namespace nokv::redis {

// The cluster to serve, if the data isn't in an embedded database.
struct ClusterSettings {
  std::string pd_address = {};  // One, or a list: "A,B,C".
  absl::Duration command_timeout = absl::Milliseconds(2400);
  std::optional<tls::Settings> tls = {};  // Of the topology file, without the flags.
  absl::Status topology_error = {};       // With --pd-addr, the gateway starts without that file.
  uint64_t expected_cluster_id = 0;
};

// The ports for clients of Redis Sentinel (gateway/command/endpoints.h).
struct SentinelSettings {
  net::Address address = {};
  std::optional<net::Address> advertised_address = {};
  std::string password = {};
  std::optional<uint16_t> replica_port = {};  // 0 selects a free port.
  std::optional<uint16_t> advertised_replica_port = {};
};

struct Settings {
  std::optional<ClusterSettings> cluster;
  std::string workdir = "./nokv-data";
  std::string rdb_file = {};  // For SAVE and BGSAVE. Absolute, if the current directory is known.
  net::Address address;
  std::optional<net::Address> advertised_address = {};  // Where clients reach `address`.
  std::string sentinel_name = "nokv";
  std::optional<SentinelSettings> sentinel = {};
  bool is_in_cluster_mode = false;  // Appears as Redis Cluster, with or without `cluster`.
  std::optional<net::Address> metrics_address;
  Durability durability = Durability::kPower;
  uint64_t memory_bytes = 512ull << 20;
  uint64_t data_bytes_max = 0;  // 0: no limit.
  std::string eviction_policy = "noeviction";
  size_t script_bytes_max = 256 << 20;  // Memory of one Lua script.
  size_t transactions_max = 8192;
  command::MemoryLimits command_limits = {};
  std::string password;
  std::optional<tls::Settings> tls = {};
  server::ServerOptions server;
  std::string log_level = "info";
  uint64_t key_writes_max = 0;  // A second, for one key. 0: no limit.
  absl::Duration scrub_interval = absl::InfiniteDuration();
};

struct CommandLine {
  Settings settings;
  // Set if the program should exit, after --help or an error in the command line.
  std::optional<int> exit_code;
};

// Reads the command line. Prints help, the version or an error if necessary.
CommandLine ReadCommandLine(int argc, char** argv);

}  // namespace nokv::redis
