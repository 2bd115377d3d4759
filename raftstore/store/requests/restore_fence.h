// Keeps clients away from the data of a restore that is not complete. ../README.md, "A closed
// cluster", has the design.
//
// PD's replies name the running restore. A store that doesn't reach PD may miss one, so closed
// stores also mark their messages with its ID. The store then refuses clients while another store
// is closed, unless it knows that this restore has ended.
//
// Thread-safety: used only by the loop.
#pragma once

#include "raftstore/store/requests/request.h"
#include "raftstore/store/runtime/pending.h"

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <vector>

namespace nokv::store {

class RestoreFence {
 public:
  // `stored_id` is the restore in the store's ident.
  explicit RestoreFence(uint64_t stored_id)
      : id_(stored_id), durable_id_(stored_id), confirmed_id_(stored_id) {}

  uint64_t id() const { return id_; }  // 0 while the store is open.

  // Snapshots below this timestamp may be from the time of a restore.
  void set_read_ts_min(uint64_t timestamp) { read_ts_min_ = timestamp; }

  // True if PD named a running restore a few seconds before `asked_nanos`.
  bool WasJustClosed(uint64_t asked_nanos) const;

  // True if Learn() has taken the reply to a heartbeat that was sent after `asked_nanos`.
  bool HasLaterReply(uint64_t asked_nanos) const { return asked_nanos_.value_or(0) > asked_nanos; }

  // The ID for heartbeats. It is durable, and all commands from before it are answered.
  uint64_t confirmed_id() const { return confirmed_id_; }

  // Takes the ID in PD's reply to a heartbeat that was sent at `asked_nanos`. It applies at once.
  void Learn(uint64_t id, uint64_t asked_nanos);

  void NoteDurable(uint64_t id) { durable_id_ = id; }

  // Takes the mark of a message from another store.
  void NoteMark(StoreId from, uint64_t id, uint64_t now_nanos);

  // Updates confirmed_id(). Returns true if it has changed.
  bool Confirm();

  // Returns BeingRestored, or lets the command pass. The command must not be empty.
  Refusal Pass(Pending& pending, uint64_t now_nanos);

  // Returns BeingRestored for a read whose snapshot may have only a part of a restore.
  Refusal CheckSnapshot(const Command& read) const;

 private:
  struct Mark {
    uint64_t id = 0;
    uint64_t since_nanos = 0;
  };

  void NoteEnded(uint64_t id);
  bool HasEnded(uint64_t id) const;
  bool MayHaveMissedRestore(uint64_t now_nanos) const;

  uint64_t id_;
  uint64_t durable_id_;
  uint64_t confirmed_id_;
  std::optional<uint64_t> asked_nanos_;
  uint64_t read_ts_min_ = 0;
  std::map<StoreId, Mark> marks_;   // The marks of closed stores since PD's last reply.
  std::deque<uint64_t> ended_ids_;  // The latest restores that PD no longer names.
  // Commands hold a copy until they are answered. Each change of `id_` makes a new one.
  std::shared_ptr<const void> permit_ = std::make_shared<char>();
  std::vector<std::weak_ptr<const void>> earlier_permits_;
};

}  // namespace nokv::store
