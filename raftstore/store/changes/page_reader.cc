#include "raftstore/store/changes/page_reader.h"

#include "percolator/mvcc/reader.h"
#include "percolator/mvcc/watch_fault.h"

#include <utility>

namespace nokv::store {
namespace {

constexpr uint64_t kChangeOverheadBytes = 48;

absl::Status CollectReferences(const PagePlan& plan, ReferenceSorter& sorter) {
  for (const std::shared_ptr<const Backlog>& backlog : plan.backlogs) {
    RETURN_IF_ERROR(backlog->Collect(*plan.rows, sorter));
  }
  for (const RecentBlock& block : plan.recent) {
    if (block.lowest_ts > CommitTsOf(sorter.through())) continue;
    CollectBlock(block.references, *plan.rows, sorter);
  }
  return absl::OkStatus();
}

absl::StatusOr<std::string> GetChangedRow(const mvcc::Snapshot& snapshot, mvcc::Family family,
                                          std::string_view key, mvcc::Timestamp timestamp) {
  ASSIGN_OR_RETURN(std::optional<std::string> row,
                   snapshot.Get(family, mvcc::VersionKey(key, timestamp)));
  if (row.has_value()) return *std::move(row);
  return mvcc::AboutRecord(DataLossError("the record is missing"), family, key, timestamp);
}

absl::Status LoadPrevious(const mvcc::Snapshot& snapshot, const PagePlan& plan,
                          kv::v1::KeyChange& change) {
  const mvcc::Timestamp before(change.commit_ts() - 1);
  uint64_t records = 0;
  mvcc::VersionWalk walk(snapshot, change.key(), records);
  ASSIGN_OR_RETURN(const std::optional<mvcc::Version> version,
                   walk.SkipToVersion(walk.Seek(before)));
  if (!version.has_value() || version->write.kind != mvcc::WriteKind::kPut) return absl::OkStatus();
  const mvcc::WriteHead& put = version->write;
  if (put.expiry_ms != 0 && put.expiry_ms <= before.millis()) return absl::OkStatus();
  kv::v1::KeyValue& previous = *change.mutable_previous();
  previous.set_commit_ts(version->commit.bits());
  previous.set_expiry_ms(put.expiry_ms);
  if (plan.key_only) return absl::OkStatus();
  ASSIGN_OR_RETURN(*previous.mutable_value(), mvcc::LoadValue(snapshot, change.key(), walk, put));
  return absl::OkStatus();
}

absl::Status LoadChange(const mvcc::Snapshot& snapshot, const PagePlan& plan,
                        std::string_view reference, kv::v1::KeyChange& change) {
  const mvcc::Timestamp commit(CommitTsOf(reference));
  ASSIGN_OR_RETURN(*change.mutable_key(), mvcc::DecodeUserKey(PrefixOf(reference)));
  ASSIGN_OR_RETURN(const std::string row,
                   GetChangedRow(snapshot, mvcc::Family::kWrite, change.key(), commit));
  ASSIGN_OR_RETURN(const mvcc::WriteRecord write, mvcc::DecodeWrite(row));
  change.set_commit_ts(commit.bits());
  change.set_start_ts(StartTsOf(reference));
  change.set_is_delete(write.kind == mvcc::WriteKind::kDelete);
  change.set_expiry_ms(write.expiry_ms);
  if (plan.with_previous) RETURN_IF_ERROR(LoadPrevious(snapshot, plan, change));
  if (plan.key_only || change.is_delete()) return absl::OkStatus();
  if (write.value.has_value()) {
    change.mutable_value()->assign(*write.value);
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(const std::string large,
                   GetChangedRow(snapshot, mvcc::Family::kDefault, change.key(), write.start));
  ASSIGN_OR_RETURN(*change.mutable_value(), mvcc::DecodeValue(large));
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<std::string> ReadChanges(const mvcc::Snapshot& snapshot, const PagePlan& plan,
                                        const std::function<bool()>& must_end,
                                        kv::v1::ChangesPage& page) {
  ReferenceSorter sorter(plan.after, plan.through, plan.bytes_max / 2);
  RETURN_IF_ERROR(CollectReferences(plan, sorter));
  const std::vector<std::string_view> references = sorter.Sorted();
  uint64_t bytes = 0;
  for (size_t i = 0; i < references.size(); ++i) {
    if (i > 0 && (bytes >= plan.bytes_max || (i % 16 == 0 && must_end()))) {
      return std::string(references[i - 1]);
    }
    kv::v1::KeyChange& change = *page.add_changes();
    const absl::Status loaded = LoadChange(snapshot, plan, references[i], change);
    if (absl::IsDataLoss(loaded) && Injected(mvcc::WatchFault::kGcLimitCheckedOnce)) {
      page.mutable_changes()->RemoveLast();
      continue;
    }
    RETURN_IF_ERROR(loaded);
    bytes += kChangeOverheadBytes + change.key().size() + change.value().size() +
             change.previous().value().size();
  }
  return sorter.through();
}

}  // namespace nokv::store
