// Formats the busiest keys and regions for `nokv hot`.
//
// Processes and PD report them in different forms. Both are first converted to the JSON of `nokv
// hot --json`, and the text is made from that.
//
// Thread-safety: pure functions.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include <cstddef>
#include <string>
#include <string_view>

namespace nokv::cli {

// Returns an object with "key" for a key as stores have it. For a Redis key this is its name, and
// there is "redis_database". For an element of a large collection there also is "redis_slot".
nlohmann::ordered_json StoredKeyJson(std::string_view key);

// Returns the lists of a process's "NoKV.HotKeys", each with at most `limit` rows. Leaves out
// everything that is not a list of objects.
nlohmann::ordered_json FirstHotRows(const nlohmann::ordered_json& lists, size_t limit);

// Returns a table for each of the lists "most_read", "most_written" and "busiest_regions".
std::string HotText(const nlohmann::ordered_json& lists);

}  // namespace nokv::cli
