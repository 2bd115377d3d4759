// The receiving side of the transport: accepts or refuses streams, checks each frame, and passes
// the messages to the inbox.
//
// Invariant: there is at most one accepted stream for each store and lane. A newer stream ends the
// older one. All other streams are strangers: they have not sent a hello yet, or were refused. The
// number of strangers and their lifetime are limited.
//
// Thread-safety: safe.
#pragma once

#include "engine/base/mutex.h"
#include "raftstore/transport/admission.h"
#include "raftstore/transport/dependencies.h"
#include "raftstore/transport/network.h"

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>

namespace nokv::transport {

struct ReceiverStatus {
  uint64_t streams = 0;    // Accepted streams that are open.
  uint64_t strangers = 0;  // Open streams that have sent no hello yet, or were refused.
  uint64_t frames = 0;
  uint64_t messages = 0;
  uint64_t refused = 0;  // Refused streams.
  uint64_t ended = 0;    // Accepted streams that have ended, except replaced ones.
  std::string last_error = {};
};

class Receiver final : public Acceptor, public std::enable_shared_from_this<Receiver> {
 public:
  // Called after a store's hello was accepted.
  using OnHello = std::function<void(StoreId from)>;

  Receiver(const Identity& self, const TransportOptions& options, const Dependencies& dependencies,
           OnHello on_hello)
      : self_(self),
        options_(options),
        dependencies_(dependencies),
        on_hello_(std::move(on_hello)),
        admission_(self, options.stores_max) {}

  std::shared_ptr<ConnectionEvents> Accept(std::shared_ptr<Connection> connection) override;

  // Ends strangers that did not send a hello, or did not close after a refusal, in time.
  void Tick();

  // Deletes all state about a store. Call this when PD has removed the store permanently.
  void Forget(StoreId store);

  void ForgetEndedRivals();  // See Admission.

  void Close();

  ReceiverStatus status();

 private:
  class Stream;  // One incoming stream.

  absl::Status LetIn(const std::shared_ptr<Stream>& stream, const FrameHeader& header,
                     const Hello& hello);
  absl::Status TakeBatch(const ReceivedFrame& frame, StoreId store, Lane lane);
  void Refuse(const absl::Status& why);
  void Leave(Stream& stream, const absl::Status& why);
  absl::Time Now();

  const Identity self_;
  const TransportOptions options_;
  const Dependencies dependencies_;
  const OnHello on_hello_;

  Mutex mutex_;
  bool is_closed_ ABSL_GUARDED_BY(mutex_) = false;
  Admission admission_ ABSL_GUARDED_BY(mutex_);
  absl::Time refusal_told_ ABSL_GUARDED_BY(mutex_) = absl::InfinitePast();
  uint64_t streams_made_ ABSL_GUARDED_BY(mutex_) = 0;
  std::map<uint64_t, std::shared_ptr<Stream>> strangers_ ABSL_GUARDED_BY(mutex_);  // By number.
  std::map<std::pair<StoreId, Lane>, std::shared_ptr<Stream>> streams_ ABSL_GUARDED_BY(mutex_);
  ReceiverStatus status_ ABSL_GUARDED_BY(mutex_);  // Only the counters and the last error.
};

}  // namespace nokv::transport
