// The settings and the state that all transactions of a gateway share.
//
// Thread-safety: none, except for `format_max`, `writes` and `contention`.
#pragma once

#include "engine/base/clock.h"
#include "gateway/backend/format_record.h"
#include "gateway/cluster/admission.h"
#include "gateway/cluster/busy_keys.h"
#include "gateway/cluster/key_estimator.h"
#include "gateway/cluster/known_collections.h"
#include "gateway/cluster/large_reads.h"
#include "gateway/cluster/pd_micros.h"
#include "percolator/client/client.h"

#include <absl/time/time.h>

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>

namespace nokv::cluster {

struct ClusterOptions {
  // Time from a command's turn to its reply. A command that takes longer fails, and the outcome of
  // a write may be unknown. Must be below 3 s, because clients then send the command again.
  absl::Duration command_timeout = absl::Milliseconds(2400);
  int conflicts_max = 100;  // Write conflicts after which a command fails.
  // Commands that share a transaction wait this long for one of them. Then they go on without it.
  absl::Duration patience = absl::Milliseconds(300);
  // If PD has not answered within `patience`, reads share no timestamp for this time.
  absl::Duration snapshot_pause = absl::Seconds(1);
  // After this time a batch postpones its other commands, so that the client gets its replies.
  absl::Duration batch_time = absl::Milliseconds(50);
  size_t read_bytes_max = 1 << 30;  // The data that one command can keep in memory.
  size_t transactions_max = 8192;   // Each has a stack.
};

// A page of a scan ends after this time, however many empty regions follow.
inline constexpr absl::Duration kPageTime = absl::Milliseconds(250);

inline uint64_t Nanos(absl::Duration duration) {
  return static_cast<uint64_t>(absl::ToInt64Nanoseconds(duration));
}

struct Contention {
  std::atomic<uint64_t> conflicts = 0;     // Counted for each client of a transaction.
  std::atomic<uint64_t> turns = 0;         // Requests for a turn at the stores.
  std::atomic<uint64_t> attempts_max = 1;  // One more than the most conflicts of a command.
};

struct Context {
  client::Client& client;
  Clock& clock;
  const ClusterOptions options;
  PdMicros micros = {};
  KeyEstimator estimator = {};
  LargeReads large_reads = {};
  Admission admission = Admission(clock, options.read_bytes_max);
  KnownCollections collections = {};
  Contention contention = {};
  BusyKeys snapshot_keys = {};  // Pinning has lately failed for these keys (pinned_key.h).
  uint64_t prefetches_time_until_nanos = 0;                    // See PinnedKey::NoteUseOfTime().
  std::atomic<int> format_max = backend::kFormatWithJournals;  // See Keyspace::format_max().
  std::atomic<uint64_t> writes = 0;                            // See ClusterBackend::writes().
  size_t held_bytes = 0;  // Of the data that running transactions keep; up to 64 MiB of each.
};

// Returns 0 if the region is not known.
inline uint64_t RegionOfKey(Context& context, std::string_view key) {
  return context.client.Locate({&key, 1}).front().region;
}

// The time at which the requests of a transaction fail.
class Deadline {
 public:
  Deadline(Context& context, Admission::Turn& turn, uint64_t end_nanos)
      : context_(context), turn_(turn), end_nanos_(end_nanos) {}

  absl::Duration TimeLeft() const {
    const uint64_t now_nanos = std::min(context_.clock.MonotonicNanos(), end_nanos_);
    return absl::Nanoseconds(static_cast<int64_t>(end_nanos_ - now_nanos));
  }

  bool has_passed() const { return TimeLeft() == absl::ZeroDuration(); }

  // Call this when a command that is large by nature has made progress, or waits for one that does.
  void Extend() {
    was_extended_ = true;
    turn_.NoteProgress();
    end_nanos_ = context_.clock.MonotonicNanos() + Nanos(context_.options.command_timeout);
  }

  bool was_extended() const { return was_extended_; }

 private:
  Context& context_;
  Admission::Turn& turn_;
  uint64_t end_nanos_;
  bool was_extended_ = false;
};

}  // namespace nokv::cluster
