// Lets the large writes and commits of a client take turns (routing/admission_queue.h). They wait
// before their first request, so they hold no locks meanwhile.
//
// Thread-safety: none; used only under the client's lock (gate.h).
#pragma once

#include "percolator/client/routing/admission_queue.h"
#include "percolator/client/routing/environment.h"
#include "percolator/client/routing/region_cache.h"

#include <functional>
#include <optional>
#include <string>

namespace nokv::client {

class LargeWrites {
 public:
  using Ticket = std::optional<AdmissionQueue::Ticket>;  // Empty for a write without a turn.

  // Gets the time that the write has left. That is none if its turn has not come.
  using Start = std::function<void(Ticket ticket, absl::Duration timeout)>;

  LargeWrites(Environment& environment, RegionCache& cache)
      : environment_(environment),
        cache_(cache),
        queue_(environment.dependencies.clock, environment.options.write_bytes_max) {}

  bool NeedsTurn(size_t bytes) const {
    return bytes >= kLargeWriteBytes && environment_.options.write_bytes_max > 0;
  }

  // Calls `start` at once or later. `key` is the first one of the write.
  void Admit(const std::string& key, size_t bytes, absl::Duration timeout, Start start);

  void NoteProgress(const Ticket& ticket) {
    if (ticket) queue_.NoteProgress(*ticket);
  }

  void Leave(const Ticket& ticket, bool has_outcome);

 private:
  void KeepTicking();

  Environment& environment_;
  RegionCache& cache_;
  AdmissionQueue queue_;
  bool is_ticking_ = false;
};

}  // namespace nokv::client
