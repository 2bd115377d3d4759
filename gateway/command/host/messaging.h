// The messages and invalidations that clients get, and who wants them.
//
// Thread-safety: none; the event loop's thread owns it.
#pragma once

#include "gateway/clients/outbox.h"
#include "gateway/clients/subscriptions.h"
#include "gateway/clients/tracking.h"

#include <cstdint>

namespace nokv::command {

struct Messaging {
  Subscriptions subscriptions;
  Subscriptions sentinel_subscriptions;  // They get only the events of the sentinel port.
  Tracking tracking;
  Outbox outbox;                        // Messages of all open batches.
  uint64_t unknown_change_ends_ms = 0;  // See NoteUnknownChange(); 0: there is none.
};

}  // namespace nokv::command
