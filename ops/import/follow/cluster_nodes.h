// The reply of a Redis Cluster's node to CLUSTER NODES. It has one line for each node:
//
//   line  = id ip:port@bus[,hostname[,...]] flags master ping pong epoch link slots...
//   slots = slot | first-last | "[" slot "->-" id "]" | "[" slot "-<-" id "]"
//
// Thread-safety: pure functions.
#pragma once

#include "engine/base/status.h"
#include "gateway/backend/key_encoding.h"
#include "ops/import/follow/source_address.h"

#include <bitset>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::backup {

using SlotSet = std::bitset<backend::kSlots>;

struct ClusterNode {
  std::string id = {};
  std::vector<SourceAddress> addresses = {};  // To be tried in this order.
  std::string master_id = {};                 // "-" for a master.
  uint64_t epoch = 0;                         // Among claims to a slot, the highest epoch wins.
  SlotSet slots = {};
  bool is_asked = false;  // This node has sent the reply.
  bool is_failing = false;
  bool moves_slots = false;  // Known only if `is_asked`.
};

// The addresses get the user, the password and the scheme of `seed`. A node that has never met
// another doesn't know its own address, and gets `seed`.
absl::StatusOr<std::vector<ClusterNode>> ParseClusterNodes(std::string_view text,
                                                           const SourceAddress& seed);

// Names the first range for messages, such as "slots 0-5460".
std::string NameOfSlots(const SlotSet& slots);

}  // namespace nokv::backup
