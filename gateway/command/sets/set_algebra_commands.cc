// Commands that combine sets: SINTER, SUNION, SDIFF, their STORE forms, and SINTERCARD.
#include "gateway/command/arguments.h"
#include "gateway/command/objects.h"
#include "gateway/command/sets/set_type_commands.h"
#include "gateway/types/members.h"

#include <absl/container/flat_hash_set.h>

#include <algorithm>
#include <vector>

namespace nokv::command {
namespace {

using Sets = std::vector<types::Set>;
using Members = std::vector<std::string_view>;

enum class SetOperation { kInter, kUnion, kDiff };

// Returns nullopt if it has replied with WRONGTYPE.
absl::StatusOr<std::optional<Sets>> FindSets(Call& call, std::span<const std::string_view> keys) {
  Sets sets;
  sets.reserve(keys.size());
  for (const std::string_view key : keys) {
    ASSIGN_OR_RETURN(const std::optional<types::Set> set, FindSet(call, key));
    if (!set) return std::optional<Sets>();
    sets.push_back(*set);
  }
  return std::optional(std::move(sets));
}

// Returns for each name whether the set contains it. Reads the whole set if that is faster.
absl::StatusOr<std::vector<bool>> FindMembers(const types::Set& set, const Members& names) {
  if (set.object().collection && set.size() / 4 > names.size()) return set.Contains(names);
  ASSIGN_OR_RETURN(const Members members, set.ReadAll());
  const absl::flat_hash_set<std::string_view> known(members.begin(), members.end());
  std::vector<bool> found;
  found.reserve(names.size());
  for (const std::string_view name : names) found.push_back(known.contains(name));
  return found;
}

// Keeps only the names that the set contains, or only the others if `keeps_found` is false.
absl::Status Filter(const types::Set& set, bool keeps_found, Members* names) {
  if (set.size() == 0 || names->empty()) {
    if (keeps_found) names->clear();
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(const std::vector<bool> found, FindMembers(set, *names));
  size_t kept = 0;
  for (size_t i = 0; i < names->size(); ++i) {
    if (found[i] == keeps_found) (*names)[kept++] = (*names)[i];
  }
  names->resize(kept);
  return absl::OkStatus();
}

absl::StatusOr<Members> Intersect(const Sets& sets) {
  const auto smallest = std::min_element(
      sets.begin(), sets.end(),
      [](const types::Set& a, const types::Set& b) { return a.size() < b.size(); });
  ASSIGN_OR_RETURN(Members members, smallest->ReadAll());
  for (auto set = sets.begin(); set != sets.end(); ++set) {
    if (set != smallest) RETURN_IF_ERROR(Filter(*set, true, &members));
  }
  return members;
}

absl::StatusOr<Members> Unite(const backend::Keyspace& keyspace, const Sets& sets) {
  Members members;
  absl::flat_hash_set<std::string_view> known;
  size_t kept_bytes = 0;
  for (const types::Set& set : sets) {
    ASSIGN_OR_RETURN(const Members more, set.ReadAll());
    kept_bytes += types::TotalBytes(more);
    RETURN_IF_ERROR(types::CheckKeptBytes(keyspace, kept_bytes));
    for (const std::string_view member : more) {
      if (known.insert(member).second) members.push_back(member);
    }
  }
  return members;
}

absl::StatusOr<Members> Subtract(const Sets& sets) {
  ASSIGN_OR_RETURN(Members members, sets[0].ReadAll());
  for (size_t i = 1; i < sets.size(); ++i) RETURN_IF_ERROR(Filter(sets[i], false, &members));
  return members;
}

absl::StatusOr<Members> Combine(const backend::Keyspace& keyspace, SetOperation operation,
                                const Sets& sets) {
  if (operation == SetOperation::kInter) return Intersect(sets);
  return operation == SetOperation::kUnion ? Unite(keyspace, sets) : Subtract(sets);
}

absl::Status AnswerCombined(Call& call, SetOperation operation) {
  ASSIGN_OR_RETURN(const std::optional<Sets> sets, FindSets(call, call.arguments.subspan(1)));
  if (!sets) return absl::OkStatus();
  ASSIGN_OR_RETURN(const Members members, Combine(call.keyspace, operation, *sets));
  call.reply.Set(members.size());
  for (const std::string_view member : members) call.reply.Bulk(member);
  return absl::OkStatus();
}

absl::Status StoreCombined(Call& call, SetOperation operation) {
  const std::string_view target = call.arguments[1];
  ASSIGN_OR_RETURN(const std::optional<Sets> sets, FindSets(call, call.arguments.subspan(2)));
  if (!sets) return absl::OkStatus();
  ASSIGN_OR_RETURN(const Members members, Combine(call.keyspace, operation, *sets));
  if (members.empty()) {
    RETURN_IF_ERROR(call.keyspace.Remove(call.database, target).status());
  } else {
    types::Set result(call.keyspace, call.database, target, nullptr);
    RETURN_IF_ERROR(result.Add(members).status());
  }
  call.reply.Integer(static_cast<int64_t>(members.size()));
  return absl::OkStatus();
}

// Reads the options of SINTERCARD from arguments[first] on. Returns the limit; 0 for none. Returns
// nullopt if it has replied with an error.
std::optional<int64_t> ReadLimitOption(Call& call, size_t first) {
  int64_t limit = 0;
  for (size_t i = first; i < call.arguments.size(); i += 2) {
    if (!IsWord(call.arguments[i], "limit") || i + 1 == call.arguments.size()) {
      call.reply.Error(kSyntaxError);
      return std::nullopt;
    }
    const std::optional<int64_t> value =
        ReadCount(call, call.arguments[i + 1], {.error = "ERR LIMIT can't be negative"});
    if (!value) return std::nullopt;
    limit = *value;
  }
  return limit;
}

}  // namespace

absl::Status SInter(Call& call) { return AnswerCombined(call, SetOperation::kInter); }

absl::Status SUnion(Call& call) { return AnswerCombined(call, SetOperation::kUnion); }

absl::Status SDiff(Call& call) { return AnswerCombined(call, SetOperation::kDiff); }

absl::Status SInterStore(Call& call) { return StoreCombined(call, SetOperation::kInter); }

absl::Status SUnionStore(Call& call) { return StoreCombined(call, SetOperation::kUnion); }

absl::Status SDiffStore(Call& call) { return StoreCombined(call, SetOperation::kDiff); }

absl::Status SInterCard(Call& call) {
  const std::optional<int64_t> keys = ReadCount(
      call, call.arguments[1], {.least = 1, .error = "ERR numkeys should be greater than 0"});
  if (!keys) return absl::OkStatus();
  if (static_cast<uint64_t>(*keys) > call.arguments.size() - 2) {
    call.reply.Error("ERR Number of keys can't be greater than number of args");
    return absl::OkStatus();
  }
  const auto count = static_cast<size_t>(*keys);
  const std::optional<int64_t> limit = ReadLimitOption(call, 2 + count);
  if (!limit) return absl::OkStatus();
  ASSIGN_OR_RETURN(const std::optional<Sets> sets,
                   FindSets(call, call.arguments.subspan(2, count)));
  if (!sets) return absl::OkStatus();
  ASSIGN_OR_RETURN(const Members members, Intersect(*sets));
  const auto size = static_cast<int64_t>(members.size());
  call.reply.Integer(*limit > 0 ? std::min(size, *limit) : size);
  return absl::OkStatus();
}

}  // namespace nokv::command
