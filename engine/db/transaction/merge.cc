// Merge(): reads the value, calls Options::merge, and writes the result like any other write. If
// the key was written in between, or after a flush or a bulk load, it starts again.
#include "engine/base/epoch.h"
#include "engine/db/db_impl.h"
#include "engine/db/point_reads.h"
#include "engine/db/transaction/conflict_check.h"

#include <optional>
#include <utility>

namespace nokv {
namespace {

// Most merges take a microsecond, so a few more attempts cost less than a wait for a turn.
constexpr int kAttemptsWithoutClaim = 8;

}  // namespace

// Loads a state and a bound that fit together. If the state is still current after the bound was
// loaded, no newer memtable can contain writes up to the bound. The tables of a state may contain a
// bulk load that isn't visible yet. That takes only a moment, so the loop waits for it.
CurrentState::Reading DBImpl::WholeReading() const {
  while (true) {
    const ReadState* const state = state_.read_state();
    const Sequence bound = state_.visible();
    if (state->newest_load() <= bound && state == state_.read_state()) return {state, bound};
  }
}

absl::StatusOr<std::string> DBImpl::Merge(std::string_view key, std::string_view operand,
                                          const WriteOptions& options,
                                          ColumnFamilyHandle column_family) {
  if (!options_.merge) {
    return FailedPreconditionError("{}: opened without Options::merge", options_.directory);
  }
  RETURN_IF_ERROR(CheckKey(key));
  const uint64_t hash = HashAndPrefetch(column_family.id, key);
  Contender contender(claims_);
  for (int attempt = 1;; ++attempt) {
    std::string present;
    FoundValue found;
    std::optional<ConflictCheck> check;
    {
      std::string scratch;
      const EpochGuard guard;
      const auto [state, bound] = WholeReading();
      RETURN_IF_ERROR(Find(*state, PointOf(column_family.id, key, hash, bound), &scratch, &found));
      if (found.exists) present.assign(found.value);
      check.emplace(bound);
      check->SkipTables(*state);
    }
    check->AddKey(column_family.id, key);
    MergeInput input{.column_family = column_family, .key = key, .value = {}, .operand = operand};
    if (found.exists) input.value = present;
    ASSIGN_OR_RETURN(std::string merged, options_.merge(input));
    WriteBatch batch;
    batch.SetWithExpiry(key, merged, found.expiry_ms, column_family);
    const absl::Status status = WriteIf(batch, options, &*check);
    if (status.ok()) return merged;
    if (!absl::IsAborted(status)) return status;
    if (options.never_wait || attempt < kAttemptsWithoutClaim) continue;
    contender.AwaitNextAttempt([&](KeyRanges& keys) { keys.AddKey(column_family.id, key); });
  }
}

}  // namespace nokv
