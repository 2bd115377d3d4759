// Declares the handlers of the commands for sorted sets, for sorted_set_family.cc, and the
// functions that they share.
//
// Thread-safety: as Call.
#pragma once

#include "gateway/command/command.h"
#include "gateway/command/pop_request.h"
#include "gateway/types/sorted_set.h"

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

namespace nokv::command {

// sorted_set_commands.cc
absl::Status ZAdd(Call& call);  // Also ZINCRBY.
absl::Status ZCard(Call& call);
absl::Status ZMScore(Call& call);
absl::Status ZRank(Call& call);  // Also ZREVRANK.
absl::Status ZRem(Call& call);
absl::Status ZScore(Call& call);

// sorted_set_range_commands.cc
absl::Status ZCount(Call& call);
absl::Status ZLexCount(Call& call);
absl::Status ZRange(Call& call);
absl::Status ZRangeByLex(Call& call);
absl::Status ZRangeByScore(Call& call);
absl::Status ZRangeStore(Call& call);
absl::Status ZRemRangeByLex(Call& call);
absl::Status ZRemRangeByRank(Call& call);
absl::Status ZRemRangeByScore(Call& call);
absl::Status ZRevRange(Call& call);
absl::Status ZRevRangeByLex(Call& call);
absl::Status ZRevRangeByScore(Call& call);

// sorted_set_algebra_commands.cc
absl::Status ZDiff(Call& call);
absl::Status ZDiffStore(Call& call);
absl::Status ZInter(Call& call);
absl::Status ZInterCard(Call& call);
absl::Status ZInterStore(Call& call);
absl::Status ZUnion(Call& call);
absl::Status ZUnionStore(Call& call);

// sorted_set_pop_commands.cc
absl::Status ZMPop(Call& call);
absl::Status ZPopMax(Call& call);
absl::Status ZPopMin(Call& call);
absl::Status ZRandMember(Call& call);
absl::Status ZScan(Call& call);

// sorted_set_blocking_commands.cc
absl::Status BZMPop(Call& call);
absl::Status BZPopMax(Call& call);
absl::Status BZPopMin(Call& call);

// Returns the sorted set at the key; it is empty if the key is absent. Returns nullopt if it has
// replied with WRONGTYPE.
absl::StatusOr<std::optional<types::SortedSet>> FindSortedSet(Call& call, std::string_view key);

// Replies with the members of the elements, and with their scores if `wants_scores`.
void AnswerElements(Call& call, const std::vector<types::Scored>& elements, bool wants_scores);

// Replaces the key by a sorted set with these elements, or removes the key if there are none.
// Replies with the number of elements.
absl::Status StoreElements(Call& call, std::string_view key,
                           const std::vector<types::Scored>& elements);

// The keywords for the two ends in ZMPOP and BZMPOP.
inline constexpr EndNames kScoreEnds = {.first = "min", .last = "max"};

struct PoppedElements {
  std::string_view key;
  std::vector<types::Scored> elements = {};  // Empty if no key has elements.
  uint64_t left = 0;                         // How many elements the key still has.
};

// Removes the first or the last elements of the first key that has any. Returns nullopt if it has
// replied with WRONGTYPE.
absl::StatusOr<std::optional<PoppedElements>> PopElements(Call& call, const PopRequest& request);

// Writes the reply of ZMPOP and BZMPOP.
void AnswerPopped(Call& call, const PoppedElements& popped);

}  // namespace nokv::command
