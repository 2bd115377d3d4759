// Commands for the ends of lists: LPUSH, RPUSH, LPUSHX, RPUSHX, LPOP, RPOP, LMPOP, LMOVE,
// RPOPLPUSH.
#include "gateway/command/arguments.h"
#include "gateway/command/lists/list_commands.h"
#include "gateway/command/objects.h"
#include "gateway/command/pop_request.h"
#include "gateway/command/strings.h"

#include <algorithm>

namespace nokv::command {
namespace {

using types::List;
using types::ListEnd;

enum class IfAbsent { kCreate, kIgnore };

absl::Status PushTo(Call& call, ListEnd end, IfAbsent if_absent) {
  ASSIGN_OR_RETURN(std::optional<List> list, FindList(call, call.arguments[1]));
  if (!list) return absl::OkStatus();
  if (list->size() > 0 || if_absent == IfAbsent::kCreate) {
    const auto elements = call.arguments.subspan(2);
    for (const std::string_view element : elements) {
      if (!CheckFitsKeyspace(call, element.size())) return absl::OkStatus();
    }
    RETURN_IF_ERROR(list->Push(end, elements));
  }
  call.reply.Integer(static_cast<int64_t>(list->size()));
  return absl::OkStatus();
}

absl::Status PopFrom(Call& call, ListEnd end) {
  const auto& arguments = call.arguments;
  if (arguments.size() > 3) {
    call.reply.Error(
        fmt::format("ERR wrong number of arguments for '{}' command", call.command->name));
    return absl::OkStatus();
  }
  const bool has_count = arguments.size() == 3;
  const std::optional<int64_t> count = has_count ? ReadCount(call, arguments[2]) : 1;
  if (!count) return absl::OkStatus();
  ASSIGN_OR_RETURN(std::optional<List> list, FindList(call, arguments[1]));
  if (!list) return absl::OkStatus();
  if (list->size() == 0) {
    has_count ? call.reply.NullArray() : call.reply.Null();
  } else if (*count == 0) {
    call.reply.Array(0);
  } else {
    return AnswerPopped(
        call, *list, {.end = end, .count = static_cast<uint64_t>(*count), .is_array = has_count});
  }
  return absl::OkStatus();
}

// Returns nullopt if it has replied with an error.
std::optional<ListEnd> ReadEnd(Call& call, std::string_view word) {
  if (IsWord(word, "left")) return ListEnd::kFront;
  if (IsWord(word, "right")) return ListEnd::kBack;
  call.reply.Error(kSyntaxError);
  return std::nullopt;
}

}  // namespace

absl::Status AnswerPopped(Call& call, List& list, const ListPop& pop) {
  const uint64_t count = std::min(pop.count, list.size());
  const bool is_front = pop.end == ListEnd::kFront;
  const uint64_t rest = list.size() - count;
  const ReplyLimit limit(call);
  if (pop.is_array) call.reply.Array(count);
  const auto answer = [&](uint64_t, std::string_view element) {
    call.reply.Bulk(element);
    return !limit.is_exceeded();
  };
  RETURN_IF_ERROR(list.Visit({.first = is_front ? 0 : rest,
                              .end = is_front ? count : list.size(),
                              .is_reverse = !is_front},
                             answer));
  RETURN_IF_ERROR(limit.status());
  return is_front ? list.Trim(count, list.size()) : list.Trim(0, rest);
}

std::optional<ListMove> ReadMove(Call& call) {
  const std::optional<ListEnd> from = ReadEnd(call, call.arguments[3]);
  const std::optional<ListEnd> to = from ? ReadEnd(call, call.arguments[4]) : std::nullopt;
  if (!to) return std::nullopt;
  return ListMove{.from = *from, .to = *to};
}

absl::StatusOr<uint64_t> MoveElement(Call& call, const ListMove& move) {
  const std::string_view source = call.arguments[1];
  const std::string_view target = call.arguments[2];
  ASSIGN_OR_RETURN(std::optional<List> list, FindList(call, source));
  if (!list) return 0;
  if (list->size() == 0) {
    call.reply.Null();
    return 0;
  }
  // Check the type of the target before anything changes.
  ASSIGN_OR_RETURN(std::optional<List> other, FindList(call, target));
  if (!other) return list->size();
  const bool is_front = move.from == ListEnd::kFront;
  const uint64_t last = list->size() - 1;
  const uint64_t index = is_front ? 0 : last;
  std::string_view moved;
  const auto keep = [&](uint64_t, std::string_view element) {
    moved = call.keyspace.Keep(element);
    return true;
  };
  RETURN_IF_ERROR(list->Visit({.first = index, .end = index + 1}, keep));
  if (source == target && last == 0) {
    RETURN_IF_ERROR(list->Set(0, moved));  // The list is never empty, so the key keeps its expiry.
  } else {
    RETURN_IF_ERROR(is_front ? list->Trim(1, list->size()) : list->Trim(0, last));
    RETURN_IF_ERROR((source == target ? *list : *other).Push(move.to, {&moved, 1}));
  }
  call.reply.Bulk(moved);
  return last;
}

std::optional<ListPopRequest> ReadListPopRequest(Call& call, size_t first) {
  const std::optional<PopRequest> request =
      ReadPopRequest(call, first, {.first = "left", .last = "right"});
  if (!request) return std::nullopt;
  const ListEnd end = request->takes_last ? ListEnd::kBack : ListEnd::kFront;
  return ListPopRequest{.keys = request->keys,
                        .pop = {.end = end, .count = request->count, .is_array = true}};
}

absl::Status LPush(Call& call) { return PushTo(call, ListEnd::kFront, IfAbsent::kCreate); }

absl::Status RPush(Call& call) { return PushTo(call, ListEnd::kBack, IfAbsent::kCreate); }

absl::Status LPushX(Call& call) { return PushTo(call, ListEnd::kFront, IfAbsent::kIgnore); }

absl::Status RPushX(Call& call) { return PushTo(call, ListEnd::kBack, IfAbsent::kIgnore); }

absl::Status LPop(Call& call) { return PopFrom(call, ListEnd::kFront); }

absl::Status RPop(Call& call) { return PopFrom(call, ListEnd::kBack); }

absl::Status LMove(Call& call) {
  const std::optional<ListMove> move = ReadMove(call);
  return move ? MoveElement(call, *move).status() : absl::OkStatus();
}

absl::Status RPopLPush(Call& call) {
  return MoveElement(call, {.from = ListEnd::kBack, .to = ListEnd::kFront}).status();
}

absl::Status LMPop(Call& call) {
  const std::optional<ListPopRequest> request = ReadListPopRequest(call, 1);
  if (!request) return absl::OkStatus();
  for (const std::string_view key : request->keys) {
    ASSIGN_OR_RETURN(std::optional<List> list, FindList(call, key));
    if (!list) return absl::OkStatus();
    if (list->size() == 0) continue;
    call.reply.Array(2);
    call.reply.Bulk(key);
    return AnswerPopped(call, *list, request->pop);
  }
  call.reply.NullArray();
  return absl::OkStatus();
}

}  // namespace nokv::command
