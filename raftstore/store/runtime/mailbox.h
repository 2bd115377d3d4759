// Queues inputs from other threads for the store's loop.
//
// A round takes all queued inputs at once. Admission limits the number of commands, and this class
// limits the number of messages. Tasks need no limit: they are replies to requests of the loop, or
// calls whose number the caller limits.
//
// Invariant: at most one round runs at a time. While an input waits, a round is running or
// scheduled. If the engine has to wait inside a round, it may run other tasks of the executor. If
// one of these tasks is the next round, that round is postponed until the current one ends.
//
// Thread-safety: safe.
#pragma once

#include "engine/base/executor.h"
#include "engine/base/mutex.h"
#include "raftstore/store/runtime/options.h"
#include "raftstore/store/runtime/pending.h"
#include "raftstore/transport/dependencies.h"

#include <functional>
#include <memory>
#include <vector>

namespace nokv::store {

struct Received {
  StoreId from = 0;
  std::vector<transport::Envelope> messages;
  bool is_end = false;  // Instead of messages: the last stream from the store has ended.
};

struct Inputs {
  std::vector<std::function<void()>> tasks;  // Replies to requests of the loop, and calls.
  std::vector<Received> received;
  std::vector<transport::Undelivered> undelivered;
  std::vector<std::unique_ptr<Pending>> commands;

  bool empty() const {
    return tasks.empty() && received.empty() && undelivered.empty() && commands.empty();
  }
};

class Mailbox : public std::enable_shared_from_this<Mailbox> {
 public:
  // Handles the inputs. Returns true if another round should follow even without new inputs.
  using Round = std::function<bool(Inputs inputs)>;

  Mailbox(Executor& loop, const StoreOptions& options)
      : loop_(loop),
        options_(options),
        admission_(options.commands_max, options.command_bytes_max),
        watch_admission_(options.watchers_max, options.watcher_bytes_max) {}

  // Starts to run rounds.
  void Start(Round round);

  // Waits for the running round and drops all waiting inputs. After that no round runs.
  void Close();

  // Counts all commands that the store has not finished, in the mailbox or in its peers.
  Admission& admission() { return admission_; }

  // Calls of watchers wait for a long time, so they must not take the room of other commands.
  Admission& watch_admission() { return watch_admission_; }

  void Submit(std::unique_ptr<Pending> command);

  // Queues messages, or drops them if there is no room.
  void Receive(StoreId from, std::vector<transport::Envelope> messages);
  void Return(std::vector<transport::Undelivered> undelivered);

  // Queues the end of a store's streams behind its messages. It counts as a message.
  void Disconnect(StoreId from);

  // Runs `task` at the start of a round. Drops it if the mailbox is closed before that.
  void Post(std::function<void()> task);

  // Schedules a round, even if no input waits.
  void Wake();

  uint64_t messages_dropped();

 private:
  // Releases the lock for a moment.
  void WakeLocked() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Run();

  Executor& loop_;
  const StoreOptions options_;
  Admission admission_;
  Admission watch_admission_;

  Mutex mutex_;
  CondVar changed_;
  Round round_ ABSL_GUARDED_BY(mutex_);
  Inputs waiting_ ABSL_GUARDED_BY(mutex_);
  size_t messages_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t message_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t messages_dropped_ ABSL_GUARDED_BY(mutex_) = 0;
  int waking_ ABSL_GUARDED_BY(mutex_) = 0;  // Threads that are submitting a round.
  bool is_closed_ ABSL_GUARDED_BY(mutex_) = false;
  bool is_scheduled_ ABSL_GUARDED_BY(mutex_) = false;
  bool is_running_ ABSL_GUARDED_BY(mutex_) = false;
  bool runs_again_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace nokv::store
