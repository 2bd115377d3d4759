// Commands that wait for members of sorted sets: BZPOPMIN, BZPOPMAX, BZMPOP.
#include "gateway/command/blocking.h"
#include "gateway/command/sorted_sets/sorted_set_commands.h"

namespace nokv::command {
namespace {

// Writes the reply for popped members.
using AnswerMembers = void (*)(Call& call, const PoppedElements& popped);

absl::Status WaitAndPopMembers(Call& call, const PopRequest& request, std::string_view timeout,
                               AnswerMembers answer) {
  const std::optional<uint64_t> timeout_ms = ReadTimeout(call, timeout);
  if (!timeout_ms) return absl::OkStatus();
  const auto pop = [&](std::string_view key) -> absl::StatusOr<uint64_t> {
    PopRequest from_key = request;
    from_key.keys = {&key, 1};
    ASSIGN_OR_RETURN(const std::optional<PoppedElements> popped, PopElements(call, from_key));
    if (!popped) return 0;
    if (popped->elements.empty()) return DataLossError("a sorted set has no elements");
    answer(call, *popped);
    return popped->left;
  };
  const KeysToPop wanted{
      .keys = request.keys, .type = backend::ObjectType::kSortedSet, .timeout_ms = *timeout_ms};
  return PopOrWait(call, wanted, pop);
}

void AnswerOneMember(Call& call, const PoppedElements& popped) {
  call.reply.Array(3);
  call.reply.Bulk(popped.key);
  call.reply.Bulk(popped.elements[0].member);
  call.reply.Double(popped.elements[0].score);
}

absl::Status WaitForOneMember(Call& call, bool takes_highest) {
  const auto& arguments = call.arguments;
  const PopRequest request{.keys = arguments.subspan(1, arguments.size() - 2),
                           .takes_last = takes_highest};
  return WaitAndPopMembers(call, request, arguments.back(), AnswerOneMember);
}

}  // namespace

absl::Status BZPopMin(Call& call) { return WaitForOneMember(call, false); }

absl::Status BZPopMax(Call& call) { return WaitForOneMember(call, true); }

absl::Status BZMPop(Call& call) {
  const std::optional<PopRequest> request = ReadPopRequest(call, 2, kScoreEnds);
  if (!request) return absl::OkStatus();
  return WaitAndPopMembers(call, *request, call.arguments[1], AnswerPopped);
}

}  // namespace nokv::command
