// Makes checkpoints of an open database for other processes (checkpoint_socket.h), on a thread of
// its own. It also lets them read and change the users (users_socket.h).
//
// Thread-safety: safe.
#pragma once

#include "engine/base/clock.h"
#include "engine/db.h"
#include "engine/vfs/posix_io.h"
#include "ops/backup/online_copy/users_socket.h"

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <string>
#include <string_view>
#include <thread>

namespace nokv::online_copy {

class CheckpointServer {
 public:
  // Each connection has at most one checkpoint, which keeps the space of old files in use.
  static constexpr size_t kConnectionsMax = 4;

  using Warn = std::function<void(const std::string& text)>;

  // Removes the checkpoints that a killed process has left. If it can't listen, it only warns. `db`
  // must have `directory` open. It and the objects of `users` must outlive the server.
  CheckpointServer(DB& db, std::string directory, Clock& clock, Warn warn, GatewayUsers users = {});

  // Removes the socket and all checkpoints.
  ~CheckpointServer();

  CheckpointServer(const CheckpointServer&) = delete;
  CheckpointServer& operator=(const CheckpointServer&) = delete;

  // The time of the last backup's data in Unix milliseconds, or 0 if there has been none.
  const std::atomic<uint64_t>& last_backup_ms() const { return last_backup_ms_; }

 private:
  struct Connection {
    vfs::FileDescriptor socket = {};
    std::string input = {};
    std::string checkpoint = {};  // Its name, or empty if there is none.
    uint64_t checkpoint_ms = 0;
    UserRequests user_requests = {};
  };

  absl::Status Listen();
  void Run();
  void Accept();
  // Returns false if the connection has ended.
  bool Serve(Connection& connection);
  absl::StatusOr<std::string> Answer(std::string_view request, Connection& connection);
  absl::StatusOr<std::string> MakeCheckpoint(Connection& connection);
  // Removes the checkpoints that no connection has.
  void RemoveUnused();

  DB& db_;
  const std::string directory_;
  const std::string checkpoints_;
  Clock& clock_;
  const Warn warn_;
  const GatewayUsers users_;
  std::atomic<uint64_t> last_backup_ms_;
  vfs::FileDescriptor listener_;
  vfs::FileDescriptor stop_;           // An eventfd.
  std::list<Connection> connections_;  // Only `thread_` uses them while it runs.
  std::thread thread_;
};

}  // namespace nokv::online_copy
