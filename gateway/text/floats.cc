#include "gateway/text/floats.h"

#include <cctype>
#include <cerrno>
#include <charconv>
#include <cmath>
#include <cstdint>
#include <cstdlib>

namespace nokv::command {

namespace {

// `parse` is strtod() or strtold().
template <typename Float>
std::optional<Float> Parse(std::string_view text, Float (*parse)(const char*, char**)) {
  constexpr size_t kBytesMax = 5 * 1024;
  if (text.empty() || text.size() >= kBytesMax) return std::nullopt;
  const std::string copy(text);
  char* end = nullptr;
  errno = 0;
  const Float value = parse(copy.c_str(), &end);
  const bool is_out_of_range = errno == ERANGE && (std::isinf(value) || value == 0);
  const bool is_whole = end == copy.c_str() + copy.size();
  if (std::isspace(static_cast<unsigned char>(copy[0])) != 0 || !is_whole || is_out_of_range ||
      std::isnan(value)) {
    return std::nullopt;
  }
  return value;
}

}  // namespace

std::optional<long double> ParseFloat(std::string_view text) { return Parse(text, std::strtold); }

std::optional<double> ParseDouble(std::string_view text) {
  // Most scores are whole numbers, such as times, for which strtod() is slow. A double represents
  // all numbers of up to 15 digits exactly.
  constexpr size_t kExactDigitsMax = 15;
  const char* const end = text.data() + text.size();
  uint64_t whole = 0;
  if (!text.empty() && text.size() <= kExactDigitsMax &&
      std::from_chars(text.data(), end, whole).ptr == end) {
    return static_cast<double>(whole);
  }
  return Parse(text, std::strtod);
}

std::string FloatToText(long double value) {
  constexpr int kDecimals = 17;
  std::string text(5 * 1024, '\0');  // The largest long double has 4,933 digits before the point.
  const std::to_chars_result result = std::to_chars(text.data(), text.data() + text.size(), value,
                                                    std::chars_format::fixed, kDecimals);
  text.resize(static_cast<size_t>(result.ptr - text.data()));
  text.resize(text.find_last_not_of('0') + 1);
  if (text.ends_with('.')) text.pop_back();
  return text == "-0" ? "0" : text;
}

}  // namespace nokv::command
