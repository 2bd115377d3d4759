// Decides whether a store's refusal ends an operation, or only makes the client try other stores.
//
// A refusal of the user is final. A refusal of the connection may concern only this store, for
// example while a cluster switches to TLS. It is final once no store has worked for half a second.
//
// Thread-safety: safe.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/mutex.h"
#include "engine/base/status.h"
#include "lib/net/grpc/refusals.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

namespace nokv::client {

class StoreRefusals {
 public:
  StoreRefusals(const net::Credentials& credentials, Clock& clock);

  // A stream has got its first reply.
  void NoteServing();

  // A stream has ended with `status`. Returns the error for its calls: Unauthenticated or
  // PermissionDenied if that is final, and otherwise Unavailable.
  absl::Status NoteEnd(const std::string& address, const absl::Status& status, bool has_served);

 private:
  const bool uses_tls_;
  Clock& clock_;
  net::Refusals refusals_;

  Mutex mutex_;
  size_t serving_ ABSL_GUARDED_BY(mutex_) = 0;
  std::optional<uint64_t> refused_since_nanos_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace nokv::client
