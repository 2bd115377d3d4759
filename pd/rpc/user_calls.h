// The calls that an ordinary user may make. The leader doesn't know callers, so the member that the
// client reaches rewrites the request and the response.
//
// Routes lose all boundaries that aren't the user's own keys (lib/auth/users/key_ranges.h), and all
// that their regions tell about the data of others. Holds get names that only this user can reach.
//
// Thread-safety: safe. `caller` must have an account.
#pragma once

#include "lib/auth/users/caller.h"
#include "pd/group/member.h"

namespace nokv::pd {

void CallAsUser(Member& member, const users::Caller& caller, v1::GetRegionByKeyRequest request,
                Reply<v1::GetRegionByKeyResponse> reply);
void CallAsUser(Member& member, const users::Caller& caller, v1::ScanRegionsRequest request,
                Reply<v1::ScanRegionsResponse> reply);
void CallAsUser(Member& member, const users::Caller& caller, v1::RoutesRequest request,
                Reply<v1::RoutesResponse> reply);
void CallAsUser(Member& member, const users::Caller& caller, v1::TsoRequest request,
                Reply<v1::TsoResponse> reply);
void CallAsUser(Member& member, const users::Caller& caller, v1::HoldGcRequest request,
                Reply<v1::HoldGcResponse> reply);

}  // namespace nokv::pd
