// The refusals that can hit the repeat of a commit.
//
// Thread-safety: pure functions.
#pragma once

#include "engine/base/random.h"
#include "proto/kv.pb.h"

#include <vector>

namespace nokv::simulation {

// Returns what stores answer to the prewrites of a transaction, and sometimes also to its rollback.
// It draws from all reasons in errors.proto, so a new one is tested too.
inline std::vector<kv::v1::CommandResult> DrawRefusals(Random& random) {
  using errors::v1::RegionError;
  const auto& reasons = *RegionError::GetDescriptor()->FindOneofByName("reason");
  const auto drawn =
      static_cast<int>(random.Uniform(static_cast<uint64_t>(reasons.field_count()) + 3));
  const int other = drawn - reasons.field_count();
  std::vector<kv::v1::CommandResult> results(2);
  if (other == 1) {
    for (kv::v1::CommandResult& result : results) result.mutable_denied()->set_is_signed_in(true);
  } else if (other == 2) {
    results[0].mutable_prewrite()->mutable_key_errors()->add_errors()->mutable_outcome_forgotten();
    results[1].mutable_batch_rollback()->mutable_key_error()->mutable_outcome_forgotten();
  } else {
    RegionError& error = *results[0].mutable_prewrite()->mutable_region_error();
    if (other < 0) RegionError::GetReflection()->MutableMessage(&error, reasons.field(drawn));
    *results[1].mutable_batch_rollback()->mutable_region_error() = error;
  }
  if (!random.OneIn(3)) results.pop_back();
  return results;
}

}  // namespace nokv::simulation
