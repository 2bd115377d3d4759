#include "cmd/nokv/status/watch.h"

#include "engine/base/clock.h"
#include "ops/daemon/signals.h"

#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <csignal>
#include <cstdint>
#include <cstdlib>
#include <cstring>
#include <poll.h>
#include <sys/ioctl.h>
#include <unistd.h>

namespace nokv::cli {
namespace {

constexpr std::string_view kClearScreen = "\x1b[H\x1b[J";

enum class WatchPhase : uint8_t { kWaiting, kPrinting, kEnding };

std::atomic<WatchPhase> watch_phase = WatchPhase::kWaiting;

// A call to a silent PD can't be interrupted, and there is nothing to clean up. So the handler ends
// the process itself, unless that would cut a report.
void EndWatch() {
  if (watch_phase.exchange(WatchPhase::kEnding) == WatchPhase::kWaiting) _exit(0);
}

bool CanRedraw() {
  const char* const terminal = std::getenv("TERM");
  return isatty(STDOUT_FILENO) == 1 && terminal != nullptr && std::string_view(terminal) != "dumb";
}

ScreenSize SizeOfScreen() {
  winsize size{};
  if (ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) != 0) return {};
  return {.rows = size.ws_row, .columns = size.ws_col};
}

// Returns false if the reader has ended.
absl::StatusOr<bool> WriteReport(std::string_view text) {
  while (!text.empty()) {
    const ssize_t written = write(STDOUT_FILENO, text.data(), text.size());
    if (written >= 0) {
      text.remove_prefix(static_cast<size_t>(written));
    } else if (errno == EPIPE) {
      return false;
    } else if (errno != EINTR) {
      return UnavailableError("cannot write to standard output: {}", std::strerror(errno));
    }
  }
  return true;
}

// Returns false as soon as the reader of a pipe has ended.
bool PauseForReader(absl::Duration time) {
  pollfd output{.fd = STDOUT_FILENO, .events = 0, .revents = 0};  // Errors are always reported.
  const int64_t ms = absl::ToInt64Milliseconds(std::min(time, absl::Hours(24)));
  return poll(&output, 1, static_cast<int>(ms)) <= 0;
}

std::string WatchHeading(absl::Duration interval) {
  const auto now = absl::FromUnixMillis(static_cast<int64_t>(SystemClock().WallMillis()));
  return fmt::format("{}, every {}\n",
                     absl::FormatTime("%Y-%m-%d %H:%M:%S UTC", now, absl::UTCTimeZone()),
                     absl::FormatDuration(interval));
}

}  // namespace

std::string FitToScreen(std::string_view text, ScreenSize screen) {
  if (screen.rows < 3 || screen.columns == 0) return std::string(text);
  size_t rows = 0;
  size_t fitting_bytes = 0;  // These leave a row for the note, and one for the cursor.
  for (size_t begin = 0; begin < text.size();) {
    const size_t end = std::min(text.find('\n', begin), text.size());
    rows += std::max<size_t>(1, (end - begin + screen.columns - 1) / screen.columns);
    begin = end + 1;
    if (rows + 2 <= screen.rows) fitting_bytes = begin;
  }
  if (rows < screen.rows) return std::string(text);
  return std::string(text.substr(0, fitting_bytes)) + "(more in a larger window)\n";
}

absl::Status RepeatReport(const WatchOptions& options,
                          const std::function<absl::StatusOr<std::string>()>& report) {
  std::signal(SIGPIPE, SIG_IGN);
  daemon::SetUpSignals(EndWatch);
  const bool redraws = !options.is_json && CanRedraw();
  do {
    ASSIGN_OR_RETURN(std::string text, report());
    if (!options.is_json) text.insert(0, WatchHeading(options.interval));
    if (redraws) {
      text = std::string(kClearScreen) + FitToScreen(text, SizeOfScreen());
    } else if (!options.is_json) {
      text += "\n";
    }
    if (watch_phase.exchange(WatchPhase::kPrinting) == WatchPhase::kEnding) break;
    ASSIGN_OR_RETURN(const bool has_reader, WriteReport(text));
    if (watch_phase.exchange(WatchPhase::kWaiting) == WatchPhase::kEnding || !has_reader) break;
  } while (PauseForReader(options.interval));
  return absl::OkStatus();
}

}  // namespace nokv::cli
