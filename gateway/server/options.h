// Limits of the event loop. The defaults suit a production server; tests use small ones.
//
// Thread-safety: values.
#pragma once

#include <cstddef>
#include <cstdint>

namespace nokv::users {
struct Guard;
class UserStore;
}  // namespace nokv::users

namespace nokv::server {

struct ServerOptions {
  // The certificates and the users, and the place where ACL SETUSER stores users. Each may be null,
  // and must outlive the server.
  const users::Guard* guard = nullptr;
  users::UserStore* user_store = nullptr;

  // Refuses clients of other machines, except nodes, while anybody could use the default user.
  bool needs_password_for_others = false;

  size_t clients_max = 10'000;

  // A connection is closed if its TLS handshake takes longer. If more handshakes are unfinished,
  // the oldest one of the host with the most is closed. They don't count as clients.
  uint64_t handshake_ms_max = 10'000;
  size_t handshakes_max = 1024;

  // Limits for one client in one batch of commands. The rest of its input waits for the next batch,
  // so that a busy client doesn't starve the others.
  size_t read_bytes_per_batch = 256 << 10;
  size_t commands_per_batch = 4096;

  // Limits for one batch of commands over all clients. They bound the size of the write batch and
  // the latency of the first command.
  size_t batch_commands_max = 16'384;
  size_t batch_bytes_max = 8 << 20;

  // Large commands and replies take turns at the first limit (buffer_turns.h). If batches may
  // overlap, all clients wait while the small commands of the open batches have twice that size, or
  // while the values that the commands have read are larger than the second limit.
  size_t open_bytes_max = 64 << 20;
  size_t read_bytes_max = 256 << 20;

  // Limit for the replies of all batches that are not done yet. Commands that have not run when it
  // is reached wait for a later batch.
  size_t batch_reply_bytes_max = 64 << 20;

  // On two processors, the thread that sends replies takes turns with the clients on this machine.
  // It is used for them only if the replies are short, and a client's commands take longer than
  // this: about three times as long as a send().
  uint64_t local_sender_nanos_min = 16'000;

  // Whether the sockets of a batch share system calls, if the kernel allows that.
  bool uses_io_uring = true;

  // While a client has more unread replies than this, its commands wait in its query buffer.
  size_t output_pause_bytes = 1 << 20;

  // A client that exceeds one of these limits is disconnected.
  size_t query_bytes_max = size_t{1} << 30;   // Commands that have not run.
  size_t output_bytes_max = size_t{1} << 30;  // Replies that the client has not read.

  // A subscriber is also disconnected if it has `subscriber_bytes_max` of unread messages, or if it
  // has had `subscriber_bytes_soft` for longer than `subscriber_soft_ms`.
  size_t subscriber_bytes_max = 32 << 20;
  size_t subscriber_bytes_soft = 8 << 20;
  uint64_t subscriber_soft_ms = 60'000;

  // Another gateway of the cluster is disconnected if it has this many bytes of unread messages.
  size_t follower_bytes_max = 256 << 20;

  // Limit for the query and output bytes of all clients together. Above it, the client that uses
  // most is disconnected.
  size_t clients_bytes_max = size_t{1} << 30;

  int64_t argument_bytes_max = 512 << 20;
};

}  // namespace nokv::server
