#include "cmd/pd/settings.h"

#include "ops/daemon/flags.h"
#include "ops/daemon/scrub.h"
#include "pd/gc/gc_state.h"

#include <absl/time/time.h>

#include <algorithm>
#include <charconv>
#include <utility>

namespace nokv::placement {
namespace {

constexpr const char* kDefaultAddress = "127.0.0.1:2379";
constexpr absl::Duration kDownAfterMin = absl::Seconds(5);  // Stores report every second.
constexpr absl::Duration kDownAfterMax = absl::Hours(720);
constexpr uint64_t kRegionSizeMin = uint64_t{1} << 20;
constexpr uint64_t kRegionSizeMax = uint64_t{1} << 40;
constexpr uint64_t kSplitRequestsMin = 100;  // Leaders don't report changes of lower rates at once.
constexpr absl::Duration kMergeAfterMin = absl::Seconds(1);
constexpr absl::Duration kMergeAfterMax = absl::Hours(720);

absl::Status TakeClusterIds(const Words& words, Settings& settings) {
  ASSIGN_OR_RETURN(settings.cluster_id, daemon::ParseClusterId("--cluster-id", words.cluster_id));
  ASSIGN_OR_RETURN(settings.expected_cluster_id,
                   daemon::ParseClusterId(daemon::kExpectClusterFlag, words.expect_cluster_id));
  if (settings.cluster_id == 0 || settings.expected_cluster_id == 0 ||
      settings.cluster_id == settings.expected_cluster_id) {
    return absl::OkStatus();
  }
  return InvalidArgumentError("--cluster-id {} and --expect-cluster-id {} differ; remove one",
                              words.cluster_id, words.expect_cluster_id);
}

absl::StatusOr<uint64_t> GcLagOf(const std::string& text) {
  absl::Duration lag;
  if (absl::ParseDuration(AbslView(text), &lag) && lag >= absl::Milliseconds(pd::kGcLagMsMin) &&
      lag <= absl::Milliseconds(pd::kGcLagMsMax)) {
    return static_cast<uint64_t>(absl::ToInt64Milliseconds(lag));
  }
  return InvalidArgumentError("--gc-lag {} is not a time from 1s to 720h, such as 10m", text);
}

absl::StatusOr<uint64_t> DownAfterOf(const std::string& text) {
  absl::Duration time;
  if (absl::ParseDuration(AbslView(text), &time) && time >= kDownAfterMin &&
      time <= kDownAfterMax) {
    return static_cast<uint64_t>(absl::ToInt64Milliseconds(time));
  }
  return InvalidArgumentError("--store-down-after {} is not a time from 5s to 720h, such as 30m",
                              text);
}

absl::StatusOr<uint64_t> RegionSizeOf(const std::string& text) {
  const absl::StatusOr<uint64_t> bytes = daemon::ParseBytes(text);
  if (bytes.ok() && *bytes >= kRegionSizeMin && *bytes <= kRegionSizeMax) return *bytes;
  return InvalidArgumentError("--region-size {} is not a size from 1MiB to 1TiB, such as 256MiB",
                              text);
}

absl::StatusOr<uint64_t> SplitRequestsOf(const std::string& text) {
  if (text == "off") return uint64_t{UINT64_MAX};
  const char* const end = text.data() + text.size();
  uint64_t requests = 0;
  const auto [rest, error] = std::from_chars(text.data(), end, requests);
  if (error == std::errc() && rest == end && requests >= kSplitRequestsMin) return requests;
  return InvalidArgumentError("--split-requests {} is neither off nor a number from {} on", text,
                              kSplitRequestsMin);
}

absl::StatusOr<absl::Duration> MergeAfterOf(const std::string& text) {
  if (text == "off") return absl::InfiniteDuration();
  absl::Duration time;
  if (absl::ParseDuration(AbslView(text), &time) && time >= kMergeAfterMin &&
      time <= kMergeAfterMax) {
    return time;
  }
  return InvalidArgumentError(
      "--merge-after {} is neither off nor a time from 1s to 720h, such as 1h", text);
}

absl::StatusOr<std::vector<std::string>> JoinListOf(const std::string& text) {
  std::vector<std::string> list;
  for (std::string& item : net::SplitAddressList(text)) {
    if (item.empty()) return InvalidArgumentError("--join '{}' has an empty address", text);
    ASSIGN_OR_RETURN(const net::Address address, net::ParseAddressFlag("--join", item));
    if (net::IsWildcard(address)) {
      return InvalidArgumentError("--join {}: that can be listened on, but not be reached", item);
    }
    if (std::find(list.begin(), list.end(), item) == list.end()) list.push_back(std::move(item));
  }
  return list;
}

absl::StatusOr<std::string> AdvertisedAddressOf(const Words& words) {
  ASSIGN_OR_RETURN(const net::Address listen, net::ParseAddressFlag("--addr", words.addr));
  if (words.advertise_addr.empty()) {
    if (!net::IsWildcard(listen)) return words.addr;
    return fmt::format("{}:{}", words.host_name, listen.port);
  }
  ASSIGN_OR_RETURN(const net::Address given,
                   net::ParseAddressFlag("--advertise-addr", words.advertise_addr));
  if (!net::IsWildcard(given)) return words.advertise_addr;
  return InvalidArgumentError("--advertise-addr {}: that can be listened on, but not be reached",
                              words.advertise_addr);
}

// Takes this member's addresses and directory from the topology, and the other members.
absl::Status TakeMemberFrom(const config::Topology& topology, Words& words) {
  const size_t count = topology.pd_members.size();
  if (!words.member && count > 1) {
    return InvalidArgumentError("--member is missing: {} has the members 1 to {} of PD",
                                words.config, count);
  }
  const uint64_t number = words.member.value_or(1);
  if (number < 1 || number > count) {
    return InvalidArgumentError("--member {} is not from 1 to {}, the number of PD's members in {}",
                                number, count, words.config);
  }
  const config::Scope scope =
      words.scope == "docker" ? config::Scope::kDocker : config::Scope::kHost;
  const config::PdPlace& place = topology.pd_members[number - 1].At(scope);
  if (words.addr.empty()) words.addr = place.addr;
  if (words.workdir.empty()) words.workdir = place.work_dir;
  ASSIGN_OR_RETURN(const net::Address listen, net::ParseAddressFlag("--addr", words.addr));
  if (words.advertise_addr.empty() && (count > 1 || net::IsWildcard(listen))) {
    words.advertise_addr = place.addr;
  }
  if (words.join || count == 1) return absl::OkStatus();
  config::Topology seen = topology;  // The member must find its own address in the list.
  seen.pd_members[number - 1].host.addr = words.advertise_addr;
  seen.pd_members[number - 1].docker.addr = words.advertise_addr;
  words.join = seen.PdAddresses(scope);
  return absl::OkStatus();
}

// Takes settings that are missing in the command line from the topology.
absl::Status TakeFrom(const config::Topology& topology, Words& words, Settings& settings) {
  RETURN_IF_ERROR(TakeMemberFrom(topology, words));
  for (const config::Store& store : topology.stores) {
    settings.highest_store_id = std::max<uint64_t>(settings.highest_store_id, store.id);
  }
  for (const Region& region : topology.regions) {
    settings.regions.push_back(WithSortedPeers(region));
    RETURN_IF_ERROR(CheckRegion(settings.regions.back()));
  }
  return absl::OkStatus();
}

absl::Status TakeHttpAddresses(const Words& words, Settings& settings) {
  if (!words.metrics_addr.empty()) {
    ASSIGN_OR_RETURN(settings.metrics_address,
                     net::ParseAddressFlag("--metrics-addr", words.metrics_addr));
  }
  if (words.advertise_metrics_addr.empty()) return absl::OkStatus();
  if (!settings.metrics_address) {
    return InvalidArgumentError("--advertise-metrics-addr needs --metrics-addr");
  }
  ASSIGN_OR_RETURN(settings.page_address,
                   net::ParseAddressFlag("--advertise-metrics-addr", words.advertise_metrics_addr));
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<Settings> Interpret(const Words& given, const config::Topology* topology) {
  Words words = given;
  words.addr = net::ExpandListenAddress(words.addr);
  words.metrics_addr = net::ExpandListenAddress(words.metrics_addr);
  Settings settings{.id_start = words.id_start, .timestamp_start = words.ts_start};
  if (words.scope != "host" && words.scope != "docker") {
    return InvalidArgumentError("--scope {} is neither host nor docker", words.scope);
  }
  if (topology == nullptr && words.member) {
    return InvalidArgumentError("--member needs --config; without a topology file, use --join");
  }
  if (topology != nullptr) RETURN_IF_ERROR(TakeFrom(*topology, words, settings));
  if (words.addr.empty()) words.addr = kDefaultAddress;
  if (words.workdir.empty()) {
    return InvalidArgumentError(
        "--workdir is missing: without a directory, timestamps and IDs would start again");
  }
  settings.workdir = words.workdir;
  ASSIGN_OR_RETURN(settings.address, AdvertisedAddressOf(words));
  settings.listen_address = words.addr;
  if (words.join) {
    ASSIGN_OR_RETURN(settings.join, JoinListOf(*words.join));
  }
  RETURN_IF_ERROR(TakeHttpAddresses(words, settings));
  ASSIGN_OR_RETURN(settings.gc_lag_ms, GcLagOf(words.gc_lag.value_or("10m")));
  settings.is_gc_lag_fixed = words.gc_lag.has_value();
  ASSIGN_OR_RETURN(settings.store_down_after_ms, DownAfterOf(words.store_down_after));
  ASSIGN_OR_RETURN(settings.region_bytes, RegionSizeOf(words.region_size));
  ASSIGN_OR_RETURN(settings.split_requests, SplitRequestsOf(words.split_requests));
  ASSIGN_OR_RETURN(settings.merge_after, MergeAfterOf(words.merge_after));
  ASSIGN_OR_RETURN(settings.scrub_interval, daemon::ScrubIntervalOf(words.scrub_interval));
  RETURN_IF_ERROR(TakeClusterIds(words, settings));
  std::optional<tls::Settings> of_topology;
  if (topology != nullptr) of_topology = config::TlsSettingsOf(*topology);
  ASSIGN_OR_RETURN(settings.tls, daemon::DaemonTlsSettings(words.tls, of_topology));
  return settings;
}

}  // namespace nokv::placement
