// Checks, reads and answers the commands that wait for turns, and has the limits of their waits.
//
// Thread-safety: pure functions.
#pragma once

#include "raftstore/store/requests/request.h"
#include "raftstore/store/requests/turn_index.h"
#include "raftstore/store/runtime/pending.h"

#include <cstdint>

namespace nokv::store {

// A turn ends so long after its owner's last sign of life. With the store's tick this is below 3 s.
inline constexpr uint64_t kTurnLeaseNanos = 2'700'000'000;

// The longest wait of a command that has not asked for a turn. It is below the clients' default
// timeout of 10 s.
inline constexpr uint64_t kBehindTurnNanosMax = 7'000'000'000;

// Checks a TakeTurnRequest or an EndTurnsRequest.
Refusal CheckTurn(const Command& command, const Region& region, const StoreOptions& options);

// True unless the request is for the single `key`.
inline bool HasSpans(const kv::v1::TakeTurnRequest& request) {
  return !request.writes().empty() || !request.reads().empty();
}

TurnSpans SpansOf(const kv::v1::TakeTurnRequest& request);
TurnSpans SpansOf(const kv::v1::PrewriteRequest& request);

// Returns when to call AskToRepeat() for a command that begins to wait now. Without an answer, its
// client would take the store for dead.
uint64_t RepeatNanos(const Pending& pending, uint64_t now_nanos);
void AskToRepeat(Pending& pending);

void GrantTurn(Pending& pending);
void RefuseAsDeadlock(Pending& pending);

// True if a prewrite must not wait for a turn, and gets GiveWay() instead. Its transaction may have
// locks or turns elsewhere for which the turn's owner waits, or it would rather take a turn itself.
bool MustGiveWay(const kv::v1::PrewriteRequest& request);
void GiveWay(Pending& prewrite, const TurnSpans& own, const TurnSpans& rival);

}  // namespace nokv::store
