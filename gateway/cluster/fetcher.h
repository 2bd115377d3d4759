// The interface through which the keyspace of a transaction waits for data. A real run is suspended
// meanwhile. A dry run is not: it only collects what is wanted.
//
// Thread-safety: none.
#pragma once

#include "engine/base/status.h"
#include "gateway/backend/keyspace.h"

#include <absl/functional/function_ref.h>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

namespace nokv::cluster {

class Fetcher {
 public:
  virtual ~Fetcher() = default;

  virtual bool is_dry_run() const = 0;

  // Fails if there is no snapshot. The commands then run again with one.
  virtual absl::Status RequireSnapshot() = 0;

  // As RequireSnapshot(), but a pinned key may be enough (pinned_key.h). `records` is the most that
  // the command is about to read.
  virtual absl::Status RequireRecords(size_t /*records*/) { return RequireSnapshot(); }

  virtual absl::Status RequireTime() { return RequireSnapshot(); }

  // True if the commands may read the newest version of one key instead.
  virtual bool may_read_newest() const = 0;

  // Requests what is wanted, and returns when `has_arrived` is true. Cancelled in a dry run.
  virtual absl::Status Await(absl::FunctionRef<bool()> has_arrived) = 0;

  // Counts work: one step for each key or record. Lets other commands run now and then.
  virtual absl::Status Step(size_t steps) = 0;

  // Lets the region's leader add to a counter. Returns nullopt if other commands share the
  // transaction.
  virtual absl::StatusOr<std::optional<backend::AddOutcome>> Add(const std::string& key,
                                                                 int64_t delta) = 0;

  // These are those of Keyspace.
  virtual absl::StatusOr<bool> WasAnySet(std::span<const backend::AbsentKey> /*keys*/) {
    return false;
  }

  virtual backend::ScriptStore* script_store() { return nullptr; }

  // Waits for a new estimate of the numbers of keys, if one is due.
  virtual void RefreshEstimate() {}

  virtual uint64_t waited_nanos() const = 0;
};

}  // namespace nokv::cluster
