// `nokv txn`: reads commands from standard input, and runs them as one transaction.
#include "cmd/nokv/cluster_flags.h"
#include "cmd/nokv/layout.h"
#include "ops/text/text.h"
#include "ops/topology/saved_text.h"
#include "percolator/client/commit.h"
#include "percolator/client/transaction.h"
#include "percolator/mvcc/integer_text.h"

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <cctype>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <map>
#include <optional>
#include <string_view>
#include <vector>

namespace nokv::cli {
namespace {

// This is enough for the largest transaction if it is typed in hex.
constexpr size_t kInputBytesMax = 3 * client::kTransactionBytesMax;
constexpr size_t kReadBytes = 64 << 10;

struct TxnFlags : ClusterFlags {
  bool is_snapshot = false;
  bool takes_turn = false;
};

struct Line {
  std::string verb;
  std::string key;
  std::string value;  // For put, insert, check and add: the rest of the line.
  std::optional<client::KeyRange> range = {};
};

bool HasVerb(const Line& line, std::initializer_list<std::string_view> verbs) {
  return std::find(verbs.begin(), verbs.end(), line.verb) != verbs.end();
}

// Parses a line such as "  put  user:1 Alice Smith" into two words and the rest. Tabs count as
// blanks. Returns nullopt for an empty line or a comment.
absl::StatusOr<std::optional<Line>> ParseLine(const TxnFlags& flags, std::string text) {
  // Files that were joined have a byte order mark at the start of each part.
  if (text.starts_with("\xef\xbb\xbf")) text.erase(0, 3);
  const auto take_word = [&text] {
    const size_t begin = std::min(text.find_first_not_of(" \t"), text.size());
    const size_t end = std::min(text.find_first_of(" \t", begin), text.size());
    std::string word = text.substr(begin, end - begin);
    text.erase(0, std::min(end + 1, text.size()));
    return word;
  };
  Line line{.verb = take_word(), .key = {}, .value = {}};
  if (line.verb.empty() || line.verb.front() == '#') return std::nullopt;
  std::transform(line.verb.begin(), line.verb.end(), line.verb.begin(),
                 [](unsigned char c) { return std::tolower(c); });
  if (line.verb == "set") line.verb = "put";
  const bool has_value = HasVerb(line, {"put", "insert", "check"});
  if (!has_value && !HasVerb(line, {"get", "del", "add", "count", "del-prefix", "del-range"})) {
    return InvalidArgumentError(
        "unknown command \"{}\"; use get, put or del, or see `nokv txn --help`", Escape(line.verb));
  }
  const std::string key = take_word();
  if (key.empty()) return InvalidArgumentError("{} has no key", line.verb);
  ASSIGN_OR_RETURN(line.key, KeyFromText(flags, key));
  if (has_value) {
    ASSIGN_OR_RETURN(line.value, flags.hex ? FromHex(text) : std::move(text));
    return line;
  }
  const bool has_two = HasVerb(line, {"add", "del-range"});
  if (has_two) line.value = take_word();
  if (!take_word().empty() || (has_two && line.value.empty())) {
    return InvalidArgumentError("{} takes {} and nothing else", line.verb,
                                !has_two             ? "one key"
                                : line.verb == "add" ? "a key and an integer"
                                                     : "two keys");
  }
  if (HasVerb(line, {"count", "del-prefix", "del-range"}))
    line.range = client::PrefixRange(line.key);
  if (line.verb == "del-range") {
    ASSIGN_OR_RETURN(line.range->end, KeyFromText(flags, line.value));
  }
  return line;
}

struct Reads {
  // The last value that was read of each key. It is nullopt if the key didn't exist.
  std::map<std::string, std::optional<std::string>> values;
  std::map<std::string, uint64_t> counts;  // By prefix.
};

absl::Status AddInTransaction(client::Transaction& transaction, const Line& line) {
  const mvcc::Integer delta = mvcc::DecodeInteger({}, line.value);
  if (!std::holds_alternative<int64_t>(delta)) {
    return InvalidArgumentError("{} is not an integer of 64 bits", Escape(line.value));
  }
  ASSIGN_OR_RETURN(const std::optional<std::string> old, transaction.Get(line.key));
  mvcc::Integer sum = mvcc::DecodeInteger({}, old.value_or("0"));
  if (const auto* number = std::get_if<int64_t>(&sum))
    sum = mvcc::Add(*number, std::get<int64_t>(delta));
  if (!std::holds_alternative<int64_t>(sum)) {
    return FailedPreconditionError("the key's value or the sum is not an integer of 64 bits");
  }
  return transaction.Put(line.key, std::to_string(std::get<int64_t>(sum)));
}

absl::Status Do(const TxnFlags& flags, client::Transaction& transaction, const Line& line,
                Reads& reads) {
  if (line.verb == "put") return transaction.Put(line.key, line.value);
  if (line.verb == "insert") return transaction.Insert(line.key, line.value);
  if (line.verb == "del") return transaction.Delete(line.key);
  const std::string key = KeyToText(flags, line.key);
  if (line.verb == "count") {
    ASSIGN_OR_RETURN(reads.counts[key], transaction.Count(*line.range));
    if (!flags.json) PrintLine(fmt::format("{}  {}", key, reads.counts[key]));
    return absl::OkStatus();
  }
  if (line.range) return transaction.DeleteRange(*line.range).status();
  if (line.verb == "add") RETURN_IF_ERROR(AddInTransaction(transaction, line));
  ASSIGN_OR_RETURN(const std::optional<std::string> value, transaction.Get(line.key));
  if (line.verb == "check") {
    if (value == line.value) return absl::OkStatus();
    return FailedPreconditionError("key {} {}", key,
                                   value ? "has another value" : "does not exist");
  }
  if (!flags.json) {
    const std::string shown = flags.hex ? ToHex(value.value_or("")) : Escape(value.value_or(""));
    PrintLine(key + "  " + (value ? shown : "(does not exist)"));
  }
  reads.values[key] = value;
  return absl::OkStatus();
}

absl::Status AtLine(uint64_t number, const absl::Status& status) {
  return absl::Status(status.code(), AbslView(fmt::format("line {}: {}; nothing was written",
                                                          number, StdView(status.message()))));
}

struct NumberedLine {
  uint64_t number = 0;
  Line line;
};

// Reads all lines before the transaction begins. So slow typing doesn't use the transaction's time,
// and an incomplete input is never committed.
absl::StatusOr<std::vector<NumberedLine>> ReadLines(const TxnFlags& flags) {
  std::string input;
  for (size_t got = 1; got > 0;) {
    const size_t size = input.size();
    if (size > kInputBytesMax) {
      return InvalidArgumentError("standard input has more than {} bytes; nothing was written",
                                  kInputBytesMax);
    }
    input.resize(size + kReadBytes);
    got = std::fread(input.data() + size, 1, kReadBytes, stdin);
    input.resize(size + got);
  }
  if (std::ferror(stdin) != 0) {
    return UnavailableError("cannot read standard input: {}; nothing was written",
                            std::strerror(errno));
  }
  const absl::StatusOr<std::string> text = config::DecodeSavedText(std::move(input));
  if (!text.ok()) {
    return InvalidArgumentError("{}; nothing was written", StdView(text.status().message()));
  }
  std::vector<NumberedLine> lines;
  std::string_view rest = *text;
  for (uint64_t number = 1; !rest.empty(); ++number) {
    const size_t end = std::min(rest.find('\n'), rest.size());
    absl::StatusOr<std::optional<Line>> line = ParseLine(flags, std::string(rest.substr(0, end)));
    if (!line.ok()) return AtLine(number, line.status());
    if (line->has_value()) lines.push_back({number, **std::move(line)});
    rest.remove_prefix(std::min(end + 1, rest.size()));
  }
  return lines;
}

absl::Status RunLines(const TxnFlags& flags, const std::vector<NumberedLine>& lines,
                      client::Transaction& transaction, Reads& reads) {
  for (const auto& [number, line] : lines) {
    const absl::Status status = Do(flags, transaction, line, reads);
    if (!status.ok()) return AtLine(number, status);
  }
  return absl::OkStatus();
}

void PrintOutcome(const TxnFlags& flags, mvcc::Timestamp start,
                  const absl::StatusOr<mvcc::Timestamp>& commit, const Reads& reads) {
  if (!flags.json) {
    if (commit.ok()) PrintLine(fmt::format("committed at {}", commit->bits()));
    return;
  }
  nlohmann::ordered_json out;
  out["committed"] = commit.ok();
  out["start_ts"] = start.bits();
  out["commit_ts"] = commit.ok() ? nlohmann::ordered_json(commit->bits()) : nullptr;
  out["reads"] = nlohmann::ordered_json::object();
  out["reads_encoding"] = nlohmann::ordered_json::object();
  for (const auto& [key, value] : reads.values) {
    nlohmann::ordered_json shown = {{"value", nullptr}, {"value_encoding", nullptr}};
    if (value) PutValue(shown, flags, "value", *value);
    out["reads"][key] = shown["value"];
    out["reads_encoding"][key] = shown["value_encoding"];
  }
  if (!reads.counts.empty()) out["counts"] = reads.counts;
  if (!commit.ok()) {
    out["error"] = std::string(StdView(commit.status().message()));
    out["is_outcome_known"] = !client::IsUndetermined(commit.status());
  }
  PrintLine(JsonText(out));
}

client::TransactionOptions TxnOptionsOf(const TxnFlags& flags,
                                        const std::vector<NumberedLine>& lines,
                                        absl::Duration timeout) {
  client::TransactionOptions options{.timeout = timeout};
  client::TurnKeys& turn = options.turn;
  if (flags.is_snapshot) options.isolation = client::Isolation::kSnapshot;
  for (const auto& [number, line] : lines) {
    // A check must still hold at the commit.
    if (line.verb == "check") options.isolation = client::Isolation::kSerializable;
    if (!flags.takes_turn) continue;
    const bool is_read = HasVerb(line, {"get", "check", "count"});
    if (line.range) {
      (is_read ? turn.read_ranges : turn.write_ranges).push_back(*line.range);
    } else {
      (is_read ? turn.read_keys : turn.write_keys).push_back(line.key);
    }
  }
  return options;
}

absl::Status Txn(const TxnFlags& flags) {
  // A password on standard input comes before the transaction.
  RETURN_IF_ERROR(CredentialsOf(flags.credentials, "").status());
  const absl::StatusOr<std::vector<NumberedLine>> lines = ReadLines(flags);
  if (!lines.ok()) {
    PrintOutcome(flags, {}, lines.status(), {});
    return lines.status();
  }
  return WithCluster(flags, [&](client::Connection& connection, absl::Duration timeout) {
    client::Transaction transaction(connection.client(), connection.executor(),
                                    TxnOptionsOf(flags, *lines, timeout));
    Reads reads;
    const absl::Status status = RunLines(flags, *lines, transaction, reads);
    const absl::StatusOr<mvcc::Timestamp> commit =
        status.ok() ? transaction.Commit() : absl::StatusOr<mvcc::Timestamp>(status);
    PrintOutcome(flags, transaction.start(), commit, reads);
    if (!absl::IsAborted(commit.status())) return commit.status();
    return WithHint(commit.status(), "run the command again; --turn avoids conflicts");
  });
}

}  // namespace

void AddTxn(CLI::App& app, Action& chosen) {
  const auto flags = std::make_shared<TxnFlags>();
  CLI::App& command =
      AddBareCommand(app,
                     {.name = "txn",
                      .description = "Run the lines of standard input as one transaction: \"get "
                                     "KEY\", \"put KEY VALUE\" or \"del KEY\"",
                      .example = R"(printf 'get alice\nput alice 70\nput bob 130\n' | nokv txn)"},
                     [flags, &chosen] { chosen = [flags] { return Txn(*flags); }; });
  AddClusterFlags(command, *flags);
  AddJsonFlag(command, *flags);
  CLI::Option* const serializable =
      command.add_flag("--serializable")
          ->description(
              "Fail if another transaction changes a key that this one has read (default)");
  command
      .add_flag("--snapshot-isolation", flags->is_snapshot,
                "Fail only if another transaction changes a key that this one writes")
      ->excludes(serializable);
  command.add_flag("--turn", flags->takes_turn, "First wait for a turn on all keys of the input");
  command.footer(
      "More lines: insert KEY VALUE, check KEY VALUE, add KEY NUMBER, count PREFIX,\n"
      "del-prefix PREFIX, del-range START END\n\n" +
      command.get_footer());
}

}  // namespace nokv::cli
