// Returns blocked clients to the event loop when their wait has ended.
//
// `Waiters` (clients/waiters.h) decides which waits end. This class queues those clients before all
// others. If batches may overlap, it also delays the client that has woken them (handovers.h).
//
// The end of a batch has three steps:
//
// 1. WakeAfterBatch(), before the replies are sent.
// 2. QueueFirst(), before the batch's own clients are queued again. One of them may be woken, and
//    must keep its place.
// 3. EndHandovers(), after they are queued.
//
// Thread-safety: none; the event loop's thread owns it.
#pragma once

#include "gateway/clients/waiters.h"
#include "gateway/command/host.h"
#include "gateway/server/handovers.h"
#include "gateway/server/ready_clients.h"

#include <cstdint>
#include <functional>
#include <span>
#include <vector>

namespace nokv::server {

class Wakeups {
 public:
  // Adds the client to the ready ones, unless it is gone, is queued already, or can't run.
  using QueueClient = std::function<void(uint64_t client)>;

  struct Woken {
    std::vector<uint64_t> all = {};
    std::vector<uint64_t> running = {};  // Without those that are held for their turn.
    std::vector<command::Waiters::Replacement> replacements = {};
  };

  // `host` and `ready` must outlive this object.
  Wakeups(command::Host& host, ReadyClients& ready, QueueClient queue);

  // Wakes and queues the clients whose wait has ended outside of a batch, as by a timeout.
  void WakeBetweenBatches();

  // Wakes the clients whose wait has ended by the end of a batch. `clients` are those of the batch.
  Woken WakeAfterBatch(std::span<const uint64_t> clients, uint64_t now_nanos);

  // Queues the woken clients before those that have sent something meanwhile.
  void QueueFirst(const Woken& woken);

  // Queues the clients that were delayed for `clients`, whose batch has ended.
  void EndHandovers(std::span<const uint64_t> clients, const Woken& woken);

  // Queues the clients that have been delayed for too long.
  void EndLateHandovers(uint64_t now_nanos);

  // Queues the client that was delayed for this one, which is gone.
  void NoteGone(uint64_t client) { EndHandover(client); }

  // True if the client's next command must wait for clients that it has woken.
  bool IsDelayed(const command::Session& session) const {
    return handovers_.IsDelayed(session.id) && !session.was_woken;
  }

 private:
  Woken WakeClients();
  void EndHandover(uint64_t client);
  void PassHandovers(std::span<const command::Waiters::Replacement> replacements);

  command::Host& host_;
  command::Waiters& waiters_;
  ReadyClients& ready_;
  const QueueClient queue_;
  Handovers handovers_;  // Used only if batches may overlap.
};

}  // namespace nokv::server
