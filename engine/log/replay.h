// Reads the log when a database is opened. Finds the longest valid prefix, and decides whether a
// crash explains what follows it. The table "Recovery" in README.md contains the rules.
//
// Thread-safety: pure functions, except that they access files.
#pragma once

#include "engine/base/status.h"
#include "engine/log/record.h"
#include "engine/log/segment.h"
#include "engine/vfs/file_system.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace nokv::log {

struct ReplayOptions {
  std::string directory;
  uint32_t first_segment = 1;  // The changes in older segments are in tables.
  uint64_t database_id = 0;
  uint64_t current_boot_id = 0;
  uint64_t last_boot_id = 0;  // Boot ID of the last writer. Used for segments without a header.
  // Set if the log was closed. Then all segments from first_segment up to, but not including, this
  // one were sealed and durable, so a crash can't explain any damage in them.
  std::optional<uint32_t> closed_end;
  bool read_only = false;
  bool map = true;
};

inline constexpr uint32_t kNoOrdinal = UINT32_MAX;

struct ReplayedRecord {
  Record record;
  Position position = 0;
  uint32_t ordinal = kNoOrdinal;
};

struct ReplayedSegment {
  std::shared_ptr<Segment> segment;
  uint32_t end_offset = 0;  // End of the valid records. Seal an unsealed segment here.
  // The field `durable` for that seal. If there is a footer already, this keeps its bytes the same.
  // Otherwise a power cut could tear it, and all later segments would be lost.
  Position footer_durable = 0;
};

struct ReplayResult {
  std::vector<ReplayedSegment> segments;  // In order.
  // Segments after the valid prefix, and an empty last segment. The caller must remove them, the
  // highest number first, before it seals a segment. New segments may then use their numbers.
  std::vector<uint32_t> segments_to_remove;

  Position durable = 0;  // The highest durable position that a header or record of the prefix has.
  uint64_t records = 0;
  uint64_t bytes = 0;
  uint64_t bytes_cut = 0;    // Size of an incomplete last record, if its header can be read.
  uint64_t records_cut = 0;  // Valid records after the end of the valid prefix.
  std::string cut_position;  // Empty if nothing was cut.
  std::string last_note;     // The value of the last filler record with a value.
};

// Replays the valid prefix of the log. Calls `begin` for each segment, and then `visit` for each of
// its records in order, except batch headers, fillers and footers. The prefix ends before an
// incomplete batch. `numbers` are the segments in the directory, ascending. Returns DataLoss for
// damage that a crash can't explain. An error of `visit` ends the replay.
absl::StatusOr<ReplayResult> ReplaySegments(
    vfs::FileSystem& files, const std::vector<uint32_t>& numbers, const ReplayOptions& options,
    const std::function<void(const std::shared_ptr<Segment>&)>& begin,
    const std::function<absl::Status(const ReplayedRecord&, const std::shared_ptr<Segment>&)>&
        visit);

// Visits the records of a segment that is sealed and durable, except batch headers, fillers and the
// footer. Returns DataLoss if a record is damaged.
absl::Status WalkSealed(
    const Segment& segment,
    const std::function<absl::Status(const Record& record, Position position)>& visit);

}  // namespace nokv::log
