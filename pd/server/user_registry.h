// The users as PD's leader has them. A change is saved as one batch, before anybody can read it.
//
// A version is PD's time at the change, unless that would not make it rise. So if PD loses changes
// with its directory, it doesn't give their versions to others, which stores would take for known.
//
// Thread-safety: safe. Changes wait for each other and for the disk. Reads never wait.
#pragma once

#include "engine/base/mutex.h"
#include "engine/base/status.h"
#include "lib/auth/users/user_set.h"
#include "pd/server/shared_state.h"
#include "pd/storage/user_records.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace nokv::pd {

// PD recognizes a repeated call, and answers with only the news, within so many changes.
inline constexpr size_t kUserChangesKept = 64;

// The fields are those of GetUsersResponse.
struct UserNews {
  uint64_t version = 0;
  bool is_checking = false;
  bool is_partial = false;
  std::vector<std::shared_ptr<const users::Account>> accounts = {};
};

class UserRegistry {
 public:
  // `shared` must outlive the registry.
  UserRegistry(SharedState& shared, const SavedUsers& saved);

  // Returns UserSet::Closed() if the saved users are invalid, or were lost with a directory.
  std::shared_ptr<const users::UserSet> Current();

  absl::StatusOr<UserNews> Since(uint64_t known_version);

  // Returns the version after the change, also if an earlier call has made it. Returns Aborted for
  // another version, and the errors of UserSet::With() and of the writer. Returns
  // FailedPrecondition before cluster version 4, and for enabling authentication while a process
  // doesn't require TLS. The caller names such members of PD in `without_tls`.
  absl::StatusOr<uint64_t> ChangeUsers(const users::Change& change, uint64_t version,
                                       std::vector<std::string> without_tls);

 private:
  struct Request {
    const users::Change& change;
    uint64_t version;  // The change needs this one.
    uint64_t now_ms;
    const std::vector<std::string>& without_tls;
  };

  struct State {
    UserSettings settings = {};
    users::UserSet set = {};
    std::map<std::string, uint64_t> versions = {};  // By name.
    absl::Status validity = {};
  };

  std::shared_ptr<const State> Latest();
  absl::StatusOr<uint64_t> ApplyAlone(const Request& request);

  SharedState& shared_;
  Mutex mutex_;
  CondVar changed_;
  bool is_changing_ ABSL_GUARDED_BY(mutex_) = false;
  std::shared_ptr<const State> latest_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace nokv::pd
