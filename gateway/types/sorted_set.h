// A Redis sorted set. It has two storage formats:
//
//   small: packed.h, with the score (8 bytes) before each member, in the order of the elements
//   large: payload = flags:u8 elements:u64 seed:u64 highest:u64 levels:u8 lowest:u64..., and two
//          records for each element: one that is found by the member (members.h) and has the score,
//          and one in the order of the elements (rank_index.h, long_members.h)
//
// Numbers are little-endian. Flag 1 is set when Redis would have changed the encoding from
// `listpack` to `skiplist`. A small sorted set becomes large above kPackedBytesMax bytes. It stays
// large until it is deleted.
//
// Thread-safety: as Keyspace.
#pragma once

#include "gateway/backend/keyspace.h"
#include "gateway/types/long_members.h"
#include "gateway/types/long_records.h"
#include "gateway/types/rank_index.h"

#include <absl/functional/function_ref.h>

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace nokv::types {

// Decodes a score as VisitAll() passes it.
double DecodeScore(std::string_view bytes);

struct ScoreChange {
  std::string_view member;
  std::optional<double> before = {};  // The stored score; empty if the member is absent.
  std::optional<double> after = {};   // The new score; empty removes the member.
};

// The elements in [start, end).
struct PlaceRange {
  Place start = FirstPlace();
  Place end = LastPlace();
};

struct Selection {
  PlaceRange range = {};
  bool is_reverse = false;  // Begins with the last element.
  uint64_t offset = 0;      // Skips this many elements.
  uint64_t count = UINT64_MAX;
};

class SortedSet {
 public:
  // `object` is the sorted set at the key, or null if the key is absent.
  SortedSet(backend::Keyspace& keyspace, int database, std::string_view key,
            const backend::Object* object);

  // The number of elements.
  uint64_t size() const { return shape_.size; }

  bool is_skiplist() const { return (flags_ & kSkiplist) != 0; }

  // Has a collection only if the sorted set is large.
  const backend::Object& object() const { return object_; }

  // Returns the score of each member, or nullopt if it is absent.
  absl::StatusOr<std::vector<std::optional<double>>> Scores(
      std::span<const std::string_view> members) const;

  // Visits every element until `visit` returns false, in no particular order. Use DecodeScore() for
  // the scores. The views are valid only during the call.
  using Visitor = absl::FunctionRef<bool(std::string_view member, std::string_view score)>;
  absl::Status VisitAll(Visitor visit) const;

  // Returns the selected elements in order. Their members are valid until the batch ends.
  // ResourceExhausted if they have more than KeptBytesMax() bytes.
  absl::StatusOr<std::vector<Scored>> Select(const Selection& selection) const;

  // Visits the elements of each range in order, one range after the other, until `visit` returns
  // false. The members are valid only during the call.
  absl::Status VisitRanges(std::span<const PlaceRange> ranges,
                           absl::FunctionRef<bool(const Scored&)> visit) const;

  // Returns the lowest and the highest score, as numbers from NumberOfScore().
  std::pair<uint64_t, uint64_t> ScoreLimits() const;

  // Returns how many elements are before each of the places.
  absl::StatusOr<std::vector<uint64_t>> CountBefore(std::span<const Place> places) const;

  // Applies the changes, which must not name a member twice. The members must stay valid until the
  // call ends. If no element is left, removes the key.
  absl::Status Change(std::span<const ScoreChange> changes);

  // Removes the elements in the range and returns their number. If no element is left, removes the
  // key.
  absl::StatusOr<uint64_t> Remove(const PlaceRange& range);

  // Replaces the journal of a large sorted set (rank_journal.h) by counts. The header stays.
  absl::Status SettleJournal() const { return index().Settle(); }

 private:
  static constexpr uint8_t kSkiplist = 1;

  RankIndex index() const { return {keyspace_, object_.collection, shape_}; }

  LongMembers long_members() const { return {keyspace_, object_}; }

  std::vector<Scored> PackedElements() const;
  absl::Status MoveToIndex(PlaceRange* range) const;
  absl::Status VisitElements(std::span<backend::RecordRange> ranges,
                             absl::FunctionRef<bool(const Scored&)> visit) const;
  absl::StatusOr<std::vector<uint64_t>> CountInIndex(std::span<const Place> places) const;
  absl::StatusOr<Selection> SkipOffset(const Selection& selection) const;
  absl::StatusOr<bool> ChangePacked(std::span<const ScoreChange> changes);
  absl::Status ChangeRecords(std::span<const ScoreChange> changes);
  void ChangeMember(const ScoreChange& change, std::string_view key);
  absl::Status MakeLarge();
  absl::Status Store(std::string payload);
  absl::Status StoreHeader();

  backend::Keyspace& keyspace_;
  const int database_;
  const std::string_view key_;
  backend::Object object_;
  RecordWriter writer_;
  uint8_t flags_ = 0;
  RankIndex::Shape shape_;
};

}  // namespace nokv::types
