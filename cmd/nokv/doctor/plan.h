// Turns the flags of `nokv doctor` into the things to check. They mean what they mean to the
// program that will get them.
//
// Thread-safety: values and pure functions.
#pragma once

#include "engine/base/status.h"
#include "lib/net/socket/address.h"
#include "ops/daemon/security.h"
#include "ops/topology/topology.h"

#include <absl/time/time.h>

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::doctor {

// The values of the flags as they were typed. An empty string means that the flag was not given.
struct Words {
  std::string program = {};  // "serve", "pd" or "redis".
  std::string config = {};
  std::string scope = "host";
  uint64_t store_id = 0;
  std::optional<uint64_t> member = {};
  std::optional<std::string> workdir = {};
  std::string addr = {};
  std::string advertise_addr = {};
  std::string metrics_addr = {};
  std::string sentinel_addr = {};
  std::string pd_addr = {};
  std::optional<std::string> join = {};
  std::vector<std::string> peers = {};
  std::string memory = {};
  std::optional<uint64_t> clients_max = {};
  std::string timeout = "5s";
  std::string host_name = "localhost";  // This machine's name. It is no flag.
  daemon::TlsFlags tls = {};
};

enum class Program : uint8_t {
  kAny,  // The user has named none.
  kStore,
  kPd,
  kGateway,   // nokv-redis in front of a cluster.
  kDatabase,  // nokv-redis with an embedded database.
};

struct Port {
  std::string flag;
  net::Address address;
};

struct Plan {
  Program program = Program::kAny;
  std::string directory = {};  // Empty for a gateway.
  std::vector<Port> ports = {};
  std::string own_address = {};  // Where others reach the program. Empty if that is not known.
  uint64_t own_store_id = 0;
  std::optional<uint64_t> memory_bytes = {};  // The value of --memory.
  uint64_t clients_max = 0;                   // 0 unless the program is nokv-redis.
  std::optional<tls::Settings> tls = {};
  std::vector<std::string> pd_addresses = {};
  std::map<uint64_t, std::string> stores = {};
  absl::Duration timeout = {};

  bool is_node() const { return program == Program::kPd || !pd_addresses.empty(); }
};

absl::StatusOr<absl::Duration> TimeoutOf(const Words& words);

// Returns InvalidArgument for flags that the program would refuse. `topology` is null without
// --config.
absl::StatusOr<Plan> PlanOf(const Words& words, const config::Topology* topology);

// Fills in what `nokv serve` or `nokv pd` would make of the flags. cluster_plan.cc and
// no_cluster.cc define it.
absl::Status AddNodeSettings(const Words& words, const config::Topology* topology, Plan& plan);

// Returns the items of "A,B,C", each once.
std::vector<std::string> AddressesIn(std::string_view list);

}  // namespace nokv::doctor
