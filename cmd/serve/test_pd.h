// A PD client for tests that never answers. A test overrides the calls that it needs.
//
// Thread-safety: none.
#pragma once

#include "pd/client/pd_client.h"

namespace nokv::serve {

class SilentPd : public pd::PdClient {
 public:
  void Tso(pd::v1::TsoRequest, pd::Done<pd::v1::TsoResponse>) override {}

  void StoreHeartbeat(pd::v1::StoreHeartbeatRequest,
                      pd::Done<pd::v1::StoreHeartbeatResponse>) override {}

  void RegionHeartbeat(pd::v1::RegionHeartbeatRequest,
                       pd::Done<pd::v1::RegionHeartbeatResponse>) override {}

  void GetRegionByKey(pd::v1::GetRegionByKeyRequest,
                      pd::Done<pd::v1::GetRegionByKeyResponse>) override {}

  void ScanRegions(pd::v1::ScanRegionsRequest, pd::Done<pd::v1::ScanRegionsResponse>) override {}

  void AllocId(pd::v1::AllocIdRequest, pd::Done<pd::v1::AllocIdResponse>) override {}
};

}  // namespace nokv::serve
