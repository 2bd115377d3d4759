#include "cmd/serve/settings.h"

#include "cmd/serve/store_threads.h"
#include "engine/base/machine_memory.h"
#include "lib/hot/write_limit.h"
#include "lib/net/socket/resolver.h"
#include "ops/daemon/flags.h"
#include "ops/daemon/memory_limit.h"
#include "ops/daemon/scrub.h"
#include "pd/client/known_members.h"
#include "raftstore/store/storage/home.h"

#include <algorithm>
#include <charconv>
#include <utility>

namespace nokv::serve {
namespace {

// The log is freed in whole segments, which have this size.
constexpr uint64_t kRaftLogBytesMin = 64 << 20;
// Maximum length of each name in a StoreLocation, as in pd.proto.
constexpr size_t kPlaceBytesMax = 128;

// Returns `text`, or an error if it isn't HOST:PORT.
absl::StatusOr<std::string> CheckAddress(std::string_view flag, const std::string& text) {
  RETURN_IF_ERROR(net::ParseAddressFlag(flag, text).status());
  return text;
}

absl::StatusOr<absl::Duration> DurationOf(std::string_view flag, const std::string& text) {
  absl::Duration duration;
  if (absl::ParseDuration(text, &duration) && duration > absl::ZeroDuration()) return duration;
  return InvalidArgumentError("{} {} is not a time such as 100ms or 2s", flag, text);
}

absl::StatusOr<std::pair<StoreId, std::string>> PeerOf(const std::string& text) {
  const size_t equals = text.find('=');
  uint64_t id = 0;
  const char* const end = text.data() + std::min(equals, text.size());
  const auto [stop, error] = std::from_chars(text.data(), end, id);
  if (equals == std::string::npos || error != std::errc() || stop != end || id == 0) {
    return InvalidArgumentError("--peer {} is not ID=HOST:PORT", text);
  }
  ASSIGN_OR_RETURN(const std::string address, CheckAddress("--peer", text.substr(equals + 1)));
  return std::make_pair(id, address);
}

// Returns `text`, or an error if it is longer than kPlaceBytesMax or has other characters than
// printable ASCII.
absl::StatusOr<std::string> PlaceOf(std::string_view flag, const std::string& text) {
  const auto is_printable = [](char c) { return c >= ' ' && c <= '~'; };
  if (text.size() <= kPlaceBytesMax && std::all_of(text.begin(), text.end(), is_printable)) {
    return text;
  }
  return InvalidArgumentError("{} must be a name of at most {} printable ASCII characters", flag,
                              kPlaceBytesMax);
}

absl::StatusOr<store::StoreLocation> LocationOf(const Words& words) {
  store::StoreLocation location;
  ASSIGN_OR_RETURN(location.zone, PlaceOf("--zone", words.zone));
  ASSIGN_OR_RETURN(location.rack, PlaceOf("--rack", words.rack));
  ASSIGN_OR_RETURN(location.host, PlaceOf("--host-name", words.host_name));
  if (location.host.empty()) location.host = net::NameOfThisMachine();
  return location;
}

const config::Store* FindStore(const config::Topology& topology, uint64_t id) {
  const auto found = std::find_if(topology.stores.begin(), topology.stores.end(),
                                  [&](const config::Store& store) { return store.id == id; });
  return found == topology.stores.end() ? nullptr : &*found;
}

// True if the flags put both the store and PD elsewhere than the topology does. The directory may
// then be a copy that is started with the real cluster's file.
bool IsElsewhere(const Words& words, const config::StorePlace& place, const std::string& pds) {
  const store::Home of_file{.pd_addresses = net::SplitAddressList(pds)};
  if (store::HasSamePd(of_file, {.pd_addresses = net::SplitAddressList(words.pd_addr)}))
    return false;
  if (!words.advertise_addr.empty()) return words.advertise_addr != place.addr;
  const absl::StatusOr<net::Address> listen = net::ParseAddress(words.addr);
  return words.addr != place.listen_addr && words.addr != place.addr && listen.ok() &&
         !net::IsWildcard(*listen);
}

// Takes settings that are missing in the command line from the topology.
absl::Status TakeFrom(const config::Topology& topology, Words& words, Settings& settings) {
  const config::Scope scope =
      words.scope == "docker" ? config::Scope::kDocker : config::Scope::kHost;
  settings.tls = config::TlsSettingsOf(topology);
  if (words.store_id == 0) {
    return InvalidArgumentError(
        "--store-id is missing: choose a store of {}\nto add a store that is not in this file, use "
        "--pd-addr instead of --config",
        words.config);
  }
  const config::Store* const store = FindStore(topology, words.store_id);
  if (store == nullptr) {
    return InvalidArgumentError("--store-id {}: there is no such store in {}", words.store_id,
                                words.config);
  }
  const config::StorePlace& place = store->At(scope);
  if (words.addr.empty()) words.addr = place.listen_addr;
  if (words.workdir.empty()) words.workdir = place.work_dir;
  if (words.pd_addr.empty()) words.pd_addr = topology.PdAddresses(scope);
  if (!IsElsewhere(words, place, topology.PdAddresses(scope))) {
    if (words.advertise_addr.empty()) words.advertise_addr = place.addr;
    for (const config::Store& other : topology.stores) {
      settings.addresses[other.id] = other.At(scope).addr;
    }
  }
  ASSIGN_OR_RETURN(settings.regions, RegionsOf(topology, words.store_id));
  settings.store.has_topology_regions = !topology.regions.empty();
  return absl::OkStatus();
}

absl::Status CheckGiven(const Words& words) {
  if (words.workdir.empty()) return InvalidArgumentError("--workdir is missing: a directory");
  if (words.pd_addr.empty()) return InvalidArgumentError("--pd-addr is missing: HOST:PORT");
  if (words.scope != "host" && words.scope != "docker") {
    return InvalidArgumentError("--scope {} is neither host nor docker", words.scope);
  }
  return absl::OkStatus();
}

absl::Status TakeTimesAndLimits(const Words& words, store::StoreOptions& options) {
  ASSIGN_OR_RETURN(options.tick, DurationOf("--raft-tick-interval", words.tick_interval));
  if (options.tick > absl::Hours(1)) {
    return InvalidArgumentError("--raft-tick-interval {}: at most 1h is allowed",
                                words.tick_interval);
  }
  ASSIGN_OR_RETURN(options.compare_interval,
                   DurationOf("--compare-interval", words.compare_interval));
  options.election_ticks = words.election_ticks;
  options.heartbeat_ticks = words.heartbeat_ticks;
  ASSIGN_OR_RETURN(options.sleep_after, DurationOf("--sleep-after", words.sleep_after));
  if (words.key_writes_max > hot::WriteLimit::kWritesPerSecondMax) {
    return InvalidArgumentError("--key-writes-max {}: at most {} are allowed, or 0 for no limit",
                                words.key_writes_max, hot::WriteLimit::kWritesPerSecondMax);
  }
  options.key_writes_max = words.key_writes_max;
  options.lease_reads = words.lease_reads;
  return absl::OkStatus();
}

absl::Status TakeThreads(uint32_t threads, Settings& settings) {
  if (threads > kThreadsMax) {
    return InvalidArgumentError(
        "--threads {}: at most {} are allowed; run several stores to use more CPUs", threads,
        kThreadsMax);
  }
  settings.threads =
      threads > 0 ? threads : DefaultThreads(CpusOfAffinity(), ControlGroups::OfThisProcess());
  const size_t workers = WorkersOf(settings.threads);
  // Waking a worker costs the loop as much as a few reads.
  if (workers > 0) settings.store.loop_reads_max = 4;
  // Each worker of each other store may open a stream.
  settings.plan.server.kv.streams_max += 256 * workers;
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<std::vector<Region>> RegionsOf(const config::Topology& topology, StoreId store) {
  std::vector<Region> regions;
  for (const Region& from : topology.regions) {
    Region region = WithSortedPeers(from);
    RETURN_IF_ERROR(CheckRegion(region));
    if (region.PeerOn(store) != nullptr) regions.push_back(std::move(region));
  }
  return regions;
}

uint64_t DefaultRaftLogBytes(uint64_t free_bytes) {
  return std::clamp(free_bytes / 10, uint64_t{1} << 30, uint64_t{16} << 30);
}

absl::StatusOr<Settings> Interpret(const Words& given, const config::Topology* topology) {
  Words words = given;
  words.addr = net::ExpandListenAddress(words.addr);
  words.metrics_addr = net::ExpandListenAddress(words.metrics_addr);
  Settings settings;
  if (topology != nullptr) RETURN_IF_ERROR(TakeFrom(*topology, words, settings));
  RETURN_IF_ERROR(CheckGiven(words));
  ASSIGN_OR_RETURN(settings.tls, daemon::DaemonTlsSettings(words.tls, settings.tls));
  if (words.addr.empty()) words.addr = "127.0.0.1:20160";
  if (words.advertise_addr.empty()) words.advertise_addr = words.addr;

  settings.workdir = words.workdir;
  settings.is_bootstrap_only = words.is_bootstrap_only;
  ASSIGN_OR_RETURN(settings.listen_address, CheckAddress("--addr", words.addr));
  RETURN_IF_ERROR(net::CheckAddressList("--pd-addr", words.pd_addr));
  settings.pd_address = words.pd_addr;
  settings.store.pd_addresses = net::SplitAddressList(words.pd_addr);
  ASSIGN_OR_RETURN(settings.pd_timeout, DurationOf("--pd-timeout", words.pd_timeout));
  ASSIGN_OR_RETURN(
      settings.memory_bytes,
      daemon::MemoryOf({.text = words.memory, .default_bytes = 512 << 20}, MemoryLimitBytes()));
  if (!words.raft_log_bytes_max.empty()) {
    const absl::StatusOr<uint64_t> bytes = daemon::ParseBytes(words.raft_log_bytes_max);
    if (!bytes.ok()) {
      return InvalidArgumentError("--raft-log-bytes-max: {}", StdView(bytes.status().message()));
    }
    settings.raft_log_bytes_max = *bytes;
    if (settings.raft_log_bytes_max < kRaftLogBytesMin) {
      return InvalidArgumentError("--raft-log-bytes-max {}: at least 64MiB are needed",
                                  words.raft_log_bytes_max);
    }
  }
  for (const std::string& text : words.peers) {
    ASSIGN_OR_RETURN(const auto peer, PeerOf(text));
    settings.addresses[peer.first] = peer.second;
  }
  if (!words.metrics_addr.empty()) {
    ASSIGN_OR_RETURN(settings.metrics_address,
                     net::ParseAddressFlag("--metrics-addr", words.metrics_addr));
  }

  settings.store.store_id = words.store_id;
  ASSIGN_OR_RETURN(settings.store.cluster_id,
                   daemon::ParseClusterId(daemon::kExpectClusterFlag, words.expect_cluster_id));
  ASSIGN_OR_RETURN(settings.store.address, CheckAddress("--advertise-addr", words.advertise_addr));
  if (net::IsWildcard(*net::ParseAddress(settings.store.address))) {
    return InvalidArgumentError(
        "--advertise-addr {}: other machines cannot reach this address; give one that they can "
        "reach",
        settings.store.address);
  }
  ASSIGN_OR_RETURN(settings.store.location, LocationOf(words));
  RETURN_IF_ERROR(TakeTimesAndLimits(words, settings.store));
  ASSIGN_OR_RETURN(settings.scrub_interval, daemon::ScrubIntervalOf(words.scrub_interval));
  if (words.scrub_interval.empty() && settings.store.compare_interval < absl::Hours(24)) {
    settings.scrub_interval = settings.store.compare_interval;
  }
  settings.plan = PlanMemory(
      {.engine_bytes = settings.memory_bytes, .limit_bytes = MemoryLimitBytes()}, settings.store);
  settings.plan.server.address = settings.listen_address;
  RETURN_IF_ERROR(TakeThreads(words.threads, settings));
  RETURN_IF_ERROR(store::Validate(settings.store));
  return settings;
}

}  // namespace nokv::serve
