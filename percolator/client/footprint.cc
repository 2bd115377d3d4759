#include "percolator/client/footprint.h"

#include "percolator/client/key_ranges.h"

#include <algorithm>
#include <iterator>

namespace nokv::client {
namespace {

// Reads get only half of the memory, because writes conflict at every isolation level.
constexpr size_t kFootprintBytesMax = 32 << 20;

std::string_view CommonPrefixOf(std::string_view a, std::string_view b) {
  return {a.begin(), std::mismatch(a.begin(), a.end(), b.begin(), b.end()).first};
}

}  // namespace

bool Footprint::HasRoom(size_t bytes, size_t bytes_max) {
  if (bytes_ >= bytes_max) return false;
  bytes_ += bytes + sizeof(std::string);
  return true;
}

void Footprint::NoteRead(std::string_view key) {
  if (HasRoom(key.size(), kFootprintBytesMax / 2)) keys_.read_keys.emplace_back(key);
}

void Footprint::NoteScan(const KeyRange& range) {
  if (!HasRoom(range.start.size() + range.end.size(), kFootprintBytesMax / 2)) return;
  keys_.read_ranges.push_back(range);
}

void Footprint::NoteWrite(std::string_view key) {
  if (HasRoom(key.size(), kFootprintBytesMax)) keys_.write_keys.emplace_back(key);
}

void Footprint::NoteConflict(const std::string& key) {
  // A conflict inside a range of the turn can mean that the user may not write all of that range,
  // and got no turn. So the next attempt does without guesses.
  may_guess_ = !IsInRanges(turn_.write_ranges, key);
  if (!may_guess_ || IsInRanges(turn_.read_ranges, key)) return;
  std::string_view prefix;
  for (const auto* keys : {&turn_.write_keys, &turn_.read_keys}) {
    for (const std::string& other : *keys) {
      if (other == key) return;
      prefix = std::max(prefix, CommonPrefixOf(key, other));
    }
  }
  needs_reads_ |= !turn_.empty();
  // After job/198 and job/199 comes job/200.
  prefix = prefix.substr(0, prefix.find_last_not_of("0123456789") + 1);
  if (!prefix.empty()) guesses_.push_back(PrefixRange(prefix));
}

const TurnKeys& Footprint::NextTurn() {
  for (auto* keys : {&keys_.write_keys, &keys_.read_keys}) {
    std::sort(keys->begin(), keys->end());
    keys->erase(std::unique(keys->begin(), keys->end()), keys->end());
  }
  JoinRanges(keys_.read_ranges);
  const std::vector<std::string>& written = keys_.write_keys;
  turn_ = {.write_ranges = keys_.write_ranges};
  if (!needs_reads_) {
    turn_.write_keys = written;
    JoinRanges(turn_.write_ranges);
    return turn_;
  }
  if (may_guess_)
    turn_.write_ranges.insert(turn_.write_ranges.end(), guesses_.begin(), guesses_.end());
  for (const KeyRange& range : keys_.read_ranges) {
    const auto key = std::lower_bound(written.begin(), written.end(), range.start);
    const bool is_written = may_guess_ && key != written.end() && IsInRange(range, *key);
    (is_written ? turn_.write_ranges : turn_.read_ranges).push_back(range);
  }
  JoinRanges(turn_.write_ranges);
  std::copy_if(written.begin(), written.end(), std::back_inserter(turn_.write_keys),
               [this](const std::string& key) { return !IsInRanges(turn_.write_ranges, key); });
  std::set_difference(keys_.read_keys.begin(), keys_.read_keys.end(), written.begin(),
                      written.end(), std::back_inserter(turn_.read_keys));
  return turn_;
}

}  // namespace nokv::client
