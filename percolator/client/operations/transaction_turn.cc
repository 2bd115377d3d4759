#include "percolator/client/transaction_turn.h"

#include "percolator/client/routing/timer.h"

#include <utility>

namespace nokv::client {
namespace {

constexpr int kIdleTicksWithTurn = 3;

}  // namespace

uint64_t TransactionTurn::Add(const TurnKeys& keys) {
  MutexLock lock(mutex_);
  if (is_taken_) return 0;
  const auto append = [](auto& to, const auto& from) {
    to.insert(to.end(), from.begin(), from.end());
  };
  append(turn_.keys.write_keys, keys.write_keys);
  append(turn_.keys.write_ranges, keys.write_ranges);
  append(turn_.keys.read_keys, keys.read_keys);
  append(turn_.keys.read_ranges, keys.read_ranges);
  if (turn_.owner == 0) {
    turn_.owner = client_.RandomNumber() | 1;
    TickLaterLocked();
  }
  return turn_.owner;
}

TurnsRequest TransactionTurn::Take() {
  MutexLock lock(mutex_);
  is_taken_ = true;
  return std::exchange(turn_, {});
}

void TransactionTurn::TickLaterLocked() {
  client_.timer().After(kKeepTurnsInterval, [weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->Tick();
  });
}

void TransactionTurn::Tick() {
  MutexLock lock(mutex_);
  if (is_taken_) return;
  if (is_waiting_.load(std::memory_order_relaxed)) NoteProgress();
  if (idle_ticks_++ < kIdleTicksWithTurn) client_.KeepTurns(turn_.keys, turn_.owner);
  TickLaterLocked();
}

}  // namespace nokv::client
