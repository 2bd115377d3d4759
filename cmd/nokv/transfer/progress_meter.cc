#include "cmd/nokv/transfer/progress_meter.h"

#include "ops/text/text.h"

#include <algorithm>
#include <cmath>
#include <utility>

namespace nokv::cli {
namespace {

// After a pause, work may exceed the limit by the bytes of this time.
constexpr double kBurstSeconds = 0.2;

std::string TimeLeftText(uint64_t seconds) {
  if (seconds < 60) return fmt::format("{} s", seconds);
  if (seconds < 3600) return fmt::format("{} min {} s", seconds / 60, seconds % 60);
  return fmt::format("{} h {} min", seconds / 3600, seconds / 60 % 60);
}

}  // namespace

ProgressMeter::ProgressMeter(Step step, double now, uint64_t bytes_per_second_max)
    : step_(std::move(step)),
      earlier_bytes_(step_.done_bytes),
      began_(now),
      bytes_per_second_max_(bytes_per_second_max),
      paid_until_(now) {}

double ProgressMeter::Advance(uint64_t bytes, double now) {
  step_.done_bytes += bytes;
  if (bytes_per_second_max_ == 0 || bytes == 0) return now;
  paid_until_ = std::max(paid_until_, now - kBurstSeconds) +
                static_cast<double>(bytes) / static_cast<double>(bytes_per_second_max_);
  return paid_until_;
}

uint64_t ProgressMeter::BytesPerSecond(double now) const {
  const double seconds = std::max({now - began_, paid_until_ - began_, 0.001});
  return static_cast<uint64_t>(static_cast<double>(step_.done_bytes - earlier_bytes_) / seconds);
}

std::optional<uint64_t> ProgressMeter::SecondsLeft(double now) const {
  const uint64_t rate = BytesPerSecond(now);
  if (rate == 0 || step_.total_bytes < step_.done_bytes) return std::nullopt;
  return (step_.total_bytes - step_.done_bytes + rate - 1) / rate;
}

std::string ProgressMeter::Text(double now) const {
  if (step_.done_bytes == 0) return fmt::format("{} ...", step_.name);
  std::string text = fmt::format("{}: {}", step_.name, HumanBytes(step_.done_bytes));
  if (step_.total_bytes >= step_.done_bytes) {
    text += fmt::format(" of {} ({} %)", HumanBytes(step_.total_bytes),
                        step_.done_bytes * 100 / step_.total_bytes);
  }
  text += fmt::format(", {}/s", HumanBytes(BytesPerSecond(now)));
  if (const std::optional<uint64_t> left = SecondsLeft(now)) {
    text += fmt::format(", {} left", TimeLeftText(*left));
  }
  return text;
}

std::string ProgressMeter::FittedText(double now, size_t columns) const {
  const std::string text = Text(now);
  const std::optional<uint64_t> left = SecondsLeft(now);
  if (text.size() <= columns || !left) return text.substr(0, columns);
  const std::string brief =
      fmt::format("{} %, {} left", step_.done_bytes * 100 / step_.total_bytes, TimeLeftText(*left));
  const std::string named = fmt::format("{}: {}", step_.name, brief);
  return named.size() <= columns ? named : brief.substr(0, columns);
}

void Countdown::Note(uint64_t left_bytes, double now) {
  if (!began_) began_ = now;
  seconds_ = now - *began_;
  if (left_bytes < left_bytes_) done_bytes_ += left_bytes_ - left_bytes;
  left_bytes_ = left_bytes;
}

std::optional<uint64_t> Countdown::SecondsLeft() const {
  if (done_bytes_ == 0) return std::nullopt;
  return static_cast<uint64_t>(
      std::ceil(seconds_ * static_cast<double>(left_bytes_) / static_cast<double>(done_bytes_)));
}

std::string Countdown::Text() const {
  const std::optional<uint64_t> left = SecondsLeft();
  if (!left) return fmt::format("{} left", HumanBytes(left_bytes_));
  return fmt::format("{} and {} left", HumanBytes(left_bytes_), TimeLeftText(*left));
}

}  // namespace nokv::cli
