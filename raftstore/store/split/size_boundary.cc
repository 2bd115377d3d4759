#include "raftstore/store/split/size_boundary.h"

#include "percolator/mvcc/key_codec.h"
#include "raftstore/store/split/redis_slots.h"
#include "raftstore/store/storage/rows.h"

#include <algorithm>
#include <cstddef>
#include <memory>
#include <string_view>
#include <utility>

namespace nokv::store {
namespace {

constexpr int kBisectionsMax = 128;
constexpr uint64_t kBoundaryPrecision = 64;  // A boundary may miss by this part of the data.

size_t CommonKeyBytes(std::string_view a, std::string_view b) {
  return static_cast<size_t>(std::mismatch(a.begin(), a.end(), b.begin(), b.end()).first -
                             a.begin());
}

// Returns a key above `low`, and at most `high`. Halves the first byte in which they differ.
std::string KeyBetween(std::string_view low, std::string_view high) {
  const size_t common = CommonKeyBytes(low, high);
  const int from = common == low.size() ? -1 : static_cast<unsigned char>(low[common]);
  const int to = static_cast<unsigned char>(high[common]);
  return std::string(high.substr(0, common)) + static_cast<char>((from + to + 1) / 2);
}

// The user keys of a region, as one state of the database has them.
class BoundarySearch {
 public:
  BoundarySearch(DB& db, const Families& families, const KeySpan& span)
      : db_(db), families_(families), span_(span), state_(db.NewSnapshot()) {}

  // Finds the first and the last key. Returns false unless they differ.
  absl::StatusOr<bool> Begin() {
    ASSIGN_OR_RETURN(first_, Edge(span_, Side::kFirst));
    ASSIGN_OR_RETURN(last_, Edge(span_, Side::kLast));
    return first_ != last_;
  }

  absl::StatusOr<uint64_t> BytesBefore(const std::string& key) const {
    if (key <= span_.start) return uint64_t{0};
    return ApproximateBytes(db_, families_, {.start = span_.start, .end = key});
  }

  // Returns a key after the first one, with about `target_bytes` before it. Each step continues
  // with keys that exist, so long common prefixes cost nothing.
  absl::StatusOr<std::string> Bisect(uint64_t target_bytes, uint64_t error_bytes) const {
    std::string low = first_;
    std::string high = last_;
    for (int step = 0; step < kBisectionsMax && low < high; ++step) {
      const std::string middle = KeyBetween(low, high);
      ASSIGN_OR_RETURN(const uint64_t bytes, BytesBefore(middle));
      if (bytes > target_bytes + error_bytes) {
        ASSIGN_OR_RETURN(high, LastBefore(middle));
        continue;
      }
      ASSIGN_OR_RETURN(low, FirstFrom(middle));
      if (bytes + error_bytes >= target_bytes) break;
    }
    if (low == first_) return FirstFrom(mvcc::NextUserKey(first_));
    return low;
  }

  // Returns the boundary of `key`'s slot that divides the data and is nearest to the target.
  // Returns nullopt if there is none, or if the slot is too large to stay whole.
  absl::StatusOr<std::optional<std::string>> SlotBoundary(const std::string& key,
                                                          uint64_t target_bytes,
                                                          uint64_t slot_bytes_max) const {
    std::optional<std::string> boundary;
    const std::optional<KeySpan> slot = RedisSlotOf(key);
    if (!slot.has_value()) return boundary;
    const bool may_cut_before = slot->start > first_;
    const bool may_cut_after = slot->end <= last_;
    ASSIGN_OR_RETURN(const uint64_t before, BytesBefore(slot->start));
    ASSIGN_OR_RETURN(const uint64_t after,
                     BytesBefore(EndsBefore(span_.end, slot->end) ? span_.end : slot->end));
    if (slot_bytes_max != 0 && after > before + slot_bytes_max) return boundary;
    const bool is_start_nearer = 2 * target_bytes <= before + after;
    if (may_cut_after) boundary = slot->end;
    if (may_cut_before && (is_start_nearer || !may_cut_after)) boundary = slot->start;
    return boundary;
  }

  // Returns the shortest key that divides the data as `key` does. Every route carries it.
  absl::StatusOr<std::string> Shortened(const std::string& key) const {
    ASSIGN_OR_RETURN(const std::string previous, LastBefore(key));
    return key.substr(0, CommonKeyBytes(previous, key) + 1);
  }

 private:
  enum class Side : uint8_t { kFirst, kLast };

  absl::StatusOr<std::string> FirstFrom(const std::string& key) const {
    return Edge({.start = key, .end = span_.end}, Side::kFirst);
  }

  absl::StatusOr<std::string> LastBefore(const std::string& key) const {
    return Edge({.start = span_.start, .end = key}, Side::kLast);
  }

  // Returns the empty key if there is none. Looks only at the write family: the others have the
  // same keys, or soon will.
  absl::StatusOr<std::string> Edge(const KeySpan& span, Side side) const {
    const std::unique_ptr<Iterator> rows =
        db_.NewIterator({.column_family = families_.Of(mvcc::Family::kWrite),
                         .snapshot = state_.get(),
                         .lower_bound = EncodedBound(span.start),
                         .upper_bound = EncodedBound(span.end),
                         .keys_only = true});
    side == Side::kFirst ? rows->SeekToFirst() : rows->SeekToLast();
    RETURN_IF_ERROR(rows->status());
    if (!rows->Valid()) return std::string();
    ASSIGN_OR_RETURN(const mvcc::VersionKeyParts parts, mvcc::SplitVersionKey(rows->key()));
    return mvcc::DecodeUserKey(parts.prefix);
  }

  DB& db_;
  const Families families_;
  const KeySpan span_;
  const std::unique_ptr<nokv::Snapshot> state_;
  std::string first_;
  std::string last_;
};

}  // namespace

absl::StatusOr<uint64_t> ApproximateBytes(DB& db, const Families& families, const KeySpan& span) {
  const std::string start = EncodedBound(span.start);
  const std::string end = EncodedBound(span.end);
  uint64_t bytes = 0;
  for (const ColumnFamilyHandle family : families.data) {
    ASSIGN_OR_RETURN(const uint64_t part, db.ApproximateSize(family, start, end));
    bytes += part;
  }
  return bytes;
}

absl::StatusOr<bool> HasOneKey(DB& db, const Families& families, const KeySpan& span) {
  ASSIGN_OR_RETURN(const bool has_two, BoundarySearch(db, families, span).Begin());
  return !has_two;
}

absl::StatusOr<std::optional<std::string>> BoundaryBySize(DB& db, const Families& families,
                                                          const SizeGoal& goal) {
  BoundarySearch search(db, families, goal.span);
  ASSIGN_OR_RETURN(const bool has_two, search.Begin());
  if (!has_two) return std::optional<std::string>();
  ASSIGN_OR_RETURN(const uint64_t total, ApproximateBytes(db, families, goal.span));
  uint64_t target = total / 2;
  uint64_t error = total / kBoundaryPrecision;
  if (goal.ascending_at.has_value()) {
    ASSIGN_OR_RETURN(const uint64_t finished, search.BytesBefore(*goal.ascending_at));
    const uint64_t full = goal.split_bytes == 0 ? total : std::min(total, goal.split_bytes);
    target = std::min(std::max(target, finished), full / 10 * 9);
    error = full / kBoundaryPrecision;
  }
  ASSIGN_OR_RETURN(const std::string key, search.Bisect(target, error));
  ASSIGN_OR_RETURN(std::optional<std::string> boundary,
                   search.SlotBoundary(key, target, goal.split_bytes));
  if (boundary.has_value()) return boundary;
  ASSIGN_OR_RETURN(boundary, search.Shortened(key));
  return boundary;
}

}  // namespace nokv::store
