// Commands for single members of sorted sets: ZADD, ZINCRBY, ZREM, ZCARD, ZSCORE, ZMSCORE, ZRANK,
// ZREVRANK.
#include "gateway/command/sorted_sets/sorted_set_commands.h"

#include "gateway/command/arguments.h"
#include "gateway/command/objects.h"
#include "gateway/text/floats.h"
#include "gateway/types/members.h"

#include <absl/container/flat_hash_map.h>

#include <cmath>

namespace nokv::command {
namespace {

using types::PerMember;
using types::ScoreChange;
using types::SortedSet;

struct AddOptions {
  bool only_if_absent = false;
  bool only_if_present = false;
  bool only_if_greater = false;
  bool only_if_less = false;
  bool counts_changed = false;
  bool is_increment = false;
  size_t first_pair = 2;
};

// Returns nullopt if it has replied with an error.
std::optional<AddOptions> ReadAddOptions(Call& call) {
  AddOptions options{.is_increment = call.command->name == "zincrby"};
  const auto& arguments = call.arguments;
  for (; options.first_pair < arguments.size(); ++options.first_pair) {
    const std::string_view word = arguments[options.first_pair];
    if (IsWord(word, "nx")) {
      options.only_if_absent = true;
    } else if (IsWord(word, "xx")) {
      options.only_if_present = true;
    } else if (IsWord(word, "gt")) {
      options.only_if_greater = true;
    } else if (IsWord(word, "lt")) {
      options.only_if_less = true;
    } else if (IsWord(word, "ch")) {
      options.counts_changed = true;
    } else if (IsWord(word, "incr")) {
      options.is_increment = true;
    } else {
      break;
    }
  }
  const size_t words = arguments.size() - options.first_pair;
  const int comparisons = (options.only_if_greater ? 1 : 0) + (options.only_if_less ? 1 : 0);
  if (words == 0 || words % 2 != 0) {
    call.reply.Error(kSyntaxError);
  } else if (options.only_if_absent && options.only_if_present) {
    call.reply.Error("ERR XX and NX options at the same time are not compatible");
  } else if (comparisons + (options.only_if_absent ? 1 : 0) > 1) {
    call.reply.Error("ERR GT, LT, and/or NX options at the same time are not compatible");
  } else if (options.is_increment && words > 2) {
    call.reply.Error("ERR INCR option supports a single increment-element pair");
  } else {
    return options;
  }
  return std::nullopt;
}

// Returns the new score, which can be NaN. Returns nullopt if the options don't allow the change.
std::optional<double> NewScore(const AddOptions& options, std::optional<double> old,
                               double operand) {
  if (!old) return options.only_if_present ? std::nullopt : std::optional(operand);
  if (options.only_if_absent) return std::nullopt;
  const double score = options.is_increment ? *old + operand : operand;
  const bool is_refused =
      (options.only_if_greater && score <= *old) || (options.only_if_less && score >= *old);
  return is_refused ? std::nullopt : std::optional(score);
}

struct AddResult {
  int64_t added = 0;
  int64_t updated = 0;
  // The new score of the last member; empty if the options refused it.
  std::optional<double> score = {};
  PerMember<ScoreChange> changes = {};
};

// Applies the pairs of scores and members in order. A member can be in several pairs.
AddResult ComputeChanges(const AddOptions& options, std::span<const std::string_view> members,
                         std::span<const double> operands,
                         const std::vector<std::optional<double>>& stored) {
  AddResult result;
  absl::flat_hash_map<std::string_view, size_t> places;
  for (size_t i = 0; i < members.size(); ++i) {
    const size_t place = members.size() == 1
                             ? 0
                             : places.try_emplace(members[i], result.changes.size()).first->second;
    if (place == result.changes.size()) {
      result.changes.push_back({.member = members[i], .before = stored[i], .after = stored[i]});
    }
    std::optional<double>& current = result.changes[place].after;
    result.score = NewScore(options, current, operands[i]);
    if (!result.score) continue;
    if (!current) ++result.added;
    if (current && *current != *result.score) ++result.updated;
    if (!current || *current != *result.score) current = result.score;
  }
  return result;
}

}  // namespace

absl::StatusOr<std::optional<SortedSet>> FindSortedSet(Call& call, std::string_view key) {
  ASSIGN_OR_RETURN(const FoundObject found, FindObject(call, key, backend::ObjectType::kSortedSet));
  if (found.has_other_type) return std::optional<SortedSet>();
  return std::optional<SortedSet>(std::in_place, call.keyspace, call.database, key, found.object);
}

absl::Status ZAdd(Call& call) {
  const std::optional<AddOptions> options = ReadAddOptions(call);
  if (!options) return absl::OkStatus();
  PerMember<double> operands;
  PerMember<std::string_view> members;
  for (size_t i = options->first_pair; i < call.arguments.size(); i += 2) {
    const std::optional<double> operand = ParseDouble(call.arguments[i]);
    if (!operand) {
      call.reply.Error(kNotAFloat);
      return absl::OkStatus();
    }
    operands.push_back(*operand);
    members.push_back(call.arguments[i + 1]);
  }
  ASSIGN_OR_RETURN(std::optional<SortedSet> set, FindSortedSet(call, call.arguments[1]));
  if (!set) return absl::OkStatus();
  for (const std::string_view member : members) {
    if (!CheckMemberFits(call, member)) return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(const std::vector<std::optional<double>> stored, set->Scores(members));
  const AddResult result = ComputeChanges(*options, members, operands, stored);
  if (result.score && std::isnan(*result.score)) {
    call.reply.Error("ERR resulting score is not a number (NaN)");
    return absl::OkStatus();
  }
  RETURN_IF_ERROR(set->Change(result.changes));
  if (!options->is_increment) {
    call.reply.Integer(result.added + (options->counts_changed ? result.updated : 0));
  } else if (result.score) {
    call.reply.Double(*result.score);
  } else {
    call.reply.Null();
  }
  return absl::OkStatus();
}

absl::Status ZRem(Call& call) {
  ASSIGN_OR_RETURN(std::optional<SortedSet> set, FindSortedSet(call, call.arguments[1]));
  if (!set) return absl::OkStatus();
  const auto members = call.arguments.subspan(2);
  ASSIGN_OR_RETURN(const std::vector<std::optional<double>> stored, set->Scores(members));
  std::vector<ScoreChange> changes;
  absl::flat_hash_map<std::string_view, size_t> known;
  for (size_t i = 0; i < members.size(); ++i) {
    const bool is_removed = stored[i] && known.try_emplace(members[i], i).second;
    if (is_removed) changes.push_back({.member = members[i], .before = stored[i]});
  }
  RETURN_IF_ERROR(set->Change(changes));
  call.reply.Integer(static_cast<int64_t>(changes.size()));
  return absl::OkStatus();
}

absl::Status ZCard(Call& call) {
  ASSIGN_OR_RETURN(const std::optional<SortedSet> set, FindSortedSet(call, call.arguments[1]));
  if (set) call.reply.Integer(static_cast<int64_t>(set->size()));
  return absl::OkStatus();
}

absl::Status ZScore(Call& call) {
  ASSIGN_OR_RETURN(const std::optional<SortedSet> set, FindSortedSet(call, call.arguments[1]));
  if (!set) return absl::OkStatus();
  ASSIGN_OR_RETURN(const std::vector<std::optional<double>> scores,
                   set->Scores(call.arguments.subspan(2)));
  scores[0] ? call.reply.Double(*scores[0]) : call.reply.Null();
  return absl::OkStatus();
}

absl::Status ZMScore(Call& call) {
  ASSIGN_OR_RETURN(const std::optional<SortedSet> set, FindSortedSet(call, call.arguments[1]));
  if (!set) return absl::OkStatus();
  ASSIGN_OR_RETURN(const std::vector<std::optional<double>> scores,
                   set->Scores(call.arguments.subspan(2)));
  call.reply.Array(scores.size());
  for (const std::optional<double>& score : scores) {
    score ? call.reply.Double(*score) : call.reply.Null();
  }
  return absl::OkStatus();
}

absl::Status ZRank(Call& call) {
  if (call.arguments.size() > 4) {
    call.reply.Error(
        fmt::format("ERR wrong number of arguments for '{}' command", call.command->name));
    return absl::OkStatus();
  }
  const bool wants_score = call.arguments.size() == 4;
  if (wants_score && !IsWord(call.arguments[3], "withscore")) {
    call.reply.Error(kSyntaxError);
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(const std::optional<SortedSet> set, FindSortedSet(call, call.arguments[1]));
  if (!set) return absl::OkStatus();
  const auto member = call.arguments.subspan(2, 1);
  ASSIGN_OR_RETURN(const std::vector<std::optional<double>> scores, set->Scores(member));
  if (!scores[0]) {
    wants_score ? call.reply.NullArray() : call.reply.Null();
    return absl::OkStatus();
  }
  const types::Place place{.score = types::NumberOfScore(*scores[0]),
                           .member = std::string(member[0])};
  ASSIGN_OR_RETURN(const std::vector<uint64_t> ranks, set->CountBefore({&place, 1}));
  const bool is_reverse = call.command->name == "zrevrank";
  if (wants_score) call.reply.Array(2);
  call.reply.Integer(static_cast<int64_t>(is_reverse ? set->size() - 1 - ranks[0] : ranks[0]));
  if (wants_score) call.reply.Double(*scores[0]);
  return absl::OkStatus();
}

}  // namespace nokv::command
