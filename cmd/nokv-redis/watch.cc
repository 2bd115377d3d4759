#include "cmd/nokv-redis/watch.h"

#include "engine/base/clock.h"

#include <spdlog/spdlog.h>

#include <utility>

namespace nokv::redis {

Watch::Watch(Look look, absl::Duration period)
    : look_(std::move(look)),
      problems_(SystemClock(), [](const std::string& line) { spdlog::warn("{}", line); }),
      ticker_([this, period](const auto& is_stopping) {
        LookNow(is_stopping);
        return period;
      }) {}

void Watch::LookNow(const PeriodicCall::IsStopping& is_stopping) {
  const std::vector<daemon::Problem> found = look_(is_stopping);
  if (is_stopping()) return;
  problems_.Observe(found);
  has_looked_.store(true);
}

absl::Status Watch::status() const {
  if (!has_looked_.load())
    return UnavailableError("starting: the first check has not finished yet");
  std::string text = problems_.ToText();
  if (text.empty()) return absl::OkStatus();
  text.pop_back();  // Remove the last line break.
  return UnavailableError("{}", text);
}

}  // namespace nokv::redis
