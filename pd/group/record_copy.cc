#include "pd/group/record_copy.h"

#include "pd/group/membership_plan.h"
#include "pd/storage/records.h"

#include <algorithm>
#include <memory>

namespace nokv::pd {

absl::Status ReadPage(DB& db, const std::string& start_key, uint64_t page_bytes,
                      v1::RecordPage& page) {
  const std::unique_ptr<Iterator> it =
      db.NewIterator({.lower_bound = start_key, .upper_bound = std::string(kRecordsEnd)});
  uint64_t bytes = 0;
  for (it->SeekToFirst(); it->Valid(); it->Next()) {
    if (bytes > page_bytes) {
      page.set_end_key(std::string(it->key()));
      break;
    }
    v1::Record& record = *page.add_records();
    record.set_key(std::string(it->key()));
    record.set_value(std::string(it->value()));
    RETURN_IF_ERROR(it->status());
    bytes += record.ByteSizeLong();
  }
  return it->status();
}

bool RecordCopy::Accept(const v1::RecordPage& page) {
  const std::string_view begin = next_key_.empty() ? kRecordsBegin : next_key_;
  const std::string_view end = page.end_key().empty() ? kRecordsEnd : page.end_key();
  const auto is_inside = [&](const v1::Record& record) {
    return record.key() >= begin && record.key() < end;
  };
  if (begin >= end || end > kRecordsEnd || page.index() <= committed_ ||
      !std::all_of(page.records().begin(), page.records().end(), is_inside)) {
    return false;
  }
  if (!first_.has_value()) {
    first_ = page;
    first_->clear_records();
  }
  next_key_ = page.end_key();
  // After a power cut, the source may have older records than before. It then has another term.
  return page.leader_term() == first_->leader_term();
}

raft::Message RecordCopy::SnapshotFor(raft::PeerId self) const {
  return {.type = raft::MessageType::kSnapshot,
          .from = source_,
          .to = self,
          .term = first_->leader_term(),
          .snapshot = std::make_shared<raft::Snapshot>(
              raft::Snapshot{.index = first_->index(),
                             .term = first_->index_term(),
                             .configuration = ConfigurationOf(first_->roster()),
                             .data = raft::Payload(first_->roster().SerializeAsString())})};
}

}  // namespace nokv::pd
