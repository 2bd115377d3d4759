// The permissions that each call needs. The store's own client is a node, so nothing behind the
// service checks them.
//
// Thread-safety: pure functions.
#pragma once

#include "engine/base/status.h"
#include "lib/auth/users/caller.h"
#include "proto/txn.pb.h"

namespace nokv::txn {

// A refusal has a typed detail, with the key that the caller may not use.
absl::Status CheckPermitted(const users::Caller& caller, const v1::BeginRequest& request);
absl::Status CheckPermitted(const users::Caller& caller, const v1::GetRequest& request);
absl::Status CheckPermitted(const users::Caller& caller, const v1::BatchGetRequest& request);
absl::Status CheckPermitted(const users::Caller& caller, const v1::ScanRequest& request);
absl::Status CheckPermitted(const users::Caller& caller, const v1::CommitRequest& request);
absl::Status CheckPermitted(const users::Caller& caller, const v1::GetStatusRequest& request);
absl::Status CheckPermitted(const users::Caller& caller, const v1::BeginAndGetRequest& request);
absl::Status CheckPermitted(const users::Caller& caller, const v1::KeepAliveRequest& request);
absl::Status CheckPermitted(const users::Caller& caller, const v1::AbandonRequest& request);
absl::Status CheckPermitted(const users::Caller& caller, const v1::WriteRequest& request);
absl::Status CheckPermitted(const users::Caller& caller, const v1::GetWriteIdsRequest& request);
absl::Status CheckPermitted(const users::Caller& caller, const v1::CountRequest& request);
absl::Status CheckPermitted(const users::Caller& caller, const v1::GetClusterRequest& request);
absl::Status CheckPermitted(const users::Caller& caller, const v1::DeleteRangeRequest& request);
absl::Status CheckPermitted(const users::Caller& caller, const v1::WatchRequest& request);

}  // namespace nokv::txn
