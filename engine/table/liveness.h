// The values that a table keeps alive: one block of ordinals per segment, and a directory that
// finds the block of a segment and counts its values.
//
// A value that two entries refer to is one value: it is listed and counted once.
//
// Thread-safety: none for LivenessBuilder; the rest are values and pure functions.
#pragma once

#include "engine/table/entry.h"
#include "engine/table/table_builder.h"
#include "engine/table/table_format.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <iterator>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::table {

class LivenessBuilder {
 public:
  void Add(const ValueHandle& handle) {
    const uint32_t segment = IndexOf(handle.segment);
    uint64_t& end = segments_[segment].ordinals_end;
    end = std::max(end, handle.ordinal + uint64_t{1});
    values_.push_back({segment, handle.ordinal, handle.record_bytes});
    record_bytes_ += handle.record_bytes;
  }

  uint64_t record_bytes() const { return record_bytes_; }  // Sum over all handles added.

  struct Result {
    std::string blocks;     // Sealed blocks, to be written at `offset`.
    std::string directory;  // The directory block's content.
    std::vector<SegmentReference> segments;
  };

  Result Finish(uint64_t offset);

 private:
  struct Segment {
    SegmentReference reference = {};
    uint64_t ordinals_end = 0;  // One more than the highest ordinal.
    std::vector<uint32_t> ordinals = {};
  };

  struct Value {
    uint32_t segment;  // Index in segments_.
    uint32_t ordinal;
    uint32_t record_bytes;
  };

  // The values of a table are in many segments and in no order, so each segment is found by the
  // last bits of its number.
  uint32_t IndexOf(uint32_t segment) {
    uint32_t& recent = recent_[segment % std::size(recent_)];
    const bool is_known =
        recent < segments_.size() && segments_[recent].reference.segment == segment;
    if (!is_known) recent = FindOrAdd(segment);
    return recent;
  }

  uint32_t FindOrAdd(uint32_t segment);
  void SortDense();
  void SortSparse();

  std::vector<Segment> segments_;         // In the order of their first values.
  std::map<uint32_t, uint32_t> indexes_;  // Index in segments_, by the segment's number.
  std::array<uint32_t, 2048> recent_{};
  std::vector<Value> values_;
  uint64_t record_bytes_ = 0;
};

struct LivenessDirectory {
  std::vector<SegmentReference> segments;  // Ascending.
  std::vector<Section> blocks;             // The block of each segment, in the same order.

  // None if the content breaks the grammar or does not fill the liveness section.
  static std::optional<LivenessDirectory> Decode(std::string_view content, Section liveness);
};

// Returns nothing if the content isn't exactly `count` ascending ordinals.
std::optional<std::vector<uint32_t>> DecodeOrdinals(std::string_view content, uint32_t count);

}  // namespace nokv::table
