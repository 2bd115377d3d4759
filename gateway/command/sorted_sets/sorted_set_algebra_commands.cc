// Commands that combine sorted sets and sets: ZUNION, ZINTER, ZDIFF, their STORE forms, and
// ZINTERCARD. The members of a set have the score 1.
#include "gateway/command/arguments.h"
#include "gateway/command/objects.h"
#include "gateway/command/sorted_sets/sorted_set_commands.h"
#include "gateway/text/floats.h"
#include "gateway/types/members.h"
#include "gateway/types/set.h"

#include <absl/container/flat_hash_map.h>

#include <algorithm>
#include <cmath>
#include <variant>

namespace nokv::command {
namespace {

using types::Scored;
using ScoredMembers = std::vector<Scored>;

enum class ScoredOperation { kUnion, kInter, kDiff };
enum class Aggregate { kSum, kMin, kMax };

struct Source {
  // For emplace_back(). GCC 12 warns wrongly about the move of a new variant.
  explicit Source(types::SortedSet&& set) : value(std::move(set)) {}

  explicit Source(types::Set&& set) : value(std::move(set)) {}

  std::variant<types::SortedSet, types::Set> value;
  double weight = 1;

  uint64_t size() const {
    return std::visit([](const auto& found) { return found.size(); }, value);
  }
};

struct CombineRequest {
  ScoredOperation operation = ScoredOperation::kUnion;
  bool is_stored = false;
  bool is_counted = false;

  // Read from the arguments.
  std::vector<Source> sources = {};
  Aggregate aggregate = Aggregate::kSum;
  bool wants_scores = false;
  int64_t limit = 0;
};

// Adds the set or sorted set at the key. Returns false if it has replied with an error.
absl::StatusOr<bool> AddSource(Call& call, std::string_view key, std::vector<Source>* sources) {
  ASSIGN_OR_RETURN(const backend::Object* object, call.keyspace.Find(call.database, key));
  if (object != nullptr && object->type == backend::ObjectType::kSet) {
    CountLookup(call, object);
    sources->emplace_back(types::Set(call.keyspace, call.database, key, object));
    return true;
  }
  ASSIGN_OR_RETURN(std::optional<types::SortedSet> set, FindSortedSet(call, key));
  if (set) sources->emplace_back(*std::move(set));
  return set.has_value();
}

// Reads WEIGHTS, AGGREGATE, WITHSCORES and LIMIT from arguments[i] on. Returns false if it has
// replied with an error.
bool ReadCombineOptions(Call& call, size_t i, CombineRequest* request) {
  const auto& arguments = call.arguments;
  const bool is_diff = request->operation == ScoredOperation::kDiff;
  const bool has_weights = !is_diff && !request->is_counted;
  while (i < arguments.size()) {
    const std::string_view word = arguments[i++];
    const size_t rest = arguments.size() - i;
    if (has_weights && rest >= request->sources.size() && IsWord(word, "weights")) {
      for (Source& source : request->sources) {
        const std::optional<double> weight = ParseDouble(arguments[i++]);
        if (!weight) {
          call.reply.Error("ERR weight value is not a float");
          return false;
        }
        source.weight = *weight;
      }
    } else if (has_weights && rest >= 1 && IsWord(word, "aggregate") &&
               (IsWord(arguments[i], "sum") || IsWord(arguments[i], "min") ||
                IsWord(arguments[i], "max"))) {
      const std::string_view name = arguments[i++];
      request->aggregate = IsWord(name, "sum")   ? Aggregate::kSum
                           : IsWord(name, "min") ? Aggregate::kMin
                                                 : Aggregate::kMax;
    } else if (!request->is_stored && !request->is_counted && IsWord(word, "withscores")) {
      request->wants_scores = true;
    } else if (request->is_counted && rest >= 1 && IsWord(word, "limit")) {
      const std::optional<int64_t> limit =
          ReadCount(call, arguments[i++], {.error = "ERR LIMIT can't be negative"});
      if (!limit) return false;
      request->limit = *limit;
    } else {
      call.reply.Error(kSyntaxError);
      return false;
    }
  }
  return true;
}

// Reads the arguments, beginning with the number of keys. Returns false if it has replied with an
// error.
absl::StatusOr<bool> ReadRequest(Call& call, CombineRequest* request) {
  const size_t first = request->is_stored ? 2 : 1;
  const std::optional<int64_t> keys = ReadInteger(call, call.arguments[first]);
  if (!keys) return false;
  if (*keys < 1) {
    call.reply.Error(
        fmt::format("ERR at least 1 input key is needed for '{}' command", call.command->name));
    return false;
  }
  if (static_cast<uint64_t>(*keys) > call.arguments.size() - first - 1) {
    call.reply.Error(kSyntaxError);
    return false;
  }
  const auto count = static_cast<size_t>(*keys);
  for (const std::string_view key : call.arguments.subspan(first + 1, count)) {
    ASSIGN_OR_RETURN(const bool is_found, AddSource(call, key, &request->sources));
    if (!is_found) return false;
  }
  return ReadCombineOptions(call, first + 1 + count, request);
}

absl::StatusOr<ScoredMembers> ReadSource(const Source& source) {
  if (const auto* sorted = std::get_if<types::SortedSet>(&source.value)) return sorted->Select({});
  ASSIGN_OR_RETURN(const std::vector<std::string_view> members,
                   std::get<types::Set>(source.value).ReadAll());
  ScoredMembers elements;
  elements.reserve(members.size());
  for (const std::string_view member : members) elements.push_back({.member = member, .score = 1});
  return elements;
}

// For intersections and differences: returns the score of each element in the source, or nullopt if
// it isn't there. Reads the whole source if that is faster.
absl::StatusOr<std::vector<std::optional<double>>> ScoresIn(const Source& source,
                                                            const ScoredMembers& elements) {
  std::vector<std::optional<double>> scores(elements.size());
  if (source.size() / 4 <= elements.size()) {
    ASSIGN_OR_RETURN(const ScoredMembers all, ReadSource(source));
    absl::flat_hash_map<std::string_view, double> known;
    for (const Scored& element : all) known.emplace(element.member, element.score);
    for (size_t i = 0; i < elements.size(); ++i) {
      const auto found = known.find(elements[i].member);
      if (found != known.end()) scores[i] = found->second;
    }
    return scores;
  }
  std::vector<std::string_view> members;
  members.reserve(elements.size());
  for (const Scored& element : elements) members.push_back(element.member);
  if (const auto* sorted = std::get_if<types::SortedSet>(&source.value)) {
    return sorted->Scores(members);
  }
  ASSIGN_OR_RETURN(const std::vector<bool> found,
                   std::get<types::Set>(source.value).Contains(members));
  for (size_t i = 0; i < found.size(); ++i) {
    if (found[i]) scores[i] = 1;
  }
  return scores;
}

double Combine(Aggregate aggregate, double a, double b) {
  if (aggregate == Aggregate::kMin) return b < a ? b : a;
  if (aggregate == Aggregate::kMax) return b > a ? b : a;
  return std::isnan(a + b) ? 0 : a + b;  // inf - inf is 0.
}

double Weighted(const Source& source, double score) {
  const double product = source.weight * score;
  return std::isnan(product) ? 0 : product;
}

absl::StatusOr<ScoredMembers> UniteScored(const backend::Keyspace& keyspace,
                                          const CombineRequest& request,
                                          const std::vector<const Source*>& sources) {
  ScoredMembers united;
  absl::flat_hash_map<std::string_view, size_t> places;
  size_t kept_bytes = 0;
  for (const Source* source : sources) {
    ASSIGN_OR_RETURN(const ScoredMembers elements, ReadSource(*source));
    for (const Scored& element : elements) {
      kept_bytes += element.member.size();
      const double score = Weighted(*source, element.score);
      const auto [place, is_new] = places.try_emplace(element.member, united.size());
      if (is_new) {
        united.push_back({.member = element.member, .score = score});
      } else {
        double& sum = united[place->second].score;
        sum = Combine(request.aggregate, sum, score);
      }
    }
    RETURN_IF_ERROR(types::CheckKeptBytes(keyspace, kept_bytes));
  }
  return united;
}

absl::StatusOr<ScoredMembers> IntersectScored(const CombineRequest& request,
                                              const std::vector<const Source*>& sources) {
  if (sources[0]->size() == 0) return ScoredMembers();
  ASSIGN_OR_RETURN(ScoredMembers common, ReadSource(*sources[0]));
  for (Scored& element : common) element.score = Weighted(*sources[0], element.score);
  for (size_t i = 1; i < sources.size() && !common.empty(); ++i) {
    ASSIGN_OR_RETURN(const std::vector<std::optional<double>> scores,
                     ScoresIn(*sources[i], common));
    size_t kept = 0;
    for (size_t k = 0; k < common.size(); ++k) {
      if (!scores[k]) continue;
      const double score =
          Combine(request.aggregate, common[k].score, *scores[k] * sources[i]->weight);
      common[kept++] = {.member = common[k].member, .score = score};
    }
    common.resize(kept);
  }
  return common;
}

absl::StatusOr<ScoredMembers> SubtractScored(const std::vector<Source>& sources) {
  ASSIGN_OR_RETURN(ScoredMembers left, ReadSource(sources[0]));
  for (size_t i = 1; i < sources.size() && !left.empty(); ++i) {
    if (sources[i].size() == 0) continue;
    ASSIGN_OR_RETURN(const std::vector<std::optional<double>> scores, ScoresIn(sources[i], left));
    size_t kept = 0;
    for (size_t k = 0; k < left.size(); ++k) {
      if (!scores[k]) left[kept++] = left[k];
    }
    left.resize(kept);
  }
  return left;
}

absl::StatusOr<ScoredMembers> CombineSources(const backend::Keyspace& keyspace,
                                             const CombineRequest& request) {
  if (request.operation == ScoredOperation::kDiff) return SubtractScored(request.sources);
  // Sums of floating-point numbers depend on the order. Like Redis, begin with the smallest source.
  std::vector<const Source*> sources;
  for (const Source& source : request.sources) sources.push_back(&source);
  std::stable_sort(sources.begin(), sources.end(),
                   [](const Source* a, const Source* b) { return a->size() < b->size(); });
  return request.operation == ScoredOperation::kUnion ? UniteScored(keyspace, request, sources)
                                                      : IntersectScored(request, sources);
}

absl::Status RunCombination(Call& call, CombineRequest request) {
  ASSIGN_OR_RETURN(const bool is_valid, ReadRequest(call, &request));
  if (!is_valid) return absl::OkStatus();
  ASSIGN_OR_RETURN(ScoredMembers elements, CombineSources(call.keyspace, request));
  if (request.is_counted) {
    const auto count = static_cast<int64_t>(elements.size());
    call.reply.Integer(request.limit > 0 ? std::min(count, request.limit) : count);
    return absl::OkStatus();
  }
  std::sort(elements.begin(), elements.end(), [](const Scored& a, const Scored& b) {
    return a.score < b.score || (a.score == b.score && a.member < b.member);
  });
  if (request.is_stored) return StoreElements(call, call.arguments[1], elements);
  AnswerElements(call, elements, request.wants_scores);
  return absl::OkStatus();
}

}  // namespace

absl::Status ZUnion(Call& call) {
  return RunCombination(call, {.operation = ScoredOperation::kUnion});
}

absl::Status ZUnionStore(Call& call) {
  return RunCombination(call, {.operation = ScoredOperation::kUnion, .is_stored = true});
}

absl::Status ZInter(Call& call) {
  return RunCombination(call, {.operation = ScoredOperation::kInter});
}

absl::Status ZInterStore(Call& call) {
  return RunCombination(call, {.operation = ScoredOperation::kInter, .is_stored = true});
}

absl::Status ZInterCard(Call& call) {
  return RunCombination(call, {.operation = ScoredOperation::kInter, .is_counted = true});
}

absl::Status ZDiff(Call& call) {
  return RunCombination(call, {.operation = ScoredOperation::kDiff});
}

absl::Status ZDiffStore(Call& call) {
  return RunCombination(call, {.operation = ScoredOperation::kDiff, .is_stored = true});
}

}  // namespace nokv::command
