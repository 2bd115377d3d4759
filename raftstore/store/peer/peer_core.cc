#include "raftstore/store/peer/peer_core.h"

#include "lib/region/region_proto.h"
#include "raftstore/store/requests/request.h"

namespace nokv::store {

RegionError PeerCore::NotLeaderNow() const {
  const raft::PeerId leader = raft->leader() != raft::kNobody ? raft->leader() : ExpectedLeader();
  return NotLeader(region, leader == raft->id() ? raft::kNobody : leader);
}

RegionError PeerCore::OtherVersion(const Command& command) const {
  RegionError error = EpochNotMatch(region);
  const uint64_t version = ContextOf(command)->epoch().version();
  for (const Region& child : children) {
    if (child.epoch.version <= version) continue;
    *error.mutable_epoch_not_match()->add_current_regions() = nokv::ToProto(child);
  }
  return error;
}

RegionError PeerCore::Busy(std::string_view what) const {
  return ServerIsBusy(what, shared.options.busy_wait);
}

void PeerCore::RefuseBusy(Pending& pending, std::string_view what) const {
  ++shared.statistics.refused_busy;
  pending.Answer(Refuse(pending.command, Busy(what)));
}

void PeerCore::Dismiss(Pending& pending) const {
  const Command& command = pending.command;
  const bool is_current = ContextOf(command)->epoch().version() == region.epoch.version;
  pending.Answer(Refuse(command, is_current ? NotLeaderNow() : OtherVersion(command)));
}

}  // namespace nokv::store
