// The state of one client that commands read and change.
//
// Thread-safety: none; the event loop's thread owns it.
#pragma once

#include "gateway/backend/keyspace.h"
#include "gateway/clients/subscriptions.h"
#include "gateway/resp/writer.h"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace nokv::acl {
class Permissions;
}

namespace nokv::command {

struct Command;
struct Transfer;
struct UserJob;

// A command that waits for EXEC. It must not move, because `words` points into `bytes`.
struct QueuedCommand {
  const Command* named = nullptr;    // The command that the first word names.
  const Command* command = nullptr;  // `named`, or its subcommand.
  std::string bytes;
  std::vector<std::string_view> words;
};

// The stamps of watched keys, by database and key. EXEC shares them with the session, so that a
// WATCH that runs again also replaces the stamps that EXEC has taken.
using WatchedKeys = std::map<std::pair<int, std::string>, std::shared_ptr<backend::KeyStamp>>;

struct SubscriptionChange {
  Topic kind = Topic::kChannel;
  std::string name;
  bool is_added = false;  // False: the subscription was removed.
};

// A MULTI block: the commands that wait for EXEC.
struct Block {
  std::deque<QueuedCommand> commands;
  size_t bytes = 0;                                      // The memory for `commands`.
  bool is_refused = false;                               // A command was rejected, so EXEC fails.
  std::optional<int> database;                           // Chosen by the last SELECT in `commands`.
  WatchedKeys watched;                                   // EXEC moves them here from the session.
  std::vector<SubscriptionChange> subscription_changes;  // Made by the latest run of EXEC.
};

// A cluster-mode client's knowledge of another gateway.
struct Referral {
  uint64_t shard = 0;  // Shard::since_version.
  int slot = -1;       // The slot of the MOVED that named the gateway; -1: there was none.
  uint64_t moved_ms = 0;
};

// How a client has shown that it is its user. With kSentinelAccess it is none of the database: it
// has given the password of the sentinel port, or that port has none.
enum class Proof : uint8_t { kNone, kPassword, kGatewayPassword, kCertificate, kSentinelAccess };

// The port to which a client has connected (command/endpoints.h).
enum class Endpoint : uint8_t { kData, kSentinel, kReplica };

struct Session {
  // True if the client sleeps for as long as others decide. It is dropped if it stops sending.
  bool is_blocked() const { return is_asleep && user_job == nullptr && !is_held_for_start; }

  bool is_at_sentinel() const { return endpoint == Endpoint::kSentinel; }

  uint64_t id = 0;
  int file_descriptor = -1;
  Endpoint endpoint = Endpoint::kData;
  std::string peer_address;
  std::string local_address;
  uint64_t connected_ms = 0;  // From Host::now_ms().
  uint64_t active_ms = 0;

  int database = 0;
  resp::Protocol protocol = resp::Protocol::kResp2;
  bool is_authenticated = false;
  Proof proof = Proof::kNone;
  std::string user = "default";
  std::shared_ptr<const acl::Permissions> permissions;  // Null allows everything.

  std::string certificate_name;     // The CN of the verified certificate that the client has shown.
  bool closes_after_reply = false;  // No later command runs.
  std::shared_ptr<Block> block;     // Null outside MULTI.
  WatchedKeys watched;
  size_t watched_bytes = 0;
  std::string name;
  std::string library_name;
  std::string library_version;
  const Command* last_command = nullptr;

  bool wants_replies = true;  // Set by CLIENT REPLY.
  int skipped_replies = 0;    // How many replies to drop, including that of the running command.

  uint64_t undone_nanos = 0;       // When a command last failed with TRYAGAIN or UNKNOWN; 0: never.
  bool follows_failure = false;    // Later commands may have been sent before a failure was known.
  bool postpones = false;          // The client's remaining commands wait for a later batch.
  size_t wanted_reply_bytes = 0;   // The next command waits for a turn for a reply of this size.
  size_t granted_reply_bytes = 0;  // The rest of that turn.
  bool has_closed = false;         // The client will send nothing more.

  bool is_protected = false;         // Set by CLIENT NO-EVICT.
  bool leaves_access_times = false;  // Set by CLIENT NO-TOUCH.

  // None of the client's commands run, because it waits for a key (waiters.h), for a transfer or
  // for the end of a pause.
  bool is_asleep = false;
  bool was_woken = false;              // The client's next command is the one that has waited.
  size_t waiting_bytes = 0;            // The memory for the keys or the transfer that it waits for.
  std::shared_ptr<Transfer> transfer;  // The values that its MIGRATE sends, or null.
  std::string next_part;  // Where its FLUSHALL or FLUSHDB goes on. Empty if none is half done.

  // For command/access/sessions.h.
  std::shared_ptr<UserJob> user_job;  // The slow part of its AUTH or ACL, or null.
  bool is_held_for_start = false;     // It sleeps while Host::is_starting().
  bool has_waited_for_start = false;

  bool is_subscriber = false;     // The client has subscriptions (subscriptions.h).
  size_t subscription_bytes = 0;  // The memory for its subscriptions.
  size_t prefix_bytes = 0;        // The memory for its tracked prefixes (tracking.h).
  bool is_follower = false;       // Another gateway, which gets all messages.
  bool may_follow = true;         // False if the client needs a node's certificate for that.
  uint64_t gateway_id = 0;        // If the client is another gateway: its ID.

  // The start and the end of this gateway's slots in the last reply to CLUSTER NODES, for SYNC.
  std::optional<std::pair<int, int>> shown_slots;

  // For cluster mode (command/referrals.h).
  uint64_t membership_version = 0;  // When the client connected.
  std::vector<Referral> referrals;

  std::string output;     // Replies that are not sent yet.
  std::string postponed;  // Commands that wait for the next batch, encoded in RESP.
};

}  // namespace nokv::command
