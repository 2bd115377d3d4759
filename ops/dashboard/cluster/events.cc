#include "ops/dashboard/cluster/events.h"

#include "ops/text/text.h"

#include <fmt/format.h>

namespace nokv::dashboard {
namespace {

using health::Level;

constexpr uint64_t kElectionMs = 3'000;  // A shorter time without a leader is no event.
constexpr uint64_t kReshapingMs = 3'600'000;
constexpr uint64_t kRetellMs = 10'000;
constexpr size_t kAddressBytesMax = 80;

std::string GatewayName(const std::string& address) {
  std::string name = cli::Escape(address);
  return name.size() <= kAddressBytesMax ? name : name.substr(0, kAddressBytesMax) + "...";
}

std::string ReshapingText(const Work& work, uint64_t duration_ms) {
  std::string text;
  if (work.splits > 0) text = "split " + cli::Counted(work.splits, "region", "regions");
  if (work.splits > 0 && work.merges > 0) text += " and ";
  if (work.merges > 0) text += "merged " + cli::Counted(work.merges, "region", "regions");
  if (duration_ms > 0) text += " within " + health::RoughTime(duration_ms);
  return "PD " + text;
}

}  // namespace

Events::Events(uint64_t now_ms) { list_.Add(now_ms, Level::kOk, "This member of PD started"); }

void Events::ObserveMembers(uint64_t now_ms, const pd::v1::MembersResponse& view) {
  if (view.members().empty()) return;
  Changes changes("PD member");
  std::map<uint64_t, bool> is_silent;
  for (const pd::v1::MemberStatus& row : view.members()) {
    const uint64_t id = row.member().id();
    is_silent[id] = row.is_silent();
    const auto before = is_member_silent_.find(id);
    if (before == is_member_silent_.end()) {
      if (!is_member_silent_.empty()) changes.Note(std::to_string(id), Level::kOk, "joined");
    } else if (row.is_silent() && !before->second) {
      changes.Note(std::to_string(id), Level::kProblem, "became unreachable");
    } else if (!row.is_silent() && before->second) {
      changes.Note(std::to_string(id), Level::kOk, "came back");
    }
  }
  for (const auto& [id, was_silent] : is_member_silent_) {
    if (!is_silent.contains(id)) changes.Note(std::to_string(id), Level::kOk, "left for good");
  }
  is_member_silent_ = std::move(is_silent);
  changes.AddTo(list_, now_ms);
  CompareLeader(now_ms, view);
}

void Events::CompareLeader(uint64_t now_ms, const pd::v1::MembersResponse& view) {
  if (view.leader_id() == 0) {
    if (leader_id_ == 0 || now_ms - led_ms_ < kElectionMs || is_leader_missed_) return;
    is_leader_missed_ = true;
    list_.Add(now_ms, Level::kOutage, "This member lost contact with PD's leader");
    return;
  }
  if (leader_id_ != 0 && view.leader_id() != leader_id_) {
    list_.Add(now_ms, Level::kWarning,
              fmt::format("PD's leader changed from member {} to member {}", leader_id_,
                          view.leader_id()));
  } else if (is_leader_missed_) {
    list_.Add(now_ms, Level::kOk, fmt::format("Member {} leads PD again", leader_id_));
  }
  leader_id_ = view.leader_id();
  led_ms_ = now_ms;
  is_leader_missed_ = false;
}

void Events::Observe(uint64_t now_ms, const pd::v1::StatusResponse& status,
                     const Progress& progress) {
  CompareStores(now_ms, status);
  CompareGateways(now_ms, status);
  CompareRegions(now_ms, status);
  CompareCluster(now_ms, status, progress);
  CountReshaping(now_ms, progress.latest());
  has_baseline_ = true;
}

Events::Store Events::Compare(const Store& before, const pd::v1::StoreStatus& row,
                              Changes& changes) {
  const auto note = [&](bool has_happened, Level level, std::string_view what) {
    if (has_happened) changes.Note(std::to_string(row.store().id()), level, what);
  };
  const meta::v1::StoreState state = row.store().state();
  Store after = before;
  if (row.is_silent()) {
    after.is_silent = true;
    after.is_down |= state == meta::v1::STORE_STATE_DOWN;
    after.is_draining |= state == meta::v1::STORE_STATE_DRAINING;
  } else if (row.has_stats()) {
    after = {.is_draining = state == meta::v1::STORE_STATE_DRAINING,
             .is_full = row.stats().is_disk_full(),
             .process = row.stats().traffic().process()};
  }
  const bool has_restarted = before.process != 0 && after.process != before.process;
  const bool is_back = before.is_silent && !after.is_silent;
  note(!before.is_silent && after.is_silent, Level::kProblem, "became unreachable");
  note(!before.is_down && after.is_down, Level::kProblem,
       "went down after being unreachable for too long");
  note(is_back, Level::kOk, has_restarted ? "came back after a restart" : "came back");
  note(has_restarted && !is_back, Level::kWarning, "restarted");
  note(!before.is_draining && after.is_draining, Level::kOk, "began to drain");
  note(before.is_draining && !after.is_draining, Level::kOk, "stopped draining");
  note(!before.is_full && after.is_full, Level::kProblem, "ran out of disk space");
  note(before.is_full && !after.is_full, Level::kOk, "got free disk space again");
  return after;
}

void Events::CompareStores(uint64_t now_ms, const pd::v1::StatusResponse& status) {
  Changes changes("Store");
  std::map<uint64_t, Store> stores;
  for (const pd::v1::StoreStatus& row : status.stores()) {
    const uint64_t id = row.store().id();
    const auto before = stores_.find(id);
    const bool is_new = before == stores_.end();
    if (is_new) changes.Note(std::to_string(id), Level::kOk, "joined");
    stores[id] = Compare(is_new ? Store() : before->second, row, changes);
  }
  for (const auto& [id, store] : stores_) {
    if (!stores.contains(id)) changes.Note(std::to_string(id), Level::kOk, "left for good");
  }
  stores_ = std::move(stores);
  if (has_baseline_) changes.AddTo(list_, now_ms);
}

void Events::CompareGateways(uint64_t now_ms, const pd::v1::StatusResponse& status) {
  Changes changes("Gateway");
  decltype(gateways_) gateways;
  for (const pd::v1::GatewayStatus& row : status.gateways()) {
    const pd::v1::GatewayReport& report = row.report();
    const auto note = [&](Level level, std::string_view what) {
      changes.Note(GatewayName(report.address()), level, what);
    };
    const std::pair key(report.address(), report.host());
    gateways[key] = {.process = report.process(), .is_silent = row.is_silent()};
    const auto before = gateways_.extract(key);
    if (before.empty()) {
      note(Level::kOk, "joined");
    } else if (before.mapped().process != report.process()) {
      note(Level::kOk, "restarted");
    } else if (before.mapped().is_silent != row.is_silent()) {
      note(row.is_silent() ? Level::kWarning : Level::kOk,
           row.is_silent() ? "became unreachable" : "came back");
    }
  }
  // A new leader may hear the missing ones soon. The limit holds if leaders change all the time.
  constexpr size_t kGatewaysMax = 1'000;
  for (const auto& [key, gateway] : gateways_) {
    if (status.uptime_ms() < kYoungLeaderMs && gateways.size() < kGatewaysMax) {
      gateways.emplace(key, gateway);
    } else if (!gateway.is_silent) {
      changes.Note(GatewayName(key.first), Level::kOk, "left");
    }
  }
  gateways_ = std::move(gateways);
  if (has_baseline_) changes.AddTo(list_, now_ms);
}

void Events::CompareRegions(uint64_t now_ms, const pd::v1::StatusResponse& status) {
  const uint64_t count = status.regions_without_leader();
  if (count > 0 && !std::exchange(lacks_region_leaders_, true)) {
    list_.Add(now_ms, Level::kOutage,
              count == 1 && status.without_leader_size() == 1
                  ? fmt::format("Region {} lost its leader", status.without_leader(0).region_id())
                  : fmt::format("{} regions lost their leaders", count));
  }
  if (count == 0 && status.regions_not_heard() == 0 &&
      std::exchange(lacks_region_leaders_, false)) {
    list_.Add(now_ms, Level::kOk, "All regions have a leader again");
  }
}

void Events::CompareCluster(uint64_t now_ms, const pd::v1::StatusResponse& status,
                            const Progress& progress) {
  const Cluster after = {.version = status.cluster_version(),
                         .backup_ts = status.last_backup().snapshot_ts(),
                         .is_restoring = status.has_restore(),
                         .is_paused = status.balance().scheduling().is_paused(),
                         .is_repairing = progress.is_repairing(),
                         .is_balancing = progress.is_balancing()};
  const Cluster before = std::exchange(cluster_, after);
  if (!has_baseline_) return;
  const auto add = [&](Level level, std::string text) {
    list_.Add(now_ms, level, std::move(text));
  };
  if (after.version > before.version) {
    add(Level::kOk, fmt::format("The cluster version rose to {}", after.version));
  }
  if (after.backup_ts > before.backup_ts) {
    add(Level::kOk,
        fmt::format("A backup of {} ended", cli::HumanBytes(status.last_backup().size_bytes())));
  }
  if (after.is_restoring != before.is_restoring) {
    add(after.is_restoring ? Level::kWarning : Level::kOk,
        after.is_restoring ? "A restore began, and the cluster refuses clients"
                           : "The restore ended, and the cluster is open");
  }
  if (after.is_paused != before.is_paused) {
    add(Level::kOk, after.is_paused ? "Balancing was paused" : "Balancing was resumed");
  }
  if (after.is_repairing && !before.is_repairing) add(Level::kWarning, "A repair began");
  if (!after.is_repairing && before.is_repairing) {
    add(Level::kOk, "The repair ended: PD replaced " +
                        cli::Counted(progress.replicas_done(), "replica", "replicas"));
  }
  if (after.is_balancing && !before.is_balancing) add(Level::kOk, "Balancing began");
  if (!after.is_balancing && before.is_balancing) {
    add(Level::kOk, "Balancing ended: PD moved " + cli::HumanBytes(progress.bytes_done()));
  }
}

void Events::CountReshaping(uint64_t now_ms, const Work& work) {
  if (work.splits + work.merges > 0) {
    if (!reshaping_) reshaping_ = Reshaping{.began_ms = now_ms};
    reshaping_->work += work;
    reshaping_->is_told = false;
  }
  if (!reshaping_) return;
  Reshaping& reshaping = *reshaping_;
  if (!reshaping.is_told && (reshaping.event_id == 0 || now_ms - reshaping.told_ms >= kRetellMs)) {
    list_.Remove(reshaping.event_id);
    reshaping.event_id =
        list_.Add(now_ms, Level::kOk, ReshapingText(reshaping.work, now_ms - reshaping.began_ms));
    reshaping.told_ms = now_ms;
    reshaping.is_told = true;
  }
  if (reshaping.is_told && now_ms - reshaping.began_ms >= kReshapingMs) reshaping_.reset();
}

}  // namespace nokv::dashboard
