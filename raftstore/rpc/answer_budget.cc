#include "raftstore/rpc/answer_budget.h"

namespace nokv::rpc {
namespace {

constexpr uint64_t kBusyWaitMillis = 20;

// Replaces the result of a read by a refusal. Returns false for other results.
bool RefuseRead(kv::v1::CommandResult& result) {
  errors::v1::RegionError* error = nullptr;
  switch (result.response_case()) {
    case kv::v1::CommandResult::kGet:
      error = result.mutable_get()->mutable_region_error();
      break;
    case kv::v1::CommandResult::kBatchGet:
      error = result.mutable_batch_get()->mutable_region_error();
      break;
    case kv::v1::CommandResult::kScan:
      error = result.mutable_scan()->mutable_region_error();
      break;
    case kv::v1::CommandResult::kChanges:
      error = result.mutable_changes()->mutable_region_error();
      break;
    default:
      return false;
  }
  error->set_message("clients do not read their answers");
  error->mutable_server_is_busy()->set_what("answers");
  error->mutable_server_is_busy()->set_wait_ms(kBusyWaitMillis);
  return true;
}

}  // namespace

uint64_t AnswerBudget::Take(kv::v1::CommandResult& result, uint64_t bytes, bool has_room) {
  if (has_room && bytes_.TryTake(bytes)) return bytes;
  if (RefuseRead(result)) bytes = result.ByteSizeLong();
  bytes_.Take(bytes);
  return bytes;
}

}  // namespace nokv::rpc
