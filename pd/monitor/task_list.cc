#include "pd/monitor/task_list.h"

#include "pd/monitor/task_obstacle.h"
#include "pd/schedule/region_state.h"
#include "pd/schedule/replica_repair.h"

#include <algorithm>
#include <set>
#include <tuple>
#include <variant>

namespace nokv::pd {
namespace {

// This is more than PD moves and repairs at a time.
constexpr size_t kTaskRegionsMax = 2'048;

using TaskKey = std::pair<RegionId, StoreId>;

// Collects the tasks of one moment. If two sources name the same task, the first one counts.
class TaskSearch {
 public:
  TaskSearch(const Cluster& cluster, uint64_t now_ms) : cluster_(cluster), now_ms_(now_ms) {}

  void AddMoves();
  void AddNewPeers();
  void AddOperators(const OperatorBook& operators);
  void AddCopies();

  const std::map<TaskKey, RegionTask>& found() const { return found_; }

  // Returns the number of replicas that wait for a copy, and whose regions were not examined.
  uint64_t CountUnexamined() const;

 private:
  const Store* FindLiveStore(StoreId id) const;
  StoreId ReplacedStore(const KnownRegion& known) const;
  void AddNewPeer(const KnownRegion& known, const Peer& peer);
  void AddCopy(const KnownRegion& known, const Peer& peer);
  void AddTransfer(const KnownRegion& known, RegionTask task);

  const Cluster& cluster_;
  const uint64_t now_ms_;
  std::map<TaskKey, RegionTask> found_;
  std::map<StoreId, uint64_t> left_behind_found_;
};

const Store* TaskSearch::FindLiveStore(StoreId id) const {
  const Store* const store = cluster_.FindStore(id);
  return store != nullptr && IsAlive(*store, cluster_.liveness(), now_ms_) ? store : nullptr;
}

// Adds a task that copies the region to `task.to`, with its progress.
void TaskSearch::AddTransfer(const KnownRegion& known, RegionTask task) {
  task.region = known.region.id;
  task.total_bytes = known.stats.size_bytes;
  const Peer* const peer = known.region.PeerOn(task.to);
  const Store* const store = FindLiveStore(task.to);
  if (peer == nullptr) {
    task.step = "adding a replica";
  } else if (task.kind != TaskKind::kCopy && peer->role != PeerRole::kLearner) {
    task.step = "replacing the old replica";
    task.done_bytes = task.total_bytes;
  } else if (IsCaughtUp(known, peer->id)) {
    task.step = "waiting for the vote";
    task.done_bytes = task.total_bytes;
  } else if (store == nullptr) {
    task.step = "waiting for the store";
  } else {
    // A leader doesn't report whether a pending learner still needs its copy or already has it.
    task.step = store->stats.replicas_behind.has_value() ? "waiting for the copy" : "copying";
    for (const CopyProgress& copy : store->stats.copies) {
      if (copy.region != task.region) continue;
      task.step = "copying";
      task.done_bytes = copy.received_bytes;
      task.total_bytes = std::max(task.total_bytes, task.done_bytes);
    }
  }
  const bool is_new = found_.try_emplace({task.region, task.to}, task).second;
  if (is_new && peer != nullptr && LagOf(known, peer->id) == PeerLag::kLeftBehind) {
    ++left_behind_found_[task.to];
  }
}

void TaskSearch::AddMoves() {
  for (const auto& [id, move] : cluster_.moves()) {
    const KnownRegion* const known = cluster_.regions().Find(id);
    if (known == nullptr) continue;
    AddTransfer(*known, {.kind = TaskKind::kMove, .from = move.from, .to = move.to});
  }
}

// Returns 0 if a repair of the region would replace no voter.
StoreId TaskSearch::ReplacedStore(const KnownRegion& known) const {
  StoreId silent{};
  for (const Peer& peer : known.region.peers) {
    if (peer.role == PeerRole::kLearner) continue;
    if (peer.role == PeerRole::kDemotingVoter || cluster_.leaving_stores().contains(peer.store)) {
      return peer.store;
    }
    if (FindLiveStore(peer.store) == nullptr) silent = peer.store;
  }
  return CountVoters(known.region) < known.replicas_wanted ? StoreId{} : silent;
}

void TaskSearch::AddNewPeer(const KnownRegion& known, const Peer& peer) {
  if (!IsForRepair(peer.id)) return AddTransfer(known, {.kind = TaskKind::kMove, .to = peer.store});
  const StoreId from = ReplacedStore(known);
  // Otherwise the learner is left from a move or a repair that was given up, and PD removes it.
  if (from != StoreId{} || CountVoters(known.region) < known.replicas_wanted) {
    AddTransfer(known, {.kind = TaskKind::kRepair, .from = from, .to = peer.store});
  }
}

// Peers are ordered by ID. A learner before a voter is an old peer on its way out.
void TaskSearch::AddNewPeers() {
  size_t examined = 0;
  for (const RegionId id : cluster_.regions_with_changes()) {
    if (examined++ == kTaskRegionsMax) break;
    const KnownRegion& known = *cluster_.regions().Find(id);
    for (auto peer = known.region.peers.rbegin(); peer != known.region.peers.rend(); ++peer) {
      if (peer->role == PeerRole::kVoter || peer->role == PeerRole::kDemotingVoter) break;
      AddNewPeer(known, *peer);
    }
  }
}

void TaskSearch::AddOperators(const OperatorBook& operators) {
  for (const auto& [id, op] : operators.running()) {
    if (std::holds_alternative<TransferLeader>(op.step)) continue;
    const KnownRegion* const known = cluster_.regions().Find(id);
    if (known == nullptr) continue;
    if (const auto* const change = std::get_if<ChangePeers>(&op.step)) {
      for (const Peer& peer : change->add) AddNewPeer(*known, peer);
      continue;
    }
    const auto* const split = std::get_if<SplitRegion>(&op.step);
    const std::string_view step = split == nullptr                  ? "merging with the next region"
                                  : split->goal == SplitGoal::kSize ? "splitting by size"
                                  : split->goal == SplitGoal::kLoad ? "splitting by load"
                                                                    : "splitting at a key";
    found_[{id, StoreId{}}] = {
        .kind = split == nullptr ? TaskKind::kMerge : TaskKind::kSplit, .region = id, .step = step};
  }
}

// A replica on a silent store is left behind too, but nothing is being done about it.
void TaskSearch::AddCopy(const KnownRegion& known, const Peer& peer) {
  if (IsCaughtUp(known, peer.id) || FindLiveStore(peer.store) == nullptr) return;
  AddTransfer(known, {.kind = TaskKind::kCopy, .to = peer.store});
}

void TaskSearch::AddCopies() {
  for (const auto& [id, store] : cluster_.stores()) {
    for (const CopyProgress& copy : store.stats.copies) {
      const KnownRegion* const known = cluster_.regions().Find(copy.region);
      const Peer* const peer = known == nullptr ? nullptr : known->region.PeerOn(id);
      if (peer != nullptr) AddCopy(*known, *peer);
    }
  }
  size_t examined = 0;
  for (const RegionId id : cluster_.regions_with_peers_behind()) {
    if (examined++ == kTaskRegionsMax) break;
    const KnownRegion& known = *cluster_.regions().Find(id);
    for (const Peer& peer : known.region.peers) {
      if (peer.role == PeerRole::kLearner) continue;
      if (LagOf(known, peer.id) == PeerLag::kLeftBehind) AddCopy(known, peer);
    }
  }
}

uint64_t TaskSearch::CountUnexamined() const {
  if (cluster_.regions_with_peers_behind().size() <= kTaskRegionsMax) return 0;
  uint64_t count = 0;
  for (const auto& [id, load] : cluster_.index().loads()) {
    if (FindLiveStore(id) == nullptr) continue;
    const auto found = left_behind_found_.find(id);
    count += load.peers_left_behind - (found == left_behind_found_.end() ? 0 : found->second);
  }
  return count;
}

// A task that waits for its turn makes progress while its store copies other regions.
uint64_t ProgressBytes(const Cluster& cluster, const RegionTask& task) {
  const Store* const store = cluster.FindStore(task.to);
  return task.done_bytes > 0 || store == nullptr ? task.done_bytes : store->stats.copied_bytes;
}

}  // namespace

void TaskList::Observe(const Cluster& cluster, const OperatorBook& operators, uint64_t now_ms) {
  TaskSearch search(cluster, now_ms);
  search.AddMoves();
  search.AddNewPeers();
  search.AddOperators(operators);
  search.AddCopies();

  const std::map<TaskKey, Progress> before = std::exchange(progress_, {});
  bool are_repairs_idle = !cluster.regions_in_repair().empty();
  // Among tasks of the same age, those with progress come first.
  std::vector<std::tuple<uint64_t, bool, TaskKey>> order;
  for (const auto& [key, task] : search.found()) {
    const auto seen = before.find(key);
    Progress progress = seen == before.end() ? Progress{.since_ms = now_ms} : seen->second;
    const uint64_t bytes = ProgressBytes(cluster, task);
    if (progress.step != task.step || progress.bytes != bytes) {
      progress = {
          .since_ms = progress.since_ms, .changed_ms = now_ms, .step = task.step, .bytes = bytes};
    }
    progress_.emplace_hint(progress_.end(), key, progress);
    order.emplace_back(progress.since_ms, task.done_bytes == 0, key);
    are_repairs_idle &= task.kind != TaskKind::kRepair;
  }
  const auto shown = static_cast<std::ptrdiff_t>(std::min(order.size(), kTasksShownMax));
  std::partial_sort(order.begin(), order.begin() + shown, order.end());
  tasks_ = {.count = order.size() + search.CountUnexamined()};
  for (auto at = order.begin(); at != order.begin() + shown; ++at) {
    const TaskKey& key = std::get<TaskKey>(*at);
    RegionTask& task = tasks_.running.emplace_back(search.found().at(key));
    task.stalled_ms = now_ms - progress_.at(key).changed_ms;
    if (task.stalled_ms >= kTaskStalledMs) task.waits_for = ObstacleOf(cluster, task, now_ms);
  }
  if (!are_repairs_idle || !repairs_idle_since_ms_.has_value()) repairs_idle_since_ms_ = now_ms;
  tasks_.do_repairs_wait = now_ms >= *repairs_idle_since_ms_ + kTaskStalledMs;
}

}  // namespace nokv::pd
