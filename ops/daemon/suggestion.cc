#include "ops/daemon/suggestion.h"

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include <algorithm>

namespace nokv::daemon {
namespace {

constexpr size_t kCommonStartMin = 3;

// Returns the edit distance between two words. Swapping two neighbouring letters counts as one
// mistake.
size_t CountMistakes(std::string_view a, std::string_view b) {
  std::vector<std::vector<size_t>> counts(a.size() + 1, std::vector<size_t>(b.size() + 1));
  for (size_t i = 0; i <= a.size(); ++i) {
    for (size_t j = 0; j <= b.size(); ++j) {
      if (i == 0 || j == 0) {
        counts[i][j] = i + j;
        continue;
      }
      const size_t replaced = counts[i - 1][j - 1] + (a[i - 1] == b[j - 1] ? 0 : 1);
      counts[i][j] = std::min({counts[i - 1][j] + 1, counts[i][j - 1] + 1, replaced});
      const bool is_swap = i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1];
      if (is_swap) counts[i][j] = std::min(counts[i][j], counts[i - 2][j - 2] + 1);
    }
  }
  return counts[a.size()][b.size()];
}

// `lead` is "--" for flags and empty for commands. `typed` and `words` don't contain it.
std::string Suggest(std::string_view lead, std::string_view typed,
                    const std::vector<std::string>& words) {
  const std::string nearest = NearestWord(typed, words);
  return fmt::format("unknown {} {}{}{}", lead.empty() ? "command" : "flag", lead, typed,
                     nearest.empty() ? "" : fmt::format("; did you mean {}{}?", lead, nearest));
}

}  // namespace

std::string NearestWord(std::string_view typed, const std::vector<std::string>& words) {
  std::string nearest;
  // Allow one mistake for every three letters. With more mistakes, it is probably another word.
  size_t least = (typed.size() + 3) / 3;
  for (const std::string& word : words) {
    const size_t common = std::min(typed.size(), word.size());
    const bool goes_on = common >= kCommonStartMin &&
                         typed.substr(0, common) == std::string_view(word).substr(0, common);
    const size_t mistakes = goes_on ? 1 : CountMistakes(typed, word);
    if (mistakes >= least) continue;
    least = mistakes;
    nearest = word;
  }
  return nearest;
}

std::string SuggestionFor(const CLI::App& app) {
  const CLI::App* command = &app;
  while (!command->get_subcommands().empty()) command = command->get_subcommands().front();
  for (const std::string& typed : command->remaining()) {
    if (typed.starts_with("--") && typed.size() > 2) {
      std::vector<std::string> flags;
      for (const CLI::Option* option : command->get_options()) {
        flags.insert(flags.end(), option->get_lnames().begin(), option->get_lnames().end());
      }
      const std::string_view name = std::string_view(typed).substr(2);
      return Suggest("--", name.substr(0, name.find('=')), flags);
    }
    std::vector<std::string> commands;
    for (const CLI::App* other : command->get_subcommands(nullptr)) {
      commands.push_back(other->get_name());
    }
    if (!commands.empty()) return Suggest("", typed, commands);
  }
  return "";
}

}  // namespace nokv::daemon
