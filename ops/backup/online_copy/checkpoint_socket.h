// The Unix socket through which `nokv` gets a checkpoint from the gateway that has a database open.
//
// The socket is in the database's directory, so it is found through any mount of it. Only the
// gateway's user and root may connect. Each request and each reply is a line:
//
//   "checkpoint" -> "0 " name        .checkpoints/name exists until the connection ends.
//   "backed-up"  -> "0 "             A backup of this checkpoint is complete.
//   any request  -> code " " text    A failure, with the number of an absl::StatusCode.
//
// users_socket.h has more requests. No request has a path, so the gateway writes only in its own
// directory.
//
// Thread-safety: safe; the functions have no state.
#pragma once

#include "engine/base/status.h"
#include "engine/vfs/posix_io.h"

#include <absl/functional/function_ref.h>

#include <cstddef>
#include <string>
#include <string_view>

namespace nokv::online_copy {

// The names are hidden, so the engine takes a directory with only these for an empty one.
inline constexpr std::string_view kSocketName = ".socket";
inline constexpr std::string_view kCheckpointsName = ".checkpoints";

inline constexpr std::string_view kCheckpointRequest = "checkpoint";
inline constexpr std::string_view kBackedUpRequest = "backed-up";

inline constexpr size_t kLineBytesMax = 8 << 10;

// These return sockets that don't block. The directory's path may have any length. ListenIn()
// replaces an old socket, so the caller must hold the directory's lock. ConnectTo() returns
// NotFound if nobody listens.
absl::StatusOr<vfs::FileDescriptor> ListenIn(const std::string& directory);
absl::StatusOr<vfs::FileDescriptor> ConnectTo(const std::string& directory);

// Returns false if the connection has ended or is full.
bool SendLine(const vfs::FileDescriptor& socket, std::string_view line);

// Appends what has arrived. Returns false if the connection has ended, or `input` is too long.
bool Receive(const vfs::FileDescriptor& socket, std::string* input);

// Sends a request and waits for its reply. Calls `keep_waiting` after each kReplyWaitMs, and stops
// with its error.
inline constexpr int kReplyWaitMs = 100;
absl::StatusOr<std::string> Ask(const vfs::FileDescriptor& socket, std::string_view request,
                                absl::FunctionRef<absl::Status()> keep_waiting);

std::string EncodeReply(const absl::StatusOr<std::string>& reply);
absl::StatusOr<std::string> DecodeReply(std::string_view line);

}  // namespace nokv::online_copy
