#include "gateway/cluster/hidden_keys.h"

#include <algorithm>

namespace nokv::cluster {

std::string WithoutStoredKeys(std::string_view message) {
  constexpr std::string_view kHidden = "(hidden)";
  std::string text(message);
  // Such a key has no spaces. A colon or a comma at its end probably belongs to the message.
  for (size_t start = 0; (start = text.find("\\xff", start)) != std::string::npos;) {
    size_t end = std::min(text.find(' ', start), text.size());
    if (end < text.size() && (text[end - 1] == ':' || text[end - 1] == ',')) --end;
    text.replace(start, end - start, kHidden);
  }
  // A region is written as "region 7 [6162, 6364) epoch 1/1".
  for (size_t end = 0; (end = text.find(") epoch ", end)) != std::string::npos;) {
    const size_t start = text.rfind(" [", end);
    if (start == std::string::npos) break;
    text.erase(start, end + 1 - start);
    end = start;
  }
  return text;
}

}  // namespace nokv::cluster
