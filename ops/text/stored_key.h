// Names a key of a store as its user knows it.
//
// Thread-safety: a pure function.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include <string_view>

namespace nokv::cli {

// Returns an object with "key" for a key as stores have it. For a Redis key this is its name, and
// there is "redis_database". For an element of a large collection there also is "redis_slot".
nlohmann::ordered_json StoredKeyJson(std::string_view key);

}  // namespace nokv::cli
