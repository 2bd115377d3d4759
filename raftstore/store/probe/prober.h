// Measures whether clients can use this store, for `nokv status`.
//
// Every 2 s the prober sends a probe to the store's advertised address, as a client would. A
// client's write that has succeeded replaces the probe. The prober also finds the regions whose
// writes or reads all fail. It only reports: no decision of the store depends on it.
//
// Thread-safety: safe. The network must drop its callbacks before the prober is destroyed.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/mutex.h"
#include "lib/region/region.h"
#include "raftstore/store/runtime/pending.h"
#include "raftstore/store/storage/ident.h"

#include <absl/time/time.h>

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>

namespace nokv::pd::v1 {
class ProbeReport;
}

namespace nokv::store {

class Prober {
 public:
  using Result = absl::StatusOr<kv::v1::CommandResult>;
  // Calls `done` once, at the latest after `timeout`. Must not block.
  using Send = std::function<void(kv::v1::Command command, absl::Duration timeout, Done done)>;

  // The facts about a command that are needed when its answer comes.
  struct Request {
    RegionId region = 0;  // 0 if the command is no evidence.
    bool is_write = false;

    auto operator<=>(const Request&) const = default;
  };

  static Request RequestOf(const kv::v1::Command& command);

  // `clock` must outlive the prober.
  Prober(const Ident& ident, Clock& clock, Send send);

  // Call this about every 100 ms.
  void Tick();

  // Call this for each answer to a client. It takes no lock while all requests succeed.
  void NoteAnswer(const Request& request, const Result& result);

  void Fill(pd::v1::ProbeReport& report);

 private:
  // Failures in a row.
  struct Streak {
    void Add(const std::string& why, uint64_t now_ms);

    uint64_t count = 0;
    uint64_t first_ms = 0;
    uint64_t last_ms = 0;
    std::string error = {};
  };

  uint64_t NowMs() const { return clock_.MonotonicNanos() / 1'000'000; }

  void EndProbe(const Result& result);
  void NoteSuccessLocked() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const Ident ident_;
  Clock& clock_;
  const Send send_;

  std::atomic<bool> has_written_ = false;  // For a client, since the last tick.
  std::atomic<bool> has_served_ = false;   // The same for a write or a read.
  std::atomic<bool> has_streaks_ = false;

  Mutex mutex_;
  bool is_probing_ ABSL_GUARDED_BY(mutex_) = false;
  bool has_worked_ ABSL_GUARDED_BY(mutex_) = false;
  uint64_t worked_ms_ ABSL_GUARDED_BY(mutex_);  // Or the time of the start.
  uint64_t due_ms_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t serves_until_ms_ ABSL_GUARDED_BY(mutex_) = 0;  // Until then, "busy" is only overload.
  Streak probes_ ABSL_GUARDED_BY(mutex_);
  std::map<Request, Streak> streaks_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace nokv::store
