// Completes the replies of a finished batch, and adds its commands to INFO, SLOWLOG, LATENCY and
// MONITOR.
#include "gateway/command/handlers.h"
#include "gateway/command/shown_words.h"
#include "gateway/command/write_check.h"
#include "gateway/server/client_batch.h"

#include <algorithm>
#include <utility>

namespace nokv::server {

void ClientBatch::CountReplies(uint64_t batch_nanos) {
  command::Statistics& statistics = host_.statistics;
  const uint64_t share_nanos = batch_nanos / size();
  const size_t duration = command::DurationOf(share_nanos);
  const uint64_t slow_nanos =
      std::min(host_.times.slow_log.threshold_nanos(), host_.times.latency.threshold_nanos());
  const command::Command* command = nullptr;  // Cached, because entries often repeat it.
  command::Statistics::PerCommand* figures = nullptr;
  uint64_t answered = 0;
  for (const Entry& entry : entries_) {
    const bool is_error = entry.reply_bytes > 0 && entry.session->output[entry.reply_offset] == '-';
    if (is_error) {
      statistics.NoteError(
          std::string_view(entry.session->output).substr(entry.reply_offset, entry.reply_bytes));
    }
    if (entry.command == nullptr) continue;  // Rejected or postponed.
    if (entry.command != command) {
      command = entry.command;
      figures = &statistics.per_command[command::PlaceOf(*command)];
    }
    figures->nanos.Add(share_nanos);
    figures->durations[duration].Add();
    if (is_error) figures->failed.Add();
    if (!entry.wait) ++answered;
    if (entry.nanos >= slow_nanos || entry.trace) NoteSlow(entry);
  }
  statistics.reply_nanos.Observe(batch_nanos, answered);
}

bool ClientBatch::HasPublished(const Entry& entry) {
  const command::Handler handler = entry.command == nullptr ? nullptr : entry.command->handler;
  return (handler == command::PublishToChannel || handler == command::PublishToShardChannel) &&
         entry.reply_bytes > 0 && entry.session->output[entry.reply_offset] == ':';
}

bool ClientBatch::HasPublished() const {
  return std::ranges::any_of(entries_, [](const Entry& entry) { return HasPublished(entry); });
}

void ClientBatch::FailPublishing(const absl::Status& cause) {
  std::string reply;
  resp::Writer(&reply, resp::Protocol::kResp2).Error(DescribeFailure(cause));
  for (size_t i = 0; i < entries_.size(); ++i) {
    if (HasPublished(entries_[i])) ReplaceReply(i, reply);
  }
}

void ClientBatch::MoveReplies(size_t offset, size_t bytes) {
  for (Entry& entry : entries_) {
    if (entry.has_run && entry.reply_offset >= offset) entry.reply_offset += bytes;
  }
  if (final_bytes_ > offset) final_bytes_ += bytes;
}

// Adds the command to SLOWLOG and LATENCY if it was slow. SLOWLOG also gets the slow commands that
// EXEC or a script has run. EXEC itself is never in SLOWLOG.
void ClientBatch::NoteSlow(const Entry& entry) {
  if (entry.wait) return;  // The command has not ended.
  const uint64_t now_seconds = host_.clock.WallMillis() / 1000;
  if (entry.trace) {
    for (command::SlowCommand& slow : entry.trace->slow) host_.times.slow_log.Add(std::move(slow));
  }
  const uint32_t flags = entry.command->flags;
  if (entry.nanos >= host_.times.slow_log.threshold_nanos() &&
      (flags & command::kSkipSlowlog) == 0) {
    const auto words = std::span(words_).subspan(entry.first_word, entry.words);
    command::SlowCommand slow = command::ShownSlowCommand(*entry.command, words, *entry.session);
    slow.time_seconds = now_seconds;
    slow.nanos = entry.nanos;
    host_.times.slow_log.Add(std::move(slow));
  }
  if (entry.nanos >= host_.times.latency.threshold_nanos()) {
    host_.times.latency.Add((flags & command::kFast) != 0 ? "fast-command" : "command",
                            {.time_seconds = now_seconds, .millis = entry.nanos / 1'000'000});
  }
}

void ClientBatch::StartTrace(Entry& entry) {
  if (entry.trace) {
    monitor_bytes_ -= entry.trace->lines.size();
    slow_commands_ -= entry.trace->slow.size();
  }
  entry.trace.reset();
  const bool is_monitored = !host_.clients.monitors.empty() && !entry.session->is_at_sentinel();
  const bool is_timed =
      host_.times.slow_log.is_on() && entry.named != nullptr && RunsOthers(*entry.named);
  if (!is_monitored && !is_timed) return;
  const size_t bytes_left =
      command::kMonitorBytesMax - std::min(command::kMonitorBytesMax, monitor_bytes_);
  entry.trace = std::make_unique<command::Trace>(command::Trace{
      .is_monitored = is_monitored, .is_timed = is_timed, .lines_bytes_max = bytes_left});
}

// Adds the entry's trace to the totals. If the batch has many more slow commands than the log can
// hold, drops the oldest ones.
void ClientBatch::EndTrace(const Entry& entry) {
  monitor_bytes_ += entry.trace->lines.size();
  if (entry.trace->slow.empty()) return;
  slow_commands_ += entry.trace->slow.size();
  const auto index = static_cast<size_t>(&entry - entries_.data());
  first_slow_ = std::min(first_slow_, index);
  for (; first_slow_ < index && slow_commands_ > 3 * host_.times.slow_log.entries_max();
       ++first_slow_) {
    const std::unique_ptr<command::Trace>& oldest = entries_[first_slow_].trace;
    if (oldest) slow_commands_ -= std::exchange(oldest->slow, {}).size();
  }
}

std::string ClientBatch::MonitorLines() const {
  std::string lines;
  for (const Entry& entry : entries_) {
    if (entry.trace && entry.command != nullptr) lines += entry.trace->lines;
  }
  return lines;
}

// Returns true if CLIENT PAUSE delays the command. Invalid commands are not delayed: they get their
// error replies at once.
bool ClientBatch::IsHeld(const Entry& entry) const {
  if (entry.session->is_at_sentinel()) return false;
  const command::Command* command = entry.named;
  if (command == nullptr || !entry.session->is_authenticated) return false;
  if (!command->subcommands.empty() && entry.words > 1) {
    command = command::FindSubcommand(*command, words_[entry.first_word + 1]);
  }
  if (command == nullptr || !command::HasArity(*command, entry.words)) return false;
  if (!host_.clients.pause.allows_reads()) return true;
  const auto words = std::span(words_).subspan(entry.first_word, entry.words);
  if (command->handler != command::Exec) return command::IsWrite(host_, *command, words);
  const std::shared_ptr<command::Block>& block = entry.session->block;
  return block != nullptr &&
         std::any_of(block->commands.begin(), block->commands.end(), [this](const auto& queued) {
           return command::IsWrite(host_, *queued.command, queued.words);
         });
}

}  // namespace nokv::server
