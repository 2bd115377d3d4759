#include "ops/backup/cluster/restore_state.h"

#include "engine/base/codec.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace nokv::backup {
namespace {

constexpr uint8_t kRestoreStateVersion = 1;

// True if a range with this end includes or touches `key`.
bool Reaches(const std::string& end, const std::string& key) { return end.empty() || end >= key; }

absl::Status DamagedStateError() {
  return DataLossError(
      "PD's record of the unfinished restore is damaged\nadd --start-over to begin again");
}

}  // namespace

void KeyRanges::Add(KeyRange range) {
  if (!range.end.empty() && range.end <= range.start) return;
  auto next = ends_.upper_bound(range.start);
  if (next != ends_.begin() && Reaches(std::prev(next)->second, range.start)) --next;
  while (next != ends_.end() && Reaches(range.end, next->first)) {
    range.start = std::min(range.start, next->first);
    if (!range.end.empty() && Reaches(next->second, range.end)) range.end = next->second;
    next = ends_.erase(next);
  }
  ends_.emplace(std::move(range.start), std::move(range.end));
}

std::vector<KeyRange> KeyRanges::Missing(KeyRange range) const {
  std::vector<KeyRange> missing;
  auto next = ends_.upper_bound(range.start);
  if (next != ends_.begin()) --next;
  for (; next != ends_.end() && (range.end.empty() || next->first < range.end); ++next) {
    if (next->first > range.start) missing.push_back({.start = range.start, .end = next->first});
    if (next->second.empty()) return missing;
    range.start = std::max(range.start, next->second);
  }
  if (range.end.empty() || range.start < range.end) missing.push_back(std::move(range));
  return missing;
}

std::string EncodeRestoreState(const RestoreState& state) {
  std::string bytes;
  PutFixed(bytes, kRestoreStateVersion);
  PutFixed(bytes, static_cast<uint8_t>(state.phase));
  PutVarint(bytes, state.boundaries.size());
  for (const uint32_t boundary : state.boundaries) PutFixed(bytes, boundary);
  for (const auto& [start, whole_end] : state.written.ends()) {
    // A shorter end only makes the range smaller.
    const std::string end = whole_end.substr(0, RestoreState::kKeyBytesMax);
    if (!end.empty() && end <= start) continue;
    std::string range;
    PutLengthPrefixed(range, start);
    PutLengthPrefixed(range, end);
    if (bytes.size() + range.size() <= RestoreState::kBytesMax) bytes += range;
  }
  return bytes;
}

absl::StatusOr<RestoreState> DecodeRestoreState(std::string_view bytes) {
  Decoder decoder(bytes);
  uint8_t version = 0;
  if (decoder.Fixed(&version) && version > kRestoreStateVersion) {
    return UnimplementedError(
        "a newer version of nokv has begun the unfinished restore\n"
        "continue it with that version, or add --start-over");
  }
  uint8_t phase = 0;
  uint64_t boundaries = 0;
  if (version == 0 || !decoder.Fixed(&phase) || !decoder.Varint(&boundaries) ||
      phase > static_cast<uint8_t>(RestorePhase::kCopying)) {
    return DamagedStateError();
  }
  RestoreState state{.phase = static_cast<RestorePhase>(phase)};
  for (uint64_t i = 0; i < boundaries; ++i) {
    uint32_t boundary = 0;
    if (!decoder.Fixed(&boundary)) return DamagedStateError();
    state.boundaries.insert(boundary);
  }
  while (decoder.remaining() > 0) {
    std::string_view start;
    std::string_view end;
    if (!decoder.LengthPrefixed(&start) || !decoder.LengthPrefixed(&end)) {
      return DamagedStateError();
    }
    state.written.Add({.start = std::string(start), .end = std::string(end)});
  }
  return state;
}

}  // namespace nokv::backup
