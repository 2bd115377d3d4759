#include "lib/net/grpc/connection_limit.h"

#include <sys/stat.h>

namespace nokv::net {
namespace {

// With this pause for each connection, counting takes a few percent of a core at most.
constexpr uint64_t kCountPauseNanos = 20'000;

// Returns 0 if the descriptor is not a socket.
uint64_t SocketInodeOf(int descriptor) {
  struct stat info = {};
  return fstat(descriptor, &info) == 0 && S_ISSOCK(info.st_mode) ? info.st_ino : 0;
}

}  // namespace

void ConnectionLimit::Add(const Descriptor& socket) {
  inodes_[socket.number()] = SocketInodeOf(socket.number());
}

bool ConnectionLimit::HasRoom(size_t connections_max) {
  if (inodes_.size() >= connections_max && clock_.MonotonicNanos() >= next_count_nanos_) {
    std::erase_if(inodes_,
                  [](const auto& item) { return SocketInodeOf(item.first) != item.second; });
    next_count_nanos_ = clock_.MonotonicNanos() + inodes_.size() * kCountPauseNanos;
  }
  state_.SetFull(inodes_.size() >= connections_max);
  return !is_full();
}

}  // namespace nokv::net
