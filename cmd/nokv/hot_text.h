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

namespace nokv::cli {

// Returns the lists of PD, or of a process's "NoKV.HotKeys", each with at most `limit` rows. Leaves
// out idle rows, the gateways' own keys, and everything that is not a list of objects.
nlohmann::ordered_json FirstHotRows(const nlohmann::ordered_json& lists, size_t limit);

// Returns a table for each of the lists "most_read", "most_written" and "busiest_regions".
std::string HotText(const nlohmann::ordered_json& lists);

}  // namespace nokv::cli
