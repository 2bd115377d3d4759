#include "pd/group/address_probe.h"

#include <functional>
#include <utility>

namespace nokv::pd {
namespace {

constexpr uint64_t kProbeNanos = 1'000'000'000;

}  // namespace

void AddressProbe::Begin(uint64_t cluster_id, uint64_t member_id) {
  MutexLock lock(mutex_);
  cluster_id_ = cluster_id;
  member_id_ = member_id;
  may_call_others_ = false;
  next_call_nanos_ = 0;
}

bool AddressProbe::Tick() {
  MutexLock lock(mutex_);
  if (env_.clock.MonotonicNanos() >= next_call_nanos_) {
    next_call_nanos_ = UINT64_MAX;
    v1::MemberRequest request;
    request.mutable_members()->set_cluster_id(cluster_id_);
    env_.network.Call(options_.address, std::move(request), absl::Nanoseconds(kProbeNanos),
                      std::bind_front(&AddressProbe::OnAnswer, this));
  }
  return may_call_others_;
}

void AddressProbe::OnAnswer(const absl::StatusOr<v1::MemberResponse>& response) {
  MutexLock lock(mutex_);
  if (!response.ok() || response->members().member_id() != member_id_) {
    next_call_nanos_ = env_.clock.MonotonicNanos() + kProbeNanos;
  } else if (response->members().process() != process_) {
    failure_ = FailedPreconditionError(
        "{} is a copy: PD member {} already runs at {}. To make another cluster from copies, see "
        "`nokv clone --help`",
        options_.placement.directory, member_id_, options_.address);
  }
  may_call_others_ = failure_.ok();
}

absl::Status AddressProbe::failure() {
  MutexLock lock(mutex_);
  return failure_;
}

}  // namespace nokv::pd
