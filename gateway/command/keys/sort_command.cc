// SORT and SORT_RO.
#include "gateway/command/access/checks.h"
#include "gateway/command/arguments.h"
#include "gateway/command/handlers.h"
#include "gateway/command/objects.h"
#include "gateway/command/strings.h"
#include "gateway/types/hash.h"
#include "gateway/types/list.h"
#include "gateway/types/members.h"
#include "gateway/types/set.h"
#include "gateway/types/sorted_set.h"

#include <algorithm>
#include <cerrno>
#include <cmath>
#include <cstdlib>
#include <string>
#include <utility>
#include <vector>

namespace nokv::command {
namespace {

struct SortOptions {
  std::optional<std::string_view> by;
  std::vector<std::string_view> gets;
  std::optional<std::string_view> target;  // The key of STORE.
  int64_t first = 0;
  int64_t count = -1;  // Negative: all.
  bool is_descending = false;
  bool is_alpha = false;

  // As in Redis, BY with a pattern without '*' means that the elements are not sorted.
  bool keeps_order() const { return by && by->find('*') == std::string_view::npos; }
};

// Patterns can lead to any key. Replies with an error and returns false if the client may not read
// all keys.
bool CheckMayUsePattern(Call& call, std::string_view option) {
  if (MayReadAllKeys(call)) return true;
  call.reply.Error(
      fmt::format("ERR {} option of SORT denied due to insufficient ACL permissions.", option));
  return false;
}

// Returns nullopt if it has replied with an error.
std::optional<SortOptions> ReadSortOptions(Call& call, bool may_store) {
  SortOptions options;
  const auto& arguments = call.arguments;
  for (size_t i = 2; i < arguments.size(); ++i) {
    const std::string_view word = arguments[i];
    const size_t more = arguments.size() - i - 1;
    if (IsWord(word, "asc") || IsWord(word, "desc")) {
      options.is_descending = IsWord(word, "desc");
    } else if (IsWord(word, "alpha")) {
      options.is_alpha = true;
    } else if (IsWord(word, "limit") && more >= 2) {
      const std::optional<int64_t> first = ReadInteger(call, arguments[i + 1]);
      const std::optional<int64_t> count =
          first ? ReadInteger(call, arguments[i + 2]) : std::nullopt;
      if (!count) return std::nullopt;
      options.first = *first;
      options.count = *count;
      i += 2;
    } else if (IsWord(word, "store") && more >= 1 && may_store) {
      options.target = arguments[++i];
    } else if (IsWord(word, "by") && more >= 1) {
      options.by = arguments[++i];
      if (!options.keeps_order() && !CheckMayUsePattern(call, "BY")) return std::nullopt;
    } else if (IsWord(word, "get") && more >= 1) {
      if (options.gets.empty() && !CheckMayUsePattern(call, "GET")) return std::nullopt;
      options.gets.push_back(arguments[++i]);
    } else {
      call.reply.Error(kSyntaxError);
      return std::nullopt;
    }
  }
  return options;
}

absl::StatusOr<std::vector<std::string_view>> ReadList(Call& call, std::string_view key,
                                                       const backend::Object& object) {
  ASSIGN_OR_RETURN(const types::List list,
                   types::List::Open(call.keyspace, call.database, key, &object));
  std::vector<std::string_view> elements;
  size_t bytes = 0;
  const auto add = [&](uint64_t, std::string_view element) {
    elements.push_back(call.keyspace.Keep(element));
    bytes += sizeof(element) + element.size();
    return bytes <= types::KeptBytesMax(call.keyspace);
  };
  RETURN_IF_ERROR(list.Visit({}, add));
  RETURN_IF_ERROR(types::CheckKeptBytes(call.keyspace, bytes));
  return elements;
}

struct SortSource {
  std::vector<std::string_view> elements = {};  // In the order of the collection.
  bool has_order = true;                        // False for a set.
};

// Reads the collection at the key. Returns nullopt if it has replied with WRONGTYPE. To support
// another type, read its elements here.
absl::StatusOr<std::optional<SortSource>> ReadSorted(Call& call, std::string_view key) {
  std::optional<SortSource> source(std::in_place);
  ASSIGN_OR_RETURN(const backend::Object* object, call.keyspace.Find(call.database, key));
  if (object == nullptr) return source;
  switch (object->type) {
    case backend::ObjectType::kList: {
      ASSIGN_OR_RETURN(source->elements, ReadList(call, key, *object));
      break;
    }
    case backend::ObjectType::kSet: {
      const types::Set set(call.keyspace, call.database, key, object);
      ASSIGN_OR_RETURN(source->elements, set.ReadAll());
      source->has_order = false;
      break;
    }
    case backend::ObjectType::kSortedSet: {
      const types::SortedSet set(call.keyspace, call.database, key, object);
      ASSIGN_OR_RETURN(const std::vector<types::Scored> members, set.Select({}));
      for (const types::Scored& scored : members) source->elements.push_back(scored.member);
      break;
    }
    default:
      call.reply.Error(kWrongType);
      return std::optional<SortSource>();
  }
  return source;
}

// Finds the values that a pattern of BY or GET names. '#' is the element itself, `a_*` the string
// at a key, and `a_*->f` a field of a hash.
class PatternValues {
 public:
  PatternValues(Call& call, std::string_view pattern) : call_(call), pattern_(pattern) {
    const size_t star = pattern.find('*');
    if (star == std::string_view::npos) return;
    prefix_ = pattern.substr(0, star);
    suffix_ = pattern.substr(star + 1);
    const size_t arrow = suffix_.find("->");
    if (arrow == std::string_view::npos || arrow + 2 == suffix_.size()) return;
    field_ = suffix_.substr(arrow + 2);
    suffix_ = suffix_.substr(0, arrow);
  }

  // Returns one value for each element.
  absl::StatusOr<std::vector<std::optional<std::string_view>>> Find(
      std::span<const std::string_view> elements) {
    std::vector<std::optional<std::string_view>> values;
    values.reserve(elements.size());
    // In a trial, a read that must wait returns Cancelled. Continue, so that the later values are
    // requested too and all are fetched together.
    absl::Status waits;
    for (const std::string_view element : elements) {
      absl::StatusOr<std::optional<std::string_view>> value = FindOne(element);
      if (value.ok()) {
        values.push_back(*value);
      } else if (absl::IsCancelled(value.status())) {
        waits = value.status();
      } else {
        return value.status();
      }
    }
    RETURN_IF_ERROR(waits);
    return values;
  }

 private:
  absl::StatusOr<std::optional<std::string_view>> FindOne(std::string_view element) {
    if (pattern_ == "#") return std::optional(element);
    if (pattern_.find('*') == std::string_view::npos) return std::optional<std::string_view>();
    key_.assign(prefix_).append(element).append(suffix_);
    const bool only_reads = (call_.command->flags & kReadOnly) != 0;
    ASSIGN_OR_RETURN(const backend::Object* object,
                     only_reads ? LookUp(call_, key_) : call_.keyspace.Peek(call_.database, key_));
    const auto type = field_ ? backend::ObjectType::kHash : backend::ObjectType::kString;
    if (object == nullptr || object->type != type) return std::optional<std::string_view>();
    if (!field_) {
      std::string buffer;
      ASSIGN_OR_RETURN(const std::string_view text, ReadString(call_, object, &buffer));
      if (buffer.empty()) return std::optional(text);
      kept_bytes_ += buffer.size();
      RETURN_IF_ERROR(types::CheckKeptBytes(call_.keyspace, kept_bytes_));
      return std::optional(call_.keyspace.Keep(buffer));
    }
    types::FieldRead read{.name = *field_};
    const types::Hash hash(call_.keyspace, call_.database, key_, object);
    RETURN_IF_ERROR(hash.Read({&read, 1}));
    return read.is_found ? std::optional(read.value) : std::nullopt;
  }

  Call& call_;
  const std::string_view pattern_;
  std::string_view prefix_;
  std::string_view suffix_;
  std::optional<std::string_view> field_;
  std::string key_;
  size_t kept_bytes_ = 0;  // Of strings that were joined from their chunks.
};

struct Weighed {
  std::string_view element;
  std::optional<std::string_view> text;  // What ALPHA compares.
  double number = 0;
};

// Parses a number like Redis: strtod() must read the text up to its end or to a zero byte.
std::optional<double> ReadWeight(std::string_view text) {
  const std::string copy(text);
  char* end = nullptr;
  errno = 0;
  const double number = std::strtod(copy.c_str(), &end);
  if (*end != '\0' || errno == ERANGE || std::isnan(number)) return std::nullopt;
  return number;
}

// Returns false if it has replied with an error.
absl::StatusOr<bool> SortElements(Call& call, const SortOptions& options,
                                  std::vector<std::string_view>* elements) {
  std::vector<std::optional<std::string_view>> texts(elements->begin(), elements->end());
  if (options.by) {
    ASSIGN_OR_RETURN(texts, PatternValues(call, *options.by).Find(*elements));
  }
  std::vector<Weighed> weighed;
  weighed.reserve(elements->size());
  for (size_t i = 0; i < elements->size(); ++i) {
    Weighed& item = weighed.emplace_back(Weighed{.element = (*elements)[i], .text = texts[i]});
    if (options.is_alpha) {
      // As in Redis, if the result is not stored, texts are compared only up to a zero byte.
      if (item.text && !options.target) item.text = item.text->substr(0, item.text->find('\0'));
    } else if (item.text) {
      const std::optional<double> number = ReadWeight(*item.text);
      if (!number) {
        call.reply.Error("ERR One or more scores can't be converted into double");
        return false;
      }
      item.number = *number;
    }
  }
  const auto is_before = [&](const Weighed& a, const Weighed& b) {
    const Weighed& low = options.is_descending ? b : a;
    const Weighed& high = options.is_descending ? a : b;
    if (options.is_alpha) return low.text < high.text;
    return std::pair(low.number, low.element) < std::pair(high.number, high.element);
  };
  std::stable_sort(weighed.begin(), weighed.end(), is_before);
  const auto is_tie = [&](const Weighed& a, const Weighed& b) {
    return a.text == b.text && a.element != b.element;
  };
  call.has_broken_tie = options.is_alpha && options.by &&
                        std::adjacent_find(weighed.begin(), weighed.end(), is_tie) != weighed.end();
  for (size_t i = 0; i < weighed.size(); ++i) (*elements)[i] = weighed[i].element;
  return true;
}

// Keeps only the elements that LIMIT selects.
void LimitElements(const SortOptions& options, std::vector<std::string_view>* elements) {
  const auto size = static_cast<int64_t>(elements->size());
  const int64_t first = std::clamp<int64_t>(options.first, 0, size);
  const int64_t count = options.count < 0 ? size : options.count;
  const int64_t end = first + std::min(count, size - first);
  elements->erase(elements->begin() + end, elements->end());
  elements->erase(elements->begin(), elements->begin() + first);
}

// Replaces each element by its values for GET. A missing value is nullopt.
absl::Status GetValues(Call& call, const SortOptions& options,
                       std::vector<std::optional<std::string_view>>* values) {
  std::vector<std::string_view> elements;
  for (const auto& value : *values) elements.push_back(*value);
  std::vector<std::vector<std::optional<std::string_view>>> columns;
  absl::Status waits;  // See PatternValues::Find().
  for (const std::string_view pattern : options.gets) {
    auto column = PatternValues(call, pattern).Find(elements);
    if (column.ok()) {
      columns.push_back(*std::move(column));
    } else if (absl::IsCancelled(column.status())) {
      waits = column.status();
    } else {
      return column.status();
    }
  }
  RETURN_IF_ERROR(waits);
  values->clear();
  for (size_t i = 0; i < elements.size(); ++i) {
    for (const auto& column : columns) values->push_back(column[i]);
  }
  return absl::OkStatus();
}

absl::Status StoreSorted(Call& call, std::string_view target,
                         const std::vector<std::optional<std::string_view>>& values) {
  if (values.empty()) return call.keyspace.Remove(call.database, target).status();
  std::vector<std::string_view> elements;
  for (const auto& value : values) elements.push_back(call.keyspace.Keep(value.value_or("")));
  ASSIGN_OR_RETURN(types::List list,
                   types::List::Open(call.keyspace, call.database, target, nullptr));
  return list.Push(types::ListEnd::kBack, elements);
}

absl::Status SortKey(Call& call, bool may_store) {
  std::optional<SortOptions> options = ReadSortOptions(call, may_store);
  if (!options) return absl::OkStatus();
  ASSIGN_OR_RETURN(std::optional<SortSource> source, ReadSorted(call, call.arguments[1]));
  if (!source) return absl::OkStatus();
  std::vector<std::string_view>* const elements = &source->elements;
  // As in Redis, a set is sorted anyway if the result is stored or if a script runs the command.
  // Here also if EXEC runs it.
  const bool needs_order = options->target || call.is_executed;
  if (options->keeps_order() && !source->has_order && needs_order) {
    options->by.reset();
    options->is_alpha = true;
  }
  if (!options->keeps_order()) {
    ASSIGN_OR_RETURN(const bool is_sorted, SortElements(call, *options, elements));
    if (!is_sorted) return absl::OkStatus();
  } else if (options->is_descending) {
    std::reverse(elements->begin(), elements->end());
  }
  LimitElements(*options, elements);
  std::vector<std::optional<std::string_view>> values(elements->begin(), elements->end());
  if (!options->gets.empty()) RETURN_IF_ERROR(GetValues(call, *options, &values));
  if (options->target) {
    if (!CheckKeyFits(call, *options->target)) return absl::OkStatus();
    RETURN_IF_ERROR(StoreSorted(call, *options->target, values));
    call.reply.Integer(static_cast<int64_t>(values.size()));
    return absl::OkStatus();
  }
  call.reply.Array(values.size());
  for (const auto& value : values) value ? call.reply.Bulk(*value) : call.reply.Null();
  return absl::OkStatus();
}

}  // namespace

absl::Status Sort(Call& call) { return SortKey(call, true); }

absl::Status SortRo(Call& call) { return SortKey(call, false); }

}  // namespace nokv::command
