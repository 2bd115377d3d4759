#include "gateway/command/effects/member_words.h"

#include "gateway/command/hashes/hash_commands.h"
#include "gateway/command/sets/set_type_commands.h"
#include "gateway/command/sorted_sets/sorted_set_commands.h"

#include <algorithm>
#include <array>

namespace nokv::command {
namespace {

constexpr size_t kWordsMax = 32;

struct Row {
  Handler handler;
  uint8_t step = 1;
};

// HGET is missing: its values can be large, so the values of many commands would need much memory.
constexpr std::array kRows = {
    Row{SAdd},    Row{SIsMember}, Row{SMIsMember}, Row{SRem},    Row{HSet, 2}, Row{HDel},
    Row{HExists}, Row{ZAdd, 2},   Row{ZScore},     Row{ZMScore}, Row{ZRem},    Row{ZRank},
};

}  // namespace

backend::NamedMembers MembersIn(const Command& command, std::span<const std::string_view> words) {
  const bool has_scores = command.group == Group::kSortedSet;
  if (!has_scores && command.group != Group::kSet && command.group != Group::kHash) return {};
  if (words.size() < 3 || words.size() > kWordsMax) return {};
  const auto* const row = std::find_if(kRows.begin(), kRows.end(), [&](const Row& candidate) {
    return candidate.handler == command.handler;
  });
  if (row == kRows.end()) return {};
  // The last word of ZADD and ZINCRBY is a member, and options may come before the first score.
  const size_t first = row->handler == ZAdd && words.size() % 2 == 0 ? 3 : 2;
  return {.words = words.subspan(first), .step = row->step, .wants_scores = has_scores};
}

}  // namespace nokv::command
