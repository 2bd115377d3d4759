#include "tests/checker/history.h"

#include "tests/checker/words.h"

#include <algorithm>
#include <map>
#include <tuple>
#include <utility>

namespace nokv::checker {
namespace {

constexpr std::string_view kAbsent = "-";

std::string QuoteValue(const Value& value) {
  return value.has_value() ? Quote(*value) : std::string(kAbsent);
}

// Kind, key and arguments, without client and time.
std::string Arguments(const Operation& operation) {
  std::string text = fmt::format("{} {}", KindName(operation.kind), Quote(operation.key));
  switch (operation.kind) {
    case OperationKind::kGet:
    case OperationKind::kDelete:
      return text;
    case OperationKind::kPut:
      return text + " " + Quote(operation.value);
    case OperationKind::kCas:
      return text + " " + QuoteValue(operation.expected) + " " + Quote(operation.value);
    case OperationKind::kIncr:
      return text + fmt::format(" {}", operation.delta);
  }
  return text;
}

// The result after a space; empty if there is none.
std::string Results(const Operation& operation) {
  switch (operation.kind) {
    case OperationKind::kGet:
      return " " + QuoteValue(operation.found);
    case OperationKind::kPut:
      return {};
    case OperationKind::kDelete:
    case OperationKind::kCas:
      if (!operation.did.has_value()) return {};
      return *operation.did ? " yes" : " no";
    case OperationKind::kIncr:
      return operation.did.value_or(true) ? fmt::format(" {}", operation.sum) : " no";
  }
  return {};
}

bool TakeValue(Words& words, Value* value) {
  value->reset();
  return words.Skip(kAbsent) || words.TakeQuoted(&value->emplace());
}

bool TakeYesOrNo(Words& words, std::optional<bool>* answer) {
  *answer = words.Skip("yes");
  return **answer || words.Skip("no");
}

bool TakeSumOrNo(Words& words, int64_t* sum, std::optional<bool>* did) {
  if (!words.Skip("no")) return words.TakeNumber(sum);
  *did = false;
  return true;
}

bool TakeArguments(OperationKind kind, Words& words, Operation* operation) {
  operation->kind = kind;
  if (!words.TakeQuoted(&operation->key)) return false;
  switch (kind) {
    case OperationKind::kGet:
    case OperationKind::kDelete:
      return true;
    case OperationKind::kPut:
      return words.TakeQuoted(&operation->value);
    case OperationKind::kCas:
      return TakeValue(words, &operation->expected) && words.TakeQuoted(&operation->value);
    case OperationKind::kIncr:
      return words.TakeNumber(&operation->delta);
  }
  return false;
}

bool TakeResults(Words& words, Operation* operation) {
  switch (operation->kind) {
    case OperationKind::kGet:
      return TakeValue(words, &operation->found);
    case OperationKind::kPut:
      return true;
    case OperationKind::kDelete:
      return words.done() || TakeYesOrNo(words, &operation->did);
    case OperationKind::kCas:
      return TakeYesOrNo(words, &operation->did);
    case OperationKind::kIncr:
      return TakeSumOrNo(words, &operation->sum, &operation->did);
  }
  return false;
}

std::optional<OperationKind> KindOf(std::string_view word) {
  for (const OperationKind kind : {OperationKind::kGet, OperationKind::kPut, OperationKind::kDelete,
                                   OperationKind::kCas, OperationKind::kIncr}) {
    if (word == KindName(kind)) return kind;
  }
  return std::nullopt;
}

// Reads the lines of one file.
class Parser {
 public:
  explicit Parser(History& history) : history_(history) {}

  // The error in the line; empty if there is none.
  std::string_view ParseLine(std::string_view line) {
    Words words(line);
    Operation next;
    std::string_view word;
    Time at = 0;
    if (!words.TakeNumber(&at) || !words.TakeNumber(&next.client) || !words.Take(&word)) {
      return "not a time, a client and an operation or outcome";
    }
    if (at == kNever) return "a time that can't be";
    Client& client = clients_[next.client];
    if (at < client.last) return "the client's time went back";
    client.last = at;
    next.call = at;
    const std::optional<OperationKind> kind = KindOf(word);
    if (!kind.has_value()) return ParseEnd(client, at, word, words);
    if (client.open.has_value()) return "the client's last operation has no outcome yet";
    if (!TakeArguments(*kind, words, &next) || !words.done()) return "wrong arguments";
    client.open = std::move(next);
    return {};
  }

  // Operations that are still open have an unknown outcome.
  void Finish() {
    for (auto& [id, client] : clients_) {
      if (client.open.has_value()) history_.push_back(*std::move(client.open));
    }
  }

 private:
  struct Client {
    std::optional<Operation> open;
    Time last = 0;
  };

  std::string_view ParseEnd(Client& client, Time at, std::string_view word, Words& words) {
    if (word != "ok" && word != "fail" && word != "unknown") return "an unknown word";
    if (!client.open.has_value()) return "an outcome without an operation";
    Operation& open = *client.open;
    if (word == "ok") {
      open.end = at;
      if (!TakeResults(words, &open)) return "wrong results";
    }
    if (word == "unknown") open.reported = at;
    if (!words.done()) return "more than an outcome";
    if (word != "fail") history_.push_back(std::move(open));
    client.open.reset();
    return {};
  }

  History& history_;
  std::map<uint64_t, Client> clients_;
};

}  // namespace

std::string_view KindName(OperationKind kind) {
  switch (kind) {
    case OperationKind::kGet:
      return "get";
    case OperationKind::kPut:
      return "put";
    case OperationKind::kDelete:
      return "delete";
    case OperationKind::kCas:
      return "cas";
    case OperationKind::kIncr:
      return "incr";
  }
  return "unknown";
}

std::string CallLine(const Operation& operation) {
  return fmt::format("{} {} {}\n", operation.call, operation.client, Arguments(operation));
}

std::string EndLine(const Operation& operation) {
  if (!operation.is_known()) {
    if (operation.reported == kNever) return {};
    return fmt::format("{} {} unknown\n", operation.reported, operation.client);
  }
  return fmt::format("{} {} ok{}\n", operation.end, operation.client, Results(operation));
}

std::string FormatHistory(const History& history) {
  std::vector<const Operation*> operations;
  operations.reserve(history.size());
  for (const Operation& operation : history) operations.push_back(&operation);
  std::sort(operations.begin(), operations.end(), [](const Operation* a, const Operation* b) {
    return std::tie(a->client, a->call, a->end) < std::tie(b->client, b->call, b->end);
  });

  struct Line {
    Time at;
    std::string text;
  };

  std::vector<Line> lines;
  for (const Operation* operation : operations) {
    lines.push_back({operation->call, CallLine(*operation)});
    lines.push_back({std::min(operation->end, operation->reported), EndLine(*operation)});
  }
  // The sort is stable, so the lines of one client stay in their order.
  std::stable_sort(lines.begin(), lines.end(),
                   [](const Line& a, const Line& b) { return a.at < b.at; });
  std::string text(kHistoryHeader);
  for (const Line& line : lines) text += line.text;
  return text;
}

absl::Status ParseHistory(std::string_view text, History& history) {
  Parser parser(history);
  RETURN_IF_ERROR(ParseLines(text, kHistoryHeader,
                             [&](std::string_view line) { return parser.ParseLine(line); }));
  parser.Finish();
  return absl::OkStatus();
}

std::string Describe(const Operation& operation) {
  const std::string result = operation.is_known() ? " -> ok" + Results(operation) : " -> ?";
  return Arguments(operation) + result;
}

}  // namespace nokv::checker
