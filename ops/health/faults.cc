#include "ops/health/faults.h"

#include "ops/health/names.h"
#include "ops/text/text.h"
#include "pd/health_report.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <string>
#include <utility>

namespace nokv::health {
namespace {

using pd::v1::GatewayStatus;
using pd::v1::StatusResponse;
using pd::v1::StoreStatus;

constexpr size_t kFindingsPerCauseMax = 5;
// A store that has missed two reports has probably ended. Then its links say nothing new.
constexpr uint64_t kReportsMissedMs = 3'000;
// A store's first report precedes its first probe.
constexpr uint64_t kFirstProbeMs = 2'000;
constexpr uint64_t kNewPdLeaderMs = 4'000;

// An empty store that is decommissioned, replaced or stopped matters to nobody.
bool IsInUse(const StoreStatus& store) {
  if (store.replaced_by_store_id() != 0) return false;
  if (store.peers() > 0) return true;
  return store.store().state() != meta::v1::STORE_STATE_DRAINING &&
         (!store.is_silent() || store.is_heard_by_stores());
}

// Adds to the last report of a silent store what has happened since.
HealthFaults PresentFaults(const StoreStatus& store) {
  HealthFaults faults = pd::HealthFaultsOf(store.stats().health());
  if (!store.is_silent()) return faults;
  std::erase_if(faults, [&store](const HealthFault& fault) {
    // These two end with the process.
    if (fault.cause == HealthCause::kNotAccepting || fault.cause == HealthCause::kCpuStarved) {
      return !store.is_heard_by_stores();
    }
    return fault.cause == HealthCause::kNoPd || fault.cause == HealthCause::kNoPeers;
  });
  const uint64_t expiry_ms = store.stats().security().certificate_expiry_ms();
  if (expiry_ms != 0 && expiry_ms <= store.stats().clock_ms() + store.silent_ms() &&
      !HasFault(faults, HealthCause::kCertificateExpired)) {
    faults.push_back({.cause = HealthCause::kCertificateExpired});
  }
  if (store.is_heard_by_stores()) {
    faults.push_back({.cause = HealthCause::kNoPd, .detail = "it runs, and other stores hear it"});
  }
  return faults;
}

// findings.cc names full and slow disks, also those of older programs.
bool HasDiskFinding(const StoreStatus& store, HealthCause cause) {
  if (store.is_silent()) return false;
  return (cause == HealthCause::kDiskFull && store.stats().is_disk_full()) ||
         (cause == HealthCause::kDiskSlow && store.stats().is_disk_slow());
}

// A process on a busy machine is slow, but may still serve.
Level LevelOfFault(HealthCause cause) {
  return cause == HealthCause::kCpuStarved ? Level::kWarning : Level::kProblem;
}

class FaultSearch {
 public:
  explicit FaultSearch(const StatusResponse& status) : status_(status) {}

  Faults Run() && {
    for (const StoreStatus& store : status_.stores()) {
      if (!IsInUse(store)) continue;
      AddOwnFaults(store);
      if (store.has_stats() && !store.is_silent() && store.silent_ms() < kReportsMissedMs) {
        running_.emplace(store.store().id(), &store);
      }
    }
    AddBrokenLinks();
    AddGatewayViews();
    for (const StoreStatus& store : status_.stores()) {
      if (IsInUse(store) && !store.is_silent() && !IsPdNew()) AddProbe(store);
    }
    return std::move(faults_);
  }

 private:
  // The first reports to a new leader of PD still describe the time without one.
  bool IsPdNew() const { return status_.uptime_ms() < kNewPdLeaderMs; }

  void Mark(uint64_t store, std::string_view cause) {
    std::vector<std::string_view>& causes = faults_.of_store[store];
    if (std::count(causes.begin(), causes.end(), cause) == 0) causes.push_back(cause);
  }

  void Add(uint64_t store, std::string_view cause, Finding finding) {
    Mark(store, cause);
    if (++counts_[cause] <= kFindingsPerCauseMax) faults_.findings.push_back(std::move(finding));
  }

  void AddOwnFaults(const StoreStatus& store);
  void AddUnreachable(uint64_t store, const std::string& from);
  void AddBrokenLinks();
  void AddGatewayViews();
  void AddProbe(const StoreStatus& store);

  const StatusResponse& status_;
  std::map<uint64_t, const StoreStatus*> running_;
  std::map<std::string_view, size_t> counts_;  // Of findings, by cause.
  Faults faults_;
};

void FaultSearch::AddOwnFaults(const StoreStatus& store) {
  const uint64_t id = store.store().id();
  const bool names_peers = !store.stats().health().unreachable_ids().empty();
  const bool serves = store.stats().probe().failure().empty();
  for (const HealthFault& fault : PresentFaults(store)) {
    // The links show whether this store is to blame, or the others.
    if (fault.cause == HealthCause::kNoPeers && names_peers) continue;
    if (fault.cause == HealthCause::kNoPd && IsPdNew()) continue;
    const HealthCauseText text = HealthTextOf(fault.cause);
    Mark(id, text.name);
    if (HasDiskFinding(store, fault.cause)) continue;
    Add(id, text.name,
        {serves ? LevelOfFault(fault.cause) : Level::kProblem,
         fmt::format("store {} {}", id, cli::Escape(DescribeFault(fault))),
         std::string(text.advice)});
  }
}

void FaultSearch::AddUnreachable(uint64_t store, const std::string& from) {
  Add(store, "unreachable",
      {Level::kProblem, fmt::format("store {} is unreachable from {}", store, from),
       fmt::format("check that {} is its address (--advertise-addr), and the network and the "
                   "firewalls in both directions",
                   cli::Escape(running_.at(store)->store().address()))});
}

// Blames the store with the most broken links, until each link is explained.
void FaultSearch::AddBrokenLinks() {
  std::map<uint64_t, std::set<uint64_t>> links;
  for (const auto& [id, store] : running_) {
    for (const uint64_t other : store->stats().health().unreachable_ids()) {
      if (other == id || !running_.contains(other)) continue;
      links[id].insert(other);
      links[other].insert(id);
    }
  }
  while (!links.empty()) {
    const auto worst = links.extract(std::max_element(
        links.begin(), links.end(),
        [](const auto& a, const auto& b) { return a.second.size() < b.second.size(); }));
    const uint64_t id = worst.key();
    const std::vector<uint64_t> others(worst.mapped().begin(), worst.mapped().end());
    if (others.empty()) return;
    for (const uint64_t other : others) links.at(other).erase(id);
    if (others.size() > 1) {
      AddUnreachable(id, IdsText("store", others, others.size()));
      continue;
    }
    Mark(others.front(), "unreachable");
    Add(id, "unreachable",
        {Level::kProblem,
         fmt::format("store {} and store {} can't reach each other", id, others.front()),
         std::string(HealthTextOf(HealthCause::kNoPeers).advice)});
  }
}

// A gateway that misses most of several stores is to blame itself.
void FaultSearch::AddGatewayViews() {
  using Gateways = std::vector<const GatewayStatus*>;
  std::map<HealthCause, Gateways> by_cause;
  std::map<uint64_t, Gateways> by_store;
  Gateways cut_off;
  for (const GatewayStatus& gateway : status_.gateways()) {
    if (gateway.is_silent()) continue;
    const meta::v1::ProcessHealth& health = gateway.report().health();
    for (const HealthFault& fault : pd::HealthFaultsOf(health)) {
      if (fault.cause == HealthCause::kNoPd && IsPdNew()) continue;
      if (fault.cause != HealthCause::kNoPeers) by_cause[fault.cause].push_back(&gateway);
    }
    std::vector<uint64_t> missed(health.unreachable_ids().begin(), health.unreachable_ids().end());
    std::erase_if(missed, [this](uint64_t store) { return !running_.contains(store); });
    if (missed.size() > std::max<size_t>(running_.size() / 2, 1)) {
      cut_off.push_back(&gateway);
      continue;
    }
    for (const uint64_t store : missed) by_store[store].push_back(&gateway);
  }
  for (const auto& [store, gateways] : by_store) AddUnreachable(store, GatewayNames(gateways));
  for (const auto& [cause, gateways] : by_cause) {
    const HealthCauseText text = HealthTextOf(cause);
    faults_.findings.push_back({LevelOfFault(cause),
                                fmt::format("{}{} {}", gateways.size() > 1 ? "each of the " : "",
                                            GatewayNames(gateways), text.sentence),
                                std::string(text.advice)});
  }
  if (cut_off.empty()) return;
  faults_.findings.push_back({Level::kProblem, GatewayNames(cut_off) + " can't reach the stores",
                              "check the network and the firewalls between them; send the clients "
                              "to another gateway"});
}

void FaultSearch::AddProbe(const StoreStatus& store) {
  const uint64_t id = store.store().id();
  const pd::v1::ProbeReport& probe = store.stats().probe();
  if (!probe.failure().empty() && !faults_.of_store.contains(id)) {
    Add(id, "probe_fails",
        {Level::kProblem,
         fmt::format("store {} fails the probe, a write and a read through its port: {}", id,
                     cli::Escape(probe.failure())),
         fmt::format("check that it reaches PD and its own address {} (--advertise-addr), which "
                     "behind NAT needs hairpinning; then read its log",
                     cli::Escape(store.store().address()))});
  }
  if (!probe.has_worked() && probe.age_ms() >= kFirstProbeMs && !faults_.of_store.contains(id)) {
    Add(id, "probe_fails",
        {Level::kWarning, fmt::format("no write and read through store {} has worked yet", id),
         "wait a few seconds; then the status names the cause"});
  }
  const std::vector<uint64_t> ids(probe.failing_region_ids().begin(),
                                  probe.failing_region_ids().end());
  if (ids.empty()) return;
  Add(id, "requests_fail",
      {Level::kProblem,
       fmt::format("store {} fails the requests for {}: {}", id, IdsText("region", ids, ids.size()),
                   cli::Escape(probe.region_failure())),
       "solve the other problems first; then read the store's log, and restart it"});
}

}  // namespace

Faults FaultsOf(const StatusResponse& status) { return FaultSearch(status).Run(); }

std::vector<std::string_view> FaultNames(const GatewayStatus& gateway) {
  std::vector<std::string_view> names;
  if (gateway.is_silent()) return names;
  for (const HealthFault& fault : pd::HealthFaultsOf(gateway.report().health())) {
    names.push_back(HealthTextOf(fault.cause).name);
  }
  return names;
}

Indicator ProbeIndicator(const StatusResponse& status) {
  uint64_t stores = 0;
  uint64_t working = 0;
  uint64_t age_ms = 0;
  for (const StoreStatus& store : status.stores()) {
    if (!IsInUse(store)) continue;
    ++stores;
    const pd::v1::ProbeReport& probe = store.stats().probe();
    if (store.is_silent() || !probe.has_worked() || !probe.failure().empty()) continue;
    ++working;
    age_ms = std::max(age_ms, probe.age_ms() + store.silent_ms());
  }
  if (working == 0) return NotKnown("no store reports a probe that has worked");
  const uint64_t age_seconds = age_ms / 1'000;
  return {.level = working == stores ? Level::kOk : Level::kWarning,
          .value = RoughTime(age_ms) + " ago",
          .detail = fmt::format("a write and a read worked through {} of {}", working,
                                cli::Counted(stores, "store", "stores")),
          .number = static_cast<double>(age_seconds)};
}

}  // namespace nokv::health
