// Decides which frames this store accepts. Remembers, for each store that has called, its latest
// incarnation and the sequence numbers of its last frames.
//
// Invariant: for each incarnation of a calling store and each lane, the sequence numbers of
// accepted frames only increase, even across connections. Once a newer incarnation has called, all
// frames of older incarnations are refused. So no frame is accepted twice or out of order, and an
// old connection can't replace a newer one. Only ForgetEndedRivals() starts over.
//
// Thread-safety: none.
#pragma once

#include "engine/base/status.h"
#include "raftstore/transport/handshake.h"

#include <array>
#include <cstdint>
#include <optional>
#include <unordered_map>

namespace nokv::transport {

class Admission {
 public:
  // The largest accepted increase of a store's incarnation between two calls. A larger increase is
  // an error or an attack. If it were accepted, all later calls of the real store would be refused.
  // After a restart, this store knows no earlier incarnation, so the limit applies to the first one
  // itself. No store starts so often that it reaches this number.
  static constexpr uint64_t kStartsMax = uint64_t{1} << 40;

  static constexpr int kRivalChecks = 10;

  // Remembers at most `stores_max` stores.
  Admission(const Identity& self, size_t stores_max) : self_(self), stores_max_(stores_max) {}

  // Checks the first frame of a connection. FailedPrecondition: another cluster, a call for another
  // store, an incarnation that is outdated or impossibly high, or a connection older than the
  // current one. InvalidArgument: a store or incarnation of 0. Unimplemented: no common version, or
  // an unsupported lane. ResourceExhausted: too many stores.
  absl::Status TakeHello(const FrameHeader& header, const Hello& hello);

  // Checks a later frame of a connection that TakeHello() accepted. DataLoss if it is not the next
  // frame, FailedPrecondition if a newer incarnation has called.
  absl::Status TakeBatch(const FrameHeader& header, StoreId store, Lane lane);

  void Forget(StoreId store) { callers_.erase(store); }

  // Forgets each store that was refused as outdated kRivalChecks calls ago, unless its newer
  // incarnation has sent a frame since. That one ran on a copy of the directory, and has ended.
  void ForgetEndedRivals();

 private:
  struct Caller {
    uint64_t incarnation = 0;
    std::array<uint64_t, kLanes> sequence = {};  // Sequence number of the last accepted frame.
    // Calls of ForgetEndedRivals() since a hello was refused. An accepted frame resets it.
    std::optional<int> rival_checks = {};
  };

  const Identity self_;
  const size_t stores_max_;
  std::unordered_map<StoreId, Caller> callers_;
};

}  // namespace nokv::transport
