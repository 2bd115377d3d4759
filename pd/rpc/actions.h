// Describes administrative requests for the log. The text is empty if a request only reads, or only
// notes progress. It never has a password's hash.
//
// Thread-safety: pure functions.
#pragma once

#include "lib/auth/users/user_set.h"
#include "proto/pd.pb.h"
#include "proto/pd_group.pb.h"

#include <string>

namespace nokv::pd {

std::string ActionOf(const v1::RemoveRegionRequest& request);
std::string ActionOf(const v1::SetStoreIntentRequest& request);
std::string ActionOf(const v1::ChangeRegionRequest& request);
std::string ActionOf(const v1::JoinStoreRequest& request);
std::string ActionOf(const v1::SetBorderRequest& request);
std::string ActionOf(const v1::RecoverRegionsRequest& request);
std::string ActionOf(const v1::GiveUpRegionRequest& request);
std::string ActionOf(const v1::SetSchedulingRequest& request);
std::string ActionOf(const v1::SetRestoreRequest& request);
std::string ActionOf(const v1::NoteBackupRequest& request);
std::string ActionOf(const v1::RemoveMemberRequest& request);
std::string ActionOf(const v1::MoveLeaderRequest& request);

// Tells how the request differs from `before`. A large change is cut short.
std::string ActionOf(const v1::ChangeUsersRequest& request, const users::UserSet& before);

}  // namespace nokv::pd
