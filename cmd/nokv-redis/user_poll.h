// Reads the users of a cluster from PD every second, on a thread of its own.
//
// Thread-safety: safe.
#pragma once

#include "engine/base/periodic_call.h"
#include "lib/auth/users/user_set.h"
#include "lib/auth/users/user_store.h"
#include "pd/client/pd_client.h"

#include <atomic>
#include <memory>
#include <string_view>

namespace nokv::redis {

class UserPoll {
 public:
  // `pd` and `directory` must outlive this object.
  UserPoll(pd::PdClient& pd, users::Directory& directory);

  users::UserStore& store() { return *store_; }

  // Waits for the first attempt, but only for a moment: a gateway also starts while PD is down.
  void AwaitFirstUsers() const;

  // Returns a text for /readyz, or an empty one. Without `has_pd`, the caller reports that instead
  // of the failures that it causes.
  std::string_view problem(bool has_pd) const;

 private:
  absl::Duration Poll();
  void NoteOutcome(const absl::Status& status);

  users::Directory& directory_;
  const std::unique_ptr<users::UserStore> store_;
  std::atomic<bool> has_tried_ = false;
  std::atomic<bool> is_refused_ = false;
  std::atomic<uint64_t> failures_ = 0;                    // In a row.
  absl::StatusCode logged_code_ = absl::StatusCode::kOk;  // Belongs to the thread.
  PeriodicCall ticker_;  // The last member, because its thread uses the others.
};

}  // namespace nokv::redis
