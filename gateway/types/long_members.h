// Orders the long members of a large sorted set.
//
// The index (rank_index.h) has the members in its keys, but a key has at most 64 KiB. So in a
// sorted set with chunks (Object::has_chunks), a member of more than kHeadBytes gets a shorter name
// there:
//
//   element = '0' score head label:u64 -> link      link: LinkToKey() for the member's own record
//
// The *head* is the member's first kHeadBytes. The longer members with the same score and head are
// a *group*. Their labels are big-endian numbers in the order of the members, with gaps. So names
// are ordered like members, and the index needs to know nothing of this. A binary search finds the
// label of a member. It reads one member in a group of one. In a group of n it usually reads about
// log(n), and more where labels are crowded.
//
// Members that were added before the set had chunks have their own names in the index, and no link.
// Invariant: either all members of a group have labels, or none. If a new member finds a group
// without labels, the whole group gets some. If it finds no free label, its neighbours get new
// ones.
//
// Thread-safety: as Keyspace.
#pragma once

#include "gateway/backend/keyspace.h"
#include "gateway/types/rank_index.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

namespace nokv::types {

class LongMembers {
 public:
  static constexpr size_t kHeadBytes = 4096;

  // `object` is the sorted set. It must outlive this object.
  LongMembers(backend::Keyspace& keyspace, const backend::Object& object)
      : keyspace_(keyspace), object_(object) {}

  static bool IsLong(std::string_view member) { return member.size() > kHeadBytes; }

  // Decodes an element of the index that VisitWholeRecords() has passed.
  static Scored ElementOf(const backend::Record& record);

  // Replaces a place among the members by the same place among the names in the index.
  absl::Status MoveToIndex(Place* place) const;

  // These change the index for a long member. The member's own record, whose key is `member_key`,
  // must exist during the call.
  absl::Status Add(const Scored& element, std::string_view member_key, RankIndex* index) const;
  absl::Status Remove(const Scored& element, RankIndex* index) const;

 private:
  // Where a member belongs in its group.
  struct Spot {
    uint64_t low = 0;            // The members before it have lower labels than this.
    uint64_t high = UINT64_MAX;  // The label of the next member that is not before it, if any.
    bool is_member = false;      // The member itself has the label `high`.
    bool has_labels = true;      // False: the group has no labels, and the other fields are unset.

    std::optional<uint64_t> FreeLabel() const;
  };

  absl::StatusOr<Spot> Search(uint64_t score, std::string_view member) const;
  absl::Status MakeRoom(const Scored& element, const Spot& spot, RankIndex* index) const;
  absl::StatusOr<bool> Relabel(const Scored& element, const backend::RecordRange& members,
                               uint64_t first, uint64_t labels, RankIndex* index) const;

  backend::Keyspace& keyspace_;
  const backend::Object& object_;
};

}  // namespace nokv::types
