// Encodes and decodes the log records of groups. README.md describes their format and meaning.
//
// Thread-safety: pure functions and values.
#pragma once

#include "engine/base/status.h"
#include "engine/groups.h"
#include "engine/log/record.h"

#include <array>
#include <cstdint>
#include <string_view>

namespace nokv::groups {

// A decoded record. Its kind determines which fields are used. Views point into the record's bytes.
struct GroupRecord {
  log::RecordKind kind = log::RecordKind::kGroupEntry;
  GroupId group = 0;
  uint64_t index = 0;  // For an entry, a start or a mark.
  uint64_t term = 0;   // For an entry or a start.
  uint8_t tag = 0;     // For an entry.
  std::string_view value = {};
  bool has_ordinal = false;  // For an entry: it has an ordinal, so that tables can refer to it.

  bool is_entry() const {
    return kind == log::RecordKind::kGroupEntry || kind == log::RecordKind::kGroupMoved;
  }

  friend bool operator==(const GroupRecord&, const GroupRecord&) = default;
};

// The encoded key of a record.
class GroupKey {
 public:
  explicit GroupKey(const GroupRecord& record);

  std::string_view view() const { return {bytes_.data(), size_}; }

 private:
  std::array<char, 25> bytes_{};
  size_t size_ = 0;
};

// Returns a draft of `record`. `key` must have been created from the same record.
log::RecordDraft MakeDraft(const GroupRecord& record, const GroupKey& key, bool in_batch);

// Size of an entry in the log without its payload and padding.
inline constexpr uint32_t kEntryOverheadBytes = log::kRecordHeaderBytes + 25;

// Returns DataLoss, with `file` and the offset, if `record` is not a valid record of a group.
absl::StatusOr<GroupRecord> ParseGroupRecord(const log::Record& record, std::string_view file,
                                             log::Position position);

}  // namespace nokv::groups
