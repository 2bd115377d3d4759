// Commands that wait for elements of lists: BLPOP, BRPOP, BLMPOP, BLMOVE, BRPOPLPUSH.
#include "gateway/command/blocking.h"
#include "gateway/command/lists/list_commands.h"

#include <algorithm>

namespace nokv::command {
namespace {

using types::List;
using types::ListEnd;

absl::Status WaitAndPop(Call& call, ListEnd end) {
  const auto& arguments = call.arguments;
  const std::optional<uint64_t> timeout_ms = ReadTimeout(call, arguments.back());
  if (!timeout_ms) return absl::OkStatus();
  const auto pop = [&](std::string_view key) -> absl::StatusOr<uint64_t> {
    ASSIGN_OR_RETURN(std::optional<List> list, FindList(call, key));
    if (!list) return 0;
    const uint64_t left = list->size() - 1;
    call.reply.Array(2);
    call.reply.Bulk(key);
    RETURN_IF_ERROR(AnswerPopped(call, *list, {.end = end}));
    return left;
  };
  const KeysToPop wanted{.keys = arguments.subspan(1, arguments.size() - 2),
                         .timeout_ms = *timeout_ms};
  return PopOrWait(call, wanted, pop);
}

absl::Status WaitAndMove(Call& call, const ListMove& move, std::string_view timeout) {
  const std::optional<uint64_t> timeout_ms = ReadTimeout(call, timeout);
  if (!timeout_ms) return absl::OkStatus();
  if (call.is_executed) return MoveElement(call, move).status();
  const auto pop = [&](std::string_view) { return MoveElement(call, move); };
  return PopOrWait(call, {.keys = call.arguments.subspan(1, 1), .timeout_ms = *timeout_ms}, pop);
}

}  // namespace

absl::Status BLPop(Call& call) { return WaitAndPop(call, ListEnd::kFront); }

absl::Status BRPop(Call& call) { return WaitAndPop(call, ListEnd::kBack); }

absl::Status BLMPop(Call& call) {
  const std::optional<ListPopRequest> request = ReadListPopRequest(call, 2);
  const std::optional<uint64_t> timeout_ms =
      request ? ReadTimeout(call, call.arguments[1]) : std::nullopt;
  if (!timeout_ms) return absl::OkStatus();
  const auto pop = [&](std::string_view key) -> absl::StatusOr<uint64_t> {
    ASSIGN_OR_RETURN(std::optional<List> list, FindList(call, key));
    if (!list) return 0;
    const uint64_t left = list->size() - std::min(list->size(), request->pop.count);
    call.reply.Array(2);
    call.reply.Bulk(key);
    RETURN_IF_ERROR(AnswerPopped(call, *list, request->pop));
    return left;
  };
  return PopOrWait(call, {.keys = request->keys, .timeout_ms = *timeout_ms}, pop);
}

absl::Status BLMove(Call& call) {
  const std::optional<ListMove> move = ReadMove(call);
  return move ? WaitAndMove(call, *move, call.arguments[5]) : absl::OkStatus();
}

absl::Status BRPopLPush(Call& call) {
  return WaitAndMove(call, {.from = ListEnd::kBack, .to = ListEnd::kFront}, call.arguments[3]);
}

}  // namespace nokv::command
