#include "gateway/clients/event_classes.h"

#include <algorithm>
#include <array>
#include <utility>

namespace nokv::command {
namespace {

constexpr std::array<std::pair<char, uint32_t>, 14> kLetters = {{
    {'g', kGenericEvent},
    {'$', kStringEvent},
    {'l', kListEvent},
    {'s', kSetEvent},
    {'h', kHashEvent},
    {'z', kSortedSetEvent},
    {'x', kExpiredEvent},
    {'e', kEvictedEvent},
    {'t', kStreamEvent},
    {'d', kModuleEvent},
    {'n', kNewKeyEvent},
    {'K', kKeyspaceChannel},
    {'E', kKeyeventChannel},
    {'m', kKeyMissEvent},
}};

constexpr uint32_t kAll = kGenericEvent | kStringEvent | kListEvent | kSetEvent | kHashEvent |
                          kSortedSetEvent | kExpiredEvent | kEvictedEvent | kStreamEvent |
                          kModuleEvent;

}  // namespace

std::optional<uint32_t> ParseEventClasses(std::string_view letters) {
  uint32_t classes = 0;
  for (const char letter : letters) {
    const auto* const found = std::find_if(kLetters.begin(), kLetters.end(),
                                           [&](const auto& item) { return item.first == letter; });
    if (letter != 'A' && found == kLetters.end()) return std::nullopt;
    classes |= letter == 'A' ? kAll : found->second;
  }
  return classes;
}

std::string ToLetters(uint32_t classes) {
  std::string letters;
  if ((classes & kAll) == kAll) {
    letters += 'A';
    classes &= ~(kAll | kNewKeyEvent);  // Like Redis, which shows no n after A.
  }
  for (const auto& [letter, bit] : kLetters) {
    if ((classes & bit) != 0) letters += letter;
  }
  return letters;
}

}  // namespace nokv::command
