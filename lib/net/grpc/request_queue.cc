#include "lib/net/grpc/request_queue.h"

#include "lib/net/grpc/time_left.h"

#include <algorithm>
#include <grpcpp/alarm.h>
#include <grpcpp/server_context.h>
#include <string>
#include <utility>

namespace nokv::net {
namespace {

constexpr int64_t kQueueTickMillis = 25;
constexpr uint64_t kUnreadRequestBytes = 4 << 20;  // Any request may be large.

class QueueTimer final : public std::enable_shared_from_this<QueueTimer> {
 public:
  QueueTimer(std::weak_ptr<MemoryQueue> queue, std::shared_ptr<CompletionLoop> loop)
      : queue_(std::move(queue)), loop_(std::move(loop)) {}

  void ServeSoon() {
    if (void* const tag = serve_.Begin(loop_, shared_from_this())) loop_->CompleteSoon(tag);
  }

  void TickLater() {
    void* const tag = tick_.Begin(loop_, shared_from_this());
    if (tag == nullptr) return;
    alarm_.Set(loop_->queue(), gpr_time_from_millis(kQueueTickMillis, GPR_TIMESPAN), tag);
  }

 private:
  void OnServe(bool) {
    if (const auto queue = queue_.lock()) queue->Serve();
  }

  void OnTick(bool) {
    if (const auto queue = queue_.lock()) queue->Tick();
  }

  const std::weak_ptr<MemoryQueue> queue_;
  const std::shared_ptr<CompletionLoop> loop_;
  grpc::Alarm alarm_;
  Step<QueueTimer> serve_{&QueueTimer::OnServe};
  Step<QueueTimer> tick_{&QueueTimer::OnTick};
};

}  // namespace

std::shared_ptr<MemoryQueue> NewMemoryQueue(const MemoryLimits& limits, Clock& clock,
                                            std::shared_ptr<CompletionLoop> loop) {
  auto queue = std::make_shared<MemoryQueue>(limits, clock);
  const auto timer = std::make_shared<QueueTimer>(queue, std::move(loop));
  queue->set_wakeups(
      {.serve = [timer] { timer->ServeSoon(); }, .tick = [timer] { timer->TickLater(); }});
  return queue;
}

uint64_t ConnectionOf(const grpc::ServerContext& context) {
  return std::hash<std::string>()(context.peer());
}

absl::Duration WaitMaxOf(const grpc::ServerContext& context, Clock& clock) {
  const absl::Duration left = std::min(TimeLeft(context, clock), absl::Minutes(1));
  return left - std::min(left / 2, absl::Seconds(3));
}

void SizeHistory::Note(uint64_t connection, uint64_t bytes) {
  const uint64_t estimate = std::max(bytes, Estimate(connection) / 2);
  sizes_[connection % sizes_.size()] =
      static_cast<uint32_t>(std::clamp<uint64_t>(estimate, 1, UINT32_MAX));
}

void RequestQueue::Enter(std::optional<Claim>& claim, uint64_t connection,
                         const grpc::ServerContext& context, Claim::Done done) {
  const uint64_t estimate = sizes_.Estimate(connection);
  claim.emplace(estimate > 0 && estimate <= kSmallMessageBytes ? small_ : large_, connection);
  claim->Ask(
      {.bytes = std::max(estimate, kUnreadRequestBytes), .wait_max = WaitMaxOf(context, clock_)},
      std::move(done));
}

bool RequestQueue::IsInWrongLane(Claim& claim, uint64_t connection) const {
  return &claim.queue() == small_.get() && sizes_.Estimate(connection) > kSmallMessageBytes;
}

void RequestQueue::NoteRead(Claim& claim, uint64_t connection, uint64_t bytes) {
  sizes_.Note(connection, bytes);
  claim.Set(bytes > kSmallMessageBytes ? bytes : 0);
  claim.queue().Grant();  // At once, so that small requests that came together stay together.
}

}  // namespace nokv::net
