// LATENCY and its subcommands.
#include "gateway/command/arguments.h"
#include "gateway/command/handlers.h"
#include "gateway/command/host.h"

#include <algorithm>
#include <array>

namespace nokv::command {
namespace {

using Event = LatencyEvents::Event;

const Event* FindEvent(const Call& call, std::string_view name) {
  const auto& events = call.host.times.latency.events();
  const auto found = events.find(name);
  return found == events.end() ? nullptr : &found->second;
}

std::string AgeText(uint64_t seconds) {
  if (seconds < 60) return fmt::format("{}s", seconds);
  if (seconds < 3600) return fmt::format("{}m", seconds / 60);
  if (seconds < 86400) return fmt::format("{}h", seconds / 3600);
  return fmt::format("{}d", seconds / 86400);
}

// A column of the graph: a bar that is up to four characters high. Below it is the age, written
// from top to bottom.
struct Column {
  size_t height = 0;  // In thirds of a character.
  std::string age;
};

void AppendGraph(std::span<const Column> columns, std::string* out) {
  constexpr size_t kHeight = 4;
  constexpr std::string_view kTops = "_o#";
  size_t age_rows = 0;
  for (const Column& column : columns) age_rows = std::max(age_rows, column.age.size());
  for (size_t row = 0; row < kHeight; ++row) {
    const size_t below = (kHeight - 1 - row) * kTops.size();  // Thirds in the rows below this one.
    for (const Column& column : columns) {
      const size_t height = column.height < below ? SIZE_MAX : column.height - below;
      out->push_back(height == SIZE_MAX ? ' ' : height < kTops.size() ? kTops[height] : '|');
    }
    out->push_back('\n');
  }
  *out += std::string(columns.size(), ' ') + "\n";
  for (size_t row = 0; row < age_rows; ++row) {
    for (const Column& column : columns) {
      out->push_back(row < column.age.size() ? column.age[row] : ' ');
    }
    out->push_back('\n');
  }
}

std::string DrawGraph(std::string_view name, const Event& event, uint64_t now_seconds) {
  constexpr size_t kWidth = 80;
  constexpr uint64_t kSteps = 12;
  const auto [least, most] =
      std::minmax_element(event.samples.begin(), event.samples.end(),
                          [](const auto& a, const auto& b) { return a.millis < b.millis; });
  const uint64_t low = least->millis;
  const uint64_t high = most->millis;
  std::vector<Column> columns;
  for (const LatencyEvents::Sample& sample : event.samples) {
    const uint64_t step = (sample.millis - low) * kSteps / std::max<uint64_t>(high - low, 1);
    columns.push_back({.height = static_cast<size_t>(std::min(step, kSteps - 1)),
                       .age = AgeText(now_seconds - std::min(now_seconds, sample.time_seconds))});
  }
  std::string text = fmt::format("{} - high {} ms, low {} ms (all time high {} ms)\n{}\n", name,
                                 high, low, event.max_millis, std::string(kWidth, '-'));
  for (size_t i = 0; i < columns.size(); i += kWidth) {
    if (i > 0) text.push_back('\n');
    AppendGraph(std::span(columns).subspan(i, std::min(kWidth, columns.size() - i)), &text);
  }
  return text;
}

// Replies with pairs of a duration and the number of calls that took at most this long. Omits
// durations without further calls.
void ReplyDurations(const Statistics::PerCommand& figures, resp::Writer& reply) {
  std::vector<std::pair<uint64_t, uint64_t>> steps;
  uint64_t calls = 0;
  for (size_t i = 0; i < figures.durations.size(); ++i) {
    const uint64_t more = figures.durations[i].since_reset();
    calls += more;
    if (more > 0) steps.emplace_back(DurationBoundMicros(i), calls);
  }
  reply.Map(2);
  reply.Bulk("calls");
  reply.Integer(static_cast<int64_t>(calls));
  reply.Bulk("histogram_usec");
  reply.Map(steps.size());
  for (const auto& [micros, count] : steps) {
    reply.Integer(static_cast<int64_t>(micros));
    reply.Integer(static_cast<int64_t>(count));
  }
}

}  // namespace

absl::Status LatencyDoctor(Call& call) {
  const auto& events = call.host.times.latency.events();
  std::string text;
  if (call.host.times.latency.threshold_nanos() == UINT64_MAX && events.empty()) {
    text =
        "Slow commands are not recorded. CONFIG SET latency-monitor-threshold <milliseconds> "
        "records those that take at least this long.\n";
  } else if (events.empty()) {
    text = "No command has reached latency-monitor-threshold.\n";
  }
  for (const auto& [name, event] : events) {
    uint64_t sum = 0;
    for (const LatencyEvents::Sample& sample : event.samples) sum += sample.millis;
    text += fmt::format(
        "{}: slow in {} seconds, {} ms on average, {} ms at most. SLOWLOG GET shows the slowest "
        "commands.\n",
        name, event.samples.size(), sum / event.samples.size(), event.max_millis);
  }
  call.reply.Verbatim(text);
  return absl::OkStatus();
}

absl::Status LatencyGraph(Call& call) {
  const std::string_view name = call.arguments[2];
  const Event* const event = FindEvent(call, name);
  if (event == nullptr) {
    call.reply.Error(fmt::format("ERR No samples available for event '{}'", name));
  } else {
    call.reply.Verbatim(DrawGraph(name, *event, call.host.clock.WallMillis() / 1000));
  }
  return absl::OkStatus();
}

absl::Status LatencyHistogram(Call& call) {
  const auto& all = call.host.statistics.per_command;
  std::vector<const Command*> shown;
  const auto add = [&](const Command& command) {
    const auto& durations = all[PlaceOf(command)].durations;
    const bool has_calls =
        std::any_of(durations.begin(), durations.end(),
                    [](const Counter& calls) { return calls.since_reset() > 0; });
    if (has_calls) shown.push_back(&command);
  };
  if (call.arguments.size() == 2) {
    for (const Command* const command : AllCommands()) add(*command);
  }
  for (const std::string_view name : call.arguments.subspan(2)) {
    const Command* const command = FindByFullName(name);
    if (command == nullptr) continue;
    add(*command);
    for (const Command& subcommand : command->subcommands) add(subcommand);
  }
  call.reply.Map(shown.size());
  for (const Command* const command : shown) {
    call.reply.Bulk(command->name);
    ReplyDurations(all[PlaceOf(*command)], call.reply);
  }
  return absl::OkStatus();
}

absl::Status LatencyHistory(Call& call) {
  const Event* const event = FindEvent(call, call.arguments[2]);
  call.reply.Array(event == nullptr ? 0 : event->samples.size());
  if (event == nullptr) return absl::OkStatus();
  for (const LatencyEvents::Sample& sample : event->samples) {
    call.reply.Array(2);
    call.reply.Integer(static_cast<int64_t>(sample.time_seconds));
    call.reply.Integer(static_cast<int64_t>(sample.millis));
  }
  return absl::OkStatus();
}

absl::Status LatencyLatest(Call& call) {
  const auto& events = call.host.times.latency.events();
  call.reply.Array(events.size());
  for (const auto& [name, event] : events) {
    call.reply.Array(4);
    call.reply.Bulk(name);
    call.reply.Integer(static_cast<int64_t>(event.samples.back().time_seconds));
    call.reply.Integer(static_cast<int64_t>(event.samples.back().millis));
    call.reply.Integer(static_cast<int64_t>(event.max_millis));
  }
  return absl::OkStatus();
}

absl::Status LatencyReset(Call& call) {
  size_t cleared = 0;
  if (call.arguments.size() == 2) cleared = call.host.times.latency.ClearAll();
  for (const std::string_view name : call.arguments.subspan(2)) {
    if (call.host.times.latency.Clear(Lowered(name))) ++cleared;
  }
  call.reply.Integer(static_cast<int64_t>(cleared));
  return absl::OkStatus();
}

}  // namespace nokv::command
