#include "percolator/service/core.h"

#include "lib/net/grpc/time_left.h"
#include "percolator/service/failure.h"

#include <algorithm>

namespace nokv::txn {
namespace {

constexpr absl::Duration kAnswerTimeMax = absl::Milliseconds(500);
constexpr absl::Duration kCrowdedTakingTimeMax = absl::Seconds(2);

}  // namespace

absl::Status Core::CheckRoom() {
  if (calls_under_way > limits.calls_max / 2) {
    const uint64_t now_nanos = dependencies.clock.MonotonicNanos();
    const bool is_crowded = calls_under_way >= limits.calls_max;
    const auto time_max = static_cast<uint64_t>(
        absl::ToInt64Nanoseconds(is_crowded ? kCrowdedTakingTimeMax : limits.taking_time_max));
    if (now_nanos > time_max) deliveries.CancelUpTo(now_nanos - time_max);
  }
  if (calls_under_way < limits.calls_max) return absl::OkStatus();
  return Failure(
      v1::ERROR_REASON_BUSY,
      fmt::format("this store is busy with {} calls; try again later, or at another store",
                  limits.calls_max));
}

absl::Status Core::Refusal(const absl::Status& refusal) {
  if (!absl::IsResourceExhausted(refusal)) return TranslateRefusal(refusal);
  return Failure(v1::ERROR_REASON_BUSY, StdView(refusal.message()));
}

absl::Duration Core::TimeFor(const grpc::ServerContext& context) const {
  const absl::Duration left = net::TimeLeft(context, dependencies.clock);
  return std::min(left - std::min(left / 10, kAnswerTimeMax), limits.time_max);
}

void Held::Await(net::Claim::Request request, std::function<void(const CallPointer&)> then) {
  const CallPointer now = call_.lock();
  if (request.bytes <= net::kSmallMessageBytes) return then(now);
  request.wait_max = net::WaitMaxOf(now->context(), core_->dependencies.clock);
  claim_.Ask(request, [weak = call_, then = std::move(then)](const absl::Status& status) {
    const CallPointer call = weak.lock();
    if (call != nullptr) status.ok() ? then(call) : call->Finish(Core::Refusal(status));
  });
}

bool Held::TryDeliver(uint64_t bytes) {
  if (!claim_.TryResize(bytes > net::kSmallMessageBytes ? bytes : 0)) return false;
  const auto cancel = [weak = call_] {
    if (const CallPointer call = weak.lock()) call->context().TryCancel();
  };
  if (bytes > net::kSmallMessageBytes) claim_.Begin(net::Claim::Transfer::kDelivery, cancel);
  delivery_ = core_->deliveries.Begin(core_->dependencies.clock.MonotonicNanos(), cancel);
  return true;
}

void Held::Release() {
  core_->deliveries.End(delivery_);
  claim_.Set(0);
}

}  // namespace nokv::txn
