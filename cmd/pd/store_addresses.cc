#include "cmd/pd/store_addresses.h"

namespace nokv::placement {
namespace {

constexpr uint64_t kAskAgainNanos = 1'000'000'000;

absl::Status NoSuchStore() { return NotFoundError("PD knows no store with this address"); }

}  // namespace

void StoreAddresses::Check(const std::string& address, Done done) {
  if (const std::shared_ptr<pd::PlacementDriver> driver = member_.driver()) {
    if (!driver->HasStoreAt(address)) return done(NoSuchStore());
    {
      MutexLock lock(mutex_);
      known_.insert(address);
    }
    return done(absl::OkStatus());
  }
  bool is_known = false;
  bool asks = false;
  {
    MutexLock lock(mutex_);
    const uint64_t now_nanos = clock_.MonotonicNanos();
    is_known = known_.contains(address);
    if (!is_known) waiting_.emplace_back(address, done);
    asks = !is_asking_ && (!is_known || now_nanos - asked_nanos_ >= kAskAgainNanos);
    if (asks) {
      is_asking_ = true;
      asked_nanos_ = now_nanos;
    }
  }
  if (is_known) done(absl::OkStatus());
  if (!asks) return;
  pd::v1::DiagnoseRequest request;
  request.set_cluster_id(member_.GetMembers().value_or(pd::v1::MembersResponse()).cluster_id());
  member_.Call(&pd::Service::Diagnose, std::move(request),
               [self = shared_from_this()](const auto& answer) { self->Learn(answer); });
}

void StoreAddresses::Learn(const absl::StatusOr<pd::v1::DiagnoseResponse>& answer) {
  std::set<std::string> addresses;
  if (answer.ok()) {
    for (const pd::v1::StoreDiagnosis& row : answer->stores()) {
      const bool is_removed = row.store().state() == meta::v1::STORE_STATE_TOMBSTONE;
      const bool has_reported = row.cluster_version_max() != 0;  // See pd::ConfirmedAddress().
      if (!is_removed && has_reported) addresses.insert(row.store().address());
    }
  }
  std::vector<std::pair<std::string, Done>> waiting;
  {
    MutexLock lock(mutex_);
    is_asking_ = false;
    if (answer.ok()) known_ = addresses;
    waiting.swap(waiting_);
  }
  const absl::Status refusal = answer.ok() ? NoSuchStore() : answer.status();
  for (const auto& [address, done] : waiting) {
    done(addresses.contains(address) ? absl::OkStatus() : refusal);
  }
}

}  // namespace nokv::placement
