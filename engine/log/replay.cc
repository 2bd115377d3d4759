#include "engine/log/replay.h"

#include "engine/base/check.h"
#include "engine/base/injected_fault.h"

#include <algorithm>
#include <utility>

namespace nokv::log {
namespace {

using Beginner = std::function<void(const std::shared_ptr<Segment>&)>;
using Visitor = std::function<absl::Status(const ReplayedRecord&, const std::shared_ptr<Segment>&)>;

// See Segment::Pad(). Reports don't count such records, because no user wrote them.
bool IsPadding(const Record& record) {
  return record.kind == RecordKind::kFiller && !record.key.empty();
}

// Reads the records of one segment from its start.
class SegmentReplay {
 public:
  SegmentReplay(std::shared_ptr<Segment> segment, const Visitor& visit, ReplayResult& result)
      : segment_(std::move(segment)), visit_(visit), result_(result) {}

  // Reads up to the footer, which sets ended(), or up to the first offset without a valid record.
  absl::Status Run(bool is_log_closed) {
    segment_->ReadAhead();
    RETURN_IF_ERROR(Walk());
    if (!segment_->sealed()) return absl::OkStatus();
    // A power cut may have kept the trailer and lost records before it. Recovery may then have
    // written an earlier footer, and crashed before it truncated the file.
    const bool is_stale = !is_log_closed && offset_ != segment_->footer_offset();
    if (!ended_ || is_stale) segment_->ForgetSeal(std::move(ordinals_));
    return absl::OkStatus();
  }

  bool ended() const { return ended_; }

  uint32_t offset() const { return offset_; }

  Position footer_durable() const { return footer_durable_; }

  // Records from this offset on were written after the incomplete record or batch.
  uint32_t unfinished_end() const { return std::max(offset_, unfinished_end_); }

 private:
  absl::Status Walk() {
    if (!segment_->header_found()) {
      offset_ = 0;
      return absl::OkStatus();
    }
    result_.durable = std::max(result_.durable, segment_->durable());
    for (;;) {
      Record record;
      ASSIGN_OR_RETURN(const bool found, Decode(&record));
      if (!found) return absl::OkStatus();
      result_.durable = std::max(result_.durable, record.durable);
      if (record.kind == RecordKind::kFooter) {
        ended_ = true;
        footer_durable_ = record.durable;
        return absl::OkStatus();
      }
      if (record.kind == RecordKind::kBatch) {
        ASSIGN_OR_RETURN(const bool complete, BatchIsComplete(record));
        if (!complete) return absl::OkStatus();
        Advance(record);
        continue;
      }
      if (record.in_batch() && members_left_ == 0) return absl::OkStatus();
      if (!IsPadding(record)) RETURN_IF_ERROR(Visit(record));
      Advance(record);
    }
  }

  // Verifies each checksum only once, because checksums take half of the time of a replay.
  // BatchIsComplete() has already verified the members of a batch.
  absl::StatusOr<bool> Decode(Record* record) {
    if (offset_ >= checked_end_) return segment_->Decode(offset_, record, &scratch_);
    ASSIGN_OR_RETURN(*record, segment_->DecodeAgain(offset_, &scratch_));
    return true;
  }

  // True if all members of the batch with the header at offset_ are valid.
  absl::StatusOr<bool> BatchIsComplete(const Record& header) {
    const uint32_t count = header.key_size;
    if (header.value.size() != 8) return false;
    if (Injected(Fault::kBatchVisibleEntryByEntry)) {
      members_left_ = count;
      return true;
    }
    const uint64_t end =
        offset_ + AlignRecord(header.length) + LoadFixed<uint64_t>(header.value.data());
    uint64_t at = offset_ + AlignRecord(header.length);
    for (uint32_t i = 0; i < count; ++i) {
      if (at >= end) {
        unfinished_end_ = static_cast<uint32_t>(at);
        return false;
      }
      Record member;
      ASSIGN_OR_RETURN(const bool found,
                       segment_->Decode(static_cast<uint32_t>(at), &member, &scratch_));
      if (!found || !member.in_batch()) {
        // If a crash came between two appends, only the first members are there.
        unfinished_end_ = static_cast<uint32_t>(at);
        return false;
      }
      at += AlignRecord(member.length);
    }
    members_left_ = count;
    checked_end_ = at;
    return at == end;
  }

  absl::Status Visit(const Record& record) {
    ReplayedRecord replayed{record, MakePosition(segment_->number(), offset_)};
    // Collect the offsets of values, whose index is their ordinal. A sealed segment already has
    // this list in its footer.
    if (record.has_ordinal()) {
      replayed.ordinal = static_cast<uint32_t>(ordinals_.size());
      ordinals_.push_back(offset_);
      if (!segment_->sealed()) segment_->AddOrdinal(offset_);
    }
    if (members_left_ > 0) --members_left_;
    ++result_.records;
    if (record.kind != RecordKind::kFiller) return visit_(replayed, segment_);
    if (!record.value.empty()) result_.last_note.assign(record.value);
    return absl::OkStatus();
  }

  void Advance(const Record& record) {
    const uint64_t bytes = AlignRecord(record.length);
    result_.bytes += bytes;
    offset_ += static_cast<uint32_t>(bytes);
  }

  const std::shared_ptr<Segment> segment_;
  const Visitor& visit_;
  ReplayResult& result_;
  std::string scratch_;
  uint32_t offset_ = kFileHeaderBytes;
  std::vector<uint32_t> ordinals_;  // Offsets of the values found so far.
  uint32_t members_left_ = 0;
  uint64_t checked_end_ = 0;  // BatchIsComplete() has checked the records before this offset.
  uint32_t unfinished_end_ = 0;
  Position footer_durable_ = 0;
  bool ended_ = false;
};

struct Behind {
  uint64_t records = 0;
  Position durable_max = 0;  // Highest durable position found after the valid prefix.
  Position first = 0;
};

// Searches for valid records at every aligned offset from `offset` on. Checks the header first,
// because computing the checksum of a long record is expensive.
absl::Status FindRecordsFrom(const Segment& segment, uint64_t offset, Behind* behind) {
  std::string scratch;
  std::string record_scratch;
  offset = std::max<uint64_t>(AlignRecord(offset), kFileHeaderBytes);
  while (true) {
    ASSIGN_OR_RETURN(const std::optional<uint32_t> plausible,
                     segment.FindPlausibleRecord(offset, &scratch));
    if (!plausible) return absl::OkStatus();
    const uint32_t at = *plausible;
    Record record;
    ASSIGN_OR_RETURN(const bool found, segment.Decode(at, &record, &record_scratch));
    if (!found) {
      offset = at + kRecordAlignment;
      continue;
    }
    if (record.kind != RecordKind::kFooter && !IsPadding(record)) {
      if (behind->records++ == 0) behind->first = MakePosition(segment.number(), at);
    }
    behind->durable_max = std::max(behind->durable_max, record.durable);
    offset = at + AlignRecord(record.length);
  }
}

// The end of the valid records. `stopped` is the segment that contains it, or null if the last
// segment ends with a footer.
struct End {
  Position position = 0;
  std::shared_ptr<Segment> stopped;
  uint32_t unfinished_end = 0;
};

// True if the segment doesn't begin with a valid record.
absl::StatusOr<bool> IsEmpty(const Segment& segment) {
  if (segment.sealed()) return false;
  if (!segment.header_found()) return true;
  Record record;
  std::string scratch;
  ASSIGN_OR_RETURN(const bool found, segment.Decode(kFileHeaderBytes, &record, &scratch));
  return !found;
}

// Checks a segment of a log that was closed. It must have valid records up to its footer, and a
// trailer.
absl::Status CheckClosed(const Segment& segment, const SegmentReplay& replay, uint32_t closed_end) {
  if (replay.ended() && segment.sealed()) return absl::OkStatus();
  return DataLossError(
      "{} at {}: no valid {}, although the log was closed and should be complete up to {}",
      SegmentFileName(segment.number()), replay.offset(), replay.ended() ? "trailer" : "record",
      SegmentFileName(closed_end));
}

// A store must not forget a synced vote or entry because of a flipped bit. Other databases skip
// this check: it can take a torn write for damage, although rarely, and they have no other replica.
absl::Status CheckIsTorn(const Segment& segment, uint32_t offset) {
  constexpr uint64_t kCheckedBytesMax = 128 << 10;
  if (segment.format_version() != kFormatWithGroups || offset >= segment.capacity_bytes()) {
    return absl::OkStatus();
  }
  std::string scratch;
  const uint64_t size = std::min(kCheckedBytesMax, segment.capacity_bytes() - offset);
  ASSIGN_OR_RETURN(const std::string_view bytes, segment.file().Read(offset, size, &scratch));
  if (!IsRecordWithFlippedBit(bytes, segment.PositionAt(offset))) return absl::OkStatus();
  return DataLossError("{} at {}: a complete record has a flipped bit",
                       SegmentFileName(segment.number()), offset);
}

// Runs the three steps of a replay.
class Replay {
 public:
  Replay(vfs::FileSystem& files, const ReplayOptions& options, const Beginner& begin,
         const Visitor& visit)
      : files_(files), options_(options), begin_(begin), visit_(visit) {}

  absl::StatusOr<ReplayResult> Run(const std::vector<uint32_t>& numbers) {
    for (const uint32_t number : numbers) {
      if (number >= options_.first_segment) pending_.push_back(number);
    }
    RETURN_IF_ERROR(WalkPrefix());
    RETURN_IF_ERROR(LookBehind());
    RETURN_IF_ERROR(Judge());
    return std::move(result_);
  }

 private:
  absl::StatusOr<std::shared_ptr<Segment>> Open(uint32_t number, bool allow_missing_header) {
    return Segment::Open(files_, options_.directory, number,
                         {.database_id = options_.database_id,
                          .read_only = options_.read_only,
                          .map = options_.map,
                          .allow_missing_header = allow_missing_header});
  }

  // 1. Replay the segments up to the first invalid record.
  absl::Status WalkPrefix() {
    const bool is_closed = options_.closed_end.has_value();
    uint32_t expected = options_.first_segment;
    end_.position = MakePosition(expected, 0);
    for (; next_ < pending_.size() && pending_[next_] == expected; ++next_, ++expected) {
      if (is_closed && expected >= *options_.closed_end) return absl::OkStatus();
      ASSIGN_OR_RETURN(std::shared_ptr<Segment> segment, Open(expected, !is_closed));
      ASSIGN_OR_RETURN(const bool is_empty, IsEmpty(*segment));
      if (is_empty && !is_closed) {
        const uint32_t offset = segment->header_found() ? kFileHeaderBytes : 0;
        end_ = {MakePosition(expected, offset), std::move(segment), offset};
        result_.segments_to_remove.push_back(expected);
        ++next_;
        return absl::OkStatus();
      }
      begin_(segment);
      SegmentReplay replay(segment, visit_, result_);
      RETURN_IF_ERROR(replay.Run(is_closed));
      if (is_closed) RETURN_IF_ERROR(CheckClosed(*segment, replay, *options_.closed_end));
      result_.segments.push_back({segment, replay.offset(), replay.footer_durable()});
      end_.position = MakePosition(expected + 1, 0);
      if (!replay.ended()) {
        end_ = {MakePosition(expected, replay.offset()), std::move(segment),
                replay.unfinished_end()};
        ++next_;
        return absl::OkStatus();
      }
    }
    if (is_closed && expected < *options_.closed_end) {
      return DataLossError(
          "{}: missing, although the log was closed and should be complete up to {}",
          SegmentFileName(expected), SegmentFileName(*options_.closed_end));
    }
    return absl::OkStatus();
  }

  // 2. Search for valid records after that point.
  absl::Status LookBehind() {
    if (end_.stopped != nullptr) {
      RETURN_IF_ERROR(FindRecordsFrom(*end_.stopped, end_.unfinished_end, &behind_));
    }
    for (; next_ < pending_.size(); ++next_) {
      ASSIGN_OR_RETURN(const std::shared_ptr<Segment> segment, Open(pending_[next_], true));
      behind_.durable_max = std::max(behind_.durable_max, segment->durable());
      RETURN_IF_ERROR(FindRecordsFrom(*segment, kFileHeaderBytes, &behind_));
      result_.segments_to_remove.push_back(pending_[next_]);
    }
    return absl::OkStatus();
  }

  // 3. Decide whether a crash explains the invalid record. Otherwise the log is damaged.
  absl::Status Judge() {
    const Position end = end_.position;
    if (behind_.durable_max > end) {
      return DataLossError("{} at {}: no valid record, but the log was durable up to {} at {}",
                           SegmentFileName(SegmentOf(end)), OffsetOf(end),
                           SegmentFileName(SegmentOf(behind_.durable_max)),
                           OffsetOf(behind_.durable_max));
    }
    if (behind_.records > 0 && options_.closed_end.has_value()) {
      return DataLossError(
          "{} at {}: {} valid records start here, although the log was closed and should end "
          "before {}",
          SegmentFileName(SegmentOf(behind_.first)), OffsetOf(behind_.first), behind_.records,
          SegmentFileName(*options_.closed_end));
    }
    const bool has_header = end_.stopped != nullptr && end_.stopped->header_found();
    const uint64_t boot_id = has_header ? end_.stopped->boot_id() : options_.last_boot_id;
    if (behind_.records > 0 && boot_id == options_.current_boot_id &&
        !Injected(Fault::kResyncPastHoleSilently)) {
      return DataLossError(
          "{} at {}: no valid record, but valid records after it ({}, the first in {} at {}), and "
          "the machine has not restarted since they were written",
          SegmentFileName(SegmentOf(end)), OffsetOf(end), behind_.records,
          SegmentFileName(SegmentOf(behind_.first)), OffsetOf(behind_.first));
    }
    if (has_header) RETURN_IF_ERROR(CheckIsTorn(*end_.stopped, end_.unfinished_end));
    result_.records_cut = behind_.records;
    if (end_.stopped != nullptr) {
      ASSIGN_OR_RETURN(result_.bytes_cut, end_.stopped->UnfinishedBytes(OffsetOf(end)));
    }
    if (result_.records_cut > 0 || result_.bytes_cut > 0) {
      result_.cut_position = fmt::format("segment {} at {}", SegmentOf(end), OffsetOf(end));
    }
    return absl::OkStatus();
  }

  vfs::FileSystem& files_;
  const ReplayOptions& options_;
  const Beginner& begin_;
  const Visitor& visit_;
  std::vector<uint32_t> pending_;  // The numbers of existing segments, from first_segment on.
  size_t next_ = 0;                // Index of the next segment to read.
  End end_;
  Behind behind_;
  ReplayResult result_;
};

}  // namespace

absl::StatusOr<ReplayResult> ReplaySegments(vfs::FileSystem& files,
                                            const std::vector<uint32_t>& numbers,
                                            const ReplayOptions& options, const Beginner& begin,
                                            const Visitor& visit) {
  return Replay(files, options, begin, visit).Run(numbers);
}

absl::Status WalkSealed(const Segment& segment,
                        const std::function<absl::Status(const Record&, Position)>& visit) {
  segment.ReadAhead();
  std::string scratch;
  uint32_t offset = kFileHeaderBytes;
  for (;;) {
    Record record;
    ASSIGN_OR_RETURN(const bool found, segment.Decode(offset, &record, &scratch));
    if (!found) {
      return DataLossError("{} at {}: no valid record, but the segment is sealed",
                           segment.file_name(), offset);
    }
    if (record.kind == RecordKind::kFooter) return absl::OkStatus();
    if (record.kind != RecordKind::kBatch && record.kind != RecordKind::kFiller) {
      RETURN_IF_ERROR(visit(record, MakePosition(segment.number(), offset)));
    }
    offset += static_cast<uint32_t>(AlignRecord(record.length));
  }
}

}  // namespace nokv::log
