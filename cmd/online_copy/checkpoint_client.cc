#include "cmd/online_copy/checkpoint_client.h"

#include "cmd/online_copy/checkpoint_socket.h"
#include "engine/vfs/file_system.h"

#include <poll.h>

namespace nokv::online_copy {

absl::StatusOr<HeldCheckpoint> HeldCheckpoint::Request(vfs::FileDescriptor socket,
                                                       const std::string& directory,
                                                       KeepWaiting keep_waiting) {
  HeldCheckpoint held(std::move(socket));
  ASSIGN_OR_RETURN(const std::string name, held.Ask(kCheckpointRequest, keep_waiting));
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
  return Ask(kBackedUpRequest, keep_waiting).status();
}

absl::StatusOr<std::string> HeldCheckpoint::Ask(std::string_view request,
                                                KeepWaiting keep_waiting) {
  SendLine(socket_, request);  // If this fails, the gateway may have sent the reason.
  std::string input;
  while (!input.ends_with('\n')) {
    pollfd watched{socket_.get(), POLLIN, 0};
    if (::poll(&watched, 1, kWaitMs) <= 0) RETURN_IF_ERROR(keep_waiting());
    if (!Receive(socket_, &input)) return UnavailableError("the gateway has stopped");
  }
  input.pop_back();
  return DecodeReply(input);
}

}  // namespace nokv::online_copy
