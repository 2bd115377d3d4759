#include "percolator/client/routing/route_source.h"

#include "percolator/mvcc/key_codec.h"

#include <algorithm>
#include <deque>
#include <optional>
#include <set>
#include <utility>

namespace nokv::client {
namespace {

constexpr size_t kRouteCallsMax = 64;

// A batch has at most this fraction of the cache in calls, and a page in routes. Otherwise routes
// would push each other out before they are used.
constexpr size_t kLoadsPerCache = 8;

size_t LoadsMax(const ClientOptions& options) {
  return std::max<size_t>(options.regions_max / kLoadsPerCache, 1);
}

}  // namespace

absl::Status AdoptCluster(Environment& environment, uint64_t cluster_id) {
  if (cluster_id == 0) return InternalError("PD did not send the ID of its cluster");
  if (environment.cluster_id == 0) environment.cluster_id = cluster_id;
  if (environment.cluster_id == cluster_id) return absl::OkStatus();
  return FailedPreconditionError("PD belongs to cluster {}, but this client to cluster {}",
                                 cluster_id, environment.cluster_id);
}

void RouteSource::LoadAhead(KeyRange range, uint32_t routes, uint64_t deadline_nanos) {
  Add({.deadline_nanos = deadline_nanos,
       .key = std::move(range.start),
       .done = [](const absl::StatusOr<Loaded>&) {},
       .routes = static_cast<uint32_t>(std::min<size_t>(routes, LoadsMax(environment_.options))),
       .end = std::move(range.end)});
}

// Neighbours in the queue often want the same region, so the calls are spread over the queue. The
// oldest waiter always gets one.
void RouteSource::Call() {
  const size_t calls = std::min(asked_.size(), calls_max_);
  const Waiter* page = nullptr;  // It may bring the routes of the later waiters.
  for (size_t i = 0; i < calls; ++i) {
    const Waiter& waiter = asked_[i * asked_.size() / calls];
    const bool is_in_page = page != nullptr && waiter.key >= page->key && waiter.key < page->end;
    if (is_in_page || !batch_.try_emplace(waiter.key).second) continue;
    ++open_calls_;
    // Only the call for one key tells the cluster's ID.
    const bool is_page = waiter.routes > 1 && environment_.cluster_id != 0;
    if (is_page) page = &waiter;
    is_page ? AskForPage(waiter) : AskForKey(waiter.key);
  }
}

void RouteSource::AskForKey(const std::string& key) {
  using Response = absl::StatusOr<pd::v1::GetRegionByKeyResponse>;
  pd::v1::GetRegionByKeyRequest request;
  request.set_cluster_id(environment_.cluster_id);
  request.set_key(key);
  environment_.dependencies.pd.GetRegionByKey(
      std::move(request), environment_.gate->Wrap<Response>([this, key](Response response) {
        absl::Status status = response.status();
        if (status.ok()) status = AdoptCluster(environment_, response->cluster_id());
        if (!status.ok()) return Take(key, status);
        Routes routes;
        if (response->has_route()) routes.push_back(std::move(*response->mutable_route()));
        Take(key, std::move(routes));
      }));
}

void RouteSource::AskForPage(const Waiter& waiter) {
  using Response = absl::StatusOr<pd::v1::ScanRegionsResponse>;
  pd::v1::ScanRegionsRequest request;
  request.set_cluster_id(environment_.cluster_id);
  request.set_start_key(waiter.key);
  request.set_end_key(waiter.end);
  request.set_limit(waiter.routes);
  const auto take = [this, key = waiter.key](Response response) {
    if (!response.ok()) return Take(key, response.status());
    Routes routes;
    for (pd::v1::Route& route : *response->mutable_routes()) routes.push_back(std::move(route));
    Take(key, std::move(routes));
  };
  environment_.dependencies.pd.ScanRegions(std::move(request),
                                           environment_.gate->Wrap<Response>(take));
}

void RouteSource::Take(const std::string& key, absl::StatusOr<Routes> routes) {
  batch_[key] = std::move(routes);
  if (--open_calls_ == 0) EndBatch();
}

// If only some calls have failed, their waiters are asked for again in the next batch.
void RouteSource::EndBatch() {
  const std::map<std::string, absl::StatusOr<Routes>> batch = std::exchange(batch_, {});
  std::map<std::string, absl::Status> outcomes;
  std::set<uint64_t> regions;
  for (const auto& [key, routes] : batch) {
    if (!routes.ok()) continue;
    outcomes[key] = Keep(key, *routes);
    if (!routes->empty()) regions.insert(routes->front().region().id());
  }
  const bool was_useful = regions.size() == batch.size();
  calls_max_ = std::clamp<size_t>(std::max(2 * regions.size(), was_useful ? calls_max_ : 0), 1,
                                  std::min(kRouteCallsMax, LoadsMax(environment_.options)));
  outcomes.empty() ? Failed(batch.begin()->second.status()) : Serve(outcomes);
}

// Puts the routes into the cache. Fails unless the first one is for `key`.
absl::Status RouteSource::Keep(const std::string& key, const Routes& routes) {
  // The first route is inserted last, so that the others can't push it out.
  for (auto route = routes.rbegin(); route != routes.rend(); ++route) {
    const meta::v1::Region& region = route->region();
    if (!IsUsable(region)) {
      return InternalError("PD sent a wrong route for key {}: region {} with {} peers",
                           mvcc::ShowKey(key), region.id(), region.peers_size());
    }
    for (const meta::v1::Store& store : route->stores()) {
      if (store.id() != 0 && !store.address().empty()) {
        cache_.SetAddress(store.id(), store.address());
      }
    }
    // The cache may know the leaders of the other regions better than PD does.
    const bool is_wanted = Contains(region, key);
    if (!is_wanted && cache_.Has(region)) continue;
    const bool is_old = cache_.Insert(region, route->leader_peer_id()) == RegionCache::News::kOlder;
    if (!is_wanted) continue;
    const std::optional<Target> known = cache_.Find(key);
    if (is_old && (!known || known->is_doubtful)) cache_.Replace(region, route->leader_peer_id());
    return absl::OkStatus();
  }
  return UnavailableError("PD does not know the region of key {} yet", mvcc::ShowKey(key));
}

// Answers the waiters whose keys were asked for, and those whose routes have come with them.
void RouteSource::Serve(const std::map<std::string, absl::Status>& outcomes) {
  std::vector<std::pair<WaiterDone, absl::Status>> served;
  for (Waiter& waiter : AnsweredForAll()) {
    if (const auto outcome = outcomes.find(waiter.key); outcome != outcomes.end()) {
      served.emplace_back(std::move(waiter.done), outcome->second);
    } else if (const auto known = cache_.Find(waiter.key); known && !known->is_doubtful) {
      served.emplace_back(std::move(waiter.done), absl::OkStatus());
    } else {
      asked_.push_back(std::move(waiter));
    }
  }
  AnsweredExceptAsked();
  for (const auto& [done, status] : served) status.ok() ? done(Loaded{}) : done(status);
  Pump();
}

}  // namespace nokv::client
