#include "gateway/server/wakeups.h"

#include <optional>
#include <utility>

namespace nokv::server {

Wakeups::Wakeups(command::Host& host, ReadyClients& ready, QueueClient queue)
    : host_(host), waiters_(host.clients.waiters), ready_(ready), queue_(std::move(queue)) {}

void Wakeups::WakeBetweenBatches() {
  const Woken woken = WakeClients();
  QueueFirst(woken);
  PassHandovers(woken.replacements);
}

Wakeups::Woken Wakeups::WakeAfterBatch(std::span<const uint64_t> clients, uint64_t now_nanos) {
  Woken woken = WakeClients();
  if (!host_.backend.may_overlap() || clients.empty()) return woken;
  std::vector<uint64_t> takers = woken.all;
  std::erase_if(takers, [this](uint64_t client) { return !waiters_.MayTake(client); });
  // A client that replaces a held one delays that one's writer: see PassHandovers().
  for (const auto& replacement : woken.replacements) std::erase(takers, replacement.earlier);
  handovers_.Begin(clients[0], takers, now_nanos);
  return woken;
}

Wakeups::Woken Wakeups::WakeClients() {
  Woken woken;
  if (!waiters_.empty()) {
    const uint64_t now_ms = host_.now_ms();
    waiters_.Expire(now_ms);
    woken.all = waiters_.TakeWoken();
    woken.running =
        host_.backend.may_overlap() ? waiters_.BeginTurns(woken.all, now_ms) : woken.all;
  }
  for (const uint64_t client : woken.running) {
    const auto found = host_.clients.sessions.find(client);
    if (found == host_.clients.sessions.end()) continue;
    found->second->is_asleep = false;
    found->second->was_woken = true;
  }
  woken.replacements = waiters_.TakeReplacements();
  return woken;
}

void Wakeups::QueueFirst(const Woken& woken) {
  const size_t others = ready_.size();
  for (const uint64_t client : woken.running) queue_(client);
  ready_.MarkLastAsWoken(ready_.size() - others);
}

void Wakeups::EndHandovers(std::span<const uint64_t> clients, const Woken& woken) {
  for (const uint64_t client : clients) EndHandover(client);
  PassHandovers(woken.replacements);
}

void Wakeups::EndLateHandovers(uint64_t now_nanos) {
  for (const uint64_t delayed : handovers_.TakeLate(now_nanos)) queue_(delayed);
}

void Wakeups::EndHandover(uint64_t client) {
  if (const std::optional<uint64_t> delayed = handovers_.End(client)) queue_(*delayed);
}

// Lets clients that were delayed for a held client wait for the one that runs in its place.
void Wakeups::PassHandovers(std::span<const command::Waiters::Replacement> replacements) {
  for (const auto& [held, earlier] : replacements) {
    const auto delayed = handovers_.Pass(held, earlier, host_.clock.MonotonicNanos());
    if (delayed) queue_(*delayed);
  }
}

}  // namespace nokv::server
