// The classes of keyspace events, as in Redis's setting `notify-keyspace-events`.
//
// Thread-safety: pure functions.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace nokv::command {

// The bits of a set of event classes. The first two select the channels that get the events.
enum EventClass : uint32_t {
  kKeyspaceChannel = 1u << 0,  // K: __keyspace@DB__:KEY
  kKeyeventChannel = 1u << 1,  // E: __keyevent@DB__:EVENT
  kGenericEvent = 1u << 2,     // g
  kStringEvent = 1u << 3,      // $
  kListEvent = 1u << 4,        // l
  kSetEvent = 1u << 5,         // s
  kHashEvent = 1u << 6,        // h
  kSortedSetEvent = 1u << 7,   // z
  kExpiredEvent = 1u << 8,     // x
  kEvictedEvent = 1u << 9,     // e
  kStreamEvent = 1u << 10,     // t
  kModuleEvent = 1u << 11,     // d; never sent, because there are no modules
  kNewKeyEvent = 1u << 12,     // n
  kKeyMissEvent = 1u << 13,    // m
};

// Gateways of a cluster use this bit to tell each other that their clients track keys (tracking.h).
// It is no event class, and has no letter.
inline constexpr uint32_t kTrackedKeys = 1u << 30;

// Parses the letters above. A stands for all of them but K, E, n and m. Returns nullopt if there is
// any other letter.
std::optional<uint32_t> ParseEventClasses(std::string_view letters);

// Returns the letters in Redis's order.
std::string ToLetters(uint32_t classes);

}  // namespace nokv::command
