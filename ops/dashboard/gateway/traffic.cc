#include "ops/dashboard/gateway/traffic.h"

#include "gateway/command/command.h"
#include "ops/dashboard/site/series.h"
#include "ops/text/text.h"

#include <absl/strings/ascii.h>
#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <string>
#include <utility>

namespace nokv::redis {
namespace {

using nlohmann::ordered_json;

double SecondsOf(uint64_t nanos) { return static_cast<double>(nanos) / 1e9; }

uint64_t AllCallsOf(const command::Statistics::PerCommand& figures) {
  return figures.calls.value() + figures.rejected.value();
}

// Returns a text such as `MSET a b c (+2 keys) (+5 arguments, 1.5 KiB)`.
std::string OutlineText(const command::CommandOutline& outline) {
  std::string text(outline.name);
  absl::AsciiStrToUpper(&text);
  std::replace(text.begin(), text.end(), '|', ' ');
  for (const std::string& key : outline.first_keys) text += " " + cli::Escape(key);
  if (outline.more_keys > 0) {
    text += fmt::format(" (+{})", cli::Counted(outline.more_keys, "key", "keys"));
  }
  if (outline.other_arguments > 0) {
    text +=
        fmt::format(" (+{}, {})", cli::Counted(outline.other_arguments, "argument", "arguments"),
                    cli::HumanBytes(outline.other_bytes));
  }
  return text;
}

// `keys` are sorted by `rate`. As in `nokv hot`, one or two uses don't make a key hot.
ordered_json KeyRatesJson(const std::vector<hot::KeyRates>& keys, double hot::KeyRates::*rate) {
  ordered_json list = ordered_json::array();
  for (const hot::KeyRates& key : keys) {
    if (key.*rate <= 0.5) break;
    list.push_back({{"key", cli::Escape(key.key)},
                    {"redis_database", key.space},
                    {"reads_per_second", site::Rounded(key.reads_per_second)},
                    {"writes_per_second", site::Rounded(key.writes_per_second)}});
  }
  return list;
}

}  // namespace

Counts CountsOf(const command::Statistics& statistics, uint64_t at_ms) {
  Counts counts{.at_ms = at_ms,
                .commands = statistics.commands.value(),
                .errors = statistics.error_replies.value()};
  for (size_t i = 0; i < statistics.reply_nanos.size(); ++i) {
    counts.replies.push_back(statistics.reply_nanos.count(i));
  }
  for (const auto& figures : statistics.per_command) counts.calls.push_back(AllCallsOf(figures));
  return counts;
}

Traffic TrafficBetween(const command::Statistics& statistics, const Counts& before,
                       const Counts& after) {
  if (after.at_ms <= before.at_ms) return {};
  const double seconds = static_cast<double>(after.at_ms - before.at_ms) / 1e3;
  const auto rate = [seconds](uint64_t first, uint64_t last) {
    return static_cast<double>(last - std::min(first, last)) / seconds;
  };
  std::vector<double> limits;
  std::vector<uint64_t> replies;
  for (size_t i = 0; i < after.replies.size(); ++i) {
    if (i + 1 < after.replies.size()) limits.push_back(SecondsOf(statistics.reply_nanos.bound(i)));
    replies.push_back(after.replies[i] - before.replies[i]);
  }
  Traffic traffic{.commands_per_second = rate(before.commands, after.commands),
                  .errors_per_second = rate(before.errors, after.errors),
                  .p50_seconds = site::Percentile(limits, replies, 0.5),
                  .p99_seconds = site::Percentile(limits, replies, 0.99)};
  for (size_t i = 0; i < after.calls.size(); ++i) {
    traffic.calls_per_second.push_back(rate(before.calls[i], after.calls[i]));
  }
  return traffic;
}

ordered_json CommandsJson(const command::Statistics& statistics, const Traffic& traffic) {
  std::vector<std::pair<uint64_t, size_t>> called;  // The calls, and the place in AllCommands().
  for (size_t place = 0; place < statistics.per_command.size(); ++place) {
    const uint64_t calls = AllCallsOf(statistics.per_command[place]);
    if (calls > 0) called.emplace_back(calls, place);
  }
  std::stable_sort(called.begin(), called.end(),
                   [](const auto& a, const auto& b) { return a.first > b.first; });
  called.resize(std::min(called.size(), kCommandsShown));
  ordered_json list = ordered_json::array();
  for (const auto& [calls, place] : called) {
    const command::Statistics::PerCommand& figures = statistics.per_command[place];
    std::optional<double> rate;
    if (!traffic.calls_per_second.empty()) rate = traffic.calls_per_second[place];
    std::optional<double> mean;
    if (const uint64_t runs = figures.calls.value(); runs > 0) {
      mean = SecondsOf(figures.nanos.value()) / static_cast<double>(runs);
    }
    // The event loop may have counted more errors since `calls` was read.
    list.push_back({{"name", command::AllCommands()[place]->name},
                    {"calls", calls},
                    {"errors", std::min(calls, figures.failed.value() + figures.rejected.value())},
                    {"calls_per_second", site::Rounded(rate)},
                    {"mean_seconds", site::Rounded(mean)}});
  }
  return list;
}

ordered_json SlowCommandsJson(const std::vector<command::SlowCommand>& commands) {
  ordered_json list = ordered_json::array();
  for (const command::SlowCommand& slow : commands) {
    std::string client = slow.client_address;
    if (!slow.client_name.empty()) client += fmt::format(" ({})", slow.client_name);
    list.push_back({{"id", slow.id},
                    {"at_ms", slow.time_seconds * 1000},
                    {"duration_seconds", site::Rounded(SecondsOf(slow.nanos))},
                    {"command", OutlineText(slow.outline)},
                    {"client", cli::Escape(client)}});
  }
  return list;
}

ordered_json HottestJson(const hot::Hottest& hottest) {
  return {{"most_read", KeyRatesJson(hottest.most_read, &hot::KeyRates::reads_per_second)},
          {"most_written", KeyRatesJson(hottest.most_written, &hot::KeyRates::writes_per_second)}};
}

}  // namespace nokv::redis
