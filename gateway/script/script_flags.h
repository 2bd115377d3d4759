// The flags that the header of a script and redis.register_function() accept.
//
// Thread-safety: constants.
#pragma once

#include <array>
#include <string_view>

namespace nokv::script {

// In the order in which FUNCTION LIST shows them. Only the first two have an effect: the others
// concern situations that don't exist here.
inline constexpr std::array<std::string_view, 5> kScriptFlags = {
    "no-writes", "allow-oom", "allow-stale", "no-cluster", "allow-cross-slot-keys"};

}  // namespace nokv::script
