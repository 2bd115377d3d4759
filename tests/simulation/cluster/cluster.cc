#include "tests/simulation/cluster/cluster.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>

namespace nokv::simulation {
namespace {

constexpr uint64_t kReplicas = 3;
constexpr uint64_t kChangesOfStart = 40;  // Approximate number of disk writes of a starting store.
constexpr uint32_t kVersionOfTransactions = 2;  // Cluster version that allows transactions.
constexpr absl::Duration kHandOverTime = absl::Milliseconds(500);

// Registers and counters are mixed, so that every region has some of both.
std::string KeyName(uint64_t number) { return fmt::format("k{:03}", number); }

std::vector<Region> RegionsOf(const ClusterOptions& options) {
  const uint64_t keys = options.registers + options.counters;
  std::vector<Region> regions(options.regions);
  for (uint64_t i = 0; i < regions.size(); ++i) {
    Region& region = regions[i];
    region.id = i + 1;
    if (i > 0) region.start_key = regions[i - 1].end_key;
    if (i + 1 < regions.size()) region.end_key = KeyName(keys * (i + 1) / regions.size());
    for (uint64_t replica = 0; replica < std::min(kReplicas, options.stores); ++replica) {
      const uint64_t store = 1 + (i + replica) % options.stores;
      region.peers.push_back({.id = region.id * 100 + replica + 1, .store = store});
    }
  }
  return regions;
}

ClusterOptions WithKeys(ClusterOptions options) {
  const uint64_t keys = options.registers + options.counters;
  options.workload.has_gc = options.gc_lag.has_value();
  for (uint64_t i = 0; i < keys; ++i) {
    // Counters are spread evenly.
    const bool is_counter = (i + 1) * options.counters / keys > i * options.counters / keys;
    (is_counter ? options.workload.counters : options.workload.registers).push_back(KeyName(i));
  }
  return options;
}

// True if each key is in exactly one of these regions, which are in key order.
bool CoverEachKeyOnce(const std::vector<Region>& regions) {
  if (regions.empty() || !regions.front().start_key.empty()) return false;
  for (size_t i = 1; i < regions.size(); ++i) {
    if (regions[i].start_key.empty() || regions[i].start_key != regions[i - 1].end_key) {
      return false;
    }
  }
  return regions.back().end_key.empty();
}

}  // namespace

Cluster::Cluster(ClusterOptions options)
    : world_(options.seed),
      recorder_(world_.queue),
      options_(WithKeys(std::move(options))),
      regions_(RegionsOf(options_)) {
  world_.disk_delay_max = options_.disk_delay_max;
  world_.table_read_time = options_.table_read_time;
  for (uint64_t number = 1; number <= options_.pds; ++number) {
    pds_.push_back(
        std::make_unique<PdHost>(world_, number,
                                 PdHostOptions{.regions = regions_,
                                               .gc_lag = options_.gc_lag,
                                               .down_after = options_.down_after,
                                               .merge_after = options_.merge_after,
                                               .balances_replicas = options_.balances_replicas}));
    if (number > 1) world_.services.pd_addresses.push_back(pd(number).address());
  }
  while (stores() < options_.stores) AddMachine();
  if (!options_.new_user) {
    options_.new_user = [this](const UserContext& context) {
      return std::make_unique<Worker>(context, recorder_, options_.workload);
    };
  }
  for (uint64_t number = 1; number <= options_.clients; ++number) {
    clients_.push_back(std::make_unique<ClientHost>(
        world_, number,
        ClientHostOptions{.users = options_.workload.workers,
                          .attempt_timeout = options_.workload.attempt_timeout,
                          .new_user = options_.new_user,
                          .is_restricted = number <= options_.restricted_clients}));
  }
}

void Cluster::AddMachine() {
  const uint64_t number = stores() + 1;
  store::StoreOptions store_options = options_.store;
  store_options.lease_reads = HasLeases(options_.leases, options_.seed, number);
  stores_.push_back(std::make_unique<StoreHost>(
      world_, number,
      StoreHostOptions{.id = ++last_store_id_,
                       .regions = regions_,
                       .engine = options_.engine,
                       .store = store_options,
                       .resolves_old_locks = options_.gc_lag.has_value(),
                       .has_readers = options_.has_readers,
                       .on_refusal = [this](uint64_t refused) { on_refusal_(refused); },
                       .before_read = options_.before_read}));
}

void Cluster::StartServers() {
  for (const auto& host : pds_) host->Start();
  for (uint64_t number = 1; number <= stores(); ++number) StartStore(number);
}

void Cluster::StartClients() {
  for (const auto& client : clients_) client->Start();
}

void Cluster::StartStore(uint64_t number) {
  if (store(number).is_up() || turned_off_.contains(number)) return;
  std::optional<StoreHost::Doom> doom;
  Random& random = world_.queue.random();
  if (failing_starts_one_in_ > 0 && random.OneIn(failing_starts_one_in_)) {
    const Death death = random.OneIn(2) ? Death::kProcess : Death::kPowerCut;
    doom = DoomOf(number, 1 + random.Uniform(kChangesOfStart), death, absl::Milliseconds(100));
  }
  store(number).Start(pd().cluster_id(), std::move(doom));
}

StoreHost::Doom Cluster::DoomOf(uint64_t number, uint64_t change, Death death,
                                absl::Duration pause) {
  return {.change = change,
          .then = [this, number, death, pause] { KillStore(number, death, pause); }};
}

void Cluster::KillStore(uint64_t number, Death death, absl::Duration pause) {
  if (!store(number).is_up()) return;
  store(number).Stop(death);
  reports_.erase(number);
  StartStoreLater(number, pause);
}

void Cluster::StartStoreLater(uint64_t number, absl::Duration pause) {
  world_.queue.After(kWorld, pause, [this, number] { StartStore(number); });
}

void Cluster::AddStore() {
  AddMachine();
  StartStore(stores());
}

void Cluster::RenewStore(uint64_t number) {
  TurnOffStore(number);
  store(number).Renew(++last_store_id_);
  turned_off_.erase(number);
  StartStore(number);
}

void Cluster::TurnOffStore(uint64_t number) {
  turned_off_.insert(number);
  reports_.erase(number);
  if (store(number).is_up()) store(number).Stop(Death::kPowerCut);
}

uint64_t Cluster::NumberOf(StoreId id) const {
  const auto found = std::find_if(stores_.begin(), stores_.end(),
                                  [id](const auto& store) { return store->id() == id; });
  return found == stores_.end() ? 0 : (*found)->number();
}

void Cluster::KillStoreWithinChange(uint64_t number, uint64_t change, Death death,
                                    absl::Duration pause) {
  if (store(number).is_up()) store(number).Meet(DoomOf(number, change, death, pause));
}

void Cluster::KillPd(uint64_t number, Death death, absl::Duration pause) {
  if (!pd(number).is_up()) return;
  pd(number).Stop(death);
  world_.queue.After(kWorld, pause, [this, number] { pd(number).Start(); });
}

uint64_t Cluster::PdElections() {
  const uint64_t leader = LeadingPd();
  return leader == 0 || pds() == 1 ? 0 : pd(leader).term() - (pd::kSingleTerm + 1);
}

uint64_t Cluster::LeadingPd() {
  for (uint64_t number = 1; number <= pds(); ++number) {
    if (pd(number).driver() != nullptr) return number;
  }
  return 0;
}

void Cluster::KillClient(uint64_t number, Death death, absl::Duration pause) {
  if (!client(number).is_up()) return;
  client(number).Stop(death);
  world_.queue.After(kWorld, pause, [this, number] { client(number).Start(); });
}

void Cluster::RestartStore(uint64_t number) {
  if (!store(number).is_up()) return;
  store(number).HandOver();
  world_.queue.After(kWorld, kHandOverTime, [this, number] {
    KillStore(number, Death::kProcess, absl::Milliseconds(100));
  });
}

void Cluster::Inspect() {
  reports_.clear();
  for (const auto& host : stores_) {
    if (!host->is_up()) continue;
    host->Inspect([this, number = host->number()](const store::Report& report) {
      TakeReport(number, report);
    });
  }
}

void Cluster::TakeReport(uint64_t number, const store::Report& report) {
  reports_[number] = report;
  CheckRanges(number, report);
  const store::Statistics& figures = report.statistics;
  world_.oracle.SawDifferences(number, figures.replicas_different + figures.comparisons_undecided);
  comparisons_[number] = std::max(comparisons_[number], figures.comparisons);
  sleeps_[number] = std::max(sleeps_[number], figures.sleeps);
  ReadPaths& paths = read_paths_[number];
  paths = {.questions = std::max(paths.questions, figures.questions),
           .leased = std::max(paths.leased, figures.leased_reads),
           .fallbacks = std::max(paths.fallbacks, figures.read_fallbacks)};
  for (const auto& [behind, regions] : report.left_behind) {
    for (const RegionId region : regions) left_behind_.emplace(behind, region);
  }
}

void Cluster::CheckRanges(uint64_t number, const store::Report& report) {
  for (const store::PeerStatus& peer : report.peers) {
    const Region& region = peer.region;
    if (region.id > regions_.size()) children_.insert(region.id);
    world_.oracle.SawRange(region.id, region.epoch.version, region.start_key, region.end_key);
    for (const store::PeerStatus& other : report.peers) {
      if (&other == &peer || !Overlap(region, other.region)) continue;
      world_.oracle.Violate(fmt::format("store {} has both {} and {}", store(number).id(),
                                        ToString(region), ToString(other.region)));
    }
  }
}

// The newest state of each region, in key order.
std::vector<Region> Cluster::NewestRegions() const {
  std::map<RegionId, Region> by_id;
  for (const auto& [number, report] : reports_) {
    for (const store::PeerStatus& peer : report.peers) {
      const Region& region = peer.region;
      Region& known = by_id.try_emplace(region.id, region).first->second;
      if (IsOlder(known.epoch, region.epoch)) known = region;
    }
  }
  std::vector<Region> newest;
  for (const auto& [id, region] : by_id) newest.push_back(region);
  std::sort(newest.begin(), newest.end(),
            [](const Region& a, const Region& b) { return a.start_key < b.start_key; });
  return newest;
}

uint64_t Cluster::RegionOf(std::string_view key) const {
  const auto next = std::upper_bound(
      regions_.begin() + 1, regions_.end(), key,
      [](std::string_view wanted, const Region& region) { return wanted < region.start_key; });
  return std::prev(next)->id;
}

bool Cluster::has_transactions() const {
  return reports_.size() == stores_.size() &&
         std::all_of(reports_.begin(), reports_.end(), [](const auto& report) {
           return report.second.cluster_version >= kVersionOfTransactions;
         });
}

uint64_t Cluster::merges() const {
  const std::vector<Region> newest = NewestRegions();
  return CoverEachKeyOnce(newest) ? regions_.size() + children_.size() - newest.size() : 0;
}

uint64_t Cluster::versions_deleted() const {
  uint64_t versions = 0;
  for (const auto& [number, report] : reports_) versions += report.statistics.versions_deleted;
  return versions;
}

uint64_t Cluster::copies_done() const {
  uint64_t copies = 0;
  for (const auto& [number, report] : reports_) copies += report.statistics.copies_done;
  return copies;
}

uint64_t Cluster::comparisons() const {
  uint64_t comparisons = 0;
  for (const auto& [number, count] : comparisons_) comparisons += count;
  return comparisons;
}

uint64_t Cluster::sleeps() const {
  uint64_t total = 0;
  for (const auto& [number, count] : sleeps_) total += count;
  return total;
}

ReadPaths Cluster::read_paths() const {
  ReadPaths total;
  for (const auto& [number, paths] : read_paths_) total.Add(paths);
  return total;
}

std::string Cluster::WhatIsMissingIn(const Region& region) const {
  uint64_t leaders = 0;
  std::map<raft::Index, uint64_t> applied;
  for (const auto& [number, report] : reports_) {
    for (const store::PeerStatus& peer : report.peers) {
      if (peer.region.id != region.id) continue;
      if (peer.region.merge.has_value())
        return fmt::format("an end of the merge of region {}", region.id);
      if (peer.is_leader && peer.may_evaluate) ++leaders;
      ++applied[peer.applied];
    }
  }
  if (leaders != 1) return fmt::format("a leader of region {}: {} lead", region.id, leaders);
  const bool all_vote = std::all_of(region.peers.begin(), region.peers.end(),
                                    [](const Peer& peer) { return peer.role == PeerRole::kVoter; });
  const size_t replicas = regions_.front().peers.size();
  if (region.peers.size() != replicas || !all_vote) {
    return fmt::format("{} replicas of {}", replicas, Describe(region));
  }
  if (applied.size() != 1 || applied.begin()->second != replicas) {
    return fmt::format("equal replicas of region {}", region.id);
  }
  return {};
}

std::string Cluster::WhatIsMissing() {
  if (reports_.size() + turned_off_.size() < stores_.size()) {
    return "a store that does not say how it is";
  }
  const std::vector<Region> newest = NewestRegions();
  if (!CoverEachKeyOnce(newest)) return "exactly one region for each key";
  for (const Region& region : newest) {
    if (std::string missing = WhatIsMissingIn(region); !missing.empty()) return missing;
  }
  for (const auto& [number, report] : reports_) {
    if (store(number).stray_rows() > 0) {
      return fmt::format("a store {} without rows of other regions", store(number).id());
    }
    if (report.catch_up.replicas_behind > 0) {
      return fmt::format("a store {} that says it has caught up", store(number).id());
    }
    // An alarm lasts for a minute, so only runs in which PD replaces replicas wait for its end.
    if (options_.down_after.has_value() && !report.why_not_ready.empty()) {
      return fmt::format("a ready store {}: {}", store(number).id(), report.why_not_ready.front());
    }
  }
  const uint64_t leader = LeadingPd();
  if (leader == 0) return "a leader of PD";
  if (pd(leader).driver()->GetStats().regions_in_repair > 0) return "an end of PD's repairs";
  for (uint64_t number = 1; number <= clients(); ++number) {
    if (!client(number).is_idle()) return fmt::format("an answer for client {}", number);
  }
  return {};
}

}  // namespace nokv::simulation
