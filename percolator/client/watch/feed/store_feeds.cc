#include "percolator/client/watch/feed/store_feeds.h"

#include "percolator/client/watch/feed/changes_call.h"

#include <algorithm>
#include <iterator>
#include <utility>
#include <vector>

namespace nokv::client {
namespace {

constexpr uint32_t kPageWaitMs = 800;  // An idle page arrives before the next batch is due.
constexpr size_t kFeedPageBytesMax = 1 << 20;
constexpr absl::Duration kFeedSearchPeriod = absl::Milliseconds(300);
// Overload makes all watches search, so a search must not multiply their work.
constexpr absl::Duration kFeedSearchPeriodMax = absl::Milliseconds(2400);
constexpr uint32_t kFollowerWaitMs = 4000;
// Stores learn the version of a new or upgraded cluster only after a few heartbeats.
constexpr absl::Duration kVersionWait = absl::Seconds(4);
constexpr absl::Duration kBusyFeedPause = absl::Milliseconds(15);

// True if the watch has caught up with a store that commits very often. A pause then makes the
// pages fewer and larger, which leaves more CPU to the writers.
bool IsBusyPage(const ChangePosition& after, const kv::v1::ChangesPage& page) {
  constexpr uint64_t kTransactionsMin = 8;
  constexpr uint64_t kTransactionsPerMsMin = 2;
  if (page.through().start_ts() != 0) return false;
  uint64_t transactions = 0;
  uint64_t start_ts = 0;
  for (const kv::v1::KeyChange& change : page.changes()) {
    if (std::exchange(start_ts, change.start_ts()) != change.start_ts()) ++transactions;
  }
  const uint64_t span_ms = mvcc::Timestamp(page.through().commit_ts() - after.commit).millis();
  return transactions >= std::max(kTransactionsMin, kTransactionsPerMsMin * span_ms);
}

std::string DescribeDelay(uint64_t store, const kv::v1::ChangesDelay& delay) {
  switch (delay.reason()) {
    case kv::v1::CHANGES_DELAY_REASON_LOCK:
      return fmt::format("transaction {} holds a lock{} in region {}", delay.lock_start_ts(),
                         delay.lock_key().empty() ? "" : " on " + mvcc::ShowKey(delay.lock_key()),
                         delay.region_id());
    case kv::v1::CHANGES_DELAY_REASON_REGION:
      if (delay.region_id() == 0) return fmt::format("store {} waits for PD", store);
      return fmt::format("region {} on store {} waits for its majority, PD, a merge or a repair",
                         delay.region_id(), store);
    case kv::v1::CHANGES_DELAY_REASON_CATCHING_UP:
      return fmt::format("store {} searches older versions", store);
    default:
      return "";
  }
}

}  // namespace

StoreFeeds::StoreFeeds(Core& core, const WatchRequest& request,
                       std::function<void(const absl::Status&)> on_news)
    : core_(core),
      request_(request),
      on_news_(std::move(on_news)),
      version_due_nanos_(core.environment.DeadlineAfter(kVersionWait)),
      merger_(request.ranges, request.after, request.batch_bytes_max) {
  for (const KeyRange& range : request.ranges) {
    kv::v1::KeyRange& added = *common_.add_ranges();
    added.set_start_key(range.start);
    added.set_end_key(range.end);
  }
  common_.set_watcher_id(core.environment.random.Next() | 1);
  common_.set_wait_ms(kPageWaitMs);
  common_.set_key_only(request.is_keys_only);
  common_.set_with_previous(request.with_previous);
  common_.set_bytes_max(
      static_cast<uint32_t>(std::clamp<size_t>(request.batch_bytes_max, 1, kFeedPageBytesMax)));
}

void StoreFeeds::Ask(bool is_stalled) {
  const ChangeMerger::Group* lost = merger_.FindUncovered();
  if (is_stalled) lost = &merger_.slowest();
  lost != nullptr ? Search(lost->ranges.front().start) : searched_key_.reset();
  for (auto next = feeds_.begin(); next != feeds_.end();) {
    auto& [store, feed] = *next;
    // During a search, calls wait at the followers too. The winner of an election answers at once.
    const bool is_needed = lost != nullptr || merger_.PositionOf(store).has_value();
    if (is_needed) AskStore(store, feed);
    next = is_needed || feed.call != 0 || feed.is_pausing ? std::next(next) : feeds_.erase(next);
  }
}

// Tries the cached route first, and asks PD if the key still has no store a moment later.
void StoreFeeds::Search(const std::string& key) {
  Environment& environment = core_.environment;
  const bool is_repeat = searched_key_ == key;
  if (is_repeat && environment.now_nanos() < next_search_nanos_) return;
  searched_key_ = key;
  search_period_ =
      is_repeat ? std::min(2 * search_period_, kFeedSearchPeriodMax) : kFeedSearchPeriod;
  next_search_nanos_ = environment.DeadlineAfter(search_period_);
  environment.After(search_period_,
                    WhileAlive(weak_from_this(), [this] { on_news_(absl::OkStatus()); }));
  if ((AddStoresOf(key) && !is_repeat) || std::exchange(is_loading_route_, true)) return;
  // The source may answer from the cache unless the route is doubtful.
  if (const auto known = core_.cache.Find(key)) core_.cache.Doubt(known->region->id());
  core_.routes.Load(key, environment.DeadlineAfter(environment.options.attempt_timeout),
                    WhileAlive(weak_from_this(), [this, key](const absl::StatusOr<Loaded>& loaded) {
                      is_loading_route_ = false;
                      AddStoresOf(key);
                      on_news_(MayTryAgain(loaded.status()) ? absl::OkStatus() : loaded.status());
                    }));
}

bool StoreFeeds::AddStoresOf(const std::string& key) {
  const std::optional<Target> target = core_.cache.Find(key);
  if (!target) return false;
  for (const meta::v1::Peer& peer : target->region->peers()) feeds_.try_emplace(peer.store_id());
  return true;
}

void StoreFeeds::AskStore(uint64_t store, Feed& feed) {
  if (feed.is_pausing || (feed.call != 0 && feed.has_goal)) return;
  const ChangePosition& slowest = merger_.slowest().position;
  const std::optional<ChangePosition> position = merger_.PositionOf(store);
  const ChangePosition& after = position ? *position : slowest;
  const bool has_enough = after.resolved() >= request_.until.bits() ||
                          merger_.size_bytes() >= request_.buffer_bytes_max;
  const bool is_awaited = after == slowest && !merger_.HasBatch(slowest);
  // A store that is ahead may have become the leader of the slowest keys. Only a call finds out.
  const bool only_checks = has_enough && !is_awaited;
  if (only_checks && (!searched_key_ || feed.call != 0)) return;

  uint64_t goal = position && !only_checks ? merger_.AwaitedAfter(after) : 0;
  if (goal == 0 && request_.until <= core_.timestamps.latest()) goal = request_.until.bits();
  if (feed.call != 0 && goal == 0) return;

  kv::v1::ChangesRequest request = common_;
  request.mutable_after()->set_commit_ts(after.commit);
  if (after.start != ChangePosition::kAfterAll) {
    request.mutable_after()->set_start_ts(after.start);
    request.mutable_after()->set_key(after.key);
  }
  request.set_reach_ts(goal);
  request.set_known_coverage(feed.coverage);
  if (!position && feed.coverage != 0) request.set_wait_ms(kFollowerWaitMs);
  if (only_checks) request.set_bytes_max(1);
  feed.call = ++calls_;
  feed.has_goal = goal != 0;
  const Call call{.store = store, .number = calls_, .after = after, .only_checks = only_checks};
  CallChanges(core_, store, std::move(request),
              WhileAlive(weak_from_this(), [this, call](auto response) {
                on_news_(Take(call, std::move(response)));
              }));
}

absl::Status StoreFeeds::Take(const Call& call, absl::StatusOr<kv::v1::ChangesResponse> response) {
  const auto found = feeds_.find(call.store);
  if (found == feeds_.end()) return absl::OkStatus();
  Feed& feed = found->second;
  if (feed.call != call.number) {
    // The page of a replaced call is as true as any, if its keys are known.
    if (response.ok() && !call.only_checks && response->page().coverage() == feed.coverage) {
      merger_.Add(call.store, call.after, *response->mutable_page());
    }
    return absl::OkStatus();
  }
  feed.call = 0;
  if (!response.ok()) {
    const absl::Status& failure = response.status();
    const bool is_outdated =
        CauseOf(failure) == Cause::kSnapshotTooOld && call.after < merger_.slowest().position;
    const bool may_lack_version = absl::IsFailedPrecondition(failure) &&
                                  CauseOf(failure) == Cause::kOther &&
                                  core_.environment.now_nanos() < version_due_nanos_;
    if (!MayTryAgain(failure) && !is_outdated && !may_lack_version) return failure;
    feed.obstacle = StdView(failure.message());
    const bool is_lost = !absl::IsResourceExhausted(failure);
    if (is_lost && std::exchange(feed.coverage, 0) != 0) merger_.Cover(call.store, {});
    Pause(call.store,
          feed.backoff.Next(is_lost ? Wait::kUnreachable : Wait::kBusy, core_.environment.random));
    return absl::OkStatus();
  }
  kv::v1::ChangesPage& page = *response->mutable_page();
  version_due_nanos_ = UINT64_MAX;  // The cluster has the version, so all stores will learn it.
  feed.backoff.Reset();
  feed.obstacle = DescribeDelay(call.store, page.delay());
  if (std::exchange(feed.coverage, page.coverage()) != page.coverage()) {
    std::vector<KeyRange> covered;
    for (const auto& range : page.covered())
      covered.push_back({range.start_key(), range.end_key()});
    merger_.Cover(call.store, covered);
  } else if (call.only_checks) {
    Pause(call.store, kFeedSearchPeriod);
  } else if (IsBusyPage(call.after, page)) {
    Pause(call.store, kBusyFeedPause);
  }
  if (!call.only_checks) merger_.Add(call.store, call.after, page);
  return absl::OkStatus();
}

void StoreFeeds::Pause(uint64_t store, absl::Duration delay) {
  feeds_.at(store).is_pausing = true;
  core_.environment.After(delay, WhileAlive(weak_from_this(), [this, store] {
                            feeds_.at(store).is_pausing = false;
                            on_news_(absl::OkStatus());
                          }));
}

std::string StoreFeeds::Obstacle() const {
  const ChangeMerger::Group& slowest = merger_.slowest();
  for (const uint64_t store : slowest.stores) {
    if (!feeds_.at(store).obstacle.empty()) return feeds_.at(store).obstacle;
  }
  const std::string& key = slowest.ranges.front().start;
  const std::optional<Target> target = core_.cache.Find(key);
  if (!target) return fmt::format("PD has not told the region of key {}", mvcc::ShowKey(key));
  const uint64_t region = target->region->id();
  if (!slowest.stores.empty()) {
    return fmt::format("store {} does not answer for region {}", *slowest.stores.begin(), region);
  }
  std::string text = fmt::format("region {} has no leader that answers", region);
  const auto last = feeds_.find(target->peer.store_id());
  if (last != feeds_.end() && !last->second.obstacle.empty()) text += "; " + last->second.obstacle;
  return text;
}

}  // namespace nokv::client
