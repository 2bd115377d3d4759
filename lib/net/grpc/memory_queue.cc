#include "lib/net/grpc/memory_queue.h"

#include <algorithm>

namespace nokv::net {
namespace {

constexpr uint64_t kSlowUploadNanos = 300'000'000;
constexpr uint64_t kStalledNanos = 2'000'000'000;
constexpr uint64_t kStalledUploadNanos = 10'000'000'000;  // It may be arriving over a slow link.
constexpr uint64_t kAbandonedNanos = 30'000'000'000;
constexpr uint64_t kUploadGrowthBytesMin = 112 << 20;  // More than the largest request.

}  // namespace

uint64_t MemoryQueue::LimitLocked() const { return limits_.bytes_max / (is_process_full_ ? 4 : 1); }

uint64_t MemoryQueue::BytesOfLocked(uint64_t connection) const {
  const auto found = connections_.find(connection);
  return found == connections_.end() ? 0 : found->second.bytes;
}

void MemoryQueue::SetLocked(Claim& claim, uint64_t bytes) {
  parked_bytes_ -= std::exchange(claim.parked_bytes_, 0);
  if (claim.transfer_) transfers_.erase(*std::exchange(claim.transfer_, std::nullopt));
  if (bytes == 0 && claim.bytes_ == 0 && !claim.waiting_) return;
  Connection& connection = connections_[claim.connection_];
  if (claim.waiting_) {
    connection.waiting.erase(*std::exchange(claim.waiting_, std::nullopt));
    if (connection.waiting.empty()) {
      turns_.erase(std::find(turns_.begin(), turns_.end(), claim.connection_));
    }
  }
  const uint64_t before = std::exchange(claim.bytes_, bytes);
  bytes_ = bytes_ + bytes - (std::exchange(claim.is_set_aside_, false) ? 0 : before);
  connection.bytes = connection.bytes + bytes - before;
  if (connection.bytes == 0 && connection.waiting.empty()) connections_.erase(claim.connection_);
  if (bytes < before && !turns_.empty() && !std::exchange(is_serve_due_, true)) wakeups_.serve();
}

void MemoryQueue::AskForTickLocked() {
  if (!std::exchange(is_tick_due_, true)) wakeups_.tick();
}

void MemoryQueue::EndWaitLocked(Claim& claim, const absl::Status& status, Actions& actions) {
  SetLocked(claim, status.ok() ? claim.request_.bytes : 0);
  actions.emplace_back([done = std::exchange(claim.done_, nullptr), status] { done(status); });
}

void MemoryQueue::Grant() {
  Actions actions;
  {
    MutexLock lock(mutex_);
    for (size_t skipped = 0; skipped < turns_.size() && bytes_ < LimitLocked();) {
      const Connection& connection = connections_[turns_.front()];
      const bool has_room = connection.bytes < LimitLocked() / 2;
      if (!has_room || connection.waiting.size() > 1) {
        turns_.splice(turns_.end(), turns_, turns_.begin());
      }
      skipped = has_room ? 0 : skipped + 1;
      if (has_room) EndWaitLocked(*connection.waiting.front(), absl::OkStatus(), actions);
    }
  }
  for (const std::function<void()>& action : actions) action();
}

void MemoryQueue::Serve() {
  {
    MutexLock lock(mutex_);
    is_serve_due_ = false;
  }
  Grant();
}

void MemoryQueue::Tick() {
  const uint64_t process_bytes = limits_.process_bytes ? limits_.process_bytes() : 0;
  Actions actions;
  {
    MutexLock lock(mutex_);
    is_tick_due_ = false;
    is_process_full_ = process_bytes > limits_.process_bytes_max;
    WatchUploadsLocked(process_bytes, actions);
    if (!turns_.empty()) {
      ParkStalledWorkLocked();
      EndStalledLocked(actions);
      EndLongWaitsLocked(actions);
      AskForTickLocked();
    }
  }
  for (const std::function<void()>& action : actions) action();
  Grant();
}

// gRPC tells neither the size nor the progress of a message before all of it is in memory. So the
// growth of the process during an upload stands for the bytes that uploads have brought.
void MemoryQueue::WatchUploadsLocked(uint64_t process_bytes, Actions& actions) {
  const uint64_t now_nanos = clock_.MonotonicNanos();
  const uint64_t growth_max = std::max(4 * limits_.bytes_max, kUploadGrowthBytesMin);
  const uint64_t others_growth_max = is_process_full_ ? limits_.bytes_max : growth_max;
  bool is_oldest = true;
  bool may_set_aside = !is_process_full_;
  for (Claim* const claim : transfers_) {
    if (claim->kind_ != Claim::Transfer::kUpload || claim->cancel_ == nullptr) continue;
    AskForTickLocked();
    uint64_t& least = claim->least_process_bytes_;
    if (process_bytes > 0) least = std::min(least, process_bytes);
    const uint64_t growth = process_bytes - std::min(least, process_bytes);
    may_set_aside &= growth < limits_.bytes_max;
    const uint64_t nanos = now_nanos - claim->since_nanos_;
    const bool is_silent = nanos >= kStalledNanos && growth < LimitLocked() / 4;
    if (growth > (std::exchange(is_oldest, false) ? growth_max / 2 * 3 : others_growth_max)) {
      actions.push_back(std::exchange(claim->cancel_, nullptr));
    } else if ((is_silent || (may_set_aside && nanos >= kSlowUploadNanos)) &&
               !std::exchange(claim->is_set_aside_, true)) {
      bytes_ -= claim->bytes_;
    }
  }
}

void MemoryQueue::ParkStalledWorkLocked() {
  const uint64_t now_nanos = clock_.MonotonicNanos();
  for (auto at = transfers_.begin(); at != transfers_.end();) {
    Claim& claim = **at++;
    if (now_nanos - claim.since_nanos_ < kStalledNanos) return;
    const uint64_t bytes = claim.bytes_;
    if (claim.kind_ != Claim::Transfer::kWork || parked_bytes_ + bytes > 2 * LimitLocked())
      continue;
    SetLocked(claim, 0);
    claim.parked_bytes_ = bytes;
    parked_bytes_ += bytes;
  }
}

// Keeps a quarter of the memory free of stalled transfers. The oldest ones end first.
void MemoryQueue::EndStalledLocked(Actions& actions) {
  const uint64_t now_nanos = clock_.MonotonicNanos();
  uint64_t stalled_bytes = 0;
  for (auto at = transfers_.rbegin(); at != transfers_.rend(); ++at) {
    Claim& claim = **at;
    const uint64_t nanos = now_nanos - claim.since_nanos_;
    if (claim.cancel_ == nullptr || nanos < kStalledNanos) continue;
    if (claim.kind_ == Claim::Transfer::kUpload && nanos < kStalledUploadNanos) continue;
    const bool blocks_all = !claim.is_set_aside_ && bytes_ >= LimitLocked();
    const bool blocks_own = BytesOfLocked(claim.connection_) >= LimitLocked() / 2;
    if (blocks_all) stalled_bytes += claim.bytes_;
    if ((blocks_all && stalled_bytes > LimitLocked() / 4 * 3) ||
        ((blocks_all || blocks_own) && nanos >= kAbandonedNanos)) {
      actions.push_back(std::exchange(claim.cancel_, nullptr));
    }
  }
}

void MemoryQueue::EndLongWaitsLocked(Actions& actions) {
  const uint64_t now_nanos = clock_.MonotonicNanos();
  std::unordered_map<uint64_t, uint64_t> stalled_bytes;
  for (const Claim* const claim : transfers_) {
    if (now_nanos - claim->since_nanos_ < kStalledNanos) break;
    stalled_bytes[claim->connection_] += claim->bytes_;
  }
  std::vector<std::pair<Claim*, absl::Status>> failures;
  for (const uint64_t connection : turns_) {
    for (Claim* const claim : connections_[connection].waiting) {
      const absl::Duration waited = absl::Nanoseconds(now_nanos - claim->since_nanos_);
      if (waited >= claim->request_.wait_max) {
        failures.emplace_back(
            claim, ResourceExhaustedError("the server is overloaded: this call has waited {} ms "
                                          "for memory; try again later, or with a longer deadline",
                                          absl::ToInt64Milliseconds(waited)));
      } else if (claim->request_.fails_behind_stalled &&
                 stalled_bytes[connection] >= LimitLocked() / 2) {
        failures.emplace_back(
            claim, ResourceExhaustedError("this connection has {} bytes of unread answers; read "
                                          "or cancel its open scans",
                                          stalled_bytes[connection]));
      }
    }
  }
  for (const auto& [claim, status] : failures) EndWaitLocked(*claim, status, actions);
}

void MemoryQueue::Claim::Ask(const Request& request, Done done) {
  MemoryQueue& owner = *queue_;
  {
    MutexLock lock(owner.mutex_);
    owner.SetLocked(*this, 0);
    const bool is_behind = owner.is_serve_due_ && !owner.turns_.empty();
    const bool must_wait = is_behind || owner.bytes_ >= owner.LimitLocked() ||
                           owner.BytesOfLocked(connection_) >= owner.LimitLocked() / 2;
    if (must_wait && request.bytes > 0) {
      Claims& waiting = owner.connections_[connection_].waiting;
      if (waiting.empty()) owner.turns_.push_back(connection_);
      waiting_ = waiting.insert(waiting.end(), this);
      request_ = request;
      done_ = std::move(done);
      since_nanos_ = owner.clock_.MonotonicNanos();
      return owner.AskForTickLocked();
    }
    owner.SetLocked(*this, request.bytes);
  }
  done(absl::OkStatus());
}

bool MemoryQueue::Claim::TryTakeSpare(uint64_t bytes) {
  MemoryQueue& owner = *queue_;
  MutexLock lock(owner.mutex_);
  const uint64_t limit = owner.LimitLocked();
  if (owner.bytes_ >= limit / 2 || owner.BytesOfLocked(connection_) >= limit / 4) return false;
  owner.SetLocked(*this, bytes);
  return true;
}

bool MemoryQueue::Claim::TryResize(uint64_t bytes) {
  MemoryQueue& owner = *queue_;
  MutexLock lock(owner.mutex_);
  const bool has_room = owner.bytes_ - bytes_ < owner.LimitLocked() &&
                        owner.BytesOfLocked(connection_) - bytes_ < owner.LimitLocked() / 2;
  // An estimate that was nearly right is not worth doing the work again.
  if (!has_room && bytes > bytes_ + bytes_ / 4) return false;
  owner.SetLocked(*this, bytes);
  return true;
}

void MemoryQueue::Claim::Set(uint64_t bytes) {
  MemoryQueue& owner = *queue_;
  MutexLock lock(owner.mutex_);
  owner.SetLocked(*this, bytes);
}

void MemoryQueue::Claim::Begin(Transfer transfer, std::function<void()> cancel) {
  MemoryQueue& owner = *queue_;
  MutexLock lock(owner.mutex_);
  if (bytes_ == 0) return;
  transfer_ = owner.transfers_.insert(owner.transfers_.end(), this);
  cancel_ = std::move(cancel);
  since_nanos_ = owner.clock_.MonotonicNanos();
  kind_ = transfer;
  least_process_bytes_ = UINT64_MAX;
  if (kind_ == Transfer::kUpload) owner.AskForTickLocked();
}

}  // namespace nokv::net
