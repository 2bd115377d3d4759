#include "percolator/service/permissions.h"

#include "percolator/service/failure.h"

#include <string>
#include <string_view>

namespace nokv::txn {
namespace {

absl::Status MayRead(const users::Caller& caller, std::string_view key) {
  return TranslateRefusal(caller.CheckRead(key), key);
}

absl::Status MayWrite(const users::Caller& caller, std::string_view key) {
  return TranslateRefusal(caller.CheckWrite(key), key);
}

template <typename Range>
absl::Status MayReadRange(const users::Caller& caller, const Range& range) {
  return TranslateRefusal(caller.CheckRead(range.start_key(), range.end_key()), range.start_key());
}

}  // namespace

absl::Status CheckPermitted(const users::Caller&, const v1::BeginRequest&) {
  return absl::OkStatus();
}

absl::Status CheckPermitted(const users::Caller& caller, const v1::GetRequest& request) {
  return MayRead(caller, request.key());
}

absl::Status CheckPermitted(const users::Caller& caller, const v1::BatchGetRequest& request) {
  for (const std::string& key : request.keys()) RETURN_IF_ERROR(MayRead(caller, key));
  return absl::OkStatus();
}

absl::Status CheckPermitted(const users::Caller& caller, const v1::ScanRequest& request) {
  return MayReadRange(caller, request);
}

absl::Status CheckPermitted(const users::Caller& caller, const v1::CommitRequest& request) {
  if (!caller.is_restricted()) return absl::OkStatus();
  for (const v1::Mutation& mutation : request.mutations()) {
    RETURN_IF_ERROR(MayWrite(caller, mutation.key()));
    // The other kinds tell whether the key has a value.
    const bool only_writes = mutation.kind() == v1::MUTATION_KIND_PUT ||
                             mutation.kind() == v1::MUTATION_KIND_DELETE ||
                             mutation.kind() == v1::MUTATION_KIND_LOCK;
    if (!only_writes) RETURN_IF_ERROR(MayRead(caller, mutation.key()));
  }
  for (const std::string& key : request.reads().keys()) RETURN_IF_ERROR(MayRead(caller, key));
  for (const v1::KeyRange& range : request.reads().ranges()) {
    RETURN_IF_ERROR(MayReadRange(caller, range));
  }
  return absl::OkStatus();
}

absl::Status CheckPermitted(const users::Caller& caller, const v1::GetStatusRequest& request) {
  if (!request.must_end() && caller.CheckRead(request.primary_key()).ok()) return absl::OkStatus();
  return MayWrite(caller, request.primary_key());
}

}  // namespace nokv::txn
