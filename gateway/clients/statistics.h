// Counts what the gateway does. The event loop's thread writes the counters, and any thread may
// read them.
//
// A counter has one writer, so counting is a plain load and store, not a locked instruction. The
// counters in /metrics never decrease: CONFIG RESETSTAT only changes the value from which INFO
// counts.
//
// Thread-safety: any thread may read counters and histograms. A histogram that is read during a
// write may be slightly inconsistent, which is good enough for metrics. Only the event loop's
// thread may use the values for INFO.
#pragma once

#include "gateway/clients/rate.h"

#include <algorithm>
#include <array>
#include <atomic>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::command {

class Counter {
 public:
  void Add(uint64_t count = 1) {
    value_.store(value_.load(std::memory_order_relaxed) + count, std::memory_order_relaxed);
  }

  void Subtract(uint64_t count = 1) { Add(0 - count); }

  uint64_t value() const { return value_.load(std::memory_order_relaxed); }

  uint64_t since_reset() const { return value() - at_reset_; }

  void Reset() { at_reset_ = value(); }

 private:
  std::atomic<uint64_t> value_{0};
  uint64_t at_reset_ = 0;
};

// Counts values in buckets. The first bucket ends at `first_bound`, and each further bound is twice
// the previous one. The last bucket has no bound.
template <size_t kBuckets>
class Histogram {
 public:
  explicit Histogram(uint64_t first_bound) : first_bound_(first_bound) {}

  void Observe(uint64_t value, uint64_t times = 1) {
    size_t bucket = 0;
    while (bucket + 1 < kBuckets && value > bound(bucket)) ++bucket;
    counts_[bucket].Add(times);
    sum_.Add(value * times);
  }

  // Not valid for the last bucket, which has no bound.
  uint64_t bound(size_t bucket) const { return first_bound_ << bucket; }

  uint64_t count(size_t bucket) const { return counts_[bucket].value(); }

  uint64_t sum() const { return sum_.value(); }

  static constexpr size_t size() { return kBuckets; }

 private:
  const uint64_t first_bound_;
  std::array<Counter, kBuckets> counts_;
  Counter sum_;
};

// The durations of commands are counted in ranges. Each range is twice as long as the one before,
// and the last one has no end.
inline constexpr size_t kDurations = 26;

// Returns the end of a range in microseconds, with the same numbers as in Redis.
constexpr uint64_t DurationBoundMicros(size_t range) {
  const uint64_t nanos = uint64_t{1024} << range;
  return (nanos + nanos / 128 - 1) / 1000;
}

// Returns the range that contains a duration.
constexpr size_t DurationOf(uint64_t nanos) {
  return std::min(static_cast<size_t>(std::bit_width(nanos >> 10)), kDurations - 1);
}

struct Statistics {
  struct PerCommand {
    Counter calls;
    Counter failed;                             // Calls with an error reply.
    Counter rejected;                           // Rejected before they ran.
    Counter nanos;                              // The commands of a batch share its time evenly.
    std::array<Counter, kDurations> durations;  // How many calls were in each range of durations.
  };

  explicit Statistics(size_t commands_in_table) : per_command(commands_in_table) {}

  // Counts an error reply by its code. The reply begins with "-CODE ".
  void NoteError(std::string_view reply);

  // Samples the rates, at most every 100 ms.
  void Sample(uint64_t now_ms) {
    if (now_ms < next_sample_ms) return;
    next_sample_ms = now_ms + 100;
    commands_rate.Sample(now_ms, commands.value());
    received_rate.Sample(now_ms, bytes_received.value());
    sent_rate.Sample(now_ms, bytes_sent.value());
  }

  // After this call, INFO counts from zero.
  void Reset();

  // Returns the open connections without those of other gateways.
  uint64_t clients() const {
    const uint64_t all = connections.value();
    return all - std::min(all, followers.value());
  }

  Counter connections;  // Open connections.
  Counter followers;    // Those of `connections` that other gateways have opened.
  Counter connections_accepted;
  Counter connections_rejected;
  Counter connections_dropped;  // Closed because of a limit or a protocol error.
  Counter commands;
  Counter unknown_commands;
  Counter error_replies;
  Counter reads;  // From sockets.
  Counter writes;
  Counter bytes_received;
  Counter bytes_sent;
  Counter keyspace_hits;
  Counter keyspace_misses;
  Counter expired_fields;
  Counter saves;  // Successful saves of the RDB file.
  Counter failed_saves;
  std::atomic<uint64_t> last_save_ms{0};  // Unix time at which the last of `saves` has ended.
  std::atomic<bool> has_last_save_failed{false};
  std::vector<PerCommand> per_command;                          // In the order of AllCommands().
  std::map<std::string, uint64_t, std::less<>> errors_by_code;  // Since the last Reset().
  uint64_t next_sample_ms = 0;
  Rate commands_rate;
  Rate received_rate;
  Rate sent_rate;

  Histogram<14> batch_commands{1};
  Histogram<21> batch_nanos{16'000};
  // Counts each answered command with the duration of its whole batch, which its client has waited
  // for. A blocked command waits between batches, so that time is not included.
  Histogram<26> reply_nanos{1'000};
};

}  // namespace nokv::command
