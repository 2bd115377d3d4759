// The sources of the scripts that the gateways of a cluster share. They are not part of the data,
// nor of a command's transaction.
//
// Each SCRIPT FLUSH begins a new *epoch*. Scripts of earlier epochs are never read again.
//
// Thread-safety: as Keyspace. All functions but Offer() may suspend the command.
#pragma once

#include "engine/base/status.h"

#include <absl/functional/function_ref.h>

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

namespace nokv::backend {

// Limits count this for each script, in addition to its source.
inline constexpr size_t kStoredScriptBytes = 512;

// An offer for this time doesn't shorten a longer one.
inline constexpr uint64_t kBriefScriptMs = 60'000;

struct ScriptName {
  uint64_t epoch = 0;
  std::string sha;  // In lower case.
};

class ScriptStore {
 public:
  virtual ~ScriptStore() = default;

  virtual absl::StatusOr<std::optional<std::string>> Read(const ScriptName& name) = 0;

  // Stores the script for the rest of its epoch. Returns false if the disks are full, or if it is
  // too large for a value. ResourceExhausted if the epoch has too many scripts.
  virtual absl::StatusOr<bool> Keep(const ScriptName& name, std::string_view source) = 0;

  // Stores the script for some time, while the command goes on. `done` is called later, but before
  // the client gets its reply. Does nothing if the same offer is under way, or if the script is too
  // large. Call AwaitOffers() first.
  virtual void Offer(const ScriptName& name, std::string_view source, uint64_t life_ms,
                     std::function<void(bool is_stored)> done) = 0;

  // Waits while many offers are under way.
  virtual absl::Status AwaitOffers() = 0;

  // Begins an epoch, and returns it.
  virtual absl::StatusOr<uint64_t> Flush() = 0;

  // Waits for the condition, but at most for `wait_ms`, and not until the command's time is up.
  virtual absl::Status Await(absl::FunctionRef<bool()> condition, uint64_t wait_ms) = 0;
};

}  // namespace nokv::backend
