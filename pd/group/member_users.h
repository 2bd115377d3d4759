// Publishes the users of a member's own records. So the member checks callers without a leader.
//
// While records are copied, and until the log has caught up with them, they may show different
// moments. Each write makes the member read them again, and it never returns to an older version.
//
// Thread-safety: safe, but only one Load() and one Compare() may run at a time.
#pragma once

#include "engine/base/status.h"
#include "lib/auth/users/user_set.h"
#include "pd/storage/pd_storage.h"

#include <atomic>
#include <cstdint>
#include <optional>

namespace nokv::pd {

class MemberUsers {
 public:
  // A member may lack a change for so long. Then it would admit callers who have lost the right.
  static constexpr uint64_t kBehindMsMax = 2'000;

  // Both must outlive this object. `directory` may be null.
  MemberUsers(PdStorage& storage, users::Directory* directory)
      : storage_(storage), directory_(directory != nullptr ? *directory : own_directory_) {}

  const users::Directory& directory() const { return directory_; }

  bool IsLoadDue() const { return loaded_writes_ != storage_.user_writes(); }

  // Waits for the disk. Call it only once the member has the records of its cluster.
  absl::Status Load();

  // Call this when a member restarts. It may have missed changes, so it counts as behind until
  // Compare() gets a version.
  void AwaitComparison() { is_behind_ = true; }

  // `newest` is the highest version that another member has reported, if one has.
  void Compare(std::optional<uint64_t> newest, uint64_t now_ms);

  bool is_loaded() const { return is_loaded_; }

  bool is_current() const { return is_loaded_ && !is_behind_; }

  uint64_t version() const { return version_; }

 private:
  PdStorage& storage_;
  users::Directory own_directory_;
  users::Directory& directory_;
  std::atomic<uint64_t> loaded_writes_ = UINT64_MAX;
  std::atomic<uint64_t> version_ = 0;
  std::atomic<bool> is_loaded_ = false;
  std::atomic<bool> is_behind_ = false;

  uint64_t awaited_version_ = 0;
  uint64_t awaited_until_ms_ = 0;
  bool has_compared_ = false;
};

}  // namespace nokv::pd
