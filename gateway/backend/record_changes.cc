#include "gateway/backend/record_changes.h"

#include "gateway/backend/key_encoding.h"
#include "gateway/backend/range_filter.h"

#include <algorithm>
#include <cstring>
#include <iterator>
#include <optional>

namespace nokv::backend {
namespace {

constexpr size_t kItemsKeptMax = 16 << 10;
constexpr size_t kLooseMax = 8 << 10;  // They may all be for the same record.

// Within() sorts all changes if there are fewer than this, or after so many passes over them.
constexpr size_t kUnsortedMin = 16;
constexpr size_t kPassesMax = 3;

// Iterates over the changes within the bounds, in the order of the range.
class ChangesInOrder {
 public:
  ChangesInOrder(const RecordChanges::Map& changes, const EncodedRange& bounds, bool is_reverse)
      : first_(changes.lower_bound(bounds.start)),
        last_(changes.lower_bound(bounds.end)),
        is_reverse_(is_reverse) {}

  bool Valid() const { return first_ != last_; }

  const RecordChanges::Map::value_type& current() const {
    return is_reverse_ ? *std::prev(last_) : *first_;
  }

  void Next() {
    if (is_reverse_) {
      --last_;
    } else {
      ++first_;
    }
  }

 private:
  RecordChanges::Map::const_iterator first_;
  RecordChanges::Map::const_iterator last_;
  const bool is_reverse_;
};

// Tells where the next record comes from. With kBoth, the change replaces the stored record.
enum class Next { kStored, kChanged, kBoth };

Next NextOf(const StoredRecords& stored, const ChangesInOrder& changed, bool is_reverse) {
  if (!changed.Valid()) return Next::kStored;
  if (!stored.Valid()) return Next::kChanged;
  const int order = stored.key().compare(changed.current().first);
  if (order == 0) return Next::kBoth;
  return (order < 0) != is_reverse ? Next::kStored : Next::kChanged;
}

}  // namespace

void RecordChanges::Clear() {
  index_.Clear();
  items_.clear();
  if (items_.capacity() > kItemsKeptMax) items_.shrink_to_fit();
  loose_.clear();
  may_be_loose_ = true;
  sorted_.clear();
  within_.clear();
  passes_ = 0;
}

void RecordChanges::Set(Arena& arena, const Collection& collection, std::string_view key,
                        const Change& change) {
  const size_t size = kRecordPrefixBytes + key.size();
  char* const space = arena.Reserve(size);
  EncodeRecordPrefix(collection, space);
  if (!key.empty()) std::memcpy(space + kRecordPrefixBytes, key.data(), key.size());
  const std::string_view encoded(space, size);
  if (loose_.size() == kLooseMax) IndexLoose();
  if (may_be_loose_ && !is_searched_[key.empty() ? 0 : static_cast<uint8_t>(key[0])]) {
    loose_.emplace_back(arena.Take(size), change);
  } else if (Index(encoded, change)) {
    arena.Take(size);
  }
}

void RecordChanges::SetCopy(Arena& arena, const Collection& collection, std::string_view key,
                            std::string_view value) {
  const Change* const last = Find(RecordKey(collection, key));
  size_t room = last == nullptr ? 0 : last->room;
  char* space = room == 0 ? nullptr : const_cast<char*>(last->value.data());
  if (value.size() > room) {
    room = std::max(value.size(), 2 * room);  // A value that grows moves only a few times.
    space = arena.Reserve(room);
    arena.Take(room);
  }
  std::ranges::copy(value, space);
  Set(arena, collection, key,
      {.value = {space, value.size()}, .room = static_cast<uint32_t>(room)});
}

bool RecordChanges::Index(std::string_view encoded, const Change& change) const {
  const uint32_t number = index_.NumberOf(encoded);
  if (number == items_.size()) {
    items_.emplace_back(encoded, change);
    return true;
  }
  items_[number].second = change;
  if (number < sorted_.size()) sorted_.find(encoded)->second = change;
  return false;
}

void RecordChanges::IndexLoose() const {
  for (const auto& [encoded, change] : loose_) Index(encoded, change);
  loose_.clear();
  may_be_loose_ = false;
}

const RecordChanges::Change* RecordChanges::Find(std::string_view encoded) const {
  const bool has_kind = encoded.size() > kRecordPrefixBytes;
  const uint8_t kind = has_kind ? static_cast<uint8_t>(encoded[kRecordPrefixBytes]) : 0;
  if (!std::exchange(is_searched_[kind], true)) IndexLoose();
  const std::optional<uint32_t> number = index_.Find(encoded);
  return number ? &items_[*number].second : nullptr;
}

const RecordChanges::Map& RecordChanges::sorted() const {
  IndexLoose();
  for (const Item& item : std::span(items_).subspan(sorted_.size())) sorted_.insert(item);
  return sorted_;
}

// A batch of a sorted set changes thousands of records, and then visits a few short ranges. Sorting
// a change takes ten times as long as checking it against the ranges.
const RecordChanges::Map& RecordChanges::Within(std::span<const EncodedRange> ranges) const {
  if (ranges.empty() || size() < kUnsortedMin || !sorted_.empty() || passes_ == kPassesMax) {
    return sorted();
  }
  ++passes_;
  const RangeFilter filter(ranges);
  within_.clear();
  ForEach([&](const Item& item) {
    if (filter.MayContain(item.first)) within_.insert_or_assign(item.first, item.second);
  });
  return within_;
}

EncodedRange::EncodedRange(const RecordRange& range)
    : start(RecordKey(range.collection, range.start)),
      end(range.end.empty() ? RecordsEnd(range.collection)
                            : RecordKey(range.collection, range.end)) {}

bool VisitRange(const RecordRange& range, const EncodedRange& bounds,
                const RecordChanges::Map& changes, StoredRecords& stored,
                absl::FunctionRef<bool(const Record&)> visit) {
  if (bounds.start >= bounds.end) return true;
  ChangesInOrder changed(changes, bounds, range.is_reverse);
  size_t left = range.records_max;
  size_t bytes = 0;
  while (left > 0 && (stored.Valid() || changed.Valid())) {
    const Next next = NextOf(stored, changed, range.is_reverse);
    const bool is_change = next != Next::kStored;
    const std::string_view key = is_change ? changed.current().first : stored.key();
    if (!is_change || changed.current().second.is_present) {
      Record record{.key = key.substr(kRecordPrefixBytes), .value = {}};
      if (range.wants_values) {
        record.value = is_change ? changed.current().second.value : stored.value();
      }
      if (!visit(record)) return false;
      bytes += key.size() + record.value.size();
      // Stepping to a record that isn't needed would cost time.
      if (--left == 0 || bytes >= range.bytes_max) break;
    }
    if (is_change) changed.Next();
    if (next != Next::kChanged) stored.Next();
  }
  return true;
}

}  // namespace nokv::backend
