// Collects the messages that commands send. They are delivered when the batch of the command is
// done.
//
// A backend may run a command again, or its change may fail. So each message belongs to one run of
// a command. When a run is repeated or fails, its messages are dropped.
//
// Thread-safety: none; the event loop's thread owns it.
#pragma once

#include "gateway/clients/subscriptions.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace nokv::command {

struct Message {
  Topic kind = Topic::kChannel;  // kPattern is not used here.
  std::string channel;
  std::string payload;
  bool is_from_peer = false;  // Another gateway has sent this message to all gateways.

  // For kReadKey and kChangedKey, `channel` is a key and `client` the client that has used it
  // (tracking.h). kNoKeys means that any key may have changed, for example because a whole database
  // was removed.
  uint64_t client = 0;
  uint64_t expires_in_ms = 0;  // For kReadKey; 0: the key has no expiry, or its end is reported.
};

class Outbox {
 public:
  // Returns a new number for a batch of commands, which BeginRun() and Take() expect.
  uint64_t NewBatch() { return ++batches_; }

  // Begins a run of a command, and returns its number. Messages that are added later belong to this
  // run, until the next run begins. `previous` is the number of the command's earlier run, whose
  // messages are dropped, or 0 if there was none. A command keeps its number, and so its messages
  // keep their place.
  uint64_t BeginRun(uint64_t previous, uint64_t batch = 0) {
    Drop(previous);
    ContinueRun(previous != 0 ? previous : ++runs_, batch);
    return run_;
  }

  // Goes on with a run that was suspended.
  void ContinueRun(uint64_t run, uint64_t batch) {
    run_ = run;
    batch_ = batch;
  }

  uint64_t run() const { return run_; }

  void Drop(uint64_t run);

  void Add(Topic kind, std::string_view channel, std::string_view payload);

  // Adds a message for Tracking: what a client has done with a key.
  void AddKeyUse(Topic kind, std::string_view key, uint64_t client, uint64_t expires_in_ms = 0);

  // Adds a message that belongs to no command. It is delivered before all others.
  void AddFirst(Message message) { first_.push_back(std::move(message)); }

  bool empty() const { return messages_.empty() && first_.empty(); }

  // True if the batch has read or changed a tracked key, or has a message for subscribers.
  bool HasNews(uint64_t batch) const;

  // Returns the memory for the messages of commands.
  size_t size_bytes() const { return bytes_; }

  // Removes the messages of a batch, and those that belong to no command. Returns them in the order
  // of the runs.
  std::vector<Message> Take(uint64_t batch = 0);

 private:
  struct Sent {
    uint64_t run = 0;
    uint64_t batch = 0;
    Message message;
  };

  void Add(Message message);

  static size_t BytesOf(const Message& message) {
    return sizeof(Sent) + message.channel.size() + message.payload.size();
  }

  std::vector<Message> first_;
  std::vector<Sent> messages_;
  size_t bytes_ = 0;
  uint64_t run_ = 0;
  uint64_t batch_ = 0;  // Of this run.
  uint64_t runs_ = 0;
  uint64_t batches_ = 0;
};

}  // namespace nokv::command
