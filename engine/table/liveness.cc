#include "engine/table/liveness.h"

#include "engine/base/codec.h"

#include <algorithm>
#include <array>
#include <bit>
#include <numeric>

namespace nokv::table {

uint32_t LivenessBuilder::FindOrAdd(uint32_t segment) {
  const auto [entry, is_new] = indexes_.try_emplace(segment, segments_.size());
  if (is_new) segments_.push_back({.reference = {.segment = segment}});
  return entry->second;
}

// Keys are in another order than their values. Sorting them takes a tenth of the processor time
// of a load. Marking each value in an array of bits takes linear time.
void LivenessBuilder::SortDense() {
  constexpr uint64_t kBits = 64;
  std::vector<uint64_t> begins;  // For each segment, where its bits begin.
  uint64_t words = 0;
  for (const Segment& segment : segments_) {
    begins.push_back(words);
    words += (segment.ordinals_end + kBits - 1) / kBits;
  }
  std::vector<uint64_t> bits(words);
  for (const Value& value : values_) {
    uint64_t& word = bits[begins[value.segment] + value.ordinal / kBits];
    const uint64_t bit = uint64_t{1} << value.ordinal % kBits;
    if ((word & bit) != 0) continue;
    word |= bit;
    SegmentReference& reference = segments_[value.segment].reference;
    ++reference.values;
    reference.record_bytes += value.record_bytes;
  }
  for (size_t i = 0; i < segments_.size(); ++i) {
    Segment& segment = segments_[i];
    segment.ordinals.reserve(segment.reference.values);
    for (uint64_t first = 0; first < segment.ordinals_end; first += kBits) {
      for (uint64_t word = bits[begins[i] + first / kBits]; word != 0; word &= word - 1) {
        const auto bit = static_cast<uint64_t>(std::countr_zero(word));
        segment.ordinals.push_back(static_cast<uint32_t>(first + bit));
      }
    }
  }
}

// After many updates, a table has a few values in each of many segments. A radix sort takes linear
// time there too. The segments may stay mixed, because each has its own list.
void LivenessBuilder::SortSparse() {
  uint64_t highest = 0;
  for (const Segment& segment : segments_) highest = std::max(highest, segment.ordinals_end - 1);
  std::vector<Value> sorted(values_.size());
  for (int shift = 0; highest >> shift != 0; shift += 8) {
    const auto digit = [shift](const Value& value) { return (value.ordinal >> shift) & 0xff; };
    std::array<size_t, 257> begins{};
    for (const Value& value : values_) ++begins[digit(value) + 1];
    std::partial_sum(begins.begin(), begins.end(), begins.begin());
    for (const Value& value : values_) sorted[begins[digit(value)]++] = value;
    values_.swap(sorted);
  }
  for (const Value& value : values_) {
    auto& [reference, end, ordinals] = segments_[value.segment];
    if (!ordinals.empty() && ordinals.back() == value.ordinal) continue;
    ordinals.push_back(value.ordinal);
    ++reference.values;
    reference.record_bytes += value.record_bytes;
  }
}

LivenessBuilder::Result LivenessBuilder::Finish(uint64_t offset) {
  constexpr uint64_t kOrdinalsPerValueMax = 64;  // About one word of bits for each value.
  uint64_t ordinals = 0;
  for (const Segment& segment : segments_) ordinals += segment.ordinals_end;
  if (ordinals > kOrdinalsPerValueMax * values_.size()) {
    SortSparse();
  } else {
    SortDense();
  }
  Result result;
  std::string parts;
  for (const auto& [number, index] : indexes_) {
    const Segment& segment = segments_[index];
    std::string block;
    uint32_t last = 0;
    for (const uint32_t ordinal : segment.ordinals) {
      PutVarint(block, ordinal - last);  // The first ordinal is stored as it is.
      last = ordinal;
    }
    PutVarint(parts, number - (result.segments.empty() ? 0 : result.segments.back().segment));
    PutVarint(parts, segment.reference.values);
    PutVarint(parts, segment.reference.record_bytes);
    PutVarint(parts, block.size());
    SealBlock(block, offset + result.blocks.size());
    result.blocks.append(block);
    result.segments.push_back(segment.reference);
  }
  PutVarint(result.directory, result.segments.size());
  result.directory.append(parts);
  return result;
}

std::optional<LivenessDirectory> LivenessDirectory::Decode(std::string_view content,
                                                           Section liveness) {
  Decoder decoder(content);
  uint64_t count = 0;
  if (!decoder.Varint(&count) || count > decoder.remaining()) return std::nullopt;
  LivenessDirectory directory;
  uint64_t offset = liveness.offset;
  for (uint64_t i = 0; i < count; ++i) {
    SegmentReference reference;
    uint32_t delta = 0;
    uint64_t content_bytes = 0;
    if (!decoder.Varint32(&delta) || !decoder.Varint32(&reference.values) ||
        !decoder.Varint(&reference.record_bytes) || !decoder.Varint(&content_bytes)) {
      return std::nullopt;
    }
    const uint64_t room = liveness.end() - offset;
    const uint64_t segment = uint64_t{delta} + (i == 0 ? 0 : directory.segments.back().segment);
    if (segment > UINT32_MAX || (i > 0 && delta == 0) || content_bytes > room ||
        room - content_bytes < kBlockTrailerBytes || reference.values == 0 ||
        reference.values > content_bytes) {
      return std::nullopt;
    }
    reference.segment = static_cast<uint32_t>(segment);
    directory.segments.push_back(reference);
    directory.blocks.push_back(
        {.offset = offset, .size_bytes = content_bytes + kBlockTrailerBytes});
    offset = directory.blocks.back().end();
  }
  if (!decoder.done() || offset != liveness.end()) return std::nullopt;
  return directory;
}

std::optional<std::vector<uint32_t>> DecodeOrdinals(std::string_view content, uint32_t count) {
  if (count > content.size()) return std::nullopt;  // Each ordinal takes at least one byte.
  std::vector<uint32_t> ordinals;
  ordinals.reserve(count);
  Decoder decoder(content);
  while (ordinals.size() < count) {
    uint32_t delta = 0;
    if (!decoder.Varint32(&delta)) return std::nullopt;
    const uint64_t ordinal = uint64_t{delta} + (ordinals.empty() ? 0 : ordinals.back());
    if (ordinal > UINT32_MAX || (delta == 0 && !ordinals.empty())) return std::nullopt;
    ordinals.push_back(static_cast<uint32_t>(ordinal));
  }
  if (!decoder.done()) return std::nullopt;
  return ordinals;
}

}  // namespace nokv::table
