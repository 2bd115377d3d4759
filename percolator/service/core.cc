#include "percolator/service/core.h"

#include "percolator/service/failure.h"
#include "proto/net/time_left.h"

#include <algorithm>

namespace nokv::txn {
namespace {

constexpr absl::Duration kAnswerTimeMax = absl::Milliseconds(500);

}  // namespace

absl::Status Core::CheckRoom() {
  if (bytes.is_scarce() || calls_under_way > limits.calls_max / 2) {
    const uint64_t now_nanos = dependencies.clock.MonotonicNanos();
    const auto time_max = static_cast<uint64_t>(absl::ToInt64Nanoseconds(limits.taking_time_max));
    if (now_nanos > time_max) deliveries.CancelUpTo(now_nanos - time_max);
  }
  if (calls_under_way < limits.calls_max) return absl::OkStatus();
  return Failure(
      v1::ERROR_REASON_BUSY,
      fmt::format("this store is busy with {} calls; try again later, or at another store",
                  limits.calls_max));
}

absl::Status Core::Refusal(const absl::Status& refusal) { return TranslateRefusal(refusal); }

absl::Duration Core::TimeFor(const grpc::ServerContext& context) const {
  const absl::Duration left = net::TimeLeft(context, dependencies.clock);
  return std::min(left - std::min(left / 10, kAnswerTimeMax), limits.time_max);
}

Held::~Held() {
  core_->deliveries.End(delivery_);
  core_->bytes.Give(bytes_);
}

absl::Status Held::TryTake(uint64_t bytes) {
  if (!core_->bytes.TryTake(bytes)) {
    return Failure(v1::ERROR_REASON_BUSY,
                   fmt::format("this store has no memory for a message of {} bytes, because it "
                               "serves too many other calls; try again later, or at another store",
                               bytes));
  }
  bytes_ += bytes;
  return absl::OkStatus();
}

void Held::Deliver(std::function<void()> cancel) {
  delivery_ =
      core_->deliveries.Begin(core_->dependencies.clock.MonotonicNanos(), std::move(cancel));
}

}  // namespace nokv::txn
