#include "ops/backup/online_copy/checkpoint_socket.h"

#include "engine/vfs/file_system.h"

#include <absl/strings/numbers.h>

#include <algorithm>
#include <cerrno>
#include <fcntl.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

namespace nokv::online_copy {
namespace {

constexpr int kSocketBacklog = 64;

struct SocketPlace {
  std::string path = {};
  vfs::FileDescriptor socket = {};
  vfs::FileDescriptor directory = {};  // `address` may refer to it.
  sockaddr_un address = {};

  const sockaddr* general() const { return reinterpret_cast<const sockaddr*>(&address); }
};

// An address has only 107 bytes. So a longer path leads through a descriptor of the directory.
absl::StatusOr<SocketPlace> NewSocketFor(const std::string& directory) {
  SocketPlace place{.path = vfs::JoinPath(directory, kSocketName)};
  std::string name = place.path;
  if (name.size() >= sizeof(place.address.sun_path)) {
    ASSIGN_OR_RETURN(place.directory, vfs::OpenDescriptor(directory, O_PATH | O_DIRECTORY));
    name = fmt::format("/proc/self/fd/{}/{}", place.directory.get(), kSocketName);
  }
  place.address.sun_family = AF_UNIX;
  name.copy(place.address.sun_path, name.size());
  const int socket = ::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  if (socket < 0) return ErrnoStatus(errno, "create a socket for", place.path);
  place.socket = vfs::FileDescriptor(socket);
  return place;
}

}  // namespace

absl::StatusOr<vfs::FileDescriptor> ListenIn(const std::string& directory) {
  ASSIGN_OR_RETURN(SocketPlace place, NewSocketFor(directory));
  ::unlink(place.path.c_str());
  // The file gets the socket's mode. So it is private from its first moment on.
  if (::fchmod(place.socket.get(), S_IRUSR | S_IWUSR) != 0 ||
      ::bind(place.socket.get(), place.general(), sizeof(place.address)) != 0 ||
      ::listen(place.socket.get(), kSocketBacklog) != 0) {
    return ErrnoStatus(errno, "listen on", place.path);
  }
  return std::move(place.socket);
}

absl::StatusOr<vfs::FileDescriptor> ConnectTo(const std::string& directory) {
  ASSIGN_OR_RETURN(SocketPlace place, NewSocketFor(directory));

  // Root may run this for the directory of another user, whose link could name any socket.
  struct stat info {};

  if (::lstat(place.path.c_str(), &info) != 0) return ErrnoStatus(errno, "find", place.path);
  if (!S_ISSOCK(info.st_mode)) return NotFoundError("{}: is not a socket", place.path);
  if (::connect(place.socket.get(), place.general(), sizeof(place.address)) == 0) {
    return std::move(place.socket);
  }
  if (errno == ECONNREFUSED)
    return NotFoundError("{}: no process listens on this socket", place.path);
  return ErrnoStatus(errno, "connect to", place.path);
}

bool SendLine(const vfs::FileDescriptor& socket, std::string_view line) {
  const std::string bytes = std::string(line) + '\n';
  return ::send(socket.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL) == std::ssize(bytes);
}

bool Receive(const vfs::FileDescriptor& socket, std::string* input) {
  char bytes[1024];
  const ssize_t size = ::recv(socket.get(), bytes, sizeof(bytes), 0);
  if (size <= 0) return size < 0 && (errno == EAGAIN || errno == EINTR);
  input->append(bytes, static_cast<size_t>(size));
  return input->size() <= kLineBytesMax;
}

absl::StatusOr<std::string> Ask(const vfs::FileDescriptor& socket, std::string_view request,
                                absl::FunctionRef<absl::Status()> keep_waiting) {
  SendLine(socket, request);  // If this fails, the gateway may have sent the reason.
  std::string input;
  while (!input.ends_with('\n')) {
    pollfd watched{socket.get(), POLLIN, 0};
    if (::poll(&watched, 1, kReplyWaitMs) <= 0) RETURN_IF_ERROR(keep_waiting());
    if (!Receive(socket, &input)) return UnavailableError("the gateway has stopped");
  }
  input.pop_back();
  return DecodeReply(input);
}

std::string EncodeReply(const absl::StatusOr<std::string>& reply) {
  const std::string_view text =
      reply.ok() ? std::string_view(*reply) : StdView(reply.status().message());
  std::string line = fmt::format("{} {}", static_cast<int>(reply.status().code()),
                                 text.substr(0, kLineBytesMax / 2));
  std::replace(line.begin(), line.end(), '\n', ' ');
  return line;
}

absl::StatusOr<std::string> DecodeReply(std::string_view line) {
  const size_t space = line.find(' ');
  int code = 0;
  if (space == std::string_view::npos ||
      !absl::SimpleAtoi(AbslView(line.substr(0, space)), &code)) {
    return UnimplementedError("the gateway's reply has an unknown form");
  }
  const std::string_view text = line.substr(space + 1);
  if (code == 0) return std::string(text);
  return absl::Status(static_cast<absl::StatusCode>(code), AbslView(text));
}

}  // namespace nokv::online_copy
