// Parses the arguments of commands: integers, counts, databases and ranges.
//
// Thread-safety: pure functions.
#pragma once

#include "gateway/command/command.h"
#include "gateway/text/words.h"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::command {

// Replies that the subcommand doesn't accept this number of arguments.
void AnswerWrongCount(Call& call);

// Returns nullopt if `text` is not an integer. Then it has replied with `error`.
std::optional<int64_t> ReadInteger(Call& call, std::string_view text,
                                   std::string_view error = kNotAnInteger);

// The accepted integers begin at `least`.
struct CountLimits {
  int64_t least = 0;
  std::string_view error = "ERR value is out of range, must be positive";
};

// Returns nullopt if `text` is not an integer of at least `limits.least`. Then it has replied with
// `limits.error`.
std::optional<int64_t> ReadCount(Call& call, std::string_view text, const CountLimits& limits = {});

// Returns nullopt if `text` is not the number of a database. Then it has replied with an error.
std::optional<int> ReadDatabase(Call& call, std::string_view text);

// Indexes of the first and last element; negative ones count from the end.
struct IndexRange {
  int64_t first = 0;
  int64_t last = -1;

  bool is_empty() const { return first > last; }

  // True for a range such as -1 to -2. GETRANGE and BITCOUNT find nothing in it, even if both
  // indexes are before the first element.
  bool is_backward() const { return first < 0 && last < 0 && first > last; }

  int64_t size() const { return last - first + 1; }
};

// Converts the range to indexes from 0 on, for a value with `size` elements.
IndexRange ToIndexes(const IndexRange& range, int64_t size);

}  // namespace nokv::command
