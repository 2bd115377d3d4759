// Builds the answers of PD's leader for the tests of this folder.
//
// Thread-safety: pure functions.
#pragma once

#include "proto/pd.pb.h"
#include "proto/pd_group.pb.h"

#include <cstdint>
#include <string>

namespace nokv::dashboard {

inline pd::v1::StoreStatus& AddStore(pd::v1::OverviewResponse& overview, uint64_t id) {
  pd::v1::StoreStatus& store = *overview.mutable_status()->add_stores();
  store.mutable_store()->set_id(id);
  store.mutable_store()->set_address("store-" + std::to_string(id) + ":20160");
  store.mutable_store()->set_state(meta::v1::STORE_STATE_UP);
  store.set_peers(10);
  store.set_region_bytes(100);
  store.mutable_stats()->set_capacity_bytes(1'000);
  store.mutable_stats()->set_available_bytes(750);
  store.mutable_stats()->mutable_traffic()->set_process(id);
  return store;
}

// Returns a healthy cluster whose leader has run for long. The stores have the IDs from 1 on.
inline pd::v1::OverviewResponse OverviewOf(uint64_t stores) {
  pd::v1::OverviewResponse overview;
  overview.set_pd_process(1);
  overview.mutable_tasks();
  overview.mutable_status()->set_uptime_ms(1'000'000);
  overview.mutable_status()->set_regions(10);
  overview.mutable_status()->set_gives_timestamps(true);
  for (uint64_t id = 1; id <= stores; ++id) AddStore(overview, id);
  return overview;
}

inline pd::v1::StoreStatus& StoreOf(pd::v1::OverviewResponse& overview, int id) {
  return *overview.mutable_status()->mutable_stores(id - 1);
}

// Returns the view of member 1 of three.
inline pd::v1::MembersResponse MembersOf(uint64_t leader_id) {
  pd::v1::MembersResponse view;
  view.set_cluster_id(0xab);
  view.set_member_id(1);
  view.set_leader_id(leader_id);
  for (uint64_t id = 1; id <= 3; ++id) view.add_members()->mutable_member()->set_id(id);
  return view;
}

}  // namespace nokv::dashboard
