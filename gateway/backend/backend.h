// Runs commands, which the event loop passes in batches. For an embedded database, a batch has the
// commands of all clients from one pass over the sockets, and its changes become durable together.
// For a cluster, each client has its own batch.
//
// Thread-safety: one thread calls Execute(); functions marked safe may be called from any thread.
#pragma once

#include "gateway/backend/key_encoding.h"
#include "gateway/backend/keyspace.h"

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string_view>
#include <vector>

namespace nokv::backend {

class Snapshot;

// The commands with which a command can share a transaction.
enum class Batching : uint8_t {
  kNone,     // Its effects must follow those of earlier commands, and running again repeats none.
  kEarlier,  // It may wait for a key. Then the client's later commands must not have run.
  kAny,
};

// Properties of a command that are known before it runs.
struct Traits {
  uint64_t client = 0;       // Client ID. Commands of one client take effect in order.
  bool may_write = false;    // False if the command never changes data.
  bool is_addition = false;  // It only calls Keyspace::Add().
  bool is_script = false;
  Batching batching = Batching::kNone;
  // True if an earlier command of the client was not done in time or has an unknown outcome, and
  // the client sent this one before it got that reply.
  bool follows_failure = false;
  size_t bytes = 0;  // The size of its words. For EXEC, this includes the queued commands.
};

// Commands in the order in which they take effect. The implementation keeps their replies.
class CommandBatch {
 public:
  virtual ~CommandBatch() = default;

  virtual size_t size() const = 0;

  virtual Traits TraitsOf(size_t index) const = 0;

  // Monotonic time at which the oldest command may have arrived; 0 means just now.
  virtual uint64_t waiting_since_nanos() const { return 0; }

  // True if the client of command `index` will send nothing more. It has probably gone.
  virtual bool HasClosed(size_t /*index*/) const { return false; }

  // Postpones the commands that have not run yet to a later batch. Run() does nothing for them.
  virtual void EndSoon() {}

  // Appends the keys that command `index` names in its arguments, so that a backend can read the
  // keys of a whole batch together. A hint: a command may use other keys too.
  virtual void NameKeys(size_t index, std::vector<KeyUse>* keys) const = 0;

  // If command `index` is EXEC, appends the keys of the commands that the client has queued so far.
  // The keys are valid until a command of the client runs.
  virtual void NameBlockKeys(size_t /*index*/, std::vector<KeyUse>* /*keys*/) const {}

  // Runs command `index`. Its reply replaces that of an earlier run. Fails only if the keyspace
  // fails: a command that replies with an error of its own returns OK.
  virtual absl::Status Run(size_t index, Keyspace& keyspace) = 0;

  // Runs the command as well as it can over the keyspace of a trial, and drops the reply. Changes
  // nothing else. Any command may be tried at any time, also while it is suspended.
  virtual void Try(size_t /*index*/, Keyspace& /*keyspace*/) {}

  // If a command is suspended while others run, call the first function before that. Afterwards
  // pass its result to the second one.
  virtual uint64_t CurrentRun() const { return 0; }

  virtual void ContinueRun(uint64_t /*run*/) {}

  // Returns true if the backend should call NoteExpired().
  virtual bool wants_expired_keys() const { return false; }

  // Reports a key that the backend has removed because it had expired. Call this when the removal
  // is durable.
  virtual void NoteExpired(int /*database*/, std::string_view /*key*/) {}

  // Reports a key that the backend has evicted, before any command of the batch has run.
  virtual void NoteEvicted(int /*database*/, std::string_view /*key*/) {}

  // Reports a hash that the backend has removed because its last fields had expired.
  virtual void NoteEndedHash(int /*database*/, std::string_view /*key*/, uint64_t /*fields*/) {}

  // Reports that the reply of command `index` is final, and how long it took with its waits. Only
  // backends whose batches overlap call this.
  virtual void NoteDone(size_t /*index*/, uint64_t /*nanos*/) {}

  // Replaces the reply of command `index` by an error, because its change was lost or a read
  // failed. A command that has run and uses no data keeps its reply.
  virtual void Fail(size_t index, const absl::Status& cause) = 0;
};

// Says that a key should be read again. If `is_watched`, its next change calls this again.
using KeyHint = std::function<void(bool is_watched)>;

class Backend {
 public:
  virtual ~Backend() = default;

  // Runs every command, makes the changes durable, then calls `done`, either before returning or
  // later from any thread. Before `done` is called, `commands` must stay valid, and no other batch
  // may begin unless may_overlap() is true. Calls Fail() only for commands that failed themselves.
  // An empty batch gives the backend time for periodic tasks such as expiry.
  virtual void Execute(CommandBatch& commands, std::function<void()> done) = 0;

  // True if the last batch has left periodic tasks that are due. The next batch should then begin
  // at once, even if it is empty.
  virtual bool is_behind() const { return false; }

  // Returns some hashes with expired fields, if the backend can find them without waiting.
  virtual std::vector<DecodedKey> FindDueHashes() { return {}; }

  // True if a batch may begin before an earlier one is done. A client may be in one batch at a
  // time. Such a backend calls the function of SetWaker() when it has work, and does this work in
  // Continue(), which must run on the thread of Execute().
  virtual bool may_overlap() const { return false; }

  // `wake` may be called on any thread until it is replaced.
  virtual void SetWaker(std::function<void()> /*wake*/) {}

  virtual void Continue() {}

  // Size of the values that the backend keeps for batches that are not done.
  virtual size_t held_bytes() const { return 0; }

  // True if other processes can change the data at any time.
  virtual bool has_other_writers() const { return false; }

  // Lets Continue() call `hint`, for as long as that exists.
  virtual void HintChanges(int /*database*/, std::string_view /*key*/,
                           const std::weak_ptr<KeyHint>& /*hint*/) {}

  // Returns the data as it is now (snapshot.h), with the changes of all batches that are done. This
  // call and the snapshot's reads can wait for long, so use another thread than that of Execute().
  // They fail soon after `is_cancelled` is set, which must outlive the snapshot. Safe.
  virtual absl::StatusOr<std::shared_ptr<Snapshot>> OpenSnapshot(
      const std::atomic<bool>& /*is_cancelled*/) {
    return UnimplementedError("this backend has no snapshots");
  }

  // Key counts as of the last finished batch. Safe.
  virtual KeyCounts Counts(int database) const = 0;

  // Number of keys removed because they had expired. Safe.
  virtual uint64_t expired_keys() const = 0;
};

}  // namespace nokv::backend
