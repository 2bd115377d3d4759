// The commands of one client in a batch, and what has been learned about running them. They are
// done in order, in *runs*: the commands of a run share a transaction.
//
// Thread-safety: none.
#pragma once

#include "gateway/backend/backend.h"
#include "gateway/cluster/context.h"
#include "gateway/cluster/losses.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace nokv::cluster {

// With which runs of other clients a run may share its transaction.
enum class Sharing : uint8_t { kSameRegions, kSameKeys, kNone };

struct Run {
  size_t commands = 0;
  bool may_write = false;
  bool is_addition = false;     // A single command that the store can do, without a conflict.
  bool is_single_read = false;  // A single command that probably reads one key and no records.
  bool needs_turn = false;      // See losses.h.
  bool may_pin = false;         // A small single command that names one key: see pinned_key.h.
  Sharing sharing = Sharing::kSameRegions;
  std::vector<std::string> keys = {};    // Of clients, encoded. The run will probably use them.
  std::vector<std::string> wanted = {};  // The keys and records that it will probably read.
  size_t written_bytes = 0;              // The size of the commands that may write.
};

class Pipeline {
 public:
  static constexpr size_t kRunCommandsMax = 256;

  // The arguments must outlive the pipeline. It has no commands yet.
  Pipeline(Context& context, backend::CommandBatch& batch, bool follows_failure);

  void Add(size_t index) { indices_.push_back(index); }

  backend::CommandBatch& batch() const { return batch_; }

  bool is_done() const { return next_ == indices_.size(); }

  // The indexes in the batch of the next commands.
  std::span<const size_t> Next(size_t commands) const {
    return std::span(indices_).subspan(next_, commands);
  }

  // The time at which the next command must have its reply.
  uint64_t deadline_nanos() const {
    return turn_nanos_ + extra_nanos_ + Nanos(context_.options.command_timeout);
  }

  // If this is an error, the commands may send no more requests. They fail with it instead.
  const absl::Status& refusal() const { return refusal_; }

  Admission::Turn& admission() { return admission_; }

  // Calls `then` when the run has its turn among the large commands, or is refused.
  void AwaitAdmission(const Run& run, std::function<void()> then);

  // With `are_reads_single`, a run that only reads has one command, and shares nothing.
  Run PlanRun(bool are_reads_single) const;

  // The next commands have their replies, and their changes are committed.
  void NoteDone(size_t commands);

  // Replaces the replies of the next commands by an error.
  void Fail(size_t commands, const absl::Status& cause);

  void Refuse(absl::Status refusal) { refusal_.Update(std::move(refusal)); }

  // Gives a long command the time for another attempt, but only a few times.
  void RestartTimeout();

  // Starts the timeout anew, because the next command waits for a long one that makes progress.
  // Refuses it instead if its client has given up, and so may have sent it again.
  void Prolong();

  const Losses& losses() const { return losses_; }

  // These change how the next run is planned.
  void NoteConflict(size_t commands, Loss loss);
  void Separate(Sharing sharing, size_t commands_max = kRunCommandsMax);

  // The next commands have used these keys, although they may not name them.
  void Learn(std::vector<std::string> keys, size_t commands) {
    learned_ = std::move(keys);
    learned_commands_ = commands;
  }

  void NoteNeedOfSnapshot() { needs_snapshot_ = true; }

  // Each command waits only once for the regions that have failed.
  bool has_awaited_regions() const { return has_awaited_regions_; }

  void NoteWaitForRegions() { has_awaited_regions_ = true; }

  // True only the first few times for each command: its transaction begins anew with more runs.
  bool TakeRegrouping() { return ++regroupings_ <= kRegroupingsMax; }

 private:
  static constexpr int kRegroupingsMax = 3;

  Context& context_;
  backend::CommandBatch& batch_;
  Admission::Turn admission_;
  const uint64_t begun_nanos_;
  std::vector<size_t> indices_;
  size_t next_ = 0;
  uint64_t turn_nanos_;
  uint64_t extra_nanos_ = 0;  // In addition to the timeout.
  absl::Status refusal_;
  size_t commands_max_ = kRunCommandsMax;
  Sharing sharing_ = Sharing::kSameRegions;
  Losses losses_;
  int restarts_ = 0;
  int regroupings_ = 0;
  std::vector<std::string> learned_;
  size_t learned_commands_ = 0;
  bool has_awaited_regions_ = false;
  bool needs_snapshot_ = false;
};

}  // namespace nokv::cluster
