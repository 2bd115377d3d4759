#include "gateway/text/words.h"

#include <algorithm>
#include <optional>

namespace nokv::command {
namespace {

// Matches `c` against the character class after '[', and advances `pattern` past the class.
bool ClassMatches(std::string_view& pattern, char c) {
  const bool is_negated = pattern.starts_with('^');
  if (is_negated) pattern.remove_prefix(1);
  bool matches = false;
  while (!pattern.empty() && pattern[0] != ']') {
    if (pattern[0] == '\\' && pattern.size() >= 2) {
      matches |= pattern[1] == c;
      pattern.remove_prefix(2);
    } else if (pattern.size() >= 3 && pattern[1] == '-') {
      const auto [low, high] = std::minmax(pattern[0], pattern[2]);
      matches |= low <= c && c <= high;
      pattern.remove_prefix(3);
    } else {
      matches |= pattern[0] == c;
      pattern.remove_prefix(1);
    }
  }
  if (!pattern.empty()) pattern.remove_prefix(1);
  return matches != is_negated;
}

// Matches `c` against the next element of `pattern`, which is not '*', and advances past it.
bool OneMatches(std::string_view& pattern, char c) {
  const char head = pattern[0];
  pattern.remove_prefix(1);
  if (head == '?') return true;
  if (head == '[') return ClassMatches(pattern, c);
  if (head != '\\' || pattern.empty()) return head == c;
  const char escaped = pattern[0];
  pattern.remove_prefix(1);
  return escaped == c;
}

// Takes at most `pattern.size() * text.size()` steps: after a mismatch, only the last '*' is
// retried, with one more character. Retrying an earlier '*' can't help, because the last one can
// match the same text.
bool Matches(std::string_view pattern, std::string_view text) {
  std::optional<std::string_view> behind_star;
  std::string_view retry_from;
  while (!text.empty()) {
    if (pattern.starts_with('*')) {
      pattern.remove_prefix(1);
      behind_star = pattern;
      retry_from = text;
      continue;
    }
    if (!pattern.empty() && OneMatches(pattern, text[0])) {
      text.remove_prefix(1);
      continue;
    }
    if (!behind_star) return false;
    retry_from.remove_prefix(1);
    text = retry_from;
    pattern = *behind_star;
  }
  return pattern.find_first_not_of('*') == std::string_view::npos;
}

}  // namespace

std::string Lowered(std::string_view text) {
  std::string lowered(text);
  std::transform(lowered.begin(), lowered.end(), lowered.begin(), ToLower);
  return lowered;
}

std::string Uppered(std::string_view text) {
  std::string uppered(text);
  for (char& c : uppered) {
    if (c >= 'a' && c <= 'z') c = static_cast<char>(c - 32);
  }
  return uppered;
}

std::vector<std::string_view> SplitWords(std::string_view text) {
  std::vector<std::string_view> words;
  while (!text.empty()) {
    const size_t length = std::min(text.find(' '), text.size());
    words.push_back(text.substr(0, length));
    text.remove_prefix(std::min(length + 1, text.size()));
  }
  return words;
}

bool HasWord(std::string_view text, std::string_view word) {
  for (size_t at = text.find(word); at != std::string_view::npos; at = text.find(word, at + 1)) {
    const size_t end = at + word.size();
    const bool is_whole =
        (at == 0 || text[at - 1] == ' ') && (end == text.size() || text[end] == ' ');
    if (is_whole) return true;
  }
  return false;
}

bool GlobMatches(std::string_view pattern, std::string_view text, const GlobOptions& options) {
  if (options.ignores_case) return Matches(Lowered(pattern), Lowered(text));
  return Matches(pattern, text);
}

}  // namespace nokv::command
