#include "cmd/serve/addresses.h"

#include <algorithm>
#include <optional>
#include <utility>

namespace nokv::serve {
namespace {

// Minimum time between two requests to PD. The two connections (lanes) to a store begin at the same
// time, so one reply is enough for both.
constexpr uint64_t kAskNanosMin = 1'000'000'000;

// All stores try to connect to one that is down, and each answer of PD lists all stores. So a large
// cluster checks known addresses less often.
constexpr uint64_t kAskNanosPerStore = 20'000'000;

}  // namespace

void Addresses::Resolve(StoreId store,
                        std::function<void(const absl::StatusOr<std::string>&)> done) {
  std::optional<std::string> known;
  bool is_unknown = false;
  bool should_ask = false;
  {
    MutexLock lock(mutex_);
    if (const auto found = known_.find(store); found != known_.end()) known = found->second;
    should_ask = ShouldAskLocked(/*is_missing=*/!known);
    is_unknown = !known && !is_asking_;
    if (!known && is_asking_) waiting_.push_back({.store = store, .done = std::move(done)});
  }
  if (should_ask) Ask();
  // NOLINTNEXTLINE(bugprone-use-after-move): `done` was moved only if the address is not known.
  if (known) done(*known);
  if (is_unknown) done(UnavailableError("PD does not know the address of store {}", store));
}

void Addresses::Learn(const std::set<StoreId>& stores) {
  {
    MutexLock lock(mutex_);
    bool is_missing = false;
    for (const StoreId store : stores) is_missing |= !known_.contains(store);
    if (!is_missing || !ShouldAskLocked(is_missing)) return;
  }
  Ask();
}

bool Addresses::ShouldAskLocked(bool is_missing) {
  const uint64_t now = clock_.MonotonicNanos();
  const uint64_t pause =
      std::max<uint64_t>(kAskNanosMin, is_missing ? 0 : known_.size() * kAskNanosPerStore);
  if (is_asking_ || (has_asked_ && now - asked_nanos_ < pause)) return false;
  is_asking_ = true;
  has_asked_ = true;
  asked_nanos_ = now;
  return true;
}

void Addresses::Ask() {
  pd::v1::StatusRequest request;
  request.set_cluster_id(cluster_id_);
  pd_.GetStatus(std::move(request),
                [weak = weak_from_this()](const absl::StatusOr<pd::v1::StatusResponse>& response) {
                  if (const auto self = weak.lock()) self->OnStores(response);
                });
}

void Addresses::OnStores(const absl::StatusOr<pd::v1::StatusResponse>& response) {
  Known known;
  bool has_changed = false;
  std::vector<Waiting> answered;
  {
    MutexLock lock(mutex_);
    for (int i = 0; response.ok() && i < response->stores_size(); ++i) {
      const meta::v1::Store& store = response->stores(i).store();
      // Until a store reports, PD has only a saved address. See pd::ConfirmedAddress().
      if (store.address().empty() || !response->stores(i).has_stats()) continue;
      has_changed |= std::exchange(known_[store.id()], store.address()) != store.address();
    }
    known = known_;
    answered.swap(waiting_);
    is_asking_ = false;
  }
  if (has_changed) on_change_(known);
  for (const Waiting& waiting : answered) {
    if (const auto found = known.find(waiting.store); found != known.end()) {
      waiting.done(found->second);
    } else if (response.ok()) {
      waiting.done(UnavailableError("PD does not know the address of store {}", waiting.store));
    } else {
      waiting.done(response.status());
    }
  }
}

}  // namespace nokv::serve
