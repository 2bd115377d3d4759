// ZPOPMIN, ZPOPMAX, ZMPOP, and the commands for random members and scans: ZRANDMEMBER, ZSCAN.
#include "gateway/command/arguments.h"
#include "gateway/command/elements.h"
#include "gateway/command/scan_options.h"
#include "gateway/command/sorted_sets/sorted_set_commands.h"

#include <string>

namespace nokv::command {
namespace {

using types::SortedSet;

// Calls `use` with an ElementSource for the sorted set.
template <typename Use>
absl::Status WithScored(const SortedSet& set, Use&& use) {
  const auto visit_all = [&](ElementSource::Visitor visit) { return set.VisitAll(visit); };
  return use(ElementSource{.size = set.size(), .object = set.object(), .visit_all = visit_all});
}

absl::Status PopFromOne(Call& call, bool takes_highest) {
  const bool has_count = call.arguments.size() > 2;
  PopRequest request{.keys = call.arguments.subspan(1, 1), .takes_last = takes_highest};
  if (call.arguments.size() > 3) {
    call.reply.Error(kSyntaxError);
    return absl::OkStatus();
  }
  if (has_count) {
    const std::optional<int64_t> count = ReadCount(call, call.arguments[2]);
    if (!count) return absl::OkStatus();
    request.count = static_cast<uint64_t>(*count);
  }
  ASSIGN_OR_RETURN(const std::optional<PoppedElements> popped, PopElements(call, request));
  if (!popped) return absl::OkStatus();
  if (has_count || popped->elements.empty()) {
    AnswerElements(call, popped->elements, true);
  } else {  // A single element is not in an array of its own, not even in RESP3.
    call.reply.Array(2);
    call.reply.Bulk(popped->elements[0].member);
    call.reply.Double(popped->elements[0].score);
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<std::optional<PoppedElements>> PopElements(Call& call, const PopRequest& request) {
  for (const std::string_view key : request.keys) {
    ASSIGN_OR_RETURN(std::optional<SortedSet> set, FindSortedSet(call, key));
    if (!set) return std::optional<PoppedElements>();
    if (set->size() == 0) continue;
    PoppedElements popped{.key = key};
    ASSIGN_OR_RETURN(popped.elements,
                     set->Select({.is_reverse = request.takes_last, .count = request.count}));
    std::vector<types::ScoreChange> changes;
    changes.reserve(popped.elements.size());
    for (const types::Scored& element : popped.elements) {
      changes.push_back({.member = element.member, .before = element.score});
    }
    RETURN_IF_ERROR(set->Change(changes));
    popped.left = set->size();
    return std::optional(std::move(popped));
  }
  return std::optional(PoppedElements{});
}

void AnswerPopped(Call& call, const PoppedElements& popped) {
  if (popped.elements.empty()) return call.reply.NullArray();
  call.reply.Array(2);
  call.reply.Bulk(popped.key);
  call.reply.Array(popped.elements.size());
  for (const types::Scored& element : popped.elements) {
    call.reply.Array(2);
    call.reply.Bulk(element.member);
    call.reply.Double(element.score);
  }
}

absl::Status ZPopMin(Call& call) { return PopFromOne(call, false); }

absl::Status ZPopMax(Call& call) { return PopFromOne(call, true); }

absl::Status ZMPop(Call& call) {
  const std::optional<PopRequest> request = ReadPopRequest(call, 1, kScoreEnds);
  if (!request) return absl::OkStatus();
  ASSIGN_OR_RETURN(const std::optional<PoppedElements> popped, PopElements(call, *request));
  if (popped) AnswerPopped(call, *popped);
  return absl::OkStatus();
}

absl::Status ZRandMember(Call& call) {
  const bool has_count = call.arguments.size() > 2;
  std::optional<RandomRequest> request = RandomRequest{};
  if (has_count) request = ReadRandomRequest(call, "withscores");
  if (!request) return absl::OkStatus();
  ASSIGN_OR_RETURN(const std::optional<SortedSet> set, FindSortedSet(call, call.arguments[1]));
  if (!set) return absl::OkStatus();
  return WithScored(*set, [&](const ElementSource& elements) {
    if (!has_count) return AnswerOneRandom(call, elements);
    return AnswerRandom(call, elements, *request, [&](std::string_view score) {
      call.reply.Double(types::DecodeScore(score));
    });
  });
}

absl::Status ZScan(Call& call) {
  const std::optional<uint64_t> cursor = ReadCursor(call, call.arguments[2]);
  if (!cursor) return absl::OkStatus();
  ASSIGN_OR_RETURN(const std::optional<SortedSet> set, FindSortedSet(call, call.arguments[1]));
  if (!set) return absl::OkStatus();
  const auto answer = [&](std::string_view member, std::string_view score) {
    call.reply.Bulk(member);
    call.reply.BulkDouble(types::DecodeScore(score));
  };
  return WithScored(*set, [&](const ElementSource& elements) {
    return AnswerScan(call, *cursor, elements, {.parts = 2, .answer = answer});
  });
}

}  // namespace nokv::command
