// Keeps clients away from the data of a restore that is not complete. ../README.md, "Restore mode",
// has the design.
//
// PD's replies name the running restore. A store that doesn't reach PD may miss one, so closed
// stores also mark their messages with its ID. The store then refuses clients while another store
// is closed, unless it knows that this restore has ended. It ignores a PD that names an earlier
// stage than its own.
//
// Thread-safety: used only by the loop.
#pragma once

#include "lib/region/restore_stage.h"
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
  explicit RestoreFence(const RestoreStage& stored = {})
      : stage_(stored), durable_(stored), confirmed_(stored) {}

  uint64_t id() const { return stage_.id; }  // 0 while the store is open.

  const RestoreStage& stage() const { return stage_; }

  bool is_durable() const { return durable_ == stage_; }

  // Snapshots below this timestamp may be from the time of a restore. For an older PD, which
  // doesn't name the time of the end.
  void set_read_ts_min(uint64_t timestamp) { read_ts_min_ = timestamp; }

  // True if PD named a running restore a few seconds before `asked_nanos`.
  bool WasJustClosed(uint64_t asked_nanos) const;

  // True if Learn() has taken the reply to a heartbeat that was sent after `asked_nanos`.
  bool HasLaterReply(uint64_t asked_nanos) const { return asked_nanos_.value_or(0) > asked_nanos; }

  // The stage for heartbeats. It is durable, and all commands from before it are answered.
  const RestoreStage& confirmed() const { return confirmed_; }

  // Takes the stage in PD's reply to a heartbeat that was sent at `asked_nanos`. It applies at
  // once.
  void Learn(RestoreStage stage, uint64_t asked_nanos);

  void NoteDurable(const RestoreStage& stage) { durable_ = stage; }

  // Takes the mark of a message from another store.
  void NoteMark(StoreId from, uint64_t id, uint64_t now_nanos);

  // Updates confirmed(). Returns true if it has changed.
  bool Confirm();

  // Returns BeingRestored, or lets the command pass. The command must not be empty.
  Refusal Pass(Pending& pending, uint64_t now_nanos);

  // Returns BeingRestored for a read or prewrite of a transaction from before the end of a restore.
  Refusal CheckSnapshot(const Command& command) const;

 private:
  struct Mark {
    uint64_t id = 0;
    uint64_t since_nanos = 0;
  };

  void NoteEnded(uint64_t id);
  bool HasEnded(uint64_t id) const;
  bool MayHaveMissedRestore(uint64_t now_nanos) const;

  RestoreStage stage_;
  RestoreStage durable_;
  RestoreStage confirmed_;
  std::optional<uint64_t> asked_nanos_;
  uint64_t read_ts_min_ = 0;
  std::map<StoreId, Mark> marks_;   // The marks of closed stores since PD's last reply.
  std::deque<uint64_t> ended_ids_;  // The latest restores that PD no longer names.
  // Commands hold a copy until they are answered. Each change of the ID makes a new one.
  std::shared_ptr<const void> permit_ = std::make_shared<char>();
  std::vector<std::weak_ptr<const void>> earlier_permits_;
};

}  // namespace nokv::store
