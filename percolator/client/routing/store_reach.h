// Passes calls on to a network, and finds the stores that report to PD but don't answer this
// client.
//
// A failed call makes its store a suspect, and any answer clears it. Only suspects get test
// commands, so a healthy cluster gets none, and an overloaded store that answers is not listed.
//
// Thread-safety: safe.
#pragma once

#include "percolator/client/routing/kv_network.h"
#include "proto/pd.pb.h"

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace nokv::client {

struct UnreachableStores {
  std::vector<uint64_t> ids = {};
  bool have_leaders = false;
};

class StoreReach final : public KvNetwork {
 public:
  // `network` must outlive this object.
  explicit StoreReach(KvNetwork& network);

  void Call(const std::string& address, kv::v1::Command command, absl::Duration timeout,
            Done done) override;

  // Tests the suspects again, and returns those that have stayed suspects for several reviews. Call
  // this about once a second.
  UnreachableStores Review(uint64_t cluster_id, const pd::v1::StatusResponse& status);

 private:
  struct Suspects;

  KvNetwork& network_;
  const std::shared_ptr<Suspects> suspects_;  // Calls may end after this object.
};

}  // namespace nokv::client
