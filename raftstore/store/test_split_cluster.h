// For tests: a cluster whose regions split and change their peers, on orders as PD sends them.
//
// Thread-safety: none.
#pragma once

#include "lib/region/region_proto.h"
#include "raftstore/store/test_cluster.h"

#include <optional>
#include <string>
#include <string_view>

namespace nokv::store {

class SplitCluster : public TestCluster {
 public:
  using TestCluster::TestCluster;

  RegionMeta RegionNow(RegionId region) { return StatusOf(Leader(region), region)->region; }

  // Puts the order into one reply to the region's leader. Returns when the stores have done all
  // that they can without a tick of the clock.
  void Give(RegionId region, pd::v1::Order order) {
    const StoreId leader = Leader(region);
    order.set_region_id(region);
    *order.mutable_epoch() = nokv::ToProto(RegionNow(region).epoch);
    *pd(leader).store_reply.add_orders() = order;
    const size_t heartbeats = pd(leader).store_heartbeats.size();
    while (pd(leader).store_heartbeats.size() == heartbeats) Pass(absl::Milliseconds(20));
    pd(leader).store_reply.clear_orders();
  }

  void OrderSplit(RegionId region, const std::string& key, RegionId child) {
    pd::v1::Order order;
    order.mutable_split()->set_new_region_id(child);
    order.mutable_split()->set_key(key);
    Give(region, order);
  }

  void OrderSplitBy(pd::v1::SplitGoal goal, RegionId region, RegionId child) {
    pd::v1::Order order;
    order.mutable_split()->set_new_region_id(child);
    order.mutable_split()->set_goal(goal);
    Give(region, order);
  }

  void MustSplit(RegionId region, const std::string& key, RegionId child) {
    OrderSplit(region, key, child);
    REQUIRE(RegionNow(region).end_key == key);
  }

  // Adds a learner, or gives it a vote.
  void MustAdd(RegionId region, const nokv::Peer& peer) {
    pd::v1::Order order;
    *order.mutable_change_peers()->add_add() = nokv::ToProto(peer);
    Give(region, order);
    const RegionMeta changed = RegionNow(region);
    REQUIRE(changed.FindPeer(peer.id) != nullptr);
    REQUIRE(changed.FindPeer(peer.id)->role == peer.role);
  }

  // A voter becomes a learner first, and the leader removes the learner a moment later.
  void MustRemove(RegionId region, PeerId peer) {
    pd::v1::Order order;
    order.mutable_change_peers()->add_remove_peer_ids(peer);
    Give(region, order);
    Pass(absl::Seconds(3));
    const RegionMeta changed = RegionNow(region);
    REQUIRE(changed.FindPeer(peer) == nullptr);
  }

  // From now on, PD answers the store's questions with the present state of this region.
  void Tell(StoreId id, RegionId region) {
    const RegionMeta known = RegionNow(region);
    pd(id).known_regions.clear_routes();
    *pd(id).known_regions.add_routes()->mutable_region() = nokv::ToProto(known);
  }

  // The context for the region as this store knows it.
  kv::v1::Context ContextAt(StoreId id, RegionId region) {
    const PeerStatus status = StatusOf(id, region).value();
    kv::v1::Context context = ContextFor(id, region);
    *context.mutable_epoch() = nokv::ToProto(status.region.epoch);
    context.mutable_peer()->set_id(status.peer);
    return context;
  }

  ReplyPtr PutAt(StoreId id, RegionId region, std::string_view key, std::string_view value) {
    kv::v1::Command command = PutCommand(id, key, value, GetTimestamp());
    *command.mutable_prewrite()->mutable_context() = ContextAt(id, region);
    return Submit(id, command);
  }

  void MustPutIn(RegionId region, std::string_view key, std::string_view value) {
    const ReplyPtr reply = PutAt(Leader(region), region, key, value);
    Settle();
    INFO(reply->result().ShortDebugString());
    REQUIRE(reply->prewrite().has_done());
  }

  kv::v1::GetResponse GetIn(RegionId region, std::string_view key, uint64_t at = UINT64_MAX) {
    const StoreId leader = Leader(region);
    kv::v1::Command command = GetCommand(leader, key, at);
    *command.mutable_get()->mutable_context() = ContextAt(leader, region);
    const ReplyPtr reply = Submit(leader, command);
    Settle();
    return reply->get();
  }

  // The last statistics that the region's leader has reported.
  pd::v1::RegionStats ReportedStats(RegionId region) {
    std::optional<pd::v1::RegionStats> stats;
    for (const pd::v1::RegionReport& report : pd(Leader(region)).reports) {
      if (report.region().id() == region && report.has_stats()) stats = report.stats();
    }
    REQUIRE(stats.has_value());
    return *stats;
  }
};

}  // namespace nokv::store
