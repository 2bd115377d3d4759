#include "gateway/command/host/saves.h"

#include <algorithm>
#include <utility>

namespace nokv::command {

Saves::Saves(Clock& clock, Statistics& statistics)
    : clock_(clock), statistics_(statistics), last_save_seconds_(clock.WallMillis() / 1000) {}

bool Saves::Request(uint64_t client, SaveKind kind) {
  outcomes_.erase(client);
  if (!running_) {
    was_requested_ = true;
    running_ = {.client = client,
                .kind = kind,
                .began_nanos = clock_.MonotonicNanos(),
                .is_awaited = kind != SaveKind::kScheduled};
    return true;
  }
  if (kind != running_->kind || kind == SaveKind::kBackground) return false;
  // EXEC may run again, and must then get the same reply.
  if (kind == SaveKind::kScheduled) return running_->client == client && !running_->has_begun;
  behind_.insert(client);
  return true;
}

std::optional<absl::Status> Saves::EndWait(uint64_t client) {
  if (running_ && running_->client == client) running_->is_awaited = false;
  behind_.erase(client);
  woken_.erase(client);
  auto outcome = outcomes_.extract(client);
  return outcome ? std::optional(std::move(outcome.mapped())) : std::nullopt;
}

uint64_t Saves::ShowLastSaveSeconds() {
  if (!was_requested_) last_save_seconds_ = clock_.WallMillis() / 1000;
  was_shown_ = true;
  return last_save_seconds_;
}

uint64_t Saves::ShowInfoSeconds() {
  if (!was_requested_) info_seconds_ = clock_.WallMillis() / 1000;
  return info_seconds_.value_or(last_save_seconds_);
}

int64_t Saves::RunningSeconds() const {
  if (!running_) return -1;
  return static_cast<int64_t>((clock_.MonotonicNanos() - running_->began_nanos) / 1'000'000'000);
}

bool Saves::HasRoomForSync() const {
  const auto due = std::count_if(syncs_.begin(), syncs_.end(),
                                 [](const auto& item) { return item.second.is_due; });
  return running_syncs_ + static_cast<size_t>(due) < kSyncsMax;
}

bool Saves::TakeSave(uint64_t client) {
  return running_ && running_->client == client && !std::exchange(running_->has_begun, true);
}

void Saves::NoteSnapshot() {
  if (running_->kind == SaveKind::kBackground) Answer(absl::OkStatus());
}

void Saves::NoteEnd(const absl::Status& outcome) {
  Answer(outcome);
  last_seconds_ = RunningSeconds();
  running_.reset();
  woken_.merge(behind_);
  behind_.clear();
  has_failed_ = !outcome.ok();
  statistics_.has_last_save_failed.store(has_failed_);
  if (has_failed_) return statistics_.failed_saves.Add();
  const uint64_t now_ms = clock_.WallMillis();
  // Scripts wait for a change of the time, so it must change even within one second.
  if (std::exchange(was_shown_, false)) ++last_save_seconds_;
  const uint64_t info_seconds = std::exchange(info_seconds_, std::nullopt).value_or(0);
  last_save_seconds_ = std::max({now_ms / 1000, last_save_seconds_, info_seconds + 1});
  statistics_.saves.Add();
  statistics_.last_save_ms.store(now_ms);
}

void Saves::Answer(const absl::Status& outcome) {
  if (!std::exchange(running_->is_awaited, false)) return;
  outcomes_[running_->client] = outcome;
  woken_.insert(running_->client);
}

std::optional<SyncRequest> Saves::TakeSync(uint64_t client) {
  const auto found = syncs_.find(client);
  if (found == syncs_.end() || !found->second.is_due) return std::nullopt;
  return syncs_.extract(found).mapped();
}

void Saves::NoteGone(uint64_t client) {
  EndWait(client);
  syncs_.erase(client);
}

}  // namespace nokv::command
