// Carries Raft messages between stores: two streams to each store, in batches, without blocking.
//
// On each lane, messages from one incarnation of a store to another store arrive in order and at
// most once, even across reconnects. There is no order between lanes. Any message may be lost. Most
// losses are reported to the sender, except those of frames that the network had already accepted
// when a connection broke.
//
// A store that is dead, slow or unreachable costs a bounded queue until the transport detects this,
// and nothing after that. Messages to other stores don't wait for it.
//
// Thread-safety: safe.
#pragma once

#include "engine/base/mutex.h"
#include "engine/base/status.h"
#include "raftstore/transport/dependencies.h"
#include "raftstore/transport/lane_sender.h"
#include "raftstore/transport/receiver.h"

#include <array>
#include <map>
#include <memory>
#include <vector>

namespace nokv::transport {

class Transport {
 public:
  // InvalidArgument for bad options or a bad identity.
  static absl::StatusOr<std::unique_ptr<Transport>> Create(const Identity& self,
                                                           const TransportOptions& options,
                                                           const Dependencies& dependencies);

  ~Transport();

  // Never blocks. Pass all messages of a round to a store in one call, so that they need few
  // batches. Messages that can't be sent are reported to Inbox::OnUndelivered().
  void Send(StoreId to, std::vector<Envelope> envelopes);

  // Checks the time limits. Call this about every 100 ms.
  void Tick();

  // Deletes all state about a store. Call this when PD has removed the store permanently.
  void Forget(StoreId store);

  // Call this about once a second, but only while PD answers. PD then keeps old copies of
  // directories out, so a store that was refused because of a copy can be accepted again.
  void ForgetEndedRivals() { receiver_->ForgetEndedRivals(); }

  // The network passes each stream that another store opens to this acceptor.
  std::shared_ptr<Acceptor> acceptor() { return receiver_; }

  // Ends all streams. Drops waiting messages without a report.
  void Close();

  std::vector<LaneStatus> lanes();

  ReceiverStatus receiver() { return receiver_->status(); }

 private:
  using Lanes = std::array<std::shared_ptr<LaneSender>, kLanes>;

  // The lanes to all stores. The receiver shares them, because the network may keep it longer than
  // the transport lives.
  struct Senders {
    void NoteAlive(StoreId store);

    Mutex mutex;
    bool is_closed ABSL_GUARDED_BY(mutex) = false;
    std::map<StoreId, Lanes> stores ABSL_GUARDED_BY(mutex);

    // New lanes start with higher sequence numbers than this. If a forgotten store comes back, it
    // may still remember the old numbers, and refuses lower ones.
    uint64_t forgotten_sequence ABSL_GUARDED_BY(mutex) = 0;
  };

  Transport(const Identity& self, const TransportOptions& options,
            const Dependencies& dependencies);

  Lanes LanesTo(StoreId store);
  std::vector<std::shared_ptr<LaneSender>> AllLanes();

  const Identity self_;
  const TransportOptions options_;
  const Dependencies dependencies_;
  const std::shared_ptr<Senders> senders_ = std::make_shared<Senders>();
  const std::shared_ptr<Receiver> receiver_;
};

}  // namespace nokv::transport
