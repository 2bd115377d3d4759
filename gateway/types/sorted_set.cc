#include "gateway/types/sorted_set.h"

#include "engine/base/codec.h"
#include "gateway/types/members.h"
#include "gateway/types/packed.h"
#include "gateway/types/payload.h"

#include <algorithm>
#include <array>
#include <utility>

namespace nokv::types {
namespace {

using backend::Record;
using backend::RecordRange;
using backend::RecordRead;

// Redis changes its encoding above these limits: zset-max-listpack-value and -entries.
constexpr size_t kScoredBytesMax = 64;
constexpr uint64_t kScoredElementsMax = 128;

// Larger offsets are skipped with the index instead of one by one.
constexpr uint64_t kSkippedMax = 64;

// The memory that one change needs until the batch ends, estimated, without the member.
constexpr size_t kBytesPerChange = 400;

std::string_view EncodeScore(double score, char (&bytes)[sizeof(double)]) {
  StoreFixed(bytes, score + 0.0);  // Turns -0 into 0, as Redis does in small sorted sets.
  return {bytes, sizeof(bytes)};
}

struct PackedElement {
  Scored scored;
  size_t start = 0;
  size_t end = 0;
};

std::optional<PackedElement> ElementAt(const Packed& packed, size_t position) {
  const std::optional<PackedEntry> score = packed.At(position);
  const std::optional<PackedEntry> member = score ? packed.After(*score) : std::nullopt;
  if (!member) return std::nullopt;
  return PackedElement{.scored = {.member = member->text, .score = DecodeScore(score->text)},
                       .start = score->start,
                       .end = member->end};
}

// Finds the first element for which the condition is true.
template <typename Condition>
std::optional<PackedElement> FindElement(const Packed& packed, Condition&& is_wanted) {
  std::optional<PackedElement> element = ElementAt(packed, Packed::kHeaderBytes);
  while (element && !is_wanted(element->scored)) element = ElementAt(packed, element->end);
  return element;
}

bool IsBefore(const Scored& element, const Scored& other) {
  return element.score < other.score ||
         (element.score == other.score && element.member < other.member);
}

bool IsBeforePlace(const Scored& element, const Place& place) {
  const uint64_t score = NumberOfScore(element.score);
  return score < place.score || (score == place.score && element.member < place.member);
}

size_t BytesOf(std::span<const ScoreChange> changes) {
  size_t bytes = 0;
  for (const ScoreChange& change : changes) bytes += change.member.size();
  return bytes;
}

}  // namespace

double DecodeScore(std::string_view bytes) {
  double score = 0;
  Decoder(bytes).Fixed(&score);
  return score;
}

SortedSet::SortedSet(backend::Keyspace& keyspace, int database, std::string_view key,
                     const backend::Object* object)
    : keyspace_(keyspace), database_(database), key_(key) {
  object_.type = backend::ObjectType::kSortedSet;
  if (object == nullptr) return;
  object_ = *object;
  flags_ = Packed(object_.payload).flags();
  if (object_.collection) {
    Decoder header(object_.payload);
    uint8_t levels = 0;
    header.Fixed(&flags_) && header.Fixed(&shape_.size) && header.Fixed(&shape_.seed) &&
        header.Fixed(&shape_.highest) && header.Fixed(&levels);
    shape_.lowest.resize(std::min<size_t>(levels, RankIndex::kLevelsMax) + 1);
    for (uint64_t& lowest : shape_.lowest) header.Fixed(&lowest);
  } else {
    shape_.size = Packed(object_.payload).size() / 2;
  }
}

std::vector<Scored> SortedSet::PackedElements() const {
  std::vector<Scored> elements;
  elements.reserve(shape_.size);
  const auto add = [&](const Scored& element) {
    elements.push_back(element);
    return false;
  };
  FindElement(Packed(object_.payload), add);
  return elements;
}

absl::StatusOr<std::vector<std::optional<double>>> SortedSet::Scores(
    std::span<const std::string_view> members) const {
  std::vector<std::optional<double>> scores(members.size());
  if (!object_.collection) {
    for (size_t i = 0; i < members.size(); ++i) {
      const std::optional<PackedElement> found =
          FindElement(Packed(object_.payload),
                      [&](const Scored& element) { return element.member == members[i]; });
      if (found) scores[i] = found->scored.score;
    }
    return scores;
  }
  MemberKeys keys(members.size(), TotalBytes(members));
  PerMember<RecordRead> reads;
  reads.reserve(members.size());
  for (const std::string_view member : members) {
    reads.push_back({.collection = object_.collection, .key = keys.Add(member)});
  }
  RETURN_IF_ERROR(ReadWholeRecords(keyspace_, object_, reads));
  for (size_t i = 0; i < reads.size(); ++i) {
    if (reads[i].is_found) scores[i] = DecodeScore(reads[i].value);
  }
  return scores;
}

absl::Status SortedSet::VisitAll(Visitor visit) const {
  if (object_.collection) {
    const RecordRange all = AllMembers(object_.collection);
    return VisitWholeRecords(keyspace_, object_, {&all, 1}, [&](size_t, const Record& record) {
      return visit(MemberOf(record.key), record.value);
    });
  }
  const Packed packed(object_.payload);
  std::optional<PackedEntry> score = packed.First();
  while (score) {
    const std::optional<PackedEntry> member = packed.After(*score);
    if (!member || !visit(member->text, score->text)) break;
    score = packed.After(*member);
  }
  return absl::OkStatus();
}

absl::Status SortedSet::VisitRanges(std::span<const PlaceRange> ranges,
                                    absl::FunctionRef<bool(const Scored&)> visit) const {
  if (!object_.collection) {
    const std::vector<Scored> all = PackedElements();
    for (const PlaceRange& range : ranges) {
      auto next = std::lower_bound(all.begin(), all.end(), range.start, IsBeforePlace);
      for (; next != all.end() && IsBeforePlace(*next, range.end); ++next) {
        if (!visit(*next)) return absl::OkStatus();
      }
    }
    return absl::OkStatus();
  }
  std::vector<std::pair<std::string, std::string>> bounds(ranges.size());
  std::vector<RecordRange> wanted;
  for (size_t i = 0; i < ranges.size(); ++i) {
    PlaceRange range = ranges[i];
    RETURN_IF_ERROR(MoveToIndex(&range));
    if (range.start >= range.end) continue;
    wanted.push_back(index().Elements(range.start, range.end, &bounds[i]));
  }
  return VisitElements(wanted, visit);
}

// Replaces the range by the same one among the names in the index, within the limits of the scores.
absl::Status SortedSet::MoveToIndex(PlaceRange* range) const {
  range->start = std::max(range->start, Place{.score = shape_.lowest[0]});
  range->end = std::min(range->end, Place{.score = shape_.highest + 1});
  RETURN_IF_ERROR(long_members().MoveToIndex(&range->start));
  return long_members().MoveToIndex(&range->end);
}

// Visits ranges from RankIndex::Elements().
absl::Status SortedSet::VisitElements(std::span<RecordRange> ranges,
                                      absl::FunctionRef<bool(const Scored&)> visit) const {
  for (RecordRange& range : ranges) range.wants_values = object_.has_chunks;  // For the links.
  return VisitWholeRecords(keyspace_, object_, ranges, [&](size_t, const Record& record) {
    return visit(LongMembers::ElementOf(record));
  });
}

std::pair<uint64_t, uint64_t> SortedSet::ScoreLimits() const {
  if (object_.collection) return {shape_.lowest[0], shape_.highest};
  const std::vector<Scored> elements = PackedElements();
  if (elements.empty()) return {};
  return {NumberOfScore(elements.front().score), NumberOfScore(elements.back().score)};
}

absl::StatusOr<std::vector<uint64_t>> SortedSet::CountBefore(std::span<const Place> places) const {
  if (object_.collection) {
    PerMember<Place> in_index(places.begin(), places.end());
    for (Place& place : in_index) RETURN_IF_ERROR(long_members().MoveToIndex(&place));
    return CountInIndex(in_index);
  }
  std::vector<uint64_t> counts(places.size());
  const std::vector<Scored> elements = PackedElements();
  for (size_t i = 0; i < places.size(); ++i) {
    const auto end = std::lower_bound(elements.begin(), elements.end(), places[i], IsBeforePlace);
    counts[i] = static_cast<uint64_t>(end - elements.begin());
  }
  return counts;
}

absl::StatusOr<std::vector<uint64_t>> SortedSet::CountInIndex(std::span<const Place> places) const {
  std::vector<uint64_t> counts(places.size());
  const auto is_first = [&](const Place& place) {
    return place <= Place{.score = shape_.lowest[0]};
  };
  const auto is_last = [&](const Place& place) { return place.score > shape_.highest; };
  std::vector<Place> wanted;
  for (const Place& place : places) {
    if (!is_first(place) && !is_last(place)) wanted.push_back(place);
  }
  std::vector<uint64_t> found;
  if (!wanted.empty()) {
    ASSIGN_OR_RETURN(found, index().CountBefore(wanted));
  }
  auto next = found.begin();
  for (size_t i = 0; i < places.size(); ++i) {
    if (is_last(places[i])) {
      counts[i] = shape_.size;
    } else if (!is_first(places[i])) {
      counts[i] = *next++;
    }
  }
  return counts;
}

// Returns the same selection without an offset: the index finds the element where it begins. The
// ranges are among the names in the index.
absl::StatusOr<Selection> SortedSet::SkipOffset(const Selection& selection) const {
  const std::array<Place, 2> places = {selection.range.start, selection.range.end};
  ASSIGN_OR_RETURN(const std::vector<uint64_t> ranks, CountInIndex(places));
  Selection rest = selection;
  rest.offset = 0;
  if (ranks[0] >= ranks[1] || selection.offset >= ranks[1] - ranks[0]) {
    rest.count = 0;
  } else if (selection.is_reverse) {
    ASSIGN_OR_RETURN(rest.range.end, index().At(ranks[1] - 1 - selection.offset));
    rest.range.end.member += '\0';  // Includes the element at this place.
  } else {
    ASSIGN_OR_RETURN(rest.range.start, index().At(ranks[0] + selection.offset));
  }
  return rest;
}

absl::StatusOr<std::vector<Scored>> SortedSet::Select(const Selection& selection) const {
  std::vector<Scored> selected;
  uint64_t left = selection.count;
  uint64_t skipped = selection.offset;
  size_t bytes = 0;
  // Returns false when no more elements are wanted, or when they need too much memory.
  const auto take = [&](const Scored& element) {
    if (skipped > 0) {
      --skipped;
      return true;
    }
    selected.push_back({.member = keyspace_.Keep(element.member), .score = element.score});
    bytes += sizeof(element) + element.member.size();
    return --left > 0 && bytes <= KeptBytesMax(keyspace_);
  };
  if (left == 0) return selected;
  if (!object_.collection) {
    const std::vector<Scored> all = PackedElements();
    const auto place_of = [&](const Place& place) {
      return std::lower_bound(all.begin(), all.end(), place, IsBeforePlace) - all.begin();
    };
    const auto first = place_of(selection.range.start);
    const auto last = place_of(selection.range.end) - 1;
    for (auto i = first; i <= last; ++i) {
      if (!take(all[static_cast<size_t>(selection.is_reverse ? last - (i - first) : i)])) break;
    }
    return selected;
  }
  Selection rest = selection;
  RETURN_IF_ERROR(MoveToIndex(&rest.range));
  if (selection.offset > kSkippedMax) {
    ASSIGN_OR_RETURN(rest, SkipOffset(rest));
    skipped = 0;
  }
  if (rest.count == 0 || rest.range.start >= rest.range.end) return selected;
  std::pair<std::string, std::string> bounds;
  RecordRange range = index().Elements(rest.range.start, rest.range.end, &bounds);
  range.is_reverse = rest.is_reverse;
  if (rest.count <= SIZE_MAX - skipped) range.records_max = skipped + rest.count;
  RETURN_IF_ERROR(VisitElements({&range, 1}, take));
  RETURN_IF_ERROR(CheckKeptBytes(keyspace_, bytes));
  return selected;
}

absl::Status SortedSet::Change(std::span<const ScoreChange> changes) {
  uint64_t changed = 0;
  for (const ScoreChange& change : changes) {
    if (change.before == change.after) continue;
    ++changed;
    if (!change.before) ++shape_.size;
    if (!change.after) --shape_.size;
    if (change.after && change.member.size() > kScoredBytesMax) flags_ |= kSkiplist;
  }
  if (changed == 0) return absl::OkStatus();
  if (shape_.size == 0) return keyspace_.Remove(database_, key_).status();
  if (shape_.size > kScoredElementsMax) flags_ |= kSkiplist;
  if (!object_.collection) {
    // Each added element needs at least ten bytes, so more of them don't fit.
    if (changes.size() <= kPackedBytesMax / 10 && BytesOf(changes) <= kPackedBytesMax) {
      ASSIGN_OR_RETURN(const bool is_done, ChangePacked(changes));
      if (is_done) return absl::OkStatus();
    } else {
      RETURN_IF_ERROR(MakeLarge());
      RETURN_IF_ERROR(ChangeRecords(changes));
    }
  } else {
    RETURN_IF_ERROR(ChangeRecords(changes));
  }
  if (RankIndex::NeedsLevel(shape_)) {
    RankIndex index = this->index();
    RETURN_IF_ERROR(index.Grow());
    shape_ = index.shape();
  }
  return StoreHeader();
}

// Returns false if the sorted set has become large. The caller must then store the header.
absl::StatusOr<bool> SortedSet::ChangePacked(std::span<const ScoreChange> changes) {
  PackedEditor editor(object_.payload, BytesOf(changes) + 12 * changes.size());
  for (const ScoreChange& change : changes) {
    if (change.before == change.after) continue;
    if (change.before) {
      const std::optional<PackedElement> old = FindElement(
          editor.packed(), [&](const Scored& element) { return element.member == change.member; });
      if (old) editor.Erase(old->start, old->end, 2);
    }
    if (!change.after) continue;
    const Scored added{.member = change.member, .score = *change.after};
    const std::optional<PackedElement> next = FindElement(
        editor.packed(), [&](const Scored& element) { return IsBefore(added, element); });
    const size_t position = next ? next->start : editor.size_bytes();
    char bytes[sizeof(double)];
    editor.Insert(position, change.member);
    editor.Insert(position, EncodeScore(*change.after, bytes));
  }
  editor.set_flags(flags_);
  if (editor.size_bytes() <= kPackedBytesMax) {
    RETURN_IF_ERROR(Store(std::move(editor).Take()));
    return true;
  }
  SetPayload(keyspace_, std::move(editor).Take(), &object_);
  RETURN_IF_ERROR(MakeLarge());
  return false;
}

absl::Status SortedSet::ChangeRecords(std::span<const ScoreChange> changes) {
  size_t bytes = 0;
  bool has_labels = object_.has_chunks;
  for (const ScoreChange& change : changes) {
    const bool fits = MemberFits(change.member);
    bytes += kBytesPerChange + (fits ? 3 : 1) * change.member.size();
    has_labels |= !fits && change.after.has_value();
  }
  const auto too_large = [&] {
    return ResourceExhaustedError("a change of {} elements needs more than {} bytes of memory",
                                  changes.size(), keyspace_.kept_bytes_max());
  };
  if (bytes > keyspace_.kept_bytes_max()) return too_large();
  const size_t kept_bytes_max = keyspace_.kept_bytes() + keyspace_.kept_bytes_max();
  MemberKeys keys(changes.size(), BytesOf(changes));
  RankIndex index = this->index();
  PerMember<RankIndex::Change> order;
  order.reserve(changes.size());
  for (const ScoreChange& change : changes) {
    if (change.before == change.after) continue;
    const std::string_view member = change.member;
    const std::string_view key = keys.Add(member);
    if (has_labels && LongMembers::IsLong(member)) {
      if (change.before) RETURN_IF_ERROR(long_members().Remove({member, *change.before}, &index));
      ChangeMember(change, key);
      if (change.after) RETURN_IF_ERROR(long_members().Add({member, *change.after}, key, &index));
      if (keyspace_.kept_bytes() > kept_bytes_max) return too_large();  // New labels need memory.
      continue;
    }
    ChangeMember(change, key);
    if (change.before) order.push_back({.element = {member, *change.before}, .is_added = false});
    if (change.after) order.push_back({.element = {member, *change.after}, .is_added = true});
  }
  // Apply the changes in parts, to limit the memory for them.
  constexpr size_t kChangesTogether = 16'384;
  for (std::span<const RankIndex::Change> rest = order; !rest.empty();) {
    const size_t count = std::min(rest.size(), kChangesTogether);
    RETURN_IF_ERROR(index.Apply(rest.first(count)));
    rest = rest.subspan(count);
  }
  shape_ = index.shape();
  return absl::OkStatus();
}

// Changes the record that is found by the member.
void SortedSet::ChangeMember(const ScoreChange& change, std::string_view key) {
  if (!change.after) return writer_.Remove(keyspace_, object_, key);
  char bytes[sizeof(double)];
  writer_.Put(keyspace_, &object_, key, keyspace_.Keep(EncodeScore(*change.after, bytes)));
}

absl::StatusOr<uint64_t> SortedSet::Remove(const PlaceRange& range) {
  const std::array<Place, 2> places = {range.start, range.end};
  ASSIGN_OR_RETURN(const std::vector<uint64_t> ranks, CountBefore(places));
  if (ranks[0] >= ranks[1]) return 0;
  const uint64_t removed = ranks[1] - ranks[0];
  if (removed == shape_.size) {
    RETURN_IF_ERROR(keyspace_.Remove(database_, key_).status());
    return removed;
  }
  // If less than half stays, copy it to new records. The backend removes the old ones later.
  const bool starts_again = object_.collection && removed > shape_.size / 2;
  std::vector<Scored> elements;
  if (starts_again) {
    ASSIGN_OR_RETURN(elements, Select({.range = {.end = range.start}}));
    ASSIGN_OR_RETURN(const std::vector<Scored> others, Select({.range = {.start = range.end}}));
    elements.insert(elements.end(), others.begin(), others.end());
    ASSIGN_OR_RETURN(object_.collection, keyspace_.NewCollection(database_, key_));
    shape_ = {.seed = shape_.seed};
  } else {
    ASSIGN_OR_RETURN(elements, Select({.range = range}));
  }
  std::vector<ScoreChange> changes;
  changes.reserve(elements.size());
  for (const Scored& element : elements) {
    ScoreChange& change = changes.emplace_back(ScoreChange{.member = element.member});
    (starts_again ? change.after : change.before) = element.score;
  }
  RETURN_IF_ERROR(Change(changes));
  return removed;
}

// Moves the packed elements into records. The caller stores the header.
absl::Status SortedSet::MakeLarge() {
  ASSIGN_OR_RETURN(object_.collection, keyspace_.NewCollection(database_, key_));
  shape_.seed = object_.collection.id ^ (keyspace_.now_ms() << 20);
  const Packed packed(object_.payload);
  std::vector<ScoreChange> elements;
  const auto add = [&](const Scored& element) {
    elements.push_back({.member = element.member, .after = element.score});
    return false;
  };
  FindElement(packed, add);
  return ChangeRecords(elements);
}

absl::Status SortedSet::Store(std::string payload) {
  SetPayload(keyspace_, std::move(payload), &object_);
  return keyspace_.Put(database_, key_, object_);
}

absl::Status SortedSet::StoreHeader() {
  RETURN_IF_ERROR(writer_.Finish(keyspace_, object_));
  std::array<char, 2 + (4 + RankIndex::kLevelsMax) * sizeof(uint64_t)> header;
  size_t size = 0;
  const auto put = [&](auto number) {
    StoreFixed(header.data() + size, number);
    size += sizeof(number);
  };
  put(flags_);
  put(shape_.size);
  put(shape_.seed);
  put(shape_.highest);
  put(static_cast<uint8_t>(shape_.levels()));
  for (const uint64_t lowest : shape_.lowest) put(lowest);
  object_.payload = keyspace_.Keep({header.data(), size});
  object_.owner.reset();
  return keyspace_.Put(database_, key_, object_);
}

}  // namespace nokv::types
