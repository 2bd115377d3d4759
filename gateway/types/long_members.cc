#include "gateway/types/long_members.h"

#include "gateway/backend/big_endian.h"
#include "gateway/types/long_records.h"
#include "gateway/types/members.h"
#include "gateway/types/rank_index_keys.h"

#include <string>
#include <utility>
#include <vector>

namespace nokv::types {
namespace {

using backend::Record;
using backend::RecordRange;

// The gap to a new first or last label. Half a million members fit at each end, and 44 can be
// inserted at the same place between two others.
constexpr uint64_t kLabelStep = uint64_t{1} << 44;

std::string LabelledName(std::string_view member, uint64_t label) {
  char bytes[sizeof(label)];
  backend::PutBigEndian(bytes, label, sizeof(bytes));
  return std::string(member.substr(0, LongMembers::kHeadBytes)).append(bytes, sizeof(bytes));
}

uint64_t LabelInKey(std::string_view key) {
  const std::string_view label = MemberOf(key).substr(LongMembers::kHeadBytes, sizeof(uint64_t));
  return backend::LoadBigEndian(label);
}

bool HasLink(const Record& element) { return element.value.size() >= kMemberPrefixBytes; }

// The elements of a group have keys in [start, end).
struct MemberGroupKeys {
  std::string start;
  std::string end;
};

MemberGroupKeys KeysOfMemberGroup(uint64_t score, std::string_view member) {
  std::string end = KeyOn(0, score, member.substr(0, LongMembers::kHeadBytes));
  std::string start = Behind(end);
  while (end.back() == '\xff') end.pop_back();  // The first byte is the level.
  end.back() = static_cast<char>(static_cast<unsigned char>(end.back()) + 1);
  return {.start = std::move(start), .end = std::move(end)};
}

}  // namespace

std::optional<uint64_t> LongMembers::Spot::FreeLabel() const {
  if (!has_labels || low >= high) return std::nullopt;
  const bool is_first = low == 0;
  const bool is_last = high == UINT64_MAX;
  if (is_first == is_last || high - low <= 2 * kLabelStep) return low + (high - low) / 2;
  return is_first ? high - kLabelStep : low + kLabelStep;
}

Scored LongMembers::ElementOf(const Record& record) {
  Scored element = RankIndex::ElementOf(record.key);
  if (HasLink(record)) element.member = MemberOf(record.value);
  return element;
}

absl::StatusOr<LongMembers::Spot> LongMembers::Search(uint64_t score,
                                                      std::string_view member) const {
  Spot spot;
  bool has_compared = false;
  const auto compare = [&](size_t, const Record& record) {
    spot.has_labels = HasLink(record);
    if (!spot.has_labels) return false;
    has_compared = true;
    const int order = member.compare(MemberOf(record.value));
    spot.is_member = order == 0;
    if (order > 0) {
      spot.low = LabelInKey(record.key) + 1;
    } else {
      spot.high = LabelInKey(record.key);
    }
    return false;
  };
  // Begin with the first member: most groups have no other, and queues take this one.
  const MemberGroupKeys group = KeysOfMemberGroup(score, member);
  const RecordRange first{
      .collection = object_.collection, .start = group.start, .end = group.end, .records_max = 1};
  RETURN_IF_ERROR(VisitWholeRecords(keyspace_, object_, {&first, 1}, compare));
  if (spot.low == 0) return spot;
  // Compare with the first member in the upper half of the labels, or else the last in the lower.
  while (std::exchange(has_compared, false) && !spot.is_member && spot.low < spot.high) {
    const uint64_t half = (spot.high - spot.low) / 2;
    const std::string start = KeyOn(0, score, LabelledName(member, spot.low));
    const std::string middle = KeyOn(0, score, LabelledName(member, spot.low + half));
    const std::string end = KeyOn(0, score, LabelledName(member, spot.high));
    RecordRange range{
        .collection = object_.collection, .start = middle, .end = end, .records_max = 1};
    RETURN_IF_ERROR(VisitWholeRecords(keyspace_, object_, {&range, 1}, compare));
    if (has_compared || half == 0) continue;
    range.start = start;
    range.end = middle;
    range.is_reverse = true;
    RETURN_IF_ERROR(VisitWholeRecords(keyspace_, object_, {&range, 1}, compare));
  }
  return spot;
}

absl::Status LongMembers::MoveToIndex(Place* place) const {
  if (!IsLong(place->member)) return absl::OkStatus();
  if (object_.has_chunks) {
    ASSIGN_OR_RETURN(const Spot spot, Search(place->score, place->member));
    if (spot.has_labels) {
      place->member = LabelledName(place->member, spot.high);
      return absl::OkStatus();
    }
  }
  // No member without a label is longer, so this is the same place.
  if (!MemberFits(place->member)) place->member = Behind(place->member.substr(0, MemberBytesMax()));
  return absl::OkStatus();
}

absl::Status LongMembers::Add(const Scored& element, std::string_view member_key,
                              RankIndex* index) const {
  const uint64_t score = NumberOfScore(element.score);
  ASSIGN_OR_RETURN(Spot spot, Search(score, element.member));
  if (!spot.FreeLabel()) {
    RETURN_IF_ERROR(MakeRoom(element, spot, index));
    ASSIGN_OR_RETURN(spot, Search(score, element.member));
  }
  const std::optional<uint64_t> label = spot.FreeLabel();
  if (!label || spot.is_member) return DataLossError("a sorted set has no place for a new member");
  const std::string name = LabelledName(element.member, *label);
  const RankIndex::Change change{.element = {name, element.score}, .is_added = true};
  RETURN_IF_ERROR(index->Apply({&change, 1}));
  keyspace_.PutRecord(object_.collection, KeyOn(0, score, name),
                      keyspace_.Keep(LinkToKey(member_key)));
  return absl::OkStatus();
}

absl::Status LongMembers::Remove(const Scored& element, RankIndex* index) const {
  ASSIGN_OR_RETURN(const Spot spot, Search(NumberOfScore(element.score), element.member));
  const bool is_in_index = spot.has_labels ? spot.is_member : MemberFits(element.member);
  if (!is_in_index) return DataLossError("a member of a sorted set is missing in its index");
  const std::string name =
      spot.has_labels ? LabelledName(element.member, spot.high) : std::string(element.member);
  const RankIndex::Change change{.element = {name, element.score}, .is_added = false};
  return index->Apply({&change, 1});
}

// Relabels the smallest window of labels around the spot that has few members. A larger window may
// have more, but must be emptier. So a new member moves only a few others on average.
absl::Status LongMembers::MakeRoom(const Scored& element, const Spot& spot,
                                   RankIndex* index) const {
  const uint64_t score = NumberOfScore(element.score);
  const MemberGroupKeys group = KeysOfMemberGroup(score, element.member);
  for (int bits = 32; bits < 64 && spot.has_labels; bits += 8) {
    const uint64_t labels = uint64_t{1} << bits;
    const uint64_t first = spot.low & ~(labels - 1);
    const std::string start = KeyOn(0, score, LabelledName(element.member, first));
    const std::string last = KeyOn(0, score, LabelledName(element.member, first + (labels - 1)));
    const std::string end = Behind(last);
    const RecordRange window{.collection = object_.collection,
                             .start = start,
                             .end = end,
                             .records_max = size_t{1} << (bits / 4 - 2)};
    ASSIGN_OR_RETURN(const bool is_done, Relabel(element, window, first, labels, index));
    if (is_done) return absl::OkStatus();
  }
  const RecordRange all{.collection = object_.collection, .start = group.start, .end = group.end};
  return Relabel(element, all, uint64_t{1} << 62, uint64_t{1} << 63, index).status();
}

// Spreads the members evenly over `labels` numbers from `first` on. Returns false and changes
// nothing if they reach the limit of their range. Reads no chunks.
absl::StatusOr<bool> LongMembers::Relabel(const Scored& element, const RecordRange& members,
                                          uint64_t first, uint64_t labels, RankIndex* index) const {
  const uint64_t score = NumberOfScore(element.score);
  std::vector<std::string> names;
  std::vector<std::string> links;
  const auto note = [&](size_t, const Record& record) {
    const std::string& name = names.emplace_back(MemberOf(record.key));
    MemberKeys keys(1, name.size());
    links.push_back(HasLink(record) ? std::string(record.value) : LinkToKey(keys.Add(name)));
    return true;
  };
  RETURN_IF_ERROR(keyspace_.VisitRecords({&members, 1}, note));
  if (names.size() == members.records_max) return false;
  std::vector<RankIndex::Change> changes;
  changes.reserve(names.size());
  for (const std::string& name : names) {
    changes.push_back({.element = {name, element.score}, .is_added = false});
  }
  // Remove all before adding any, because a new name may equal an old one.
  RETURN_IF_ERROR(index->Apply(changes));
  const uint64_t step = labels / (names.size() + 1);
  for (size_t i = 0; i < names.size(); ++i) {
    names[i] = LabelledName(element.member, first + (i + 1) * step);
    changes[i] = {.element = {names[i], element.score}, .is_added = true};
  }
  RETURN_IF_ERROR(index->Apply(changes));
  for (size_t i = 0; i < names.size(); ++i) {
    keyspace_.PutRecord(object_.collection, KeyOn(0, score, names[i]), keyspace_.Keep(links[i]));
  }
  return true;
}

}  // namespace nokv::types
