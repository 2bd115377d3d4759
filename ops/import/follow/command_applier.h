// Applies one command of the source, or leaves out its keys if NoKV can't hold the result.
//
// Thread-safety: none.
#pragma once

#include "ops/backup/rows/progress.h"
#include "ops/import/follow/command_runner.h"
#include "ops/import/follow/skipped_keys.h"
#include "ops/import/follow/translation.h"
#include "ops/import/rdb/unsupported.h"

#include <cstdint>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

namespace nokv::backup {

class CommandApplier {
 public:
  struct Parts {
    CommandRunner& runner;
    SkippedKeys& skipped;
    Progress& progress;
    // If set, unsupported content is added to it and causes FailedPrecondition. Null skips it.
    Unsupported* refused = nullptr;
  };

  explicit CommandApplier(const Parts& parts) : parts_(parts) {}

  // Changes `database` if the command is SELECT. Aborted if only a new full copy has the result.
  absl::Status Apply(Words words, backend::Keyspace& keyspace, uint64_t* database);

  // Call this before Apply(). False if the source sends the command without a client's write.
  absl::StatusOr<bool> IsClientsWrite(Words words, backend::Keyspace& keyspace, uint64_t database);

 private:
  absl::Status ApplyToKeys(Words words, uint64_t database);
  absl::Status Swap(Words words);
  absl::StatusOr<std::string> FindObstacle(const std::vector<KeyRole>& roles);
  absl::Status LeaveOut(const std::string& what, const std::vector<KeyRole>& roles);
  absl::Status KeepDifferent(std::string_view what, const Unsupported::Key& key);
  absl::Status Refuse(std::string_view what, std::span<const std::optional<Unsupported::Key>> keys);
  void SayOnce(std::string_view what, const std::optional<Unsupported::Key>& key);

  const Parts parts_;
  std::set<std::string, std::less<>> said_;  // The kinds of content that the user was told about.
};

}  // namespace nokv::backup
