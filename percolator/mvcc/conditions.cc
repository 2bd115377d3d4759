#include "percolator/mvcc/conditions.h"

#include "percolator/mvcc/injected_fault.h"
#include "percolator/mvcc/version_walk.h"

#include <optional>
#include <string>
#include <utility>

namespace nokv::mvcc {
namespace {

constexpr uint64_t kConditionRecordsMax = 4096;  // A store's loop reads them.

}  // namespace

absl::StatusOr<ConditionsAnswer> CheckVersion(const Snapshot& snapshot,
                                              const ExpectedVersion& expected,
                                              const ReadView& view) {
  ASSIGN_OR_RETURN(const std::optional<LockRecord> lock, GetLock(snapshot, expected.key));
  if (lock.has_value() && view.IsBlockedBy(*lock)) return Undecided{};
  uint64_t records = 0;
  VersionWalk walk(snapshot, expected.key, records);
  ASSIGN_OR_RETURN(const std::optional<Version> version, walk.SkipToVersion(walk.Seek(view.at)));
  Version found;
  if (version.has_value() && version->write.kind == WriteKind::kPut) {
    const uint64_t expiry_ms = version->write.expiry_ms;
    if (expiry_ms != 0 && !view.now_ms.has_value()) return Undecided{};
    if (expiry_ms == 0 || expiry_ms > *view.now_ms) found = *version;
  }
  if (found.commit == expected.version) return Fulfilled{};
  return Conflict{
      .key = std::string(expected.key), .start = found.write.start, .commit = found.commit};
}

absl::StatusOr<ConditionsAnswer> CheckConditions(const Snapshot& snapshot,
                                                 const Conditions& conditions, Timestamp start,
                                                 Timestamp commit) {
  for (const ExpectedVersion& expected : conditions.versions) {
    ASSIGN_OR_RETURN(ConditionsAnswer answer,
                     CheckVersion(snapshot, expected, ReadView::At(commit)));
    if (!std::holds_alternative<Fulfilled>(answer)) return answer;
  }
  if (Injected(Fault::kOnePhaseSkipsCheck)) return Fulfilled{};
  const ReadCheck check{.start = start,
                        .commit = commit,
                        .keys = conditions.read_keys,
                        .ranges = conditions.read_ranges,
                        .records_max = kConditionRecordsMax};
  ASSIGN_OR_RETURN(ReadCheckAnswer answer, CheckReads(snapshot, check));
  if (auto* conflict = std::get_if<Conflict>(&answer)) return std::move(*conflict);
  const auto* done = std::get_if<Unchanged>(&answer);
  if (done == nullptr || done->keys < check.keys.size() || done->ranges < check.ranges.size()) {
    return Undecided{};
  }
  return Fulfilled{};
}

}  // namespace nokv::mvcc
