#include "percolator/client/routing/store_reach.h"

#include "engine/base/mutex.h"
#include "percolator/client/routing/commands.h"

#include <map>
#include <utility>

namespace nokv::client {
namespace {

// A store that has died has a fresh report in two reviews at most.
constexpr uint64_t kFreshStoreReportMs = 1'500;
constexpr int kReviewsUntilUnreachable = 4;
constexpr absl::Duration kSuspectTestTime = absl::Seconds(3);
constexpr size_t kSuspectStoresMax = 4'096;

}  // namespace

struct StoreReach::Suspects {
  void Note(uint64_t store, const absl::Status& outcome) {
    MutexLock lock(mutex);
    if (outcome.ok()) {
      reviews.erase(store);
    } else if (reviews.size() < kSuspectStoresMax) {
      reviews.try_emplace(store, 0);
    }
  }

  // Returns the number of reviews in a row in which the store was a suspect, and was running.
  int CountReview(const pd::v1::StoreStatus& store) {
    MutexLock lock(mutex);
    const auto at = reviews.find(store.store().id());
    if (at == reviews.end()) return 0;
    int& count = at->second;
    if (store.is_silent()) {
      count = 0;
    } else if (count < kReviewsUntilUnreachable) {
      count = store.silent_ms() < kFreshStoreReportMs ? count + 1 : 0;
    }
    return count;
  }

  Mutex mutex;
  std::map<uint64_t, int> reviews ABSL_GUARDED_BY(mutex);  // By the ID of the store.
};

StoreReach::StoreReach(KvNetwork& network)
    : network_(network), suspects_(std::make_shared<Suspects>()) {}

void StoreReach::Call(const std::string& address, kv::v1::Command command, absl::Duration timeout,
                      Done done) {
  const uint64_t store = ContextOf(command).peer().store_id();
  network_.Call(address, std::move(command), timeout,
                [suspects = suspects_, store,
                 done = std::move(done)](absl::StatusOr<kv::v1::CommandResult> result) {
                  suspects->Note(store, result.status());
                  done(std::move(result));
                });
}

UnreachableStores StoreReach::Review(uint64_t cluster_id, const pd::v1::StatusResponse& status) {
  UnreachableStores unreachable;
  for (const pd::v1::StoreStatus& store : status.stores()) {
    const int reviews = suspects_->CountReview(store);
    if (reviews == 0) continue;
    // The command names no region, so it wakes none.
    kv::v1::Command test;
    kv::v1::Context& context = *test.mutable_batch_get()->mutable_context();
    context.set_cluster_id(cluster_id);
    context.mutable_peer()->set_store_id(store.store().id());
    Call(store.store().address(), std::move(test), kSuspectTestTime, [](const auto&) {});
    if (reviews < kReviewsUntilUnreachable) continue;
    unreachable.ids.push_back(store.store().id());
    unreachable.have_leaders |= store.leaders() > 0;
  }
  return unreachable;
}

}  // namespace nokv::client
