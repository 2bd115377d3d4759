#include "cmd/nokv/transfer/progress_line.h"

#include "cmd/nokv/layout.h"
#include "cmd/nokv/transfer/progress_meter.h"
#include "engine/base/clock.h"
#include "engine/base/mutex.h"
#include "ops/daemon/flags.h"
#include "ops/daemon/signals.h"

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <atomic>
#include <cstdio>
#include <sys/ioctl.h>
#include <unistd.h>

namespace nokv::cli {
namespace {

constexpr double kQuietSeconds = 1;
constexpr double kTerminalPeriodSeconds = 0.25;
constexpr double kLogPeriodSeconds = 5;
constexpr double kSleepSecondsMax = 0.1;

std::atomic<bool> is_progress_cancelled = false;

double MonotonicSeconds() { return static_cast<double>(SystemClock().MonotonicNanos()) / 1e9; }

// A longer line would wrap, and then couldn't be overwritten.
size_t TerminalColumns() {
  winsize size{};
  return ::ioctl(STDERR_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_col > 1 ? size.ws_col - 1U : 79;
}

class ProgressLine final : public backup::Progress {
 public:
  explicit ProgressLine(const ProgressOptions& options)
      : options_(options),
        is_terminal_(!options.json && ::isatty(STDERR_FILENO) == 1),
        meter_({.name = "starting"}, MonotonicSeconds(), options.bytes_per_second),
        next_show_(MonotonicSeconds() + kQuietSeconds) {}

  ~ProgressLine() override {
    MutexLock lock(mutex_);
    EraseLocked();
  }

  void BeginStep(std::string_view name, uint64_t total_bytes, uint64_t done_bytes) override {
    MutexLock lock(mutex_);
    const double now = MonotonicSeconds();
    meter_ =
        ProgressMeter({std::string(name), total_bytes, done_bytes}, now, options_.bytes_per_second);
    ShowLocked(now);
  }

  absl::Status Advance(uint64_t bytes) override {
    const double until = Count(bytes);
    while (!is_progress_cancelled.load()) {
      const double left = until - MonotonicSeconds();
      if (left <= 0) return absl::OkStatus();
      SystemClock().SleepFor(absl::Seconds(std::min(left, kSleepSecondsMax)));
      Count(0);
    }
    return absl::CancelledError("stopped by a signal before the end");
  }

  void Say(std::string_view text) override {
    MutexLock lock(mutex_);
    EraseLocked();
    Write((options_.json ? JsonText({{"message", text}}, -1) : std::string(text)) + "\n");
  }

 private:
  static void Write(std::string_view text) { std::fwrite(text.data(), 1, text.size(), stderr); }

  double Count(uint64_t bytes) {
    MutexLock lock(mutex_);
    const double now = MonotonicSeconds();
    const double until = meter_.Advance(bytes, now);
    ShowLocked(now);
    return until;
  }

  void ShowLocked(double now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    if (now < next_show_ || !options_.shows_steps) return;
    next_show_ = now + (is_terminal_ ? kTerminalPeriodSeconds : kLogPeriodSeconds);
    if (is_terminal_) {
      Write(fmt::format("\r{}\x1b[K", meter_.FittedText(now, TerminalColumns())));
      has_line_ = true;
    } else if (options_.json) {
      nlohmann::ordered_json line = {{"step", meter_.step().name},
                                     {"done_bytes", meter_.step().done_bytes},
                                     {"total_bytes", meter_.step().total_bytes},
                                     {"bytes_per_second", meter_.BytesPerSecond(now)}};
      if (const std::optional<uint64_t> left = meter_.SecondsLeft(now)) {
        line["seconds_left"] = *left;
      }
      Write(JsonText(line, -1) + "\n");
    } else {
      Write(meter_.Text(now) + "\n");
    }
  }

  void EraseLocked() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    if (has_line_) Write("\r\x1b[K");
    has_line_ = false;
  }

  const ProgressOptions options_;
  const bool is_terminal_;
  Mutex mutex_;
  ProgressMeter meter_ ABSL_GUARDED_BY(mutex_);
  double next_show_ ABSL_GUARDED_BY(mutex_);
  bool has_line_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace

std::unique_ptr<backup::Progress> ShowProgress(const ProgressOptions& options) {
  [[maybe_unused]] static const bool has_handler = [] {
    daemon::SetUpSignals(CancelProgress);
    return true;
  }();
  return std::make_unique<ProgressLine>(options);
}

bool IsStopRequested() { return is_progress_cancelled.load(); }

void CancelProgress() { is_progress_cancelled.store(true); }

void AddRateFlag(CLI::App& command, uint64_t& bytes_per_second) {
  const auto to_bytes = [](std::string& text) {
    if (text.ends_with("/s")) text.resize(text.size() - 2);
    const absl::StatusOr<uint64_t> bytes = daemon::ParseBytes(text);
    if (!bytes.ok()) return std::string(StdView(bytes.status().message()));
    text = std::to_string(*bytes);
    return std::string();
  };
  command.add_option("--rate", bytes_per_second, "Limit of the bytes per second, such as 50MiB")
      ->transform(CLI::Validator(to_bytes, ""))
      ->type_name("SIZE");
}

}  // namespace nokv::cli
