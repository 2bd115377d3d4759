// Does the slow work of AUTH and ACL on other threads, and tells the clients' sessions when the
// users have changed.
//
// Passwords are checked by users::PasswordVerifier. Changes and long lists of users run one at a
// time on a thread of this class, which the first of them starts.
//
// The reply to a change waits until the other gateways have it too. They read the users from PD
// as soon as a gateway names a newer version.
//
// Thread-safety: none; the event loop's thread owns it.
#pragma once

#include "engine/base/executor.h"
#include "gateway/command/host.h"
#include "gateway/server/options.h"

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <string>

namespace nokv::users {
class Directory;
}

namespace nokv::server {

class UserWork {
 public:
  static constexpr size_t kWaitingChangesMax = 256;

  struct Callbacks {
    std::function<void(const std::string& line)> log;
    std::function<void()> wake;                  // Wakes the event loop, from any thread.
    std::function<void(uint64_t client)> queue;  // Adds the client to the ready ones.
  };

  // If the options have no guard or no store, the users are kept only in memory.
  UserWork(command::Host& host, const ServerOptions& options, Callbacks callbacks);
  ~UserWork();

  UserWork(const UserWork&) = delete;
  UserWork& operator=(const UserWork&) = delete;

  // Takes over new users, and wakes the clients whose wait has ended. May add clients to
  // `host.clients.killed`.
  void Advance();

  // Drops the changes that have not begun, and waits for the running one. Then `wake` is not called
  // any more.
  void Stop();

 private:
  class Inbox;
  struct OwnParts;

  // A change that waits for the other gateways.
  struct Spreading {
    uint64_t client = 0;
    std::shared_ptr<command::UserJob> job;
    uint64_t version = 0;
    uint64_t end_ms = 0;
  };

  void Start(uint64_t client, const std::shared_ptr<command::UserJob>& job);
  void StartChange(uint64_t client, const std::shared_ptr<command::UserJob>& job);
  void Finish(uint64_t client, const std::shared_ptr<command::UserJob>& job);
  void ReadNewerUsers();
  void TakeUsers();
  void ReleaseHeld();

  command::Host& host_;
  const std::function<void(uint64_t client)> queue_;
  const std::shared_ptr<Inbox>
      inbox_;  // PasswordVerifier may call back after this object has ended.
  std::unique_ptr<OwnParts> own_;
  users::Directory* directory_ = nullptr;
  users::UserStore* store_ = nullptr;
  uint64_t generation_ = 0;
  size_t running_jobs_ = 0;
  size_t running_changes_ = 0;
  std::deque<Spreading> spreading_;  // They count as running.
  uint64_t heard_version_ = 0;       // PeerState::newest_users at the last ReadNewerUsers().
  std::atomic<bool> is_read_queued_ = false;
  std::unique_ptr<Executor> changer_;
};

}  // namespace nokv::server
