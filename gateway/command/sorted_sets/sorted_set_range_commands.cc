// Commands for ranges of sorted sets: ZRANGE and its old forms, ZRANGESTORE, ZCOUNT, ZLEXCOUNT,
// ZREMRANGEBYRANK, ZREMRANGEBYSCORE, ZREMRANGEBYLEX.
#include "gateway/command/arguments.h"
#include "gateway/command/sorted_sets/sorted_set_commands.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <cstdlib>
#include <string>
#include <variant>

namespace nokv::command {
namespace {

using types::Place;
using types::PlaceRange;
using types::Selection;
using types::SortedSet;

enum class RangeKind { kRank, kScore, kLex };

struct RankRange {
  int64_t first = 0;
  int64_t last = 0;
};

// One end of a range of member names, as in ZRANGEBYLEX.
struct LexBound {
  enum class Kind { kFirst, kMember, kLast };

  Kind kind = Kind::kMember;
  std::string member = {};
};

struct LexRange {
  LexBound start;
  LexBound end;
};

// A range of elements, by rank, by score or by member.
using Range = std::variant<RankRange, PlaceRange, LexRange>;

// Reads a score, which excludes itself if '(' precedes it. Returns the place before or after all
// elements with this score. As in Redis, blanks are allowed before the number, and "" is 0.
std::optional<Place> ReadScoreBound(std::string_view text, bool is_end) {
  const std::string copy(text);
  const bool is_exclusive = copy.starts_with('(');
  const char* const number = copy.c_str() + (is_exclusive ? 1 : 0);
  char* end = nullptr;
  const double score = std::strtod(number, &end);
  if (*end != '\0' || std::isnan(score)) return std::nullopt;
  return Place{.score = types::NumberOfScore(score) + (is_exclusive != is_end ? 1 : 0)};
}

// Reads an end of ZRANGEBYLEX: "-", "+", "[member" or "(member".
std::optional<LexBound> ReadLexBound(std::string_view text, bool is_end) {
  if (text == "-") return LexBound{.kind = LexBound::Kind::kFirst};
  if (text == "+") return LexBound{.kind = LexBound::Kind::kLast};
  const bool is_exclusive = text.starts_with('(');
  if (!is_exclusive && !text.starts_with('[')) return std::nullopt;
  std::string member(text.substr(1));
  if (is_exclusive != is_end) member += '\0';  // The place just after this member.
  return LexBound{.member = std::move(member)};
}

// Returns nullopt if it has replied with an error.
std::optional<Range> ReadRange(Call& call, RangeKind kind, std::string_view start,
                               std::string_view end) {
  if (kind == RangeKind::kRank) {
    const std::optional<int64_t> first = ReadInteger(call, start);
    const std::optional<int64_t> last = first ? ReadInteger(call, end) : std::nullopt;
    if (!last) return std::nullopt;
    return RankRange{.first = *first, .last = *last};
  }
  if (kind == RangeKind::kScore) {
    std::optional<Place> first = ReadScoreBound(start, false);
    std::optional<Place> last = ReadScoreBound(end, true);
    if (first && last) return PlaceRange{.start = *std::move(first), .end = *std::move(last)};
    call.reply.Error("ERR min or max is not a float");
    return std::nullopt;
  }
  std::optional<LexBound> first = ReadLexBound(start, false);
  std::optional<LexBound> last = ReadLexBound(end, true);
  if (first && last) return LexRange{.start = *std::move(first), .end = *std::move(last)};
  call.reply.Error("ERR min or max not valid string range item");
  return std::nullopt;
}

Place PlaceOfBound(const LexBound& bound, uint64_t score) {
  if (bound.kind == LexBound::Kind::kFirst) return types::FirstPlace();
  if (bound.kind == LexBound::Kind::kLast) return types::LastPlace();
  return {.score = score, .member = bound.member};
}

bool IsAfter(const LexBound& bound, std::string_view member) {
  return bound.kind == LexBound::Kind::kMember ? member >= bound.member
                                               : bound.kind == LexBound::Kind::kFirst;
}

// Returns a range of member names from a sorted set whose scores differ. As in Redis, it begins
// with the first element that the bounds allow, or the last one if `is_reverse`, and ends before
// the next one that they forbid.
absl::StatusOr<PlaceRange> RangeAcrossScores(const SortedSet& set, const LexRange& range,
                                             bool is_reverse) {
  const PlaceRange nothing{.start = types::FirstPlace(), .end = types::FirstPlace()};
  ASSIGN_OR_RETURN(const std::vector<types::Scored> elements, set.Select({}));
  const auto starts = [&](const types::Scored& element) {
    return IsAfter(range.start, element.member);
  };
  const auto ends = [&](const types::Scored& element) {
    return IsAfter(range.end, element.member);
  };
  if (!starts(elements.back()) || ends(elements.front())) return nothing;
  auto first = elements.begin();
  auto end = elements.end();
  if (is_reverse) {
    while (ends(*(end - 1))) --end;
    first = end;
    while (first != elements.begin() && starts(*(first - 1))) --first;
  } else {
    first = std::find_if(elements.begin(), elements.end(), starts);
    end = std::find_if(first, elements.end(), ends);
  }
  if (first == end) return nothing;
  const auto place = [&](const auto& element) {
    if (element == elements.end()) return types::LastPlace();
    return Place{.score = types::NumberOfScore(element->score),
                 .member = std::string(element->member)};
  };
  return PlaceRange{.start = place(first), .end = place(end)};
}

// Returns the elements of the range in this sorted set. If `is_reverse`, ranks count from the end.
absl::StatusOr<Selection> Resolve(const SortedSet& set, const Range& range, bool is_reverse) {
  Selection selection{.is_reverse = is_reverse};
  if (const auto* places = std::get_if<PlaceRange>(&range)) {
    selection.range = *places;
  } else if (const auto* members = std::get_if<LexRange>(&range)) {
    const auto [lowest, highest] = set.ScoreLimits();
    if (lowest != highest && !set.is_skiplist()) {
      ASSIGN_OR_RETURN(selection.range, RangeAcrossScores(set, *members, is_reverse));
      return selection;
    }
    selection.range = {.start = PlaceOfBound(members->start, lowest),
                       .end = PlaceOfBound(members->end, highest)};
  } else {
    const auto& ranks = std::get<RankRange>(range);
    const auto size = static_cast<int64_t>(set.size());
    const int64_t first = std::max<int64_t>(ranks.first < 0 ? ranks.first + size : ranks.first, 0);
    const int64_t last = std::min(ranks.last < 0 ? ranks.last + size : ranks.last, size - 1);
    selection.offset = static_cast<uint64_t>(first);
    selection.count = first > last ? 0 : static_cast<uint64_t>(last - first) + 1;
  }
  return selection;
}

struct RangeQuery {
  // These are empty if options can set them, as in ZRANGE.
  std::optional<RangeKind> kind = {};
  std::optional<bool> is_reverse = {};

  size_t key = 1;  // The index of the key. The ends of the range follow it.
  bool is_stored = false;
  bool wants_scores = false;
  int64_t offset = 0;
  int64_t limit = -1;
};

// Returns false if it has replied with an error.
bool ReadRangeOptions(Call& call, RangeQuery* query) {
  const auto& arguments = call.arguments;
  const bool may_choose_kind = !query->kind;
  const bool may_reverse = !query->is_reverse;
  for (size_t i = query->key + 3; i < arguments.size(); ++i) {
    if (!query->is_stored && IsWord(arguments[i], "withscores")) {
      query->wants_scores = true;
    } else if (IsWord(arguments[i], "limit") && i + 2 < arguments.size()) {
      const std::optional<int64_t> offset = ReadInteger(call, arguments[i + 1]);
      const std::optional<int64_t> limit =
          offset ? ReadInteger(call, arguments[i + 2]) : std::nullopt;
      if (!limit) return false;
      query->offset = *offset;
      query->limit = *limit;
      i += 2;
    } else if (may_reverse && IsWord(arguments[i], "rev")) {
      query->is_reverse = true;
    } else if (may_choose_kind && IsWord(arguments[i], "bylex")) {
      query->kind = RangeKind::kLex;
    } else if (may_choose_kind && IsWord(arguments[i], "byscore")) {
      query->kind = RangeKind::kScore;
    } else {
      call.reply.Error(kSyntaxError);
      return false;
    }
  }
  const RangeKind kind = query->kind.value_or(RangeKind::kRank);
  if (query->limit != -1 && kind == RangeKind::kRank) {
    call.reply.Error(
        "ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX");
    return false;
  }
  if (query->wants_scores && kind == RangeKind::kLex) {
    call.reply.Error("ERR syntax error, WITHSCORES not supported in combination with BYLEX");
    return false;
  }
  return true;
}

absl::Status RunRangeQuery(Call& call, RangeQuery query) {
  if (!ReadRangeOptions(call, &query)) return absl::OkStatus();
  const RangeKind kind = query.kind.value_or(RangeKind::kRank);
  const bool is_reverse = query.is_reverse.value_or(false);
  std::string_view start = call.arguments[query.key + 1];
  std::string_view end = call.arguments[query.key + 2];
  if (is_reverse && kind != RangeKind::kRank) std::swap(start, end);
  const std::optional<Range> range = ReadRange(call, kind, start, end);
  if (!range) return absl::OkStatus();
  ASSIGN_OR_RETURN(const std::optional<SortedSet> set,
                   FindSortedSet(call, call.arguments[query.key]));
  if (!set) return absl::OkStatus();
  ASSIGN_OR_RETURN(Selection selection, Resolve(*set, *range, is_reverse));
  if (kind != RangeKind::kRank) {
    selection.offset = static_cast<uint64_t>(std::max<int64_t>(query.offset, 0));
    if (query.limit >= 0) selection.count = static_cast<uint64_t>(query.limit);
    if (query.offset < 0) selection.count = 0;
  }
  ASSIGN_OR_RETURN(const std::vector<types::Scored> elements, set->Select(selection));
  if (query.is_stored) return StoreElements(call, call.arguments[1], elements);
  AnswerElements(call, elements, query.wants_scores);
  return absl::OkStatus();
}

absl::Status CountRange(Call& call, RangeKind kind) {
  const std::optional<Range> range = ReadRange(call, kind, call.arguments[2], call.arguments[3]);
  if (!range) return absl::OkStatus();
  ASSIGN_OR_RETURN(const std::optional<SortedSet> set, FindSortedSet(call, call.arguments[1]));
  if (!set) return absl::OkStatus();
  ASSIGN_OR_RETURN(const Selection selection, Resolve(*set, *range, false));
  const std::array<Place, 2> ends = {selection.range.start, selection.range.end};
  ASSIGN_OR_RETURN(const std::vector<uint64_t> ranks, set->CountBefore(ends));
  call.reply.Integer(ranks[0] < ranks[1] ? static_cast<int64_t>(ranks[1] - ranks[0]) : 0);
  return absl::OkStatus();
}

// Returns the places of a selection by rank.
absl::StatusOr<PlaceRange> PlacesOf(const SortedSet& set, const Selection& selection) {
  PlaceRange range;
  Selection one{.offset = selection.offset, .count = 1};
  ASSIGN_OR_RETURN(const std::vector<types::Scored> first, set.Select(one));
  if (!first.empty()) {
    range.start = {.score = types::NumberOfScore(first[0].score),
                   .member = std::string(first[0].member)};
  }
  one.offset += selection.count;
  ASSIGN_OR_RETURN(const std::vector<types::Scored> next, set.Select(one));
  if (!next.empty()) {
    range.end = {.score = types::NumberOfScore(next[0].score),
                 .member = std::string(next[0].member)};
  }
  return range;
}

absl::Status RemoveRange(Call& call, RangeKind kind) {
  const std::optional<Range> range = ReadRange(call, kind, call.arguments[2], call.arguments[3]);
  if (!range) return absl::OkStatus();
  ASSIGN_OR_RETURN(std::optional<SortedSet> set, FindSortedSet(call, call.arguments[1]));
  if (!set) return absl::OkStatus();
  ASSIGN_OR_RETURN(const Selection selection, Resolve(*set, *range, false));
  uint64_t removed = 0;
  if (set->size() > 0 && selection.count > 0) {
    PlaceRange places = selection.range;
    if (kind == RangeKind::kRank) {
      ASSIGN_OR_RETURN(places, PlacesOf(*set, selection));
    }
    ASSIGN_OR_RETURN(removed, set->Remove(places));
  }
  call.reply.Integer(static_cast<int64_t>(removed));
  return absl::OkStatus();
}

}  // namespace

void AnswerElements(Call& call, const std::vector<types::Scored>& elements, bool wants_scores) {
  const bool has_pairs = wants_scores && call.reply.protocol() == resp::Protocol::kResp3;
  call.reply.Array(elements.size() * (wants_scores && !has_pairs ? 2 : 1));
  for (const types::Scored& element : elements) {
    if (has_pairs) call.reply.Array(2);
    call.reply.Bulk(element.member);
    if (wants_scores) call.reply.Double(element.score);
  }
}

absl::Status StoreElements(Call& call, std::string_view key,
                           const std::vector<types::Scored>& elements) {
  if (elements.empty()) {
    RETURN_IF_ERROR(call.keyspace.Remove(call.database, key).status());
  } else {
    std::vector<types::ScoreChange> changes;
    changes.reserve(elements.size());
    for (const types::Scored& element : elements) {
      changes.push_back({.member = element.member, .after = element.score});
    }
    SortedSet stored(call.keyspace, call.database, key, nullptr);
    RETURN_IF_ERROR(stored.Change(changes));
  }
  call.reply.Integer(static_cast<int64_t>(elements.size()));
  return absl::OkStatus();
}

absl::Status ZRange(Call& call) { return RunRangeQuery(call, {}); }

absl::Status ZRangeStore(Call& call) { return RunRangeQuery(call, {.key = 2, .is_stored = true}); }

absl::Status ZRevRange(Call& call) {
  return RunRangeQuery(call, {.kind = RangeKind::kRank, .is_reverse = true});
}

absl::Status ZRangeByScore(Call& call) {
  return RunRangeQuery(call, {.kind = RangeKind::kScore, .is_reverse = false});
}

absl::Status ZRevRangeByScore(Call& call) {
  return RunRangeQuery(call, {.kind = RangeKind::kScore, .is_reverse = true});
}

absl::Status ZRangeByLex(Call& call) {
  return RunRangeQuery(call, {.kind = RangeKind::kLex, .is_reverse = false});
}

absl::Status ZRevRangeByLex(Call& call) {
  return RunRangeQuery(call, {.kind = RangeKind::kLex, .is_reverse = true});
}

absl::Status ZCount(Call& call) { return CountRange(call, RangeKind::kScore); }

absl::Status ZLexCount(Call& call) { return CountRange(call, RangeKind::kLex); }

absl::Status ZRemRangeByRank(Call& call) { return RemoveRange(call, RangeKind::kRank); }

absl::Status ZRemRangeByScore(Call& call) { return RemoveRange(call, RangeKind::kScore); }

absl::Status ZRemRangeByLex(Call& call) { return RemoveRange(call, RangeKind::kLex); }

}  // namespace nokv::command
