#include "percolator/client/cause.h"

#include "engine/base/codec.h"

#include <absl/strings/cord.h>
#include <absl/types/optional.h>

#include <string>
#include <utility>

namespace nokv::client {
namespace {

constexpr char kPayload[] = "nokv/cause";
constexpr char kHotKeyPayload[] = "nokv/too_hot_key";  // The limit in 8 bytes, then the key.

}  // namespace

absl::Status WithCause(Cause cause, absl::Status status) {
  status.SetPayload(kPayload, absl::Cord(std::string(1, static_cast<char>(cause))));
  return status;
}

Cause CauseOf(const absl::Status& status) {
  const absl::optional<absl::Cord> payload = status.GetPayload(kPayload);
  return payload ? static_cast<Cause>((*payload)[0]) : Cause::kOther;
}

absl::Status WithTooHotKey(const TooHotKey& refused, absl::Status status) {
  std::string bytes;
  PutFixed<uint64_t>(bytes, refused.writes_per_second_max);
  status.SetPayload(kHotKeyPayload, absl::Cord(bytes + refused.key));
  return WithCause(Cause::kKeyTooHot, std::move(status));
}

std::optional<TooHotKey> TooHotKeyOf(const absl::Status& status) {
  const absl::optional<absl::Cord> payload = status.GetPayload(kHotKeyPayload);
  if (!payload || payload->size() < sizeof(uint64_t)) return std::nullopt;
  const std::string bytes(*payload);
  return TooHotKey{.key = bytes.substr(sizeof(uint64_t)),
                   .writes_per_second_max = LoadFixed<uint64_t>(bytes.data())};
}

}  // namespace nokv::client
