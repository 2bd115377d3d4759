// Commands for the members of one set: SADD, SREM, SCARD, SISMEMBER, SMISMEMBER, SMEMBERS, SMOVE,
// SPOP, SRANDMEMBER, SSCAN.
#include "gateway/command/sets/set_type_commands.h"

#include "gateway/command/arguments.h"
#include "gateway/command/elements.h"
#include "gateway/command/objects.h"
#include "gateway/command/scan_options.h"

#include <algorithm>
#include <vector>

namespace nokv::command {
namespace {

// Calls `use` with an ElementSource for the members of the set.
template <typename Use>
absl::Status WithMembers(const types::Set& set, Use&& use) {
  const auto visit_all = [&](ElementSource::Visitor visit) {
    return set.VisitAll([&](std::string_view member) { return visit(member, {}); });
  };
  return use(ElementSource{.size = set.size(), .object = set.object(), .visit_all = visit_all});
}

// Replies with random members and removes them.
absl::Status PopMembers(Call& call, types::Set& set, const RandomRequest& request) {
  std::vector<std::string_view> popped;
  const ReplyLimit limit(call);
  const auto pop = [&](std::string_view member, std::string_view) {
    call.reply.Bulk(member);
    popped.push_back(call.keyspace.Keep(member));
    return !limit.is_exceeded();
  };
  RETURN_IF_ERROR(WithMembers(set, [&](const ElementSource& members) {
    return ChooseElements(call, members, request, pop);
  }));
  RETURN_IF_ERROR(limit.status());
  if (popped.size() < set.size()) return set.Remove(popped).status();
  return call.keyspace.Remove(call.database, call.arguments[1]).status();
}

}  // namespace

absl::StatusOr<std::optional<types::Set>> FindSet(Call& call, std::string_view key) {
  ASSIGN_OR_RETURN(const FoundObject found, FindObject(call, key, backend::ObjectType::kSet));
  if (found.has_other_type) return std::optional<types::Set>();
  return std::optional<types::Set>(std::in_place, call.keyspace, call.database, key, found.object);
}

absl::Status SAdd(Call& call) {
  ASSIGN_OR_RETURN(std::optional<types::Set> set, FindSet(call, call.arguments[1]));
  if (!set) return absl::OkStatus();
  const auto members = call.arguments.subspan(2);
  for (const std::string_view member : members) {
    if (!CheckMemberFits(call, member)) return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(const uint64_t added, set->Add(members));
  call.reply.Integer(static_cast<int64_t>(added));
  return absl::OkStatus();
}

absl::Status SRem(Call& call) {
  ASSIGN_OR_RETURN(std::optional<types::Set> set, FindSet(call, call.arguments[1]));
  if (!set) return absl::OkStatus();
  ASSIGN_OR_RETURN(const uint64_t removed, set->Remove(call.arguments.subspan(2)));
  call.reply.Integer(static_cast<int64_t>(removed));
  return absl::OkStatus();
}

absl::Status SCard(Call& call) {
  ASSIGN_OR_RETURN(const std::optional<types::Set> set, FindSet(call, call.arguments[1]));
  if (set) call.reply.Integer(static_cast<int64_t>(set->size()));
  return absl::OkStatus();
}

absl::Status SIsMember(Call& call) {
  ASSIGN_OR_RETURN(const std::optional<types::Set> set, FindSet(call, call.arguments[1]));
  if (!set) return absl::OkStatus();
  ASSIGN_OR_RETURN(const std::vector<bool> found, set->Contains(call.arguments.subspan(2)));
  call.reply.Integer(found[0] ? 1 : 0);
  return absl::OkStatus();
}

absl::Status SMIsMember(Call& call) {
  ASSIGN_OR_RETURN(const std::optional<types::Set> set, FindSet(call, call.arguments[1]));
  if (!set) return absl::OkStatus();
  ASSIGN_OR_RETURN(const std::vector<bool> found, set->Contains(call.arguments.subspan(2)));
  call.reply.Array(found.size());
  for (const bool is_found : found) call.reply.Integer(is_found ? 1 : 0);
  return absl::OkStatus();
}

absl::Status SMembers(Call& call) {
  ASSIGN_OR_RETURN(const std::optional<types::Set> set, FindSet(call, call.arguments[1]));
  if (!set) return absl::OkStatus();
  const ReplyLimit limit(call);
  call.reply.Set(set->size());
  uint64_t members = 0;
  const auto answer = [&](std::string_view member) {
    call.reply.Bulk(member);
    ++members;
    return !limit.is_exceeded();
  };
  RETURN_IF_ERROR(set->VisitAll(answer));
  RETURN_IF_ERROR(limit.status());
  if (members == set->size()) return absl::OkStatus();
  return DataLossError("a set has {} members, but {} in its header", members, set->size());
}

absl::Status SMove(Call& call) {
  const std::string_view from = call.arguments[1];
  const std::string_view to = call.arguments[2];
  const auto member = call.arguments.subspan(3);
  ASSIGN_OR_RETURN(const backend::Object* source, call.keyspace.Find(call.database, from));
  if (source == nullptr) {
    call.reply.Integer(0);
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(std::optional<types::Set> source_set, FindSet(call, from));
  if (!source_set) return absl::OkStatus();
  ASSIGN_OR_RETURN(std::optional<types::Set> target_set, FindSet(call, to));
  if (!target_set) return absl::OkStatus();
  ASSIGN_OR_RETURN(const std::vector<bool> found, source_set->Contains(member));
  if (found[0] && from != to) {
    if (!CheckKeyFits(call, to)) return absl::OkStatus();
    RETURN_IF_ERROR(source_set->Remove(member).status());
    RETURN_IF_ERROR(target_set->Add(member).status());
  }
  call.reply.Integer(found[0] ? 1 : 0);
  return absl::OkStatus();
}

absl::Status SPop(Call& call) {
  const bool has_count = call.arguments.size() > 2;
  RandomRequest request{.may_repeat = false};
  if (call.arguments.size() > 3) {
    call.reply.Error(kSyntaxError);
    return absl::OkStatus();
  }
  if (has_count) {
    const std::optional<int64_t> count = ReadCount(call, call.arguments[2]);
    if (!count) return absl::OkStatus();
    request.count = static_cast<uint64_t>(*count);
  }
  ASSIGN_OR_RETURN(std::optional<types::Set> set, FindSet(call, call.arguments[1]));
  if (!set) return absl::OkStatus();
  if (!has_count && set->size() == 0) {
    call.reply.Null();
    return absl::OkStatus();
  }
  if (has_count) call.reply.Set(std::min(request.count, set->size()));
  return PopMembers(call, *set, request);
}

absl::Status SRandMember(Call& call) {
  const bool has_count = call.arguments.size() > 2;
  if (call.arguments.size() > 3) {
    call.reply.Error(kSyntaxError);
    return absl::OkStatus();
  }
  std::optional<RandomRequest> request = RandomRequest{};
  if (has_count) request = ReadRandomRequest(call, "");
  if (!request) return absl::OkStatus();
  ASSIGN_OR_RETURN(const std::optional<types::Set> set, FindSet(call, call.arguments[1]));
  if (!set) return absl::OkStatus();
  return WithMembers(*set, [&](const ElementSource& members) {
    if (!has_count) return AnswerOneRandom(call, members);
    return AnswerRandom(call, members, *request, [](std::string_view) {});
  });
}

absl::Status SScan(Call& call) {
  const std::optional<uint64_t> cursor = ReadCursor(call, call.arguments[2]);
  if (!cursor) return absl::OkStatus();
  ASSIGN_OR_RETURN(const std::optional<types::Set> set, FindSet(call, call.arguments[1]));
  if (!set) return absl::OkStatus();
  const auto answer = [&](std::string_view member, std::string_view) { call.reply.Bulk(member); };
  return WithMembers(*set, [&](const ElementSource& members) {
    return AnswerScan(call, *cursor, members, {.parts = 1, .answer = answer});
  });
}

}  // namespace nokv::command
