#include "gateway/script/pattern.h"

#include <cctype>
#include <cstring>

namespace nokv::script {
namespace {

constexpr char kEscape = '%';
constexpr const char* kNothing = "";  // The rest of a pattern that is matched to its end.

int Code(char c) { return static_cast<unsigned char>(c); }

// True if `c` belongs to the class, such as d for digits. A capital letter stands for the opposite:
// D matches all characters but digits.
bool IsInClass(char c, char letter) {
  const int code = Code(c);
  bool belongs = false;
  switch (std::tolower(Code(letter))) {
    case 'a':
      belongs = std::isalpha(code) != 0;
      break;
    case 'c':
      belongs = std::iscntrl(code) != 0;
      break;
    case 'd':
      belongs = std::isdigit(code) != 0;
      break;
    case 'l':
      belongs = std::islower(code) != 0;
      break;
    case 'p':
      belongs = std::ispunct(code) != 0;
      break;
    case 's':
      belongs = std::isspace(code) != 0;
      break;
    case 'u':
      belongs = std::isupper(code) != 0;
      break;
    case 'w':
      belongs = std::isalnum(code) != 0;
      break;
    case 'x':
      belongs = std::isxdigit(code) != 0;
      break;
    case 'z':
      belongs = c == '\0';
      break;
    default:
      return letter == c;  // An escaped character stands for itself.
  }
  return belongs == (std::islower(Code(letter)) != 0);
}

// `set` is at the opening bracket and `last` at the closing one.
bool IsInSet(char c, const char* set, const char* last) {
  const bool is_negated = set[1] == '^';
  for (const char* at = set + (is_negated ? 2 : 1); at < last; ++at) {
    if (*at == kEscape) {
      if (IsInClass(c, *++at)) return !is_negated;
    } else if (at[1] == '-' && at + 2 < last) {
      if (Code(at[0]) <= Code(c) && Code(c) <= Code(at[2])) return !is_negated;
      at += 2;
    } else if (*at == c) {
      return !is_negated;
    }
  }
  return is_negated;
}

}  // namespace

const char* Matcher::MatchRest(const char* at, const char* pattern) {
  if (++depth_ > kDepthMax) Raise(lua_, "pattern too complex");
  Rest rest{.at = at, .pattern = pattern};
  while (rest.at != nullptr && *rest.pattern != '\0') {
    guard_.Step();
    rest = MatchNext(rest);
  }
  --depth_;
  return rest.at;
}

Matcher::Rest Matcher::MatchNext(const Rest& rest) {
  switch (*rest.pattern) {
    case '(':
      return {MatchOpening(rest), kNothing};
    case ')':
      return {MatchClosing(rest), kNothing};
    case '$':
      if (rest.pattern[1] != '\0') break;
      return {rest.at == text_end() ? rest.at : nullptr, kNothing};
    case kEscape:
      return MatchEscape(rest);
    default:
      break;
  }
  return MatchItem(rest);
}

Matcher::Rest Matcher::MatchEscape(const Rest& rest) {
  const char* const pattern = rest.pattern;
  if (pattern[1] == 'b') return {MatchBalanced(rest.at, pattern + 2), pattern + 4};
  if (pattern[1] == 'f') {
    if (pattern[2] != '[') Raise(lua_, "missing '[' after '%f' in pattern");
    const char* const set_end = EndOfItem(pattern + 2);
    return {IsFrontier(rest.at, pattern + 2, set_end) ? rest.at : nullptr, set_end};
  }
  if (std::isdigit(Code(pattern[1])) != 0) return {MatchCaptured(rest.at, pattern[1]), pattern + 2};
  return MatchItem(rest);
}

// Matches a character or a set of characters, with the number of repetitions that follows it.
Matcher::Rest Matcher::MatchItem(const Rest& rest) {
  const char* const item = rest.pattern;
  const char* const item_end = EndOfItem(item);
  const bool fits = Fits(rest.at, item, item_end);
  switch (*item_end) {
    case '?': {
      const char* const end = fits ? MatchRest(rest.at + 1, item_end + 1) : nullptr;
      return end != nullptr ? Rest{end, kNothing} : Rest{rest.at, item_end + 1};
    }
    case '*':
      return {MatchMost(rest.at, item, item_end), kNothing};
    case '+':
      return {fits ? MatchMost(rest.at + 1, item, item_end) : nullptr, kNothing};
    case '-':
      return {MatchFewest(rest.at, item, item_end), kNothing};
    default:
      return {fits ? rest.at + 1 : nullptr, item_end};
  }
}

const char* Matcher::MatchMost(const char* at, const char* item, const char* item_end) {
  const char* last = at;
  while (Fits(last, item, item_end)) {
    guard_.Step();
    ++last;
  }
  for (;; --last) {
    const char* const end = MatchRest(last, item_end + 1);
    if (end != nullptr || last == at) return end;
  }
}

const char* Matcher::MatchFewest(const char* at, const char* item, const char* item_end) {
  for (;; ++at) {
    const char* const end = MatchRest(at, item_end + 1);
    if (end != nullptr || !Fits(at, item, item_end)) return end;
  }
}

const char* Matcher::MatchOpening(const Rest& rest) {
  if (captures_ == kCapturesMax) Raise(lua_, "too many captures");
  const bool is_position = rest.pattern[1] == ')';
  captured_[captures_++] = {
      .state = is_position ? Capture::kPosition : Capture::kOpen, .start = rest.at, .size = 0};
  const char* const end = MatchRest(rest.at, rest.pattern + (is_position ? 2 : 1));
  if (end == nullptr) --captures_;
  return end;
}

const char* Matcher::MatchClosing(const Rest& rest) {
  size_t index = captures_;
  while (index > 0 && captured_[index - 1].state != Capture::kOpen) --index;
  if (index == 0) Raise(lua_, "invalid pattern capture");
  CapturedText& capture = captured_[index - 1];
  capture.state = Capture::kClosed;
  capture.size = static_cast<size_t>(rest.at - capture.start);
  const char* const end = MatchRest(rest.at, rest.pattern + 1);
  if (end == nullptr) capture.state = Capture::kOpen;
  return end;
}

const char* Matcher::MatchBalanced(const char* at, const char* delimiters) {
  const char open = delimiters[0];
  const char close = open == '\0' ? '\0' : delimiters[1];
  if (close == '\0') Raise(lua_, "unbalanced pattern");
  if (*at != open) return nullptr;
  size_t depth = 1;
  for (++at; at < text_end(); ++at) {
    guard_.Step();
    if (*at == close) {
      if (--depth == 0) return at + 1;
    } else if (*at == open) {
      ++depth;
    }
  }
  return nullptr;
}

// Matches the same text as an earlier capture.
const char* Matcher::MatchCaptured(const char* at, char digit) {
  const auto index = static_cast<size_t>(digit - '1');
  if (digit == '0' || index >= captures_ || captured_[index].state == Capture::kOpen) {
    Raise(lua_, "invalid capture index");
  }
  const CapturedText& capture = captured_[index];
  const bool is_same = capture.state == Capture::kClosed &&
                       static_cast<size_t>(text_end() - at) >= capture.size &&
                       std::memcmp(capture.start, at, capture.size) == 0;
  return is_same ? at + capture.size : nullptr;
}

bool Matcher::IsFrontier(const char* at, const char* set, const char* set_end) const {
  const char before = at == text_.data() ? '\0' : at[-1];
  return !IsInSet(before, set, set_end - 1) && IsInSet(*at, set, set_end - 1);
}

bool Matcher::Fits(const char* at, const char* item, const char* item_end) const {
  if (at >= text_end()) return false;
  switch (*item) {
    case '.':
      return true;
    case kEscape:
      return IsInClass(*at, item[1]);
    case '[':
      return IsInSet(*at, item, item_end - 1);
    default:
      return *item == *at;
  }
}

// Returns the end of the character or set that begins at `item`.
const char* Matcher::EndOfItem(const char* item) const {
  if (*item == kEscape) {
    if (item[1] == '\0') Raise(lua_, "malformed pattern (ends with '%')");
    return item + 2;
  }
  if (*item != '[') return item + 1;
  const char* at = item + (item[1] == '^' ? 2 : 1);
  do {  // A bracket at the beginning belongs to the set.
    if (*at == '\0') Raise(lua_, "malformed pattern (missing ']')");
    if (*at++ == kEscape && *at != '\0') ++at;
  } while (*at != ']');
  return at + 1;
}

int Matcher::PushCaptures(const char* from, const char* end) const {
  const size_t count = captures_ == 0 && from != nullptr ? 1 : captures_;
  luaL_checkstack(lua_, static_cast<int>(count), "too many captures");
  for (size_t i = 0; i < count; ++i) PushCapture(i, from, end);
  return static_cast<int>(count);
}

void Matcher::PushCapture(size_t index, const char* from, const char* end) const {
  if (index >= captures_) {
    if (index != 0) Raise(lua_, "invalid capture index");
    PushText(lua_, {from, static_cast<size_t>(end - from)});
    return;
  }
  const CapturedText& capture = captured_[index];
  if (capture.state == Capture::kOpen) Raise(lua_, "unfinished capture");
  if (capture.state == Capture::kPosition) {
    lua_pushinteger(lua_, capture.start - text_.data() + 1);
  } else {
    PushText(lua_, {capture.start, capture.size});
  }
}

}  // namespace nokv::script
