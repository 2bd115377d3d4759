// LCS: the longest common subsequence of two strings.
#include "gateway/command/arguments.h"
#include "gateway/command/handlers.h"
#include "gateway/command/host.h"
#include "gateway/command/objects.h"
#include "gateway/command/strings.h"

#include <algorithm>
#include <string>
#include <vector>

namespace nokv::command {
namespace {

struct LcsOptions {
  bool wants_length = false;
  bool wants_matches = false;
  bool wants_match_lengths = false;
  int64_t match_bytes_min = 0;
};

// Returns nullopt if it has replied with an error.
std::optional<LcsOptions> ReadLcsOptions(Call& call) {
  LcsOptions options;
  const auto& arguments = call.arguments;
  for (size_t i = 3; i < arguments.size(); ++i) {
    if (IsWord(arguments[i], "idx")) {
      options.wants_matches = true;
    } else if (IsWord(arguments[i], "len")) {
      options.wants_length = true;
    } else if (IsWord(arguments[i], "withmatchlen")) {
      options.wants_match_lengths = true;
    } else if (IsWord(arguments[i], "minmatchlen") && i + 1 < arguments.size()) {
      const std::optional<int64_t> bytes = ReadInteger(call, arguments[++i]);
      if (!bytes) return std::nullopt;
      options.match_bytes_min = *bytes;
    } else {
      call.reply.Error(kSyntaxError);
      return std::nullopt;
    }
  }
  if (options.wants_length && options.wants_matches) {
    call.reply.Error("ERR If you want both the length and indexes, please just use IDX.");
    return std::nullopt;
  }
  return options;
}

// The lengths of the longest common subsequences of all prefixes of two strings.
class LcsTable {
 public:
  LcsTable(std::string_view a, std::string_view b)
      : columns_(b.size() + 1), lengths_((a.size() + 1) * columns_) {
    for (size_t i = 1; i <= a.size(); ++i) {
      for (size_t j = 1; j <= b.size(); ++j) {
        lengths_[i * columns_ + j] =
            a[i - 1] == b[j - 1] ? At(i - 1, j - 1) + 1 : std::max(At(i - 1, j), At(i, j - 1));
      }
    }
  }

  uint32_t At(size_t i, size_t j) const { return lengths_[i * columns_ + j]; }

  // True if the table for these strings needs at most `bytes_max`.
  static bool Fits(const types::String& a, const types::String& b, size_t bytes_max) {
    return (a.size() + 1) <= bytes_max / sizeof(uint32_t) / (b.size() + 1);
  }

 private:
  const size_t columns_;
  std::vector<uint32_t> lengths_;
};

// A range of bytes that is equal in both strings.
struct Match {
  size_t in_a;
  size_t in_b;
  size_t size;
};

// Returns the matches that form the common subsequence, from the last to the first.
std::vector<Match> FindMatches(std::string_view a, std::string_view b, const LcsTable& table) {
  std::vector<Match> matches;
  size_t i = a.size();
  size_t j = b.size();
  bool extends_last = false;
  while (i > 0 && j > 0) {
    if (a[i - 1] != b[j - 1]) {
      extends_last = false;
      table.At(i - 1, j) > table.At(i, j - 1) ? --i : --j;
      continue;
    }
    --i;
    --j;
    if (extends_last) {
      matches.back() = {.in_a = i, .in_b = j, .size = matches.back().size + 1};
    } else {
      matches.push_back({.in_a = i, .in_b = j, .size = 1});
    }
    extends_last = true;
  }
  return matches;
}

void AnswerMatches(const LcsOptions& options, std::vector<Match> matches, uint32_t length,
                   resp::Writer& reply) {
  std::erase_if(matches, [&](const Match& match) {
    return static_cast<int64_t>(match.size) < options.match_bytes_min;
  });
  const auto answer_range = [&reply](size_t start, size_t size) {
    reply.Array(2);
    reply.Integer(static_cast<int64_t>(start));
    reply.Integer(static_cast<int64_t>(start + size - 1));
  };
  reply.Map(2);
  reply.Bulk("matches");
  reply.Array(matches.size());
  for (const Match& match : matches) {
    reply.Array(options.wants_match_lengths ? 3 : 2);
    answer_range(match.in_a, match.size);
    answer_range(match.in_b, match.size);
    if (options.wants_match_lengths) reply.Integer(static_cast<int64_t>(match.size));
  }
  reply.Bulk("len");
  reply.Integer(length);
}

}  // namespace

absl::Status Lcs(Call& call) {
  ASSIGN_OR_RETURN(const backend::Object* first, LookUp(call, call.arguments[1]));
  ASSIGN_OR_RETURN(const backend::Object* second, LookUp(call, call.arguments[2]));
  for (const backend::Object* object : {first, second}) {
    if (object == nullptr || object->type == backend::ObjectType::kString) continue;
    call.reply.Error("ERR The specified keys must contain string values");
    return absl::OkStatus();
  }
  const std::optional<LcsOptions> options = ReadLcsOptions(call);
  if (!options) return absl::OkStatus();
  const types::String first_text = OpenString(call, call.arguments[1], first);
  const types::String second_text = OpenString(call, call.arguments[2], second);
  if (!LcsTable::Fits(first_text, second_text, call.host.limits.read_string_bytes_max)) {
    call.reply.Error(
        "ERR Insufficient memory, transient memory for LCS exceeds proto-max-bulk-len");
    return absl::OkStatus();
  }
  std::string first_buffer;
  std::string second_buffer;
  ASSIGN_OR_RETURN(const std::string_view a, first_text.Read({}, &first_buffer));
  ASSIGN_OR_RETURN(const std::string_view b, second_text.Read({}, &second_buffer));
  const LcsTable table(a, b);
  const uint32_t length = table.At(a.size(), b.size());
  if (options->wants_length) {
    call.reply.Integer(length);
    return absl::OkStatus();
  }
  std::vector<Match> matches = FindMatches(a, b, table);
  if (options->wants_matches) {
    AnswerMatches(*options, std::move(matches), length, call.reply);
    return absl::OkStatus();
  }
  std::string common;
  common.reserve(length);
  for (size_t i = matches.size(); i-- > 0;) common += a.substr(matches[i].in_a, matches[i].size);
  call.reply.Bulk(common);
  return absl::OkStatus();
}

}  // namespace nokv::command
