// Keeps clients away from the data of a restore that is not complete. ../README.md, "A closed
// cluster", has the design.
//
// PD's replies name the running restore. A store that doesn't reach PD may miss one, so closed
// stores also mark their messages. The store then refuses clients while another store is closed.
//
// Thread-safety: used only by the loop.
#pragma once

#include "raftstore/store/requests/request.h"
#include "raftstore/store/runtime/pending.h"

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <vector>

namespace nokv::store {

class RestoreFence {
 public:
  // `stored_id` is the restore in the store's ident.
  explicit RestoreFence(uint64_t stored_id)
      : id_(stored_id), durable_id_(stored_id), confirmed_id_(stored_id) {}

  bool is_closed() const { return id_ != 0; }

  // The ID for heartbeats. It is durable, and all commands from before it are answered.
  uint64_t confirmed_id() const { return confirmed_id_; }

  // Takes the ID in PD's reply to a heartbeat that was sent at `asked_nanos`. It applies at once.
  void Learn(uint64_t id, uint64_t asked_nanos);

  void NoteDurable(uint64_t id) { durable_id_ = id; }

  // Takes the mark of a message from another store.
  void NoteMark(StoreId from, bool is_sender_closed);

  // Updates confirmed_id(). Returns true if it has changed.
  bool Confirm();

  // Returns BeingRestored, or lets the command pass. The command must not be empty.
  Refusal Pass(Pending& pending, uint64_t now_nanos);

 private:
  bool MayHaveMissedRestore(uint64_t now_nanos) const;

  uint64_t id_;
  uint64_t durable_id_;
  uint64_t confirmed_id_;
  std::optional<uint64_t> asked_nanos_;
  std::set<StoreId> closed_stores_;  // By their messages since PD's last reply.
  // Commands hold a copy until they are answered. Each change of `id_` makes a new one.
  std::shared_ptr<const void> permit_ = std::make_shared<char>();
  std::vector<std::weak_ptr<const void>> earlier_permits_;
};

}  // namespace nokv::store
