// A segment: about a second of a cluster's changes, as one file.
//
// file   := "NoKVsegm" hash(32) body                  hash: SHA-256 of the body
// body   := version number chain cluster_id after_ts complete_ts newest_ts history_id
//           previous_hash(32) zstd(change*)
// change := commit_ts key 0                           a deletion
//         | commit_ts key 1 value expiry_ms
//
// Numbers are varints. Keys, values and the history ID have their length in front. The key FF 'u'
// stands for all users: its value has their rows, as a part has (archive_format.h).
//
// The changes of a key are in commit order. Those above `complete_ts` may come again after a
// restart of the watch. So a transaction can span segments.
//
// The decoders return DataLoss for damage and Unimplemented for a newer version.
//
// Thread-safety: values and pure functions.
#pragma once

#include "ops/backup/archive/archive_format.h"

#include <cstdint>
#include <string>
#include <string_view>

namespace nokv::backup {

struct SegmentHeader {
  uint64_t number = 0;  // 1, 2, 3, ...
  uint64_t chain = 0;   // The number of the segment with which the watch of this history began.
  uint64_t cluster_id = 0;
  uint64_t after_ts = 0;     // All changes above it are in this segment and in later ones.
  uint64_t complete_ts = 0;  // All changes up to it are in this segment and in earlier ones.
  uint64_t newest_ts = 0;    // The next segment's `after_ts`.
  std::string history_id = {};
  ContentHash previous_hash = {};

  friend bool operator==(const SegmentHeader&, const SegmentHeader&) = default;
};

struct Segment {
  SegmentHeader header = {};
  ContentHash hash = {};
  std::string compressed = {};
};

struct CommittedRow {
  uint64_t commit_ts = 0;
  Row row = {};
  bool is_delete = false;
};

using ChangeVisitor = absl::FunctionRef<absl::Status(const CommittedRow& change)>;

void AppendChange(std::string& changes, const CommittedRow& change);

std::string FrameSegment(std::string_view body);
absl::StatusOr<std::string> EncodeSegment(const SegmentHeader& header, std::string_view changes);

absl::StatusOr<Segment> DecodeSegment(std::string_view file);
absl::Status DecodeChanges(const Segment& segment, ChangeVisitor visit);

}  // namespace nokv::backup
