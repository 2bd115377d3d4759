// Feeds StoreHealth, pings the other stores, and hands over the leaderships of a store that steps
// aside. README.md has the rules.
//
// A *ping* is a kQuestion with 0 in `sent_tick`, where questions for reads name a process. Its
// kAnswer repeats the 0, so older programs answer it too. If `force` is set in either, `log_term`
// and `commit` have `now` and `recent` of the sender's Standing, and `hint` has its grace period.
//
// Thread-safety: used only by the loop.
#pragma once

#include "proto/pd.pb.h"
#include "raftstore/store/peer/store_parts.h"
#include "raftstore/transport/envelope.h"

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <utility>
#include <vector>

namespace nokv::store {

class HealthWatch {
 public:
  // Queues a signal behind the messages of this round.
  using Post = std::function<void(StoreId to, transport::Envelope signal)>;

  HealthWatch(const StoreParts& parts, Post post)
      : parts_(parts), shared_(parts.shared), post_(std::move(post)) {}

  // Returns false if the signal is neither a ping nor the answer to one.
  bool Receive(StoreId from, const transport::Envelope& signal);

  // Call in each round. It works in those that send beats, so that its signals share their frames.
  // Returns true if PD should learn of a change.
  bool Run(bool has_sent_beats);

  // Call at the end of each round. A long one earns the store a grace period.
  void EndRound();

  // Adds the health to a heartbeat that has all other fields.
  void Complete(pd::v1::StoreHeartbeatRequest& request) const;
  void Take(const pd::v1::StoreHeartbeatResponse& reply);

 private:
  void NoteGrace(StoreId store, uint64_t ticks);
  void ChooseStores();
  StoreHealth::Observation Look(uint64_t passed_ms);
  void Ping();
  void Send(StoreId to, transport::Signal signal);
  void HandOverSome();
  void Relay(pd::v1::StoreHeartbeatRequest& request) const;

  const StoreParts& parts_;
  Shared& shared_;
  const Post post_;

  std::set<StoreId> named_by_pd_;
  bool is_cut_off_ = false;
  std::set<StoreId> watched_;
  std::set<StoreId> unanswered_;  // They have sent pings.
  std::vector<StoreId> unreachable_;
  uint64_t run_nanos_ = 0;
  uint64_t pings_due_nanos_ = 0;
  uint64_t last_timestamp_ = 0;
  RegionId last_examined_ = 0;
  std::map<RegionId, uint64_t> retry_nanos_;  // For the regions of recent transfers.
};

}  // namespace nokv::store
