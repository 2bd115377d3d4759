#include "ops/backup/online_copy/checkpoint_server.h"

#include "engine/base/random.h"
#include "engine/vfs/file_system.h"
#include "ops/backup/online_copy/checkpoint_socket.h"
#include "ops/backup/online_copy/last_backup.h"

#include <algorithm>
#include <cerrno>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <utility>
#include <vector>

namespace nokv::online_copy {
namespace {

constexpr absl::Duration kPauseWithoutDescriptors = absl::Milliseconds(100);

// A tool copies CURRENT last. So if that goes first, a tool that still reads the checkpoint fails,
// and never takes the rest of the files for all of them.
absl::Status RemoveCheckpoint(vfs::FileSystem& files, const std::string& path) {
  files.Remove(vfs::JoinPath(path, "CURRENT")).IgnoreError();
  ASSIGN_OR_RETURN(const std::vector<std::string> names, files.List(path));
  for (const std::string& name : names) RETURN_IF_ERROR(files.Remove(vfs::JoinPath(path, name)));
  return files.Remove(path);
}

}  // namespace

CheckpointServer::CheckpointServer(DB& db, std::string directory, Clock& clock, Warn warn,
                                   GatewayUsers users)
    : db_(db),
      directory_(std::move(directory)),
      checkpoints_(vfs::JoinPath(directory_, kCheckpointsName)),
      clock_(clock),
      warn_(std::move(warn)),
      users_(users),
      last_backup_ms_(ReadLastBackup(vfs::PosixFileSystem(), directory_)) {
  RemoveUnused();
  if (const absl::Status listening = Listen(); !listening.ok()) {
    warn_(fmt::format(
        "`nokv backup`, `checkpoint` and `user` work only while this gateway is stopped: {}",
        StdView(listening.message())));
    return;
  }
  thread_ = std::thread([this] { Run(); });
}

CheckpointServer::~CheckpointServer() {
  if (!thread_.joinable()) return;
  vfs::PosixFileSystem().Remove(vfs::JoinPath(directory_, kSocketName)).IgnoreError();
  ::eventfd_write(stop_.get(), 1);
  thread_.join();
  connections_.clear();
  RemoveUnused();
}

absl::Status CheckpointServer::Listen() {
  const int stop = ::eventfd(0, EFD_CLOEXEC);
  if (stop < 0) return ErrnoStatus(errno, "create an event for", directory_);
  stop_ = vfs::FileDescriptor(stop);
  ASSIGN_OR_RETURN(listener_, ListenIn(directory_));
  return absl::OkStatus();
}

void CheckpointServer::Run() {
  while (true) {
    std::vector<pollfd> watched = {{stop_.get(), POLLIN, 0}, {listener_.get(), POLLIN, 0}};
    for (const Connection& each : connections_) watched.push_back({each.socket.get(), POLLIN, 0});
    if (::poll(watched.data(), watched.size(), -1) < 0 && errno != EINTR) {
      clock_.SleepFor(kPauseWithoutDescriptors);
    }
    if (watched[0].revents != 0) return;
    // Connections that have ended make room before a new one is counted.
    if (connections_.remove_if([this](Connection& each) { return !Serve(each); }) > 0) {
      RemoveUnused();
    } else if (watched[1].revents != 0) {
      Accept();
    }
  }
}

void CheckpointServer::Accept() {
  const int accepted = ::accept4(listener_.get(), nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK);
  if (accepted < 0) return clock_.SleepFor(kPauseWithoutDescriptors);
  vfs::FileDescriptor socket(accepted);
  if (connections_.size() < kConnectionsMax) {
    connections_.push_back({.socket = std::move(socket)});
    return;
  }
  SendLine(socket, EncodeReply(UnavailableError("{} copies are running already", kConnectionsMax)));
}

bool CheckpointServer::Serve(Connection& connection) {
  if (!Receive(connection.socket, &connection.input)) return false;
  const size_t end = connection.input.find('\n');
  if (end == std::string::npos) return true;
  // A client waits for each reply, so nothing follows the request.
  const std::string request = std::exchange(connection.input, {}).substr(0, end);
  const absl::StatusOr<std::string> reply = Answer(request, connection);
  if (!reply.ok()) RemoveUnused();
  return SendLine(connection.socket, EncodeReply(reply));
}

absl::StatusOr<std::string> CheckpointServer::Answer(std::string_view request,
                                                     Connection& connection) {
  if (request.starts_with(kUsersRequest)) return connection.user_requests.Answer(users_, request);
  const bool has_checkpoint = !connection.checkpoint.empty();
  if (request == kCheckpointRequest && !has_checkpoint) return MakeCheckpoint(connection);
  if (request != kBackedUpRequest || !has_checkpoint) {
    return UnimplementedError("this gateway doesn't know the request");
  }
  last_backup_ms_ = connection.checkpoint_ms;
  RETURN_IF_ERROR(WriteLastBackup(vfs::PosixFileSystem(), directory_, connection.checkpoint_ms));
  return std::string();
}

absl::StatusOr<std::string> CheckpointServer::MakeCheckpoint(Connection& connection) {
  // The tool replays the unflushed log into its memory, and can't link that part. The checkpoint is
  // also complete if the flush fails.
  db_.Flush().IgnoreError();
  // A name is never used again, so a tool can't mix two checkpoints if the gateway restarts.
  std::string name = fmt::format("{:016x}", EntropySeed());
  connection.checkpoint_ms = clock_.WallMillis();
  RETURN_IF_ERROR(db_.Checkpoint(vfs::JoinPath(checkpoints_, name)));
  connection.checkpoint = name;
  return name;
}

void CheckpointServer::RemoveUnused() {
  vfs::FileSystem& files = vfs::PosixFileSystem();
  const absl::StatusOr<std::vector<std::string>> names = files.List(checkpoints_);
  if (!names.ok()) return;
  for (const std::string& name : *names) {
    const auto has_it = [&](const Connection& each) { return each.checkpoint == name; };
    if (std::any_of(connections_.begin(), connections_.end(), has_it)) continue;
    const absl::Status removed = RemoveCheckpoint(files, vfs::JoinPath(checkpoints_, name));
    if (removed.ok()) continue;
    warn_(fmt::format("an old checkpoint keeps its disk space: {}", StdView(removed.message())));
  }
  files.Remove(checkpoints_).IgnoreError();  // Succeeds if it is empty.
}

}  // namespace nokv::online_copy
