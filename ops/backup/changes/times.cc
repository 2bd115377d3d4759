#include "ops/backup/changes/times.h"

#include "ops/text/text.h"
#include "pd/timestamp.h"

#include <absl/strings/numbers.h>
#include <absl/strings/strip.h>
#include <absl/time/time.h>

#include <optional>

namespace nokv::backup {
namespace {

// A smaller number is probably Unix time. As a timestamp, it would lie before 1971.
constexpr uint64_t kPlausibleTimestampMin = uint64_t{1} << 52;

std::optional<absl::Time> ParseDate(std::string_view text, std::string_view zone) {
  for (const char* format :
       {"%Y-%m-%dT%H:%M:%E*S", "%Y-%m-%d %H:%M:%E*S", "%Y-%m-%dT%H:%M", "%Y-%m-%d %H:%M"}) {
    absl::Time time;
    if (absl::ParseTime(std::string(format).append(zone), AbslView(text), &time, nullptr)) {
      return time;
    }
  }
  return std::nullopt;
}

}  // namespace

std::string TimeText(uint64_t timestamp) { return cli::ExpiryText(pd::PhysicalMs(timestamp)); }

absl::StatusOr<uint64_t> ParseTime(std::string_view text, uint64_t now_ms) {
  const auto refuse = [text](std::string_view cause) {
    return InvalidArgumentError(
        "--at '{}' {}\nwrite a date with a zone (2027-03-01T14:30:00Z, 2027-03-01T15:30:00+01:00), "
        "a time before now (90s, 10m, 36h), or a timestamp of the cluster",
        cli::Escape(text), cause);
  };
  if (uint64_t timestamp = 0; absl::SimpleAtoi(AbslView(text), &timestamp)) {
    if (timestamp < kPlausibleTimestampMin) return refuse("has no unit, and is no timestamp");
    return timestamp;
  }
  std::optional<absl::Time> time = ParseDate(text, " %Ez");
  if (!time) time = ParseDate(text, " UTC");
  if (absl::Duration ago; absl::ParseDuration(absl::StripSuffix(AbslView(text), " ago"), &ago)) {
    time = absl::FromUnixMillis(static_cast<int64_t>(now_ms)) - absl::AbsDuration(ago);
  }
  if (!time) return refuse(ParseDate(text, "") ? "has no time zone" : "is not a time");
  const auto ms = static_cast<uint64_t>(absl::ToUnixMillis(*time));
  if (ms == 0 || ms > pd::kPhysicalMsMax) return refuse("is outside the range of timestamps");
  return pd::MakeTimestamp(ms, 0);
}

}  // namespace nokv::backup
