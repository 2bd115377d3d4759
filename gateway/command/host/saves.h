// The state of SAVE, BGSAVE and SYNC. The commands make requests here, and the server does the work
// (gateway/server/exports.h). It begins when the client's batch is done, so that the snapshot has
// the client's earlier writes.
//
// Thread-safety: none; the event loop's thread owns it.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "gateway/clients/statistics.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>

namespace nokv::command {

enum class SaveKind : uint8_t {
  kForeground,  // The client waits for the file.
  kBackground,  // The client waits for the snapshot, so that its later writes are not in the file.
  kScheduled,   // BGSAVE in a MULTI block: nobody waits.
};

// The options that a client has set with REPLCONF, and its SYNC.
struct SyncRequest {
  bool accepts_end_mark = false;  // It doesn't need the size of the file in advance.
  bool is_rdb_only = false;       // It doesn't want the later changes.
  bool wants_keys = true;
  bool wants_functions = true;
  std::optional<std::pair<int, int>> slots = {};  // As in RdbContent.
  bool is_due = false;                            // It has sent SYNC.
};

class Saves {
 public:
  static constexpr size_t kSyncsMax = 4;

  Saves(Clock& clock, Statistics& statistics);

  // --- For the commands.

  // Returns false if another save is in the way. A foreground save behind another one is accepted,
  // but its client is then woken without an outcome, and must ask again.
  bool Request(uint64_t client, SaveKind kind);

  // Ends the client's wait. Returns the outcome of its request, if there is one yet.
  std::optional<absl::Status> EndWait(uint64_t client);

  // Returns the Unix time for LASTSAVE. Until the first request this is the present, because every
  // acknowledged write is stored. From then on it changes only when a save has succeeded.
  uint64_t ShowLastSaveSeconds();

  // The same for INFO. It has a time of its own until the first success. Otherwise a monitor's INFO
  // could change LASTSAVE just before a script's BGSAVE, and the script would not wait.
  uint64_t ShowInfoSeconds();

  bool is_saving() const { return running_.has_value(); }

  bool has_failed() const { return has_failed_; }  // The last save.

  // Durations in seconds; -1 if there is no such save.
  int64_t RunningSeconds() const;

  int64_t last_seconds() const { return last_seconds_; }

  SyncRequest& SyncOf(uint64_t client) { return syncs_[client]; }

  bool HasRoomForSync() const;

  // --- For the server.

  // Returns true once if the client has requested a save.
  bool TakeSave(uint64_t client);

  void NoteSnapshot();
  void NoteEnd(const absl::Status& outcome);

  // The clients that must be woken. The server removes each one that it has woken.
  std::set<uint64_t>& woken() { return woken_; }

  // Returns the client's request if it has sent SYNC.
  std::optional<SyncRequest> TakeSync(uint64_t client);

  bool has_requests() const { return is_saving() || !syncs_.empty(); }

  void set_running_syncs(size_t count) { running_syncs_ = count; }

  void NoteGone(uint64_t client);

 private:
  struct Running {
    uint64_t client = 0;
    SaveKind kind = SaveKind::kForeground;
    uint64_t began_nanos = 0;
    bool is_awaited = false;
    bool has_begun = false;
  };

  void Answer(const absl::Status& outcome);

  Clock& clock_;
  Statistics& statistics_;
  std::optional<Running> running_;
  std::set<uint64_t> behind_;  // Clients whose SAVE waits for the end of the current one.
  std::set<uint64_t> woken_;
  std::map<uint64_t, absl::Status> outcomes_;
  uint64_t last_save_seconds_;
  std::optional<uint64_t> info_seconds_;
  bool was_shown_ = false;  // LASTSAVE has returned `last_save_seconds_`.
  bool was_requested_ = false;
  bool has_failed_ = false;
  int64_t last_seconds_ = -1;

  std::map<uint64_t, SyncRequest> syncs_;
  size_t running_syncs_ = 0;
};

}  // namespace nokv::command
