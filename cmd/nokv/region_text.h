// Formats regions and their replicas for `nokv region` and `nokv regions`.
//
// Thread-safety: pure functions.
#pragma once

#include "engine/base/status.h"
#include "lib/region/region.h"
#include "proto/pd.pb.h"
#include "proto/raft.pb.h"

#include <nlohmann/json_fwd.hpp>

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::cli {

// Decodes a key from the command line. It accepts bounds as RegionsText() prints them, and escaped
// keys as the other commands print them.
absl::StatusOr<std::string> BoundFromText(const std::string& text);

// Returns the state of a replica: "voter", "learner", "catching up", "left behind", "quarantined",
// or "missing" if its store doesn't answer. During a change it can be "joining" or "leaving".
// `index` is the position among the region's peers.
std::string_view ReplicaState(const pd::v1::Route& route, int index);

// Returns the store that leads the region, or 0 if PD knows no leader.
uint64_t LeaderStore(const pd::v1::Route& route);

// Returns one row for each region: "3  a  b  yes  1.2 GiB  1  1, 2, 4 (learner, catching up)".
std::string RegionsText(const std::vector<pd::v1::Route>& routes);

nlohmann::ordered_json RegionsJson(const std::vector<pd::v1::Route>& routes);

// The result of comparing a region's replicas.
struct ComparedRegion {
  uint64_t region = 0;
  raft::v1::ComparisonResult result = {};
};

// True if there is a result, and all replicas have the same data.
bool AreEqual(const raft::v1::ComparisonResult& result);

// Returns one row for each region: "3  4711  1.2 MiB  equal on stores 1, 2, 4".
std::string ComparisonsText(const std::vector<ComparedRegion>& regions);

nlohmann::ordered_json ComparisonsJson(const std::vector<ComparedRegion>& regions);

// Returns STORE:PEER pairs, with + after learners: "1:101,2:201+".
std::string PeersText(const Region& region);

// Returns the region's ID, bounds, epoch and peers.
nlohmann::ordered_json RegionJson(const Region& region);

}  // namespace nokv::cli
