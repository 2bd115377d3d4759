// Commands for elements anywhere in a list: LLEN, LINDEX, LRANGE, LSET, LTRIM, LINSERT, LREM, LPOS.
#include "gateway/command/lists/list_commands.h"

#include "gateway/command/arguments.h"
#include "gateway/command/objects.h"
#include "gateway/command/strings.h"

#include <algorithm>
#include <cstdlib>
#include <vector>

namespace nokv::command {
namespace {

using types::List;

constexpr std::string_view kNoSuchKey = "ERR no such key";

// Reads an integer that can be negated: at least -INT64_MAX. Returns nullopt if it has replied with
// an error.
std::optional<int64_t> ReadNegatable(Call& call, std::string_view text) {
  const std::optional<int64_t> value = ReadInteger(call, text);
  if (value != INT64_MIN) return value;
  call.reply.Error(
      "ERR value is out of range, value must between -9223372036854775807 and "
      "9223372036854775807");
  return std::nullopt;
}

// Converts an index, which counts from the end if it is negative. Returns nullopt if the list has
// no such element.
std::optional<uint64_t> ToIndex(const List& list, int64_t index) {
  const auto size = static_cast<int64_t>(list.size());
  if (index < 0) index += size;
  if (index < 0 || index >= size) return std::nullopt;
  return static_cast<uint64_t>(index);
}

// Returns the range that the arguments of LRANGE or LTRIM mean.
List::Range RangeOf(const List& list, int64_t first, int64_t last) {
  const auto size = static_cast<int64_t>(list.size());
  if (first < 0) first = std::max<int64_t>(first + size, 0);
  if (last < 0) last += size;
  last = std::min(last, size - 1);
  if (first > last) return {.first = 0, .end = 0};
  return {.first = static_cast<uint64_t>(first), .end = static_cast<uint64_t>(last) + 1};
}

struct Search {
  int64_t rank = 1;  // Which match to return first.
  bool is_reverse = false;
  bool wants_array = false;  // Set by COUNT.
  int64_t count = 1;         // 0: all.
  int64_t compared_max = 0;  // 0: no limit.
};

// Returns nullopt if it has replied with an error.
std::optional<Search> ReadSearch(Call& call) {
  Search search;
  const auto& arguments = call.arguments;
  for (size_t i = 3; i < arguments.size(); i += 2) {
    std::optional<int64_t> value;
    if (i + 1 == arguments.size()) {
      call.reply.Error(kSyntaxError);
    } else if (IsWord(arguments[i], "rank")) {
      value = ReadNegatable(call, arguments[i + 1]);
      if (value == 0) {
        call.reply.Error(
            "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or "
            "use negative to start from the end of the list");
        return std::nullopt;
      }
      if (value) search.rank = std::abs(*value);
      search.is_reverse = value < 0;
    } else if (IsWord(arguments[i], "count")) {
      value = ReadCount(call, arguments[i + 1], {.error = "ERR COUNT can't be negative"});
      if (value) search.count = *value;
      search.wants_array = true;
    } else if (IsWord(arguments[i], "maxlen")) {
      value = ReadCount(call, arguments[i + 1], {.error = "ERR MAXLEN can't be negative"});
      if (value) search.compared_max = *value;
    } else {
      call.reply.Error(kSyntaxError);
    }
    if (!value) return std::nullopt;
  }
  return search;
}

}  // namespace

absl::StatusOr<std::optional<List>> FindList(Call& call, std::string_view key) {
  ASSIGN_OR_RETURN(const FoundObject found, FindObject(call, key, backend::ObjectType::kList));
  if (found.has_other_type) return std::optional<List>();
  ASSIGN_OR_RETURN(List list, List::Open(call.keyspace, call.database, key, found.object));
  return std::optional<List>(std::move(list));
}

absl::Status LLen(Call& call) {
  ASSIGN_OR_RETURN(const std::optional<List> list, FindList(call, call.arguments[1]));
  if (list) call.reply.Integer(static_cast<int64_t>(list->size()));
  return absl::OkStatus();
}

absl::Status LIndex(Call& call) {
  ASSIGN_OR_RETURN(const std::optional<List> list, FindList(call, call.arguments[1]));
  if (!list) return absl::OkStatus();
  std::optional<uint64_t> index;
  if (list->size() > 0) {  // As in Redis, check the index only if the key exists.
    const std::optional<int64_t> number = ReadInteger(call, call.arguments[2]);
    if (!number) return absl::OkStatus();
    index = ToIndex(*list, *number);
  }
  if (!index) {
    call.reply.Null();
    return absl::OkStatus();
  }
  const auto answer = [&](uint64_t, std::string_view element) {
    call.reply.Bulk(element);
    return true;
  };
  return list->Visit({.first = *index, .end = *index + 1}, answer);
}

absl::Status LRange(Call& call) {
  const std::optional<int64_t> first = ReadInteger(call, call.arguments[2]);
  const std::optional<int64_t> last = first ? ReadInteger(call, call.arguments[3]) : std::nullopt;
  if (!last) return absl::OkStatus();
  ASSIGN_OR_RETURN(const std::optional<List> list, FindList(call, call.arguments[1]));
  if (!list) return absl::OkStatus();
  const List::Range range = RangeOf(*list, *first, *last);
  const ReplyLimit limit(call);
  call.reply.Array(range.end - range.first);
  const auto answer = [&](uint64_t, std::string_view element) {
    call.reply.Bulk(element);
    return !limit.is_exceeded();
  };
  RETURN_IF_ERROR(list->Visit(range, answer));
  return limit.status();
}

absl::Status LSet(Call& call) {
  ASSIGN_OR_RETURN(std::optional<List> list, FindList(call, call.arguments[1]));
  if (!list) return absl::OkStatus();
  if (list->size() == 0) {
    call.reply.Error(kNoSuchKey);
    return absl::OkStatus();
  }
  const std::optional<int64_t> number = ReadInteger(call, call.arguments[2]);
  if (!number || !CheckFitsKeyspace(call, call.arguments[3].size())) return absl::OkStatus();
  const std::optional<uint64_t> index = ToIndex(*list, *number);
  if (!index) {
    call.reply.Error("ERR index out of range");
    return absl::OkStatus();
  }
  RETURN_IF_ERROR(list->Set(*index, call.arguments[3]));
  call.reply.Ok();
  return absl::OkStatus();
}

absl::Status LTrim(Call& call) {
  const std::optional<int64_t> first = ReadInteger(call, call.arguments[2]);
  const std::optional<int64_t> last = first ? ReadInteger(call, call.arguments[3]) : std::nullopt;
  if (!last) return absl::OkStatus();
  ASSIGN_OR_RETURN(std::optional<List> list, FindList(call, call.arguments[1]));
  if (!list) return absl::OkStatus();
  const List::Range range = RangeOf(*list, *first, *last);
  RETURN_IF_ERROR(list->Trim(range.first, range.end));
  call.reply.Ok();
  return absl::OkStatus();
}

absl::Status LInsert(Call& call) {
  const bool is_after = IsWord(call.arguments[2], "after");
  if (!is_after && !IsWord(call.arguments[2], "before")) {
    call.reply.Error(kSyntaxError);
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(std::optional<List> list, FindList(call, call.arguments[1]));
  if (!list || !CheckFitsKeyspace(call, call.arguments[4].size())) return absl::OkStatus();
  std::optional<uint64_t> place;
  const auto find = [&](uint64_t index, std::string_view element) {
    if (element == call.arguments[3]) place = index + (is_after ? 1 : 0);
    return !place;
  };
  RETURN_IF_ERROR(list->Visit({.may_end_early = true}, find));
  if (place) RETURN_IF_ERROR(list->Insert(*place, call.arguments[4]));
  const bool is_missing = !place && list->size() > 0;
  call.reply.Integer(is_missing ? -1 : static_cast<int64_t>(list->size()));
  return absl::OkStatus();
}

absl::Status LRem(Call& call) {
  const std::optional<int64_t> count = ReadNegatable(call, call.arguments[2]);
  if (!count) return absl::OkStatus();
  ASSIGN_OR_RETURN(std::optional<List> list, FindList(call, call.arguments[1]));
  if (!list) return absl::OkStatus();
  const size_t count_max = *count == 0 ? SIZE_MAX : static_cast<size_t>(std::abs(*count));
  std::vector<uint64_t> found;
  const auto find = [&](uint64_t index, std::string_view element) {
    if (element == call.arguments[3]) found.push_back(index);
    return found.size() < count_max;
  };
  RETURN_IF_ERROR(list->Visit({.is_reverse = *count < 0, .may_end_early = *count != 0}, find));
  if (*count < 0) std::reverse(found.begin(), found.end());
  RETURN_IF_ERROR(list->Remove(found));
  call.reply.Integer(static_cast<int64_t>(found.size()));
  return absl::OkStatus();
}

absl::Status LPos(Call& call) {
  const std::optional<Search> search = ReadSearch(call);
  if (!search) return absl::OkStatus();
  ASSIGN_OR_RETURN(const std::optional<List> list, FindList(call, call.arguments[1]));
  if (!list) return absl::OkStatus();
  std::vector<uint64_t> found;
  int64_t matches = 0;
  int64_t compared = 0;
  const auto find = [&](uint64_t index, std::string_view element) {
    if (element == call.arguments[2] && ++matches >= search->rank) found.push_back(index);
    const bool has_enough =
        search->count != 0 && found.size() >= static_cast<size_t>(search->count);
    return !has_enough && ++compared != search->compared_max;
  };
  RETURN_IF_ERROR(list->Visit({.is_reverse = search->is_reverse, .may_end_early = true}, find));
  if (search->wants_array) {
    call.reply.Array(found.size());
  } else if (found.empty()) {
    call.reply.Null();
  }
  for (const uint64_t index : found) call.reply.Integer(static_cast<int64_t>(index));
  return absl::OkStatus();
}

}  // namespace nokv::command
