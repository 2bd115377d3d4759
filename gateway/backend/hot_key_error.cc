#include "gateway/backend/hot_key_error.h"

#include <absl/strings/cord.h>

#include <string>

namespace nokv::backend {
namespace {

constexpr char kHotKeyMark[] = "nokv/hot_key";
constexpr size_t kHotKeyBytesShown = 128;

std::string ShowHotKey(std::string_view key) {
  std::string shown;
  for (const char c : key.substr(0, kHotKeyBytesShown)) {
    if (c >= ' ' && c <= '~' && c != '\\' && c != '\'') {
      shown.push_back(c);
    } else {
      shown += fmt::format("\\x{:02x}", static_cast<unsigned>(static_cast<unsigned char>(c)));
    }
  }
  if (key.size() > kHotKeyBytesShown) shown += "...";
  return shown;
}

}  // namespace

absl::Status HotKeyError(std::string_view key, uint64_t writes_per_second_max) {
  absl::Status status = ResourceExhaustedError(
      "not executed: key '{}' gets more than {} writes a second; write it less often",
      ShowHotKey(key), writes_per_second_max);
  status.SetPayload(kHotKeyMark, absl::Cord());
  return status;
}

bool IsHotKeyError(const absl::Status& status) {
  return status.GetPayload(kHotKeyMark).has_value();
}

}  // namespace nokv::backend
