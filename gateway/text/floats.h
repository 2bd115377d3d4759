// Reads and writes decimal numbers as Redis does: long doubles in INCRBYFLOAT and HINCRBYFLOAT, and
// the scores of sorted sets.
//
// Thread-safety: pure functions.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace nokv::command {

// Parses a number like strtold(). Returns nullopt for NaN, for a number out of range, and if there
// are blanks or other characters around the number.
std::optional<long double> ParseFloat(std::string_view text);

// Like ParseFloat(), but for a double, such as a score.
std::optional<double> ParseDouble(std::string_view text);

// Writes at most 17 decimal places, without trailing zeros.
std::string FloatToText(long double value);

}  // namespace nokv::command
