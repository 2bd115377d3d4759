#include "ops/dashboard/cluster/progress.h"

#include <algorithm>
#include <set>

namespace nokv::dashboard {
namespace {

constexpr uint64_t kMinuteMs = 60'000;
constexpr uint64_t kHourMinutes = 60;
constexpr uint64_t kAnswerDelayMs = 2'000;
constexpr uint64_t kBetweenMovesMs = 5'000;  // A shorter pause between two moves ends nothing.
constexpr uint64_t kNewStoreMs = 60'000;     // After so long, an empty store is not new any more.

bool KnowsAllRegions(const pd::v1::StatusResponse& status) {
  return status.regions_not_heard() == 0;
}

// Returns the stores that get replicas now, or will get some for the balance.
std::set<uint64_t> StoresBeingFilled(const pd::v1::OverviewResponse& overview) {
  const pd::v1::StatusResponse& status = overview.status();
  std::set<uint64_t> ids;
  for (const pd::v1::Task& task : overview.tasks().running()) {
    if (task.kind() == pd::v1::TASK_KIND_MOVE || task.kind() == pd::v1::TASK_KIND_REPAIR) {
      ids.insert(task.to_store_id());
    }
  }
  if (status.balance().bytes_to_move() == 0) return ids;
  double mean_bytes = 0;
  for (const pd::v1::StoreStatus& store : status.stores()) {
    mean_bytes += static_cast<double>(store.region_bytes()) / status.stores_size();
  }
  for (const pd::v1::StoreStatus& store : status.stores()) {
    if (static_cast<double>(store.region_bytes()) < mean_bytes) ids.insert(store.store().id());
  }
  return ids;
}

std::string_view StateName(const pd::v1::StatusResponse& status, const pd::v1::StoreStatus& store,
                           bool is_joining) {
  if (store.store().state() == meta::v1::STORE_STATE_DOWN) return "down";
  if (store.is_silent()) return "silent";
  if (store.store().state() == meta::v1::STORE_STATE_DRAINING) return "draining";
  if (is_joining) return "joining";
  // A replica without a leader counts as behind too, but its store is not at fault.
  if (status.regions_without_leader() > 0 || status.tolerance().spare_stores() < 0) return "up";
  return store.stats().catch_up().replicas_behind() > 0 ? "catching_up" : "up";
}

}  // namespace

Work& Work::operator+=(const Work& other) {
  splits += other.splits;
  merges += other.merges;
  moves += other.moves;
  moved_bytes += other.moved_bytes;
  repairs += other.repairs;
  return *this;
}

void Progress::Observe(uint64_t now_ms, const pd::v1::OverviewResponse& overview) {
  CountWork(now_ms, overview);
  FollowRepair(overview);
  FollowBalance(now_ms, overview.status());
  FollowStores(now_ms, overview);
  observed_ms_ = now_ms;
}

void Progress::CountWork(uint64_t now_ms, const pd::v1::OverviewResponse& overview) {
  const pd::v1::BalanceStatus& balance = overview.status().balance();
  const Work totals = {.splits = balance.splits(),
                       .merges = balance.merges(),
                       .moves = balance.moves(),
                       .moved_bytes = balance.moved_bytes(),
                       .repairs = overview.tasks().replicas_replaced()};
  if (!observed_ms_ || overview.pd_process() != pd_process_) {
    const bool began_meanwhile =
        observed_ms_ && overview.status().uptime_ms() <= now_ms - *observed_ms_ + kAnswerDelayMs;
    totals_ = began_meanwhile ? Work() : totals;
  }
  const auto growth = [&](uint64_t Work::*count) {
    return totals.*count - std::min(totals_.*count, totals.*count);
  };
  latest_ = {.splits = growth(&Work::splits),
             .merges = growth(&Work::merges),
             .moves = growth(&Work::moves),
             .moved_bytes = growth(&Work::moved_bytes),
             .repairs = growth(&Work::repairs)};
  totals_ = totals;
  pd_process_ = overview.pd_process();

  const uint64_t minute = now_ms / kMinuteMs;
  if (minutes_.empty() || minutes_.back().first != minute) minutes_.emplace_back(minute, Work());
  minutes_.back().second += latest_;
  if (minutes_.size() > kHourMinutes) minutes_.pop_front();
}

Work Progress::WithinHour(uint64_t now_ms) const {
  Work sum;
  for (const auto& [minute, work] : minutes_) {
    if (minute + kHourMinutes > now_ms / kMinuteMs) sum += work;
  }
  return sum;
}

void Progress::FollowRepair(const pd::v1::OverviewResponse& overview) {
  const pd::v1::StatusResponse& status = overview.status();
  const auto& running = overview.tasks().running();
  // `regions_in_repair` also counts the learners of moves, so only an older leader is asked for it.
  const bool has_work = overview.has_tasks()
                            ? overview.tasks().replicas_to_replace() > 0 ||
                                  std::any_of(running.begin(), running.end(),
                                              [](const pd::v1::Task& task) {
                                                return task.kind() == pd::v1::TASK_KIND_REPAIR;
                                              })
                            : status.regions_in_repair() > 0;
  if (!is_repairing_) {
    if (!has_work && latest_.repairs == 0) return;
    is_repairing_ = true;
    replicas_done_ = latest_.repairs;
    return;
  }
  replicas_done_ += latest_.repairs;
  is_repairing_ = has_work || status.uptime_ms() < kYoungLeaderMs || !KnowsAllRegions(status);
}

void Progress::FollowBalance(uint64_t now_ms, const pd::v1::StatusResponse& status) {
  const pd::v1::BalanceStatus& balance = status.balance();
  if (balance.running_moves() > 0 || latest_.moves > 0) {
    if (!std::exchange(is_balancing_, true)) bytes_done_ = 0;
    bytes_done_ += latest_.moved_bytes;
    moved_ms_ = now_ms;
  } else if (balance.bytes_to_move() == 0 && now_ms - moved_ms_ >= kBetweenMovesMs &&
             status.uptime_ms() >= kYoungLeaderMs && KnowsAllRegions(status)) {
    is_balancing_ = false;
  }
}

void Progress::FollowStores(uint64_t now_ms, const pd::v1::OverviewResponse& overview) {
  const std::set<uint64_t> filled = StoresBeingFilled(overview);
  std::map<uint64_t, Store> stores;
  for (const pd::v1::StoreStatus& row : overview.status().stores()) {
    const uint64_t id = row.store().id();
    Store& store = stores[id];
    if (const auto old = stores_.find(id); old != stores_.end()) {
      store = old->second;
    } else {
      store = {.is_new = observed_ms_.has_value() || row.peers() == 0, .seen_ms = now_ms};
      if (observed_ms_ && row.peers() == 0) store.state = "joining";
    }
    if (filled.contains(id)) store.filled_ms = now_ms;
    const uint64_t idle_ms = now_ms - store.filled_ms.value_or(store.seen_ms);
    store.is_new &=
        row.peers() == 0 ? idle_ms < kNewStoreMs : store.filled_ms && idle_ms < kBetweenMovesMs;
    // A new leader can't tell at once whether a store runs.
    if (row.has_stats() || row.is_silent())
      store.state = StateName(overview.status(), row, store.is_new);
  }
  stores_ = std::move(stores);
}

std::string_view Progress::StateOf(uint64_t store_id) const {
  const auto found = stores_.find(store_id);
  return found == stores_.end() ? Store().state : found->second.state;
}

}  // namespace nokv::dashboard
