// All users of a database at one version, and the directory that has a process's newest set.
//
// Invariant: while authentication is enabled, an enabled administrator exists. Only Closed() is an
// exception.
//
// Thread-safety: a UserSet is constant. A Directory is safe.
#pragma once

#include "engine/base/mutex.h"
#include "engine/base/status.h"
#include "lib/auth/users/key_ranges.h"
#include "lib/auth/users/user.h"

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::users {

inline constexpr size_t kUsersMax = 100'000;
inline constexpr size_t kAllUsersBytesMax = 12 << 20;  // When encoded. They must fit in a message.

// A user in the form that checks need. Sets share the accounts that a change didn't touch, so the
// address of an account tells whether its user has changed.
struct Account {
  explicit Account(User from);

  User user;
  KeyRanges readable;
  KeyRanges writable;
  KeyRanges usable;  // Readable or writable.
  size_t encoded_bytes = 0;
};

struct Change {
  std::vector<User> users = {};  // Each replaces the user with its name.
  std::vector<std::string> removed_names = {};
  std::optional<bool> is_checking = {};

  bool empty() const { return users.empty() && removed_names.empty() && !is_checking; }
};

class UserSet {
 public:
  using Accounts = std::map<std::string, std::shared_ptr<const Account>, std::less<>>;

  // No users, and authentication is disabled. The version is 0.
  UserSet() = default;

  // Authentication is enabled, and nobody can authenticate. For a process that PD doesn't tell its
  // users.
  static UserSet Closed();

  // Returns the set after the change, with the given version. InvalidArgument for a bad name or a
  // user that is too large, ResourceExhausted for too many, FailedPrecondition if authentication
  // would be on without an administrator.
  absl::StatusOr<UserSet> With(const Change& change, uint64_t version) const;

  uint64_t version() const { return version_; }

  // True if callers must authenticate, and have only their permissions. Redis's rules apply
  // regardless.
  bool is_checking() const { return is_checking_; }

  // Null if there is no such user.
  std::shared_ptr<const Account> Find(std::string_view name) const;

  const Accounts& accounts() const { return accounts_; }

 private:
  uint64_t version_ = 0;
  bool is_checking_ = false;
  size_t encoded_bytes_ = 0;
  Accounts accounts_;
};

class Directory {
 public:
  // Null until the first Publish().
  std::shared_ptr<const UserSet> Current() const;

  // Rises with each Publish(). Hot paths compare it instead of calling Current().
  uint64_t generation() const { return generation_.load(std::memory_order_acquire); }

  void Publish(std::shared_ptr<const UserSet> users);

 private:
  mutable Mutex mutex_;
  std::shared_ptr<const UserSet> current_ ABSL_GUARDED_BY(mutex_);
  std::atomic<uint64_t> generation_ = 0;
};

}  // namespace nokv::users
