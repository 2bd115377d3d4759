// Suggests the right word for a mistyped word in a command line.
//
// Thread-safety: pure functions.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace CLI {  // NOLINT(readability-identifier-naming): CLI11's name.
class App;
}

namespace nokv::daemon {

// Returns the most similar of `words`, or an empty string if none is similar. Two swapped letters
// count as one mistake. A longer or shorter form of a word also counts as one: delete for del.
std::string NearestWord(std::string_view typed, const std::vector<std::string>& words);

// Call this if `app` has refused a command line. Returns a text that names the first unknown
// command or flag, and a similar one if there is any. Empty if all are known.
std::string SuggestionFor(const CLI::App& app);

}  // namespace nokv::daemon
