#include "cmd/nokv/doctor/plan.h"

#include "ops/daemon/flags.h"

#include <absl/strings/str_split.h>

#include <algorithm>

namespace nokv::doctor {
namespace {

absl::StatusOr<Program> ProgramOf(const Words& words) {
  const bool is_store = words.program == "serve" || words.store_id != 0 || !words.peers.empty();
  const bool is_pd = words.program == "pd" || words.member || words.join;
  const bool is_redis = words.program == "redis" || words.clients_max;
  if (int{is_store} + int{is_pd} + int{is_redis} > 1) {
    return InvalidArgumentError(
        "these flags belong to different programs\ncheck one at a time: --store-id and --peer are "
        "for serve, --member and --join for pd, and --maxclients is for redis");
  }
  if (is_store) return Program::kStore;
  if (is_pd) return Program::kPd;
  if (!is_redis) return Program::kAny;
  return words.config.empty() && words.pd_addr.empty() ? Program::kDatabase : Program::kGateway;
}

absl::Status AddPort(const std::string& flag, const std::string& text, Plan& plan) {
  if (text.empty()) return absl::OkStatus();
  absl::StatusOr<net::Address> address = net::ParseListenAddress(text);
  if (!address.ok()) return net::ParseAddressFlag(flag, text).status();
  // nokv-redis doesn't listen on ::1 for this name.
  if (plan.program != Program::kAny && address->host == "localhost") address->host = "127.0.0.1";
  plan.ports.push_back({.flag = flag, .address = *address});
  return absl::OkStatus();
}

// Fills in the plan for nokv-redis, or for no particular program.
absl::Status AddOtherSettings(const Words& words, const config::Topology* topology, Plan& plan) {
  const bool is_redis = plan.program != Program::kAny;
  if (plan.program != Program::kGateway) {
    plan.directory = words.workdir.value_or(is_redis ? "./nokv-data" : ".");
  } else if (words.workdir) {
    return InvalidArgumentError(
        "--workdir works only with an embedded database: remove it, or remove --config and "
        "--pd-addr");
  }
  if (is_redis) plan.clients_max = words.clients_max.value_or(10'000);
  RETURN_IF_ERROR(
      AddPort("--addr", is_redis && words.addr.empty() ? "127.0.0.1:6380" : words.addr, plan));
  RETURN_IF_ERROR(AddPort("--metrics-addr", words.metrics_addr, plan));
  RETURN_IF_ERROR(AddPort("--sentinel-addr", words.sentinel_addr, plan));
  if (!words.advertise_addr.empty()) {
    RETURN_IF_ERROR(net::ParseAddressFlag("--advertise-addr", words.advertise_addr).status());
    // No process of NoKV calls nokv-redis there. Clients may use another name, as on Kubernetes.
    if (!is_redis) plan.own_address = words.advertise_addr;
  }
  if (topology != nullptr) plan.tls = config::TlsSettingsOf(*topology);
  ASSIGN_OR_RETURN(plan.tls, daemon::DaemonTlsSettings(words.tls, plan.tls));
  if (words.pd_addr.empty()) return absl::OkStatus();
  RETURN_IF_ERROR(net::CheckAddressList("--pd-addr", words.pd_addr));
  plan.pd_addresses = AddressesIn(words.pd_addr);
  return absl::OkStatus();
}

void AddPeersOf(const config::Topology& topology, config::Scope scope, Plan& plan) {
  if (plan.pd_addresses.empty() && plan.program != Program::kPd) {
    plan.pd_addresses = AddressesIn(topology.PdAddresses(scope));
  }
  for (const config::Store& store : topology.stores) {
    plan.stores.emplace(store.id, store.At(scope).addr);
  }
}

}  // namespace

absl::StatusOr<absl::Duration> TimeoutOf(const Words& words) {
  absl::Duration timeout;
  if (absl::ParseDuration(words.timeout, &timeout) && timeout >= absl::Milliseconds(1) &&
      timeout <= absl::Hours(1)) {
    return timeout;
  }
  return InvalidArgumentError("--timeout {} is not a time from 1ms to 1h, such as 5s",
                              words.timeout);
}

absl::StatusOr<Plan> PlanOf(const Words& words, const config::Topology* topology) {
  Plan plan;
  ASSIGN_OR_RETURN(plan.program, ProgramOf(words));
  ASSIGN_OR_RETURN(plan.timeout, TimeoutOf(words));
  if (words.workdir && words.workdir->empty()) {
    return InvalidArgumentError("--workdir is empty: add the directory of the data");
  }
  if (!words.memory.empty()) {
    const absl::StatusOr<uint64_t> bytes = daemon::ParseBytes(words.memory);
    if (!bytes.ok()) return InvalidArgumentError("--memory {}", StdView(bytes.status().message()));
    plan.memory_bytes = *bytes;
  }
  RETURN_IF_ERROR(plan.program == Program::kStore || plan.program == Program::kPd
                      ? AddNodeSettings(words, topology, plan)
                      : AddOtherSettings(words, topology, plan));
  if (topology != nullptr) {
    AddPeersOf(*topology, words.scope == "docker" ? config::Scope::kDocker : config::Scope::kHost,
               plan);
  }
  return plan;
}

std::vector<std::string> AddressesIn(std::string_view list) {
  std::vector<std::string> addresses;
  for (const absl::string_view item : absl::StrSplit(AbslView(list), ',', absl::SkipEmpty())) {
    const std::string address(StdView(item));
    if (std::count(addresses.begin(), addresses.end(), address) == 0) addresses.push_back(address);
  }
  return addresses;
}

}  // namespace nokv::doctor
