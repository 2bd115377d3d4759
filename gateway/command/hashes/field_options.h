// Parses the words of the commands that name their fields after the word FIELDS. The functions
// return nullopt if they have replied with an error.
//
// Thread-safety: as Call.
#pragma once

#include "gateway/command/command.h"

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

namespace nokv::command {

struct FieldOptions {
  std::span<const std::string_view> words = {};  // The names; for HSETEX, each with its value.
  std::string_view condition = {};               // In lower case: nx, xx, gt, lt, fnx or fxx.
  std::optional<uint64_t> expiry_ms = {};        // May be in the past, and even 0.
  bool has_ttl_word = false;                     // KEEPTTL of HSETEX, or PERSIST of HGETEX.
};

// For commands without options, such as HTTL.
std::optional<FieldOptions> ReadFieldNames(Call& call);

// For HEXPIRE and its variants.
std::optional<FieldOptions> ReadExpireOptions(Call& call);

// For HGETEX and HSETEX.
std::optional<FieldOptions> ReadExOptions(Call& call);

}  // namespace nokv::command
