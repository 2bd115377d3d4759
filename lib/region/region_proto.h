// Converts regions to and from the messages of proto/meta.proto.
//
// Thread-safety: pure functions.
#pragma once

#include "lib/region/region.h"
#include "proto/meta.pb.h"

namespace nokv {

meta::v1::RegionEpoch ToProto(const Epoch& epoch);
meta::v1::Peer ToProto(const Peer& peer);
meta::v1::Region ToProto(const Region& region);

Epoch FromProto(const meta::v1::RegionEpoch& proto);

// Sorts the peers, but checks nothing: CheckRegion() refuses invalid values and unknown roles.
Region FromProto(const meta::v1::Region& proto);

}  // namespace nokv
