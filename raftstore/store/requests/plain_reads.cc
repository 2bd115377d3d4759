#include "raftstore/store/requests/plain_reads.h"

#include <string>
#include <utility>
#include <variant>

namespace nokv::store {

absl::StatusOr<CommandResult> ServeGet(const Command& command, const mvcc::ReadView& view,
                                       mvcc::MvccReader& reader) {
  ASSIGN_OR_RETURN(mvcc::GetAnswer answer, reader.Get(command.get().key(), view));
  CommandResult result;
  kv::v1::GetResponse& response = *result.mutable_get();
  if (auto* found = std::get_if<mvcc::Found>(&answer)) {
    const uint64_t bytes_max = command.get().bytes_max();
    if (bytes_max != 0 && command.get().key().size() + found->value.size() > bytes_max) {
      response.mutable_too_large();
      return result;
    }
    *response.mutable_found() = ToProto(command.get().key(), std::move(*found));
  } else if (const auto* blocked = std::get_if<mvcc::Blocked>(&answer)) {
    *response.mutable_key_error() = Locked(*blocked);
  } else {
    response.mutable_not_found();
  }
  return result;
}

absl::StatusOr<CommandResult> ServeBatchGet(const Command& command, const mvcc::ReadView& view,
                                            const BatchLimits& limits, mvcc::MvccReader& reader) {
  CommandResult result;
  kv::v1::KeyValues& found_keys = *result.mutable_batch_get()->mutable_found();
  uint64_t bytes = 0;
  for (const std::string& key : command.batch_get().keys()) {
    if (limits.is_late && limits.is_late()) return UnavailableError("the batch takes too long");
    ASSIGN_OR_RETURN(mvcc::GetAnswer answer, reader.Get(key, view));
    if (const auto* blocked = std::get_if<mvcc::Blocked>(&answer)) {
      return RefuseKey(command, Locked(*blocked));
    }
    auto* const found = std::get_if<mvcc::Found>(&answer);
    if (found == nullptr) continue;
    bytes += key.size() + found->value.size();
    if (command.batch_get().bytes_max() != 0 && bytes > command.batch_get().bytes_max()) {
      result.mutable_batch_get()->mutable_too_large();
      return result;
    }
    if (bytes > limits.answer_bytes_max) {
      return Refuse(command,
                    NotServed(fmt::format("the answer is larger than {} bytes; request fewer keys",
                                          limits.answer_bytes_max)));
    }
    *found_keys.add_pairs() = ToProto(key, std::move(*found));
  }
  return result;
}

absl::StatusOr<CommandResult> ServeScan(const Command& command, const mvcc::ReadView& view,
                                        const mvcc::ScanRequest& scan, mvcc::MvccReader& reader,
                                        std::vector<mvcc::EmptyRange>& empty) {
  ASSIGN_OR_RETURN(mvcc::Page page, reader.Scan(scan, view));
  empty = std::move(page.empty);
  if (page.blocked.has_value() && page.rows.empty()) {
    return RefuseKey(command, Locked(*page.blocked));
  }
  CommandResult result;
  kv::v1::ScanPage& answer = *result.mutable_scan()->mutable_page();
  for (mvcc::Row& row : page.rows) {
    kv::v1::KeyValue& pair = *answer.add_pairs();
    pair.set_key(std::move(row.key));
    pair.set_value(std::move(row.value));
    pair.set_commit_ts(row.commit.bits());
    pair.set_expiry_ms(row.expiry_ms);
  }
  // If a locked key follows the rows of the page, the next page starts with this key.
  if (page.resume.has_value()) answer.set_next_key(*std::move(page.resume));
  return result;
}

const KeyError* LockIn(const CommandResult& answer) {
  const KeyError* error = nullptr;
  if (answer.has_get() && answer.get().has_key_error()) error = &answer.get().key_error();
  if (answer.has_batch_get() && answer.batch_get().has_key_error()) {
    error = &answer.batch_get().key_error();
  }
  if (answer.has_scan() && answer.scan().has_key_error()) error = &answer.scan().key_error();
  return error != nullptr && error->has_locked() ? error : nullptr;
}

}  // namespace nokv::store
