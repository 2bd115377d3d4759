#include "ops/backup/online_copy/checkpoint_client.h"

#include "engine/vfs/file_system.h"
#include "ops/backup/online_copy/checkpoint_socket.h"

#include <poll.h>

namespace nokv::online_copy {

absl::StatusOr<HeldCheckpoint> HeldCheckpoint::Request(vfs::FileDescriptor socket,
                                                       const std::string& directory,
                                                       KeepWaiting keep_waiting) {
  HeldCheckpoint held(std::move(socket));
  ASSIGN_OR_RETURN(const std::string name, Ask(held.socket_, kCheckpointRequest, keep_waiting));
  if (name.empty() || name.find_first_not_of("0123456789abcdef") != std::string::npos) {
    return UnimplementedError("the gateway's checkpoint has an unknown kind of name");
  }
  held.path_ = vfs::JoinPath(vfs::JoinPath(directory, kCheckpointsName), name);
  return held;
}

bool HeldCheckpoint::is_lost() const {
  pollfd watched{socket_.get(), 0, 0};
  return ::poll(&watched, 1, 0) > 0;
}

absl::Status HeldCheckpoint::NoteBackup(KeepWaiting keep_waiting) {
  return Ask(socket_, kBackedUpRequest, keep_waiting).status();
}

}  // namespace nokv::online_copy
