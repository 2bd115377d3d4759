// Describes a command (name, arity, flags, keys) and the function that runs it.
//
// Handlers are plain functions of a Call. For a client's mistake they write an error reply and
// return OK. Any other status comes from the keyspace, and the backend writes the error reply. A
// handler may run more than once for one call (gateway/backend/keyspace.h).
//
// Thread-safety: the table is constant; a Call belongs to the event loop's thread.
#pragma once

#include "engine/base/status.h"
#include "gateway/backend/keyspace.h"
#include "gateway/clients/session.h"
#include "gateway/resp/writer.h"

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace nokv::command {

struct Host;
struct Trace;
struct Transfer;

// The reason why a client is blocked. It waits for one of these keys (waiters.h), or for the end of
// a transfer or a job.
struct KeyWait {
  backend::ObjectType type = backend::ObjectType::kList;
  uint64_t timeout_ms = 0;  // 0: it waits for ever.
  std::span<const std::string_view> keys;
  std::optional<std::string_view> group = {};  // The consumer group, in XREADGROUP.
  // Words that replace the command's own ones when it runs again: the index and the new word, in
  // ascending order.
  std::vector<std::pair<size_t, std::string>> new_words = {};
  std::shared_ptr<Transfer> transfer = {};  // Of MIGRATE (transfer.h).
  // If set, the command has done a part of its work. It runs again as soon as that is written, and
  // finds this place in Session::next_part.
  std::string next_part = {};
  std::shared_ptr<UserJob> user_job = {};  // Of AUTH and ACL (access/user_job.h).
};

// A change by a command for streams or hash fields for which Redis sends a keyspace event
// (key_events.h).
struct StreamEvent {
  std::string_view name;
  std::string_view key;
};

struct Call {
  std::span<const std::string_view> arguments;  // The words, beginning with the name; never empty.
  const Command* named = nullptr;               // The result of FindCommand() for the name.
  const Command* command = nullptr;             // Set by Dispatch() if the command may run.
  int database = 0;                             // The session's database when the call first ran.
  bool is_authenticated = false;                // The session's value when the call first ran.
  bool is_in_block = false;                     // The call came after MULTI when it first ran.
  bool is_executed = false;                     // EXEC or a script runs the call.
  bool is_repeated = false;                     // Has run before, so it is already counted.
  uint64_t random = 0;                          // A random number, the same in each run.
  std::shared_ptr<Block> executed = {};         // The block that this EXEC runs.
  // One stamp for each key of this WATCH. Set by its first complete run.
  std::vector<std::shared_ptr<backend::KeyStamp>> stamps = {};
  bool is_tracked = false;           // The client caches what it reads (tracking.h).
  bool has_waited = false;           // The client has waited, and this call runs again.
  std::optional<KeyWait> wait = {};  // Set instead of a reply if the client must wait.
  uint64_t elements_left = 1;        // Elements left at the key. Only for commands that can wait.
  std::vector<StreamEvent> stream_events = {};
  bool is_scripted = false;     // A script runs the call.
  Trace* trace = nullptr;       // Set if MONITOR or SLOWLOG needs the commands that run.
  std::string_view guess = {};  // If set, a script in a trial gets this instead of each nil.
  bool has_broken_tie = false;  // Redis may choose another result, which is just as right.
  // The session's permissions when the call first ran. Null allows everything.
  const acl::Permissions* permissions = nullptr;
  Session& session;
  Host& host;
  backend::Keyspace& keyspace;
  resp::Writer& reply;
};

using Handler = absl::Status (*)(Call& call);

// COMMAND INFO shows these flags with the names in command_commands.cc.
enum Flags : uint32_t {
  kWrite = 1u << 0,
  kReadOnly = 1u << 1,
  kDenyOom = 1u << 2,
  kAdmin = 1u << 3,
  kNoScript = 1u << 4,
  kLoading = 1u << 5,
  kStale = 1u << 6,
  kFast = 1u << 7,
  kNoAuth = 1u << 8,
  kAllowBusy = 1u << 9,
  kMovableKeys = 1u << 10,
  kSkipSlowlog = 1u << 11,
  kSkipMonitor = 1u << 12,
  kNoMandatoryKeys = 1u << 13,
  kBlocking = 1u << 14,
  kPubSub = 1u << 15,
  kNoAsyncLoading = 1u << 16,
  kNoMulti = 1u << 17,
  kAsking = 1u << 18,  // Is never redirected.

  // NoKV's own flags; COMMAND INFO doesn't show them.
  kOnlySentinel = 1u << 23,  // A subcommand that only the sentinel port has.
  kNamesStreams = 1u << 24,  // The first half of the words after STREAMS are keys.
  kPushes = 1u << 25,        // Replies with push messages, which CLIENT REPLY doesn't turn off.
  kCountsKeys = 1u << 26,    // Argument 2 is the number of the keys that follow it.
  kMayWrite = 1u << 27,      // May write without kWrite, such as EXEC or PFCOUNT.
  kDangerous = 1u << 28,     // Belongs to the category @dangerous.
  kUsesKeys = 1u << 29,      // Uses the keyspace, although it has neither kWrite nor kReadOnly.
  kRunsInBlock = 1u << 30,   // May run between MULTI and EXEC.
  kOverwrites = 1u << 31,    // Usually doesn't need the old values of its keys.
};

enum class Group : uint8_t {
  kBitmap,
  kCluster,
  kConnection,
  kGeneric,
  kGeo,
  kHash,
  kHyperLogLog,
  kList,
  kPubSub,
  kScripting,
  kSentinel,
  kServer,
  kSet,
  kSortedSet,
  kStream,
  kString,
  kTransactions
};

struct Command {
  std::string_view name;  // In lower case; "client|id" for a subcommand.
  int arity;              // Number of arguments including the name; -n: at least n.
  uint32_t flags;
  int first_key;  // 0: no keys.
  int last_key;   // Negative: counted from the end.
  int key_step;
  Handler handler;
  Group group;
  std::string_view since;
  std::string_view summary;
  std::string_view usage = {};  // Arguments of a subcommand, for HELP.
  std::span<const Command> subcommands = {};
};

// Every command, in alphabetical order.
std::span<const Command> Table();

// Returns the commands of Table(), then all subcommands.
std::span<const Command* const> AllCommands();

// Returns the command's index in AllCommands().
size_t PlaceOf(const Command& command);

// Finds a command by name, ignoring case. Returns null if the name is unknown.
const Command* FindCommand(std::string_view name);
const Command* FindSubcommand(const Command& command, std::string_view name);

// Finds a command by its full name: "get" or "client|id".
const Command* FindByFullName(std::string_view name);

// The indexes of a command's keys among its words: first, first + step, ... while less than end.
struct KeyPlaces {
  size_t first = 0;
  size_t end = 0;
  size_t step = 1;
};

KeyPlaces PlacesOfKeys(const Command& command, std::span<const std::string_view> arguments);

// Makes the same checks as Redis (known command, enough arguments, authenticated client,
// permissions), then runs the command. Between MULTI and EXEC or DISCARD, queues it instead.
absl::Status Dispatch(Call& call);

// Counts the call and runs the handler of `call.command`. Adds the call to `call.trace`, if that is
// set.
absl::Status RunHandler(Call& call);

// True if the command accepts this number of words, including its name.
bool HasArity(const Command& command, size_t words);

// Replies with an error and returns false if the key is too long to be stored.
bool CheckKeyFits(Call& call, std::string_view key);

// Checks all keys of a command that stores keys. For other commands, a key that is too long is just
// absent.
bool CheckKeysFit(Call& call, const Command& command);

// Ends all subscriptions of the client.
void Unsubscribe(Host& host, Session& session);

// Undoes the subscription changes of the block, because EXEC runs again or has failed.
void UndoSubscriptions(Host& host, Session& session, Block& block);

// Drops the client's MULTI block and its watched keys.
void EndBlock(Session& session);

inline constexpr std::string_view kSyntaxError = "ERR syntax error";
inline constexpr std::string_view kNotAnInteger = "ERR value is not an integer or out of range";
inline constexpr std::string_view kNotAFloat = "ERR value is not a valid float";
inline constexpr std::string_view kOutOfMemory =
    "OOM command not allowed when used memory > 'maxmemory'.";
inline constexpr std::string_view kWrongType =
    "WRONGTYPE Operation against a key holding the wrong kind of value";

}  // namespace nokv::command
