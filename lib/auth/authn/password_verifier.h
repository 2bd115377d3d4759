// Checks passwords for a server, without stalling its other clients.
//
// Slow hashes run on the executor, one at a time, and their results are remembered. So only a
// password's first use in a process waits. Waiting attempts are in *lanes*, one for each host and
// user, which take turns. So a stream of wrong passwords delays the first authentication of another
// user, or of another host, by one hash.
//
// Thread-safety: safe. The executor must have finished its tasks before the destructor runs.
#pragma once

#include "engine/base/executor.h"
#include "engine/base/mutex.h"
#include "lib/auth/authn/passwords.h"
#include "lib/auth/users/user.h"

#include <cstddef>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::users {

enum class Verdict : uint8_t {
  kRight,
  kWrong,  // Also if the user doesn't exist or is disabled.
  kBusy,   // Too many attempts wait. The client should try again.
};

class PasswordVerifier {
 public:
  static constexpr size_t kLaneHashesMax = 16;  // Different passwords in one lane.
  static constexpr size_t kLanesMax = 1024;
  static constexpr size_t kWaitersMax = 16384;  // For hashes that others wait for too.

  explicit PasswordVerifier(Executor& executor);

  // Returns the verdict if it needs no slow hash. `user` is null if the name is unknown. Such a
  // name takes as long as a wrong password. `needs_no_password` is ignored.
  std::optional<Verdict> CheckQuickly(const User* user, std::string_view name,
                                      const PasswordDigest& digest);

  // Calls `done` once: inside this call, or later on the executor. `address` is the client's
  // HOST:PORT. Unless the verdict is kBusy, CheckQuickly() then knows it too, as long as the user
  // keeps its salt and not thousands of other passwords were tried.
  void Check(const User* user, std::string_view name, const PasswordDigest& digest,
             std::string_view address, std::function<void(Verdict)> done);

  // These two are the same for a password that is being added or removed. `passwords` needs a salt.
  // `done` gets nothing if too many attempts wait.
  std::optional<PasswordHash> KnownHash(const Passwords& passwords, const PasswordDigest& digest);
  void Hash(const Passwords& passwords, const PasswordDigest& digest, std::string lane,
            std::function<void(std::optional<PasswordHash>)> done);

  // Answers all waiting and later attempts with kBusy, so that the executor can end soon.
  void Stop();

 private:
  using MemoKey = std::array<uint8_t, 32>;
  using Waiter = std::function<void(std::optional<PasswordHash>)>;

  struct Job {
    Passwords passwords;
    PasswordDigest digest;
    std::vector<Waiter> waiters;
  };

  // Forgets the entries that were not used for the longest time, half of them at once.
  class Memo {
   public:
    explicit Memo(size_t size_max) : size_max_(size_max) {}

    std::optional<PasswordHash> Find(const MemoKey& key);
    void Put(const MemoKey& key, const PasswordHash& hash);

   private:
    const size_t size_max_;
    std::map<MemoKey, PasswordHash> recent_;
    std::map<MemoKey, PasswordHash> older_;
  };

  MemoKey KeyOf(const Passwords& passwords, const PasswordDigest& digest) const;
  Passwords StandIn(std::string_view name) const;
  bool EnqueueLocked(const MemoKey& key, std::string lane) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void RunNext();

  Executor& executor_;
  const std::string secret_;  // Makes the keys of the memos useless outside this process.
  Mutex mutex_;
  // Wrong passwords have a memo of their own, so that they can't displace right ones.
  Memo right_ ABSL_GUARDED_BY(mutex_);
  Memo other_ ABSL_GUARDED_BY(mutex_);
  std::map<MemoKey, Job> jobs_ ABSL_GUARDED_BY(mutex_);
  std::map<std::string, std::deque<MemoKey>> lanes_ ABSL_GUARDED_BY(mutex_);
  std::deque<std::string> turns_ ABSL_GUARDED_BY(mutex_);  // Each lane once.
  size_t waiters_ ABSL_GUARDED_BY(mutex_) = 0;
  bool is_running_ ABSL_GUARDED_BY(mutex_) = false;
  bool is_stopped_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace nokv::users
