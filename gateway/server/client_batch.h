// Implements the batch that the event loop passes to a backend: the commands of one or more
// clients, with their sessions and replies.
//
// Replies are appended to the sessions' outputs in order. Each command remembers the position of
// its reply until the batch ends, so that a backend can run the command again or fail it. A
// repeated command runs with the session state of its first run. Commands that change only the
// session run once. In a MULTI block they run again with EXEC. If EXEC fails, the session gets back
// the database and the protocol that it had before EXEC.
//
// Some commands can't run yet: the replies or the computed values are too large, an earlier command
// of the client waits, or CLIENT PAUSE delays them. They go back to their clients' input and run in
// a later batch.
//
// Thread-safety: none.
#pragma once

#include "gateway/backend/backend.h"
#include "gateway/command/command.h"
#include "gateway/command/host.h"
#include "gateway/command/key_events.h"
#include "gateway/command/trace.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::server {

class ClientBatch final : public backend::CommandBatch {
 public:
  explicit ClientBatch(command::Host& host, size_t reply_bytes_max = SIZE_MAX)
      : host_(host), id_(host.messages.outbox.NewBatch()), reply_bytes_max_(reply_bytes_max) {}

  // Identifies this batch in the outbox, which has its commands' messages (clients/outbox.h).
  uint64_t id() const { return id_; }

  // The words of added commands. They are valid until Clear().
  std::vector<std::string_view>* words() { return &words_; }

  // Adds the command whose words are [first, first + count) of words().
  void Add(command::Session& session, size_t first, size_t count);

  // Notes that a client of this batch may have been waiting since `since_nanos`.
  void NoteWaiting(uint64_t since_nanos) {
    waiting_since_nanos_ = std::min(waiting_since_nanos_, since_nanos);
  }

  // Updates the statistics when the replies are final. The commands share the batch's time evenly.
  void CountReplies(uint64_t batch_nanos);

  // Returns the output for clients of MONITOR. Call this when the replies are final. If the output
  // has kMonitorBytesMax bytes or more, some lines are missing.
  std::string MonitorLines() const;

  // Returns the postponed commands to their sessions, which run them in a later batch.
  void ReturnPostponed();

  // Adds a read of keys that clients wait for, because another gateway, or another batch of this
  // one, may have changed them.
  void AddPoll(std::vector<command::WaitedKey> keys);

  // Lets clients sleep that must wait for a key, and wakes clients for which the batch may have
  // added elements (clients/waiters.h). Call this when the batch is done. `began_ms` is the time of
  // Host::now_ms() at which it began. Returns the keys that must be read again, because another
  // batch may have added elements since their clients looked.
  std::vector<command::WaitedKey> SettleWaits(uint64_t began_ms);

  // After SettleWaits(): the polled keys that may have something for a client that still sleeps.
  std::vector<command::WaitedKey> TakeUnsettled() { return std::exchange(unsettled_, {}); }

  // True if a PUBLISH or SPUBLISH outside of blocks and scripts has succeeded.
  bool HasPublished() const;

  // Replaces the replies of these commands by an error.
  void FailPublishing(const absl::Status& cause);

  // How many slow commands of MULTI blocks and scripts are kept for SLOWLOG.
  size_t slow_commands() const { return slow_commands_; }

  // If the batch has one client: how many bytes of its output won't change any more.
  size_t final_bytes() const { return final_bytes_; }

  // If the batch has one client: notes that `bytes` were inserted into its output at `offset`.
  void MoveReplies(size_t offset, size_t bytes);

  void Clear();

  size_t size() const override { return entries_.size(); }

  backend::Traits TraitsOf(size_t index) const override;

  uint64_t waiting_since_nanos() const override {
    return waiting_since_nanos_ == UINT64_MAX ? 0 : waiting_since_nanos_;
  }

  bool HasClosed(size_t index) const override { return entries_[index].session->has_closed; }

  void EndSoon() override { has_enough_ = true; }

  bool wants_expired_keys() const override {
    const bool tracks_keys = host_.messages.tracking.is_on() && !host_.backend.may_overlap();
    return (host_.event_classes & command::kExpiredEvent) != 0 || tracks_keys;
  }

  void NoteExpired(int database, std::string_view key) override {
    command::NoteRemovedKey(host_, command::kExpiredEvent, database, key);
  }

  void NoteEvicted(int database, std::string_view key) override {
    command::NoteRemovedKey(host_, command::kEvictedEvent, database, key);
  }

  void NoteEndedHash(int database, std::string_view key, uint64_t fields) override {
    command::NoteEndedHash(host_, database, key, fields);
  }

  void NameKeys(size_t index, std::vector<backend::KeyUse>* keys) const override;
  void NameBlockKeys(size_t index, std::vector<backend::KeyUse>* keys) const override;
  absl::Status Run(size_t index, backend::Keyspace& keyspace) override;

  void Try(size_t index, backend::Keyspace& keyspace) override;

  uint64_t CurrentRun() const override { return host_.messages.outbox.run(); }

  void ContinueRun(uint64_t run) override;

  void NoteDone(size_t index, uint64_t nanos) override;

  void Fail(size_t index, const absl::Status& cause) override;

 private:
  struct Entry {
    // With a constructor, the compiler doesn't fill the whole struct with zeros first.
    Entry(command::Session& client, size_t first, size_t count, const command::Command* found)
        : session(&client), first_word(first), words(count), named(found) {}

    command::Session* session;
    size_t first_word;
    size_t words;
    const command::Command* named;  // The command that the first word names; null if unknown.

    // Set by the first run.
    bool has_run = false;
    bool is_complete = false;   // The keyspace has not failed in the last run.
    bool is_skipped = false;    // Came after QUIT, so it doesn't run.
    bool is_postponed = false;  // Waits for a later batch.
    bool is_muted = false;      // The client wants no reply to it.
    int database = 0;
    resp::Protocol protocol = resp::Protocol::kResp2;
    bool is_authenticated = false;
    bool is_in_block = false;
    std::shared_ptr<const acl::Permissions> permissions = {};
    uint64_t random = 0;
    bool is_tracked = false;
    std::shared_ptr<command::Block> executed = {};      // The block that EXEC runs.
    std::shared_ptr<const command::Block> queued = {};  // The same, already while EXEC runs.
    std::vector<std::shared_ptr<backend::KeyStamp>> stamps = {};  // Taken by WATCH.
    std::optional<command::KeyWait> wait;  // The client must wait instead of getting a reply.
    bool was_woken = false;                // The client has waited before this run.
    bool held_back = false;                // Later commands were postponed because of a wait.
    uint64_t elements_left = 1;
    uint64_t run = 0;  // The number of the latest run (outbox.h).
    const command::Command* command = nullptr;
    size_t reply_offset = 0;
    size_t reply_bytes = 0;
    uint64_t nanos = 0;                          // The time that the command took.
    std::unique_ptr<command::Trace> trace = {};  // Of the last run.
  };

  // The parts of a session that SELECT and HELLO change.
  struct Choices {
    int database = 0;
    resp::Protocol protocol = resp::Protocol::kResp2;
  };

  static bool IsExec(const command::Command* command);

  static bool HasPublished(const Entry& entry);

  // Returns the database that is selected after a command of a MULTI block.
  static int DatabaseAfter(const command::QueuedCommand& queued, int database);

  // True for the entry of AddPoll().
  bool IsPoll(const Entry& entry) const { return entry.session == &poll_session_; }

  void TryCommand(const Entry& entry, const command::Command& named,
                  std::span<const std::string_view> words, int database,
                  backend::Keyspace& keyspace);
  void GiveScriptsTime();
  void CountReplyBytes(size_t added, size_t removed);
  absl::Status Poll(backend::Keyspace& keyspace);
  absl::Status WaitAgain(size_t index);
  void NoteAdditions(const Entry& entry);
  void WakeForPolled(uint64_t now_ms);
  bool Postpones(Entry& entry);
  void LimitLargeReply(size_t index);
  bool IsHeld(const Entry& entry) const;
  void StartTrace(Entry& entry);
  void EndTrace(const Entry& entry);
  void NoteSlow(const Entry& entry);
  absl::Status RunFirst(Entry& entry, backend::Keyspace& keyspace);
  absl::Status RunAgain(size_t index, backend::Keyspace& keyspace);
  absl::Status RunBlockAgain(size_t index, backend::Keyspace& keyspace, std::string* out);
  void ChooseAfter(size_t index, const Choices& choices);
  absl::Status Dispatch(Entry& entry, backend::Keyspace& keyspace, std::string* out);
  void ReplaceReply(size_t index, std::string reply);
  void NoteFirstRun(Entry& entry);

  command::Host& host_;
  const uint64_t id_;
  const size_t reply_bytes_max_;
  std::vector<std::string_view> words_;
  std::vector<Entry> entries_;
  uint64_t waiting_since_nanos_ = UINT64_MAX;
  size_t reply_bytes_ = 0;
  size_t final_bytes_ = 0;
  bool has_enough_ = false;  // The commands have needed so much that the rest must wait.
  bool has_postponed_ = false;
  bool has_waits_ = false;  // A client has waited, or must wait.

  // For the times of commands. Commands of an embedded database run one after the other, so the end
  // of one is the start of the next, and the clock is read once for each.
  uint64_t ended_nanos_ = 0;  // 0: something else has happened since the last command ended.

  // Totals of all traces, which limit their memory.
  size_t monitor_bytes_ = 0;
  size_t slow_commands_ = 0;
  size_t first_slow_ = 0;  // No command before this index has slow commands in its trace.

  command::Session poll_session_;
  std::vector<command::WaitedKey> polled_;  // The keys that AddPoll() reads.
  std::vector<command::WaitedKey> unsettled_;
  // Indexes in `polled_` of the keys that exist. Streams are always included, with a hash of the
  // object, or 0 if there is none.
  std::vector<std::pair<size_t, uint64_t>> found_;
};

// Cancels the client's transfer, if it has one.
void EndTransfer(command::Session& session);

// The error reply for a failure of the keyspace. Its code tells the client whether to retry.
std::string DescribeFailure(const absl::Status& cause);

}  // namespace nokv::server
