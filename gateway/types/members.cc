#include "gateway/types/members.h"

#include "engine/base/check.h"
#include "engine/base/random.h"
#include "engine/db.h"
#include "gateway/backend/big_endian.h"
#include "gateway/backend/key_encoding.h"
#include "gateway/types/long_records.h"

#include <absl/container/flat_hash_set.h>
#include <xxhash.h>

#include <algorithm>

namespace nokv::types {
namespace {

using backend::Collection;
using backend::Keyspace;
using backend::Object;
using backend::Record;
using backend::RecordRange;
using backend::RecordRead;

constexpr unsigned kCursorBits = 52;
constexpr unsigned kHashBits = 64;
constexpr size_t kPageBytesMax = 16 << 20;  // The most bytes in a page of ScanMembers().

// The keys of all members are in [kMembersStart, kMembersEnd).
constexpr std::string_view kMembersStart("m");
constexpr std::string_view kMembersEnd("n");

// Returns the lower bound of the members whose hash is at least `hash`.
std::string HashStart(uint64_t hash) {
  std::string start(kMemberPrefixBytes, kMemberSpace);
  backend::PutBigEndian(start.data() + 1, hash, sizeof(hash));
  return start;
}

uint64_t CursorOf(std::string_view record_key) {
  return backend::LoadBigEndian(record_key.substr(1, sizeof(uint64_t))) >>
         (kHashBits - kCursorBits);
}

// Chooses random members, each with the same chance. The hashes are divided into equal windows with
// about kMembersPerWindow members each. A pick is a random window and a random position in it. If
// the window has fewer members than that, the pick finds none, and the caller tries again. So a
// member's chance doesn't depend on the number of members in its window.
class Picks {
 public:
  Picks(const Collection& collection, uint64_t size, uint64_t seed)
      : collection_(collection),
        windows_(std::max<uint64_t>(1, size / kMembersPerWindow)),
        positions_(windows_ == 1 ? size : kPositions),
        random_(seed) {}

  // Replaces ranges() by the ranges of `count` new random picks.
  void Draw(size_t count) {
    bounds_.clear();
    bounds_.reserve(2 * count);
    ranges_.clear();
    for (size_t i = 0; i < count; ++i) {
      const uint64_t window = random_.Uniform(windows_);
      const std::string& start = bounds_.emplace_back(WindowStart(window));
      const std::string& end = bounds_.emplace_back(WindowStart(window + 1));
      ranges_.push_back({.collection = collection_,
                         .start = start,
                         .end = end,
                         .records_max = static_cast<size_t>(random_.Uniform(positions_)) + 1});
    }
  }

  const std::vector<RecordRange>& ranges() const { return ranges_; }

 private:
  static constexpr uint64_t kMembersPerWindow = 16;
  static constexpr uint64_t kPositions = 64;

  std::string WindowStart(uint64_t window) const {
    if (window == windows_) return std::string(kMembersEnd);
    __extension__ using Wide = unsigned __int128;
    return HashStart(static_cast<uint64_t>((static_cast<Wide>(window) << kHashBits) / windows_));
  }

  const Collection collection_;
  const uint64_t windows_;
  const uint64_t positions_;
  Random random_;
  std::vector<std::string> bounds_;
  std::vector<RecordRange> ranges_;
};

}  // namespace

size_t MemberBytesMax() { return kKeyBytesMax - backend::kRecordPrefixBytes - kMemberPrefixBytes; }

bool MemberFits(std::string_view member) {
  return backend::RecordKeyFits(kMemberPrefixBytes + member.size());
}

std::string_view MemberKeys::Add(std::string_view member) {
  char* const key = bytes_.data() + used_bytes_;
  used_bytes_ += kMemberPrefixBytes + member.size();
  NOKV_CHECK(used_bytes_ <= bytes_.size());
  backend::EncodeMemberKey(member, key);
  return {key, kMemberPrefixBytes + member.size()};
}

size_t TotalBytes(std::span<const std::string_view> texts) {
  size_t bytes = 0;
  for (const std::string_view text : texts) bytes += text.size();
  return bytes;
}

absl::StatusOr<PerMember<RecordRead>> LookUpMembers(Keyspace& keyspace, const Object& object,
                                                    std::span<const std::string_view> members,
                                                    MemberKeys* keys) {
  PerMember<RecordRead> reads;
  reads.reserve(members.size());
  for (const std::string_view member : members) {
    reads.push_back(
        {.collection = object.collection, .key = keys->Add(member), .wants_value = false});
  }
  RETURN_IF_ERROR(ReadWholeRecords(keyspace, object, reads));
  return reads;
}

uint64_t CountMembers(std::span<const RecordRead> reads, bool is_found) {
  if (reads.size() == 1) return reads[0].is_found == is_found ? 1 : 0;
  absl::flat_hash_set<std::string_view> counted;
  for (const RecordRead& read : reads) {
    if (read.is_found == is_found) counted.insert(read.key);
  }
  return counted.size();
}

size_t KeptBytesMax(const backend::Keyspace& keyspace) {
  return std::min<size_t>((512 << 20) + 1024, keyspace.kept_bytes_max());
}

absl::Status CheckKeptBytes(const backend::Keyspace& keyspace, size_t bytes) {
  if (bytes <= KeptBytesMax(keyspace)) return absl::OkStatus();
  return ResourceExhaustedError("the command needs elements of more than {} bytes at once",
                                KeptBytesMax(keyspace));
}

RecordRange AllMembers(const Collection& collection) {
  return {.collection = collection, .start = kMembersStart, .end = kMembersEnd};
}

absl::StatusOr<MemberPage> ScanMembers(Keyspace& keyspace, const Object& object, uint64_t cursor,
                                       size_t members_max) {
  MemberPage page;
  if (cursor >= uint64_t{1} << kCursorBits) return page;
  const std::string start = HashStart(cursor << (kHashBits - kCursorBits));
  uint64_t first_cursor = 0;
  uint64_t last_cursor = 0;
  // Read one row more than the page may have, to find out where the next page begins. If all rows
  // have the same cursor, the page needs more rows.
  for (size_t rows_max = members_max + 1;; rows_max *= 2) {
    page.rows.clear();
    size_t bytes = 0;
    bool is_full = false;
    const RecordRange range{.collection = object.collection,
                            .start = start,
                            .end = kMembersEnd,
                            .records_max = rows_max};
    const auto add = [&](size_t, const Record& record) {
      last_cursor = CursorOf(record.key);
      if (page.rows.empty()) first_cursor = last_cursor;
      page.rows.push_back({std::string(MemberOf(record.key)), std::string(record.value)});
      bytes += record.key.size() + record.value.size();
      is_full =
          page.rows.size() == rows_max || (bytes > kPageBytesMax && last_cursor != first_cursor);
      return !is_full;
    };
    RETURN_IF_ERROR(VisitWholeRecords(keyspace, object, {&range, 1}, add));
    if (!is_full) return page;
    const auto belongs_to_next = [&](const MemberPage::Row& row) {
      return XXH3_64bits(row.member.data(), row.member.size()) >> (kHashBits - kCursorBits) ==
             last_cursor;
    };
    const auto end = std::find_if(page.rows.begin(), page.rows.end(), belongs_to_next);
    if (end == page.rows.begin()) continue;
    page.rows.erase(end, page.rows.end());
    page.next_cursor = last_cursor;
    return page;
  }
}

absl::Status SampleMembers(Keyspace& keyspace, const Object& object, uint64_t size, uint64_t seed,
                           size_t count, absl::FunctionRef<bool(const Record&)> take) {
  constexpr size_t kPicksMin = 8;
  constexpr size_t kPicksMax = 256;
  constexpr size_t kMissesMax = 10'000;  // So many misses in a row can't be chance.
  Picks picks(object.collection, size, seed);
  size_t misses = 0;
  while (misses < kMissesMax) {
    // About a quarter of the picks find a member.
    picks.Draw(std::clamp(4 * std::min(count, kPicksMax), kPicksMin, kPicksMax));
    misses += picks.ranges().size();
    size_t current = SIZE_MAX;
    size_t position = 0;
    bool goes_on = true;
    std::string referring;  // The key of a chosen record with chunks. Only its chunks are read.
    const auto visit = [&](size_t range, const Record& record) {
      position = range == current ? position + 1 : 1;
      current = range;
      if (position < picks.ranges()[range].records_max) return true;
      misses = 0;
      if (object.has_chunks && HasReference(record)) {
        referring = record.key;
        return false;
      }
      goes_on = take(record);
      return goes_on;
    };
    RETURN_IF_ERROR(keyspace.VisitRecords(picks.ranges(), visit));
    if (!referring.empty()) {
      const std::string end = referring + '\0';
      const RecordRange chosen{.collection = object.collection, .start = referring, .end = end};
      const auto take_whole = [&](size_t, const Record& record) {
        goes_on = take(record);
        return false;
      };
      RETURN_IF_ERROR(VisitWholeRecords(keyspace, object, {&chosen, 1}, take_whole));
    }
    if (!goes_on) return absl::OkStatus();
  }
  return DataLossError("a collection has fewer members than the {} of its header", size);
}

}  // namespace nokv::types
