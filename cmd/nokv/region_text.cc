#include "cmd/nokv/region_text.h"

#include "cmd/nokv/layout.h"
#include "ops/text/text.h"
#include "ops/topology/key_text.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include <algorithm>

namespace nokv::cli {
namespace {

using pd::v1::Route;
using PeerIds = google::protobuf::RepeatedField<uint64_t>;

bool Has(const PeerIds& peers, uint64_t peer) {
  return std::find(peers.begin(), peers.end(), peer) != peers.end();
}

bool IsSilent(const Route& route, int index) {
  return Has(route.down_peer_ids(), route.region().peers(index).id());
}

bool IsStoreUp(const Route& route, int index) {
  if (index >= route.stores_size()) return !IsSilent(route, index);
  const meta::v1::StoreState state = route.stores(index).state();
  return state == meta::v1::STORE_STATE_UP || state == meta::v1::STORE_STATE_DRAINING;
}

std::string_view RoleText(meta::v1::PeerRole role) {
  return role == meta::v1::PEER_ROLE_LEARNER ? "learner" : "voter";
}

// Returns the store's ID. If the replica is not a normal voter, its state follows in brackets.
std::string ReplicaText(const Route& route, int index) {
  const meta::v1::Peer& peer = route.region().peers(index);
  const std::string_view state = ReplicaState(route, index);
  if (state == "voter") return std::to_string(peer.store_id());
  const bool is_learner = peer.role() == meta::v1::PEER_ROLE_LEARNER && state != "learner";
  return fmt::format("{} ({}{})", peer.store_id(), is_learner ? "learner, " : "", state);
}

// Returns the stores of the replicas for which `holds` returns true: "store 3", or "stores 1, 2".
template <typename Predicate>
std::string StoresOf(const raft::v1::ComparisonResult& result, const Predicate& holds) {
  std::vector<uint64_t> stores;
  for (const raft::v1::ComparedReplica& replica : result.replicas()) {
    if (holds(replica)) stores.push_back(replica.store_id());
  }
  std::sort(stores.begin(), stores.end());
  return fmt::format("store{} {}", stores.size() == 1 ? "" : "s", fmt::join(stores, ", "));
}

std::string ResultText(const raft::v1::ComparisonResult& result) {
  using Replica = raft::v1::ComparedReplica;
  if (!result.failure().empty()) return "not compared: " + result.failure();
  const std::string all = StoresOf(result, [](const Replica&) { return true; });
  if (AreEqual(result)) return "equal on " + all;
  const auto& replicas = result.replicas();
  const auto is_different = [](const Replica& replica) { return replica.is_different(); };
  if (std::none_of(replicas.begin(), replicas.end(), is_different)) {
    return fmt::format("differs on {}, and nobody knows which one is right", all);
  }
  const bool is_replaced = std::all_of(
      replicas.begin(), replicas.end(),
      [](const Replica& replica) { return !replica.is_different() || replica.is_quarantined(); });
  return fmt::format("differs on {}, {}", StoresOf(result, is_different),
                     is_replaced ? "which copies the region again"
                                 : "which can't be replaced before the others are available");
}

}  // namespace

absl::StatusOr<std::string> BoundFromText(const std::string& text) {
  // KeyToText() prints a key with a backslash as hex digits, so the two forms never disagree.
  if (text.find('\\') != std::string::npos) return Unescape(text);
  absl::StatusOr<std::string> key = config::KeyFromText(text);
  if (key.ok()) return key;
  return InvalidArgumentError(
      "the key is not valid: {}\nwrite text, or hex: and two digits for each of at most {} bytes",
      StdView(key.status().message()), config::kKeyBytesMax);
}

std::string_view ReplicaState(const Route& route, int index) {
  const meta::v1::Peer& peer = route.region().peers(index);
  if (!IsStoreUp(route, index)) return "missing";
  if (IsSilent(route, index)) {
    // A new replica doesn't answer until it has its copy of the region.
    return peer.role() == meta::v1::PEER_ROLE_LEARNER ? "catching up" : "missing";
  }
  if (Has(route.quarantined_peer_ids(), peer.id())) return "quarantined";
  if (Has(route.left_behind_peer_ids(), peer.id())) return "left behind";
  if (Has(route.pending_peer_ids(), peer.id())) return "catching up";
  if (peer.role() == meta::v1::PEER_ROLE_INCOMING_VOTER) return "joining";
  if (peer.role() == meta::v1::PEER_ROLE_DEMOTING_VOTER) return "leaving";
  return RoleText(peer.role());
}

uint64_t LeaderStore(const Route& route) {
  for (const meta::v1::Peer& peer : route.region().peers()) {
    if (peer.id() == route.leader_peer_id()) return peer.store_id();
  }
  return 0;
}

std::string RegionsText(const std::vector<Route>& routes) {
  TextTable table({{"REGION"},
                   {"START", Align::kLeft},
                   {"END", Align::kLeft},
                   {"START KEPT", Align::kLeft},
                   {"SIZE"},
                   {"LEADER"},
                   {"REPLICAS ON STORES", Align::kLeft}});
  for (const Route& route : routes) {
    std::vector<std::string> replicas;
    for (int i = 0; i < route.region().peers_size(); ++i) replicas.push_back(ReplicaText(route, i));
    const uint64_t leader = LeaderStore(route);
    table.AddRow({std::to_string(route.region().id()),
                  config::KeyToText(route.region().start_key()),
                  config::KeyToText(route.region().end_key()), route.is_start_kept() ? "yes" : "",
                  HumanBytes(route.size_bytes()), leader == 0 ? "none" : std::to_string(leader),
                  fmt::format("{}", fmt::join(replicas, ", "))});
  }
  return table.ToString();
}

nlohmann::ordered_json RegionsJson(const std::vector<Route>& routes) {
  nlohmann::ordered_json regions = nlohmann::ordered_json::array();
  for (const Route& route : routes) {
    const meta::v1::Region& region = route.region();
    nlohmann::ordered_json replicas = nlohmann::ordered_json::array();
    for (int i = 0; i < region.peers_size(); ++i) {
      replicas.push_back({{"store_id", region.peers(i).store_id()},
                          {"peer_id", region.peers(i).id()},
                          {"role", RoleText(region.peers(i).role())},
                          {"state", ReplicaState(route, i)}});
    }
    regions.push_back(
        {{"id", region.id()},
         {"start_key", config::KeyToText(region.start_key())},
         {"end_key", config::KeyToText(region.end_key())},
         {"epoch",
          {{"version", region.epoch().version()}, {"conf_version", region.epoch().conf_version()}}},
         {"is_start_kept", route.is_start_kept()},
         {"size_bytes", route.size_bytes()},
         {"reads_per_second", route.reads_per_second()},
         {"writes_per_second", route.writes_per_second()},
         {"leader_store_id", LeaderStore(route)},
         {"replicas_wanted", route.replicas_wanted()},
         {"replicas", std::move(replicas)}});
  }
  return {{"regions", std::move(regions)}};
}

bool AreEqual(const raft::v1::ComparisonResult& result) {
  const auto& replicas = result.replicas();
  return !replicas.empty() &&
         std::all_of(replicas.begin(), replicas.end(), [&](const auto& replica) {
           return replica.hash() == replicas[0].hash() &&
                  replica.size_bytes() == replicas[0].size_bytes();
         });
}

std::string ComparisonsText(const std::vector<ComparedRegion>& regions) {
  TextTable table({{"REGION"}, {"LOG INDEX"}, {"SIZE"}, {"REPLICAS", Align::kLeft}});
  for (const auto& [region, result] : regions) {
    const bool has_result = result.replicas_size() > 0;
    table.AddRow({std::to_string(region), has_result ? std::to_string(result.index()) : "",
                  has_result ? HumanBytes(result.replicas(0).size_bytes()) : "",
                  ResultText(result)});
  }
  return table.ToString();
}

nlohmann::ordered_json ComparisonsJson(const std::vector<ComparedRegion>& regions) {
  nlohmann::ordered_json out = nlohmann::ordered_json::array();
  for (const auto& [region, result] : regions) {
    nlohmann::ordered_json replicas = nlohmann::ordered_json::array();
    for (const raft::v1::ComparedReplica& replica : result.replicas()) {
      replicas.push_back({{"store_id", replica.store_id()},
                          {"hash", fmt::format("{:016x}", replica.hash())},
                          {"size_bytes", replica.size_bytes()},
                          {"is_different", replica.is_different()},
                          {"is_quarantined", replica.is_quarantined()}});
    }
    out.push_back({{"id", region},
                   {"are_equal", AreEqual(result)},
                   {"log_index", result.index()},
                   {"failure", nullptr},
                   {"replicas", std::move(replicas)}});
    if (!result.failure().empty()) out.back()["failure"] = result.failure();
  }
  return {{"regions", std::move(out)}};
}

std::string PeersText(const Region& region) {
  std::vector<std::string> peers;
  for (const Peer& peer : region.peers) {
    peers.push_back(
        fmt::format("{}:{}{}", peer.store, peer.id, peer.role == PeerRole::kLearner ? "+" : ""));
  }
  return fmt::format("{}", fmt::join(peers, ","));
}

nlohmann::ordered_json RegionJson(const Region& region) {
  nlohmann::ordered_json peers = nlohmann::ordered_json::array();
  for (const Peer& peer : region.peers) {
    peers.push_back({{"store_id", peer.store.number},
                     {"peer_id", peer.id.number},
                     {"role", ToString(peer.role)}});
  }
  return {
      {"id", region.id.number},
      {"start_key", config::KeyToText(region.start_key)},
      {"end_key", config::KeyToText(region.end_key)},
      {"epoch", {{"version", region.epoch.version}, {"conf_version", region.epoch.conf_version}}},
      {"peers", std::move(peers)}};
}

}  // namespace nokv::cli
