// A checkpoint that a running gateway keeps for this process (checkpoint_socket.h). It has every
// write that was acknowledged before it was requested. The gateway removes it when this object is
// destroyed, when this process dies, or when the gateway stops.
//
// Thread-safety: none.
#pragma once

#include "engine/base/status.h"
#include "engine/vfs/posix_io.h"
#include "ops/backup/online_copy/checkpoint_socket.h"

#include <absl/functional/function_ref.h>

#include <string>
#include <string_view>
#include <utility>

namespace nokv::online_copy {

class HeldCheckpoint {
 public:
  // Called after each kWaitMs without a reply. An error ends the wait.
  using KeepWaiting = absl::FunctionRef<absl::Status()>;
  static constexpr int kWaitMs = kReplyWaitMs;

  // `socket` is from ConnectTo(directory). Unavailable if the gateway stops or is too busy. Other
  // errors are those of its DB::Checkpoint().
  static absl::StatusOr<HeldCheckpoint> Request(vfs::FileDescriptor socket,
                                                const std::string& directory,
                                                KeepWaiting keep_waiting);

  const std::string& path() const { return path_; }

  // True if the gateway has stopped.
  bool is_lost() const;

  // Tells the gateway that a backup of this checkpoint is complete.
  absl::Status NoteBackup(KeepWaiting keep_waiting);

 private:
  explicit HeldCheckpoint(vfs::FileDescriptor socket) : socket_(std::move(socket)) {}

  vfs::FileDescriptor socket_;
  std::string path_;
};

}  // namespace nokv::online_copy
