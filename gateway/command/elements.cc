#include "gateway/command/elements.h"

#include "engine/base/random.h"
#include "gateway/command/arguments.h"
#include "gateway/command/scan_options.h"
#include "gateway/types/members.h"

#include <absl/container/flat_hash_set.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

namespace nokv::command {
namespace {

using types::MemberPage;

// Reads a page of the elements. As in Redis, a small collection is a single page.
absl::StatusOr<MemberPage> ReadPage(Call& call, const ElementSource& elements, uint64_t cursor,
                                    size_t elements_max) {
  if (elements.object.collection) {
    ASSIGN_OR_RETURN(MemberPage stored,
                     types::ScanMembers(call.keyspace, elements.object, cursor, elements_max));
    if (elements.partly_expired != nullptr)
      RETURN_IF_ERROR(elements.partly_expired->DropExpired(&stored));
    return stored;
  }
  MemberPage page;
  const auto add = [&](std::string_view name, std::string_view value) {
    page.rows.push_back({std::string(name), std::string(value)});
    return true;
  };
  RETURN_IF_ERROR(elements.visit_all(add));
  return page;
}

// Takes `count` different elements; each combination has the same chance. Visits the elements only
// once.
absl::Status ChooseSubset(Call& call, const ElementSource& elements, uint64_t count,
                          ElementSource::Visitor take) {
  Random random(call.random);
  uint64_t rest = elements.size;
  const auto choose = [&](std::string_view name, std::string_view value) {
    if (rest == 0) return false;
    if (random.Uniform(rest--) >= count) return true;
    --count;
    return take(name, value) && count > 0;
  };
  return elements.visit_all(choose);
}

// Takes random elements from a list of all. An element can be taken several times.
absl::Status ChooseRepeated(Call& call, const ElementSource& elements, uint64_t count,
                            ElementSource::Visitor take) {
  std::vector<std::pair<std::string_view, std::string_view>> all;
  size_t bytes = 0;
  const auto keep = [&](std::string_view text) {  // Views of a payload stay valid.
    return elements.object.collection ? call.keyspace.Keep(text) : text;
  };
  const auto add = [&](std::string_view name, std::string_view value) {
    all.emplace_back(keep(name), keep(value));
    if (elements.object.collection) bytes += sizeof(all[0]) + name.size() + value.size();
    return bytes <= types::KeptBytesMax(call.keyspace);
  };
  RETURN_IF_ERROR(elements.visit_all(add));
  RETURN_IF_ERROR(types::CheckKeptBytes(call.keyspace, bytes));
  if (all.empty()) {
    return DataLossError("a value has no elements, but {} in its header", elements.size);
  }
  Random random(call.random);
  for (bool goes_on = true; count > 0 && goes_on; --count) {
    const auto& [name, value] = all[random.Uniform(all.size())];
    goes_on = take(name, value);
  }
  return absl::OkStatus();
}

// Takes random fields of a large hash until `take` returns false, and skips the expired ones.
absl::Status SampleLiveFields(Call& call, const types::Hash& hash, ElementSource::Visitor take) {
  constexpr size_t kSamplesMax = 64;
  Random random(call.random);
  for (size_t count = 2;; count = std::min(2 * count, kSamplesMax)) {
    std::vector<MemberPage::Row> rows;
    size_t bytes = 0;
    const auto add = [&](const backend::Record& record) {
      rows.push_back({std::string(types::MemberOf(record.key)), std::string(record.value)});
      bytes += record.key.size() + record.value.size();
      return rows.size() < count && bytes < types::kLongChunkBytes;
    };
    RETURN_IF_ERROR(
        types::SampleMembers(call.keyspace, hash.object(), hash.size(), random.Next(), count, add));
    types::PerMember<types::FieldRead> fields;
    for (const MemberPage::Row& row : rows)
      fields.push_back({.name = row.member, .wants_value = false});
    RETURN_IF_ERROR(hash.Read(fields));
    for (size_t i = 0; i < rows.size(); ++i) {
      if (fields[i].is_found && !take(rows[i].member, rows[i].value)) return absl::OkStatus();
    }
  }
}

// Takes random elements of a large collection.
absl::Status ChooseSample(Call& call, const ElementSource& elements, const RandomRequest& request,
                          ElementSource::Visitor take) {
  absl::flat_hash_set<std::string> known;
  uint64_t left = request.count;
  const auto choose = [&](std::string_view name, std::string_view value) {
    if (!request.may_repeat && !known.insert(std::string(name)).second) return true;
    return take(name, value) && --left > 0;
  };
  if (elements.partly_expired != nullptr)
    return SampleLiveFields(call, *elements.partly_expired, choose);
  return types::SampleMembers(call.keyspace, elements.object, elements.size, call.random,
                              request.count, [&](const backend::Record& record) {
                                return choose(types::MemberOf(record.key), record.value);
                              });
}

}  // namespace

absl::Status AnswerScan(Call& call, uint64_t cursor, const ElementSource& elements,
                        const ScanAnswer& answer) {
  MemberPage page;
  bool only_names = false;
  if (elements.size > 0) {  // Redis checks the options only if the key exists.
    const std::optional<ScanOptions> options = ReadScanOptions(call, 3);
    if (!options) return absl::OkStatus();
    only_names = options->only_names;
    ASSIGN_OR_RETURN(page, ReadPage(call, elements, cursor, options->elements_max));
    std::erase_if(page.rows, [&](const MemberPage::Row& row) {
      return !GlobMatches(options->pattern, row.member);
    });
  }
  call.reply.Array(2);
  call.reply.Bulk(std::to_string(page.next_cursor));
  call.reply.Array((only_names ? 1 : answer.parts) * page.rows.size());
  for (const MemberPage::Row& row : page.rows) {
    only_names ? call.reply.Bulk(row.member) : answer.answer(row.member, row.value);
  }
  return absl::OkStatus();
}

std::optional<RandomRequest> ReadRandomRequest(Call& call, std::string_view option) {
  const auto& arguments = call.arguments;
  const std::optional<int64_t> count = ReadInteger(call, arguments[2]);
  if (!count) return std::nullopt;
  if (*count == INT64_MIN) {
    call.reply.Error(
        "ERR value is out of range, value must between -9223372036854775807 and "
        "9223372036854775807");
    return std::nullopt;
  }
  const bool wants_values = arguments.size() == 4 && IsWord(arguments[3], option);
  if (arguments.size() > 3 && !wants_values) {
    call.reply.Error(kSyntaxError);
    return std::nullopt;
  }
  if (wants_values && (*count < -INT64_MAX / 2 || *count > INT64_MAX / 2)) {
    call.reply.Error("ERR value is out of range");
    return std::nullopt;
  }
  return RandomRequest{.count = static_cast<uint64_t>(*count < 0 ? -*count : *count),
                       .may_repeat = *count < 0,
                       .wants_values = wants_values};
}

uint64_t CountChosen(const ElementSource& elements, const RandomRequest& request) {
  if (elements.size == 0) return 0;
  return request.may_repeat ? request.count : std::min(request.count, elements.size);
}

absl::Status ChooseElements(Call& call, const ElementSource& elements, const RandomRequest& request,
                            ElementSource::Visitor take) {
  const uint64_t count = CountChosen(elements, request);
  if (count == 0) return absl::OkStatus();
  // If many elements are wanted, random samples would often repeat an element. So choose a subset.
  const bool is_large_part = request.count > elements.size / 3;
  // A sample reads about 64 records. If most are of expired fields, one visit of all is cheaper.
  const bool visits_all =
      !elements.object.collection ||
      (elements.partly_expired != nullptr && elements.size < elements.partly_expired->size() / 8 &&
       count > elements.size / 64);
  if (!request.may_repeat && (is_large_part || visits_all)) {
    return ChooseSubset(call, elements, count, take);
  }
  return visits_all ? ChooseRepeated(call, elements, count, take)
                    : ChooseSample(call, elements, request, take);
}

absl::Status AnswerRandom(Call& call, const ElementSource& elements, const RandomRequest& request,
                          absl::FunctionRef<void(std::string_view value)> answer_value) {
  const bool has_pairs = request.wants_values && call.reply.protocol() == resp::Protocol::kResp3;
  const bool is_flat = request.wants_values && !has_pairs;
  const ReplyLimit limit(call);
  RETURN_IF_ERROR(limit.CheckCount(CountChosen(elements, request)));
  call.reply.Array(CountChosen(elements, request) * (is_flat ? 2 : 1));
  const auto answer = [&](std::string_view name, std::string_view value) {
    if (has_pairs) call.reply.Array(2);
    call.reply.Bulk(name);
    if (request.wants_values) answer_value(value);
    return !limit.is_exceeded();
  };
  RETURN_IF_ERROR(ChooseElements(call, elements, request, answer));
  return limit.status();
}

absl::Status AnswerOneRandom(Call& call, const ElementSource& elements) {
  if (elements.size == 0) {
    call.reply.Null();
    return absl::OkStatus();
  }
  const auto answer = [&](std::string_view name, std::string_view) {
    call.reply.Bulk(name);
    return false;
  };
  return ChooseElements(call, elements, RandomRequest{}, answer);
}

}  // namespace nokv::command
