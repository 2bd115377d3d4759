#include "gateway/command/trace.h"

#include "gateway/command/host.h"
#include "gateway/command/key_events.h"
#include "gateway/command/shown_words.h"

#include <fmt/format.h>

#include <utility>

namespace nokv::command {
namespace {

void AppendQuoted(std::string_view word, std::string* out) {
  constexpr std::string_view kSpecial = "\\\"\n\r\t\a\b";
  constexpr std::string_view kLetters = "\\\"nrtab";
  out->push_back('"');
  for (const char c : word) {
    const size_t place = kSpecial.find(c);
    if (place != std::string_view::npos) {
      out->push_back('\\');
      out->push_back(kLetters[place]);
    } else if (c >= ' ' && c <= '~') {
      out->push_back(c);
    } else {
      fmt::format_to(std::back_inserter(*out), "\\x{:02x}", static_cast<unsigned char>(c));
    }
  }
  out->push_back('"');
}

void AppendLine(const Call& call, Trace* trace) {
  if (!trace->is_monitored || call.has_waited || trace->lines.size() >= trace->lines_bytes_max) {
    return;
  }
  std::string& lines = trace->lines;
  const uint64_t now_ms = call.host.clock.WallMillis();
  fmt::format_to(std::back_inserter(lines), "+{}.{:06} [{} {}]", now_ms / 1000,
                 now_ms % 1000 * 1000, call.database, call.session.peer_address);
  for (const std::string_view word : ShownWords(call.arguments)) {
    lines.push_back(' ');
    AppendQuoted(word, &lines);
    if (lines.size() >= trace->lines_bytes_max) break;
  }
  lines += "\r\n";
}

void NoteSlow(const Call& call, uint64_t nanos, Trace* trace) {
  SlowCommand slow = ShownSlowCommand(*call.command, call.arguments, call.session);
  slow.time_seconds = call.host.clock.WallMillis() / 1000;
  slow.nanos = nanos;
  std::vector<SlowCommand>& all = trace->slow;
  const size_t entries_max = call.host.times.slow_log.entries_max();
  if (entries_max == 0) return;
  if (all.size() >= 2 * entries_max) {
    all.erase(all.begin(), all.begin() + static_cast<ptrdiff_t>(entries_max));
  }
  all.push_back(std::move(slow));
}

}  // namespace

bool RunsOthers(const Command& command) {
  return (command.flags & (kMayWrite | kSkipMonitor)) != 0 && command.group != Group::kHyperLogLog;
}

absl::Status RunTraced(Call& call) {
  Trace& trace = *call.trace;
  const uint32_t flags = call.command->flags;
  // In MONITOR, a script is before its commands, but EXEC is after them.
  const bool is_script = (flags & kSkipMonitor) != 0 && call.command->group == Group::kScripting;
  if (is_script) AppendLine(call, &trace);
  const bool is_timed = trace.is_timed && call.is_executed && (flags & kSkipSlowlog) == 0;
  const uint64_t started_nanos = is_timed ? call.host.clock.MonotonicNanos() : 0;
  RETURN_IF_ERROR(RunCommand(call));
  if ((flags & (kSkipMonitor | kAdmin)) == 0) AppendLine(call, &trace);
  if (!is_timed) return absl::OkStatus();
  const uint64_t nanos = call.host.clock.MonotonicNanos() - started_nanos;
  if (nanos >= call.host.times.slow_log.threshold_nanos()) NoteSlow(call, nanos, &trace);
  return absl::OkStatus();
}

}  // namespace nokv::command
