#include "percolator/client/routing/admission_queue.h"

#include <algorithm>
#include <cmath>
#include <utility>
#include <vector>

namespace nokv::client {
namespace {

constexpr double kRecentWeightNanos = 500e6;

// One second, and another for 4 MiB. If a write that is merely slow counted as stuck, more would be
// admitted beside it, and all would get slower until they time out.
uint64_t NanosUntilStuck(size_t weight) { return 1'000'000'000 + 240 * uint64_t{weight}; }

}  // namespace

uint64_t AdmissionQueue::Lane::DeadlineOf(const Waiter& waiter) const {
  return waiter.deadline_nanos + (std::max(moved_nanos, waiter.since_nanos) - waiter.since_nanos);
}

void AdmissionQueue::Lane::Take(size_t added, uint64_t now_nanos) {
  weight += added;
  ++operations;
  stuck_nanos = std::min(stuck_nanos, now_nanos + NanosUntilStuck(added));
}

double AdmissionQueue::RecentWeight(uint64_t now_nanos) const {
  return ended_weight_ *
         std::exp(-static_cast<double>(now_nanos - ended_nanos_) / kRecentWeightNanos);
}

// `lane` is null for a region without operations.
bool AdmissionQueue::Fits(const Lane* lane, size_t weight, uint64_t now_nanos) const {
  const bool is_stuck = lane != nullptr && now_nanos >= lane->stuck_nanos;
  size_t operations = 0;
  for (const auto& [region, other] : lanes_) {
    if (is_stuck ? &other != lane : now_nanos >= other.stuck_nanos) continue;
    weight += other.weight;
    operations += other.operations;
  }
  if (weight > weight_max_) return false;
  if (operations < 2) return true;  // One long operation must not keep all others waiting.
  return weight <= weight_max_ / 4 + static_cast<size_t>(is_stuck ? 0 : RecentWeight(now_nanos));
}

bool AdmissionQueue::TryEnter(const Ticket& ticket) {
  if (waiting_ > 0) return false;
  const uint64_t now_nanos = clock_.MonotonicNanos();
  const auto found = lanes_.find(ticket.region);
  if (!Fits(found == lanes_.end() ? nullptr : &found->second, ticket.weight, now_nanos))
    return false;
  lanes_[ticket.region].Take(ticket.weight, now_nanos);
  return true;
}

void AdmissionQueue::Wait(const Ticket& ticket, uint64_t deadline_nanos, Start start) {
  ++waiting_;
  lanes_[ticket.region].waiters.push_back({.order = ++arrivals_,
                                           .weight = ticket.weight,
                                           .since_nanos = clock_.MonotonicNanos(),
                                           .deadline_nanos = deadline_nanos,
                                           .start = std::move(start)});
}

void AdmissionQueue::NoteProgress(const Ticket& ticket) {
  const uint64_t now_nanos = clock_.MonotonicNanos();
  lanes_.at(ticket.region).stuck_nanos = now_nanos + NanosUntilStuck(ticket.weight);
  for (auto& [region, lane] : lanes_) {
    if (now_nanos < lane.stuck_nanos) lane.moved_nanos = now_nanos;
  }
}

void AdmissionQueue::Leave(const Ticket& ticket) {
  Lane& lane = lanes_.at(ticket.region);
  lane.weight -= ticket.weight;
  --lane.operations;
  const uint64_t now_nanos = clock_.MonotonicNanos();
  if (now_nanos < lane.stuck_nanos) {
    ended_weight_ = RecentWeight(now_nanos) + static_cast<double>(ticket.weight);
    ended_nanos_ = now_nanos;
  }
  if (lane.weight > 0) return;
  if (now_nanos < lane.stuck_nanos) lane.stuck_nanos = UINT64_MAX;
  if (lane.waiters.empty()) lanes_.erase(ticket.region);
}

// Returns the lane whose first waiter may begin, or null. Only stuck regions are overtaken.
AdmissionQueue::Lane* AdmissionQueue::NextLane(uint64_t now_nanos) {
  Lane* first = nullptr;
  for (auto& [region, lane] : lanes_) {
    if (lane.waiters.empty()) continue;
    const Waiter& waiter = lane.waiters.front();
    if (now_nanos >= lane.stuck_nanos && !Fits(&lane, waiter.weight, now_nanos)) continue;
    if (first == nullptr || waiter.order < first->waiters.front().order) first = &lane;
  }
  return first != nullptr && Fits(first, first->waiters.front().weight, now_nanos) ? first
                                                                                   : nullptr;
}

void AdmissionQueue::Advance() {
  while (waiting_ > 0) {
    const uint64_t now_nanos = clock_.MonotonicNanos();
    Lane* const lane = NextLane(now_nanos);
    if (lane == nullptr) return;
    if (now_nanos >= lane->DeadlineOf(lane->waiters.front())) {
      Expire();
      continue;
    }
    const Waiter waiter = std::move(lane->waiters.front());
    lane->waiters.pop_front();
    --waiting_;
    lane->Take(waiter.weight, now_nanos);
    waiter.start(lane->DeadlineOf(waiter));
  }
}

void AdmissionQueue::Expire() {
  if (waiting_ == 0) return;
  const uint64_t now_nanos = clock_.MonotonicNanos();
  std::vector<Start> late;
  for (auto& [region, lane] : lanes_) {
    for (Waiter& waiter : lane.waiters) {
      if (now_nanos >= lane.DeadlineOf(waiter)) late.push_back(std::exchange(waiter.start, {}));
    }
    waiting_ -= std::erase_if(lane.waiters, [](const Waiter& waiter) { return !waiter.start; });
  }
  std::erase_if(lanes_, [](const auto& item) {
    return item.second.weight == 0 && item.second.waiters.empty();
  });
  for (const Start& start : late) start(std::nullopt);
}

}  // namespace nokv::client
