// The conditions of a prewrite (kv.proto), with which it commits in one phase.
//
// Thread-safety: pure functions.
#pragma once

#include "lib/region/region.h"
#include "percolator/mvcc/conditions.h"
#include "proto/kv.pb.h"
#include "raftstore/store/requests/latches.h"

namespace nokv::store {

// Sets `is_one_phase` if the request has conditions that this region can check. Otherwise it drops
// them. A request without conditions stays as it is.
void ChoosePhases(kv::v1::PrewriteRequest& request, const Region& region);

// Turns the request into the first of two phases. If it can't be one, it will be refused.
void DropConditions(kv::v1::PrewriteRequest& request);

// The result points into the request.
mvcc::Conditions ConditionsOf(const kv::v1::PrewriteRequest& request);

// True if a write that is in progress may change the result of a check at `point`.
bool MustWait(const mvcc::Conditions& conditions, const Latches& latches, const ReadPoint& point);

}  // namespace nokv::store
