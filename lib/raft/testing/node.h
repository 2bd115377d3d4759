// A test peer: the core with an in-memory disk and a state machine. It processes Readies like a
// production store.
//
// A write stays pending until CompleteWrite(), and the peer continues in the meantime. A crash may
// lose pending writes, the newest first. Committed entries are applied at once.
//
// Thread-safety: none. A copy is independent of the original.
#pragma once

#include "lib/raft/raft.h"
#include "lib/raft/testing/memory_disk.h"

#include <memory>
#include <string>
#include <vector>

namespace nokv::raft::testing {

// The results of inputs, in order. The functions of Node append to this struct.
struct Effects {
  struct Installed {
    size_t position = 0;  // The snapshot was installed before applied[position].
    std::shared_ptr<const Snapshot> snapshot;
  };

  std::vector<Message> messages;
  std::vector<Entry> applied;
  std::vector<ReadState> reads;
  std::vector<uint64_t> dropped_reads;
  std::vector<Installed> installed;

  void Clear();
};

class Node {
 public:
  // Starts from the state on `disk`. If that fails, status() returns the error.
  Node(const RaftOptions& options, const MemoryDisk& disk);
  Node(const Node& other);
  Node& operator=(const Node&) = delete;

  const absl::Status& status() const { return status_; }

  Raft& raft() { return *raft_; }

  const Raft& raft() const { return *raft_; }

  const MemoryDisk& disk() const { return *disk_; }

  MemoryDisk& disk() { return *disk_; }

  const RaftOptions& options() const { return options_; }

  // Processes the Readies of the core. Call this after every input to raft().
  void Drain(Effects& effects);

  size_t pending_writes() const { return pending_.size(); }

  // Numbers of the oldest and the newest Ready that wait for the disk; 0 if no Ready waits.
  uint64_t oldest_write() const { return pending_.empty() ? 0 : pending_.front().ready.number; }

  uint64_t newest_write() const { return pending_.empty() ? 0 : pending_.back().ready.number; }

  // Makes the oldest pending write durable.
  void CompleteWrite(Effects& effects);

  // Makes the state machine durable as it is now.
  void Flush() { disk_->Flush(raft_->applied(), raft_->configuration()); }

  // Compacts the log up to `index`, which must be flushed. `data` is the encoded state machine.
  void Compact(Index index, Payload data);

  // Returns the disk after a crash that only the first `completed` pending writes have survived.
  MemoryDisk DiskAfterCrash(size_t completed) const;

  // Serializes the state without timeouts. Tests compare states in this form.
  std::string StateText() const;

 private:
  struct Pending {
    Ready ready;  // Only the parts that are not processed yet.
  };

  void Finish(Ready& ready, Effects& effects);
  void Apply(const Entry& entry);

  RaftOptions options_;
  std::unique_ptr<MemoryDisk> disk_;
  absl::Status status_;
  std::unique_ptr<Raft> raft_;
  std::vector<Pending> pending_;
};

}  // namespace nokv::raft::testing
