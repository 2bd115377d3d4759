// The part of ClientBatch that lets clients wait for keys, and wakes them.
#include "gateway/clients/transfer.h"
#include "gateway/command/effects/additions.h"
#include "gateway/server/client_batch.h"

#include <functional>
#include <utility>

namespace nokv::server {
namespace {

constexpr size_t kWaitBytes = 300;  // Memory for a key that a client waits for, without its bytes.

}  // namespace

void ClientBatch::AddPoll(std::vector<command::WaitedKey> keys) {
  polled_ = std::move(keys);
  found_.clear();
  entries_.emplace_back(poll_session_, 0, 0, nullptr);
}

absl::Status ClientBatch::Poll(backend::Keyspace& keyspace) {
  found_.clear();
  for (size_t i = 0; i < polled_.size(); ++i) {
    ASSIGN_OR_RETURN(const backend::Object* object,
                     keyspace.Find(polled_[i].database, polled_[i].key));
    if (polled_[i].type == backend::ObjectType::kStream) {
      const bool is_stream = object != nullptr && object->type == polled_[i].type;
      found_.push_back({i, is_stream ? std::hash<std::string_view>()(object->payload) : 0});
    } else if (object != nullptr && object->type == polled_[i].type) {
      found_.push_back({i, 0});
    }
  }
  return absl::OkStatus();
}

std::vector<command::WaitedKey> ClientBatch::SettleWaits(uint64_t began_ms) {
  command::Waiters& waiters = host_.clients.waiters;
  std::vector<command::WaitedKey> slept;
  if (!has_waits_ && waiters.empty()) {
    waiters.WakeNoted();  // Only clears the notes.
    return slept;
  }
  const uint64_t now_ms = host_.now_ms();
  std::vector<command::WaitedKey> changed;  // While the commands ran, perhaps after their reads.
  for (const Entry& entry : entries_) {
    command::Session& session = *entry.session;
    if (entry.was_woken && !entry.wait) {
      waiters.Remove(session.id, entry.elements_left > 0);
      session.waiting_bytes = 0;
      session.next_part.clear();
      session.user_job.reset();
      EndTransfer(session);
    }
    if (!entry.wait) continue;
    std::vector<command::WaitedKey> keys;
    session.waiting_bytes = 0;
    for (const std::string_view key : entry.wait->keys) {
      command::WaitedKey& waited = keys.emplace_back();
      waited = {.database = entry.database, .key = std::string(key), .type = entry.wait->type};
      if (entry.wait->group) waited.group = std::string(*entry.wait->group);
      session.waiting_bytes += key.size() + entry.wait->group.value_or("").size() + kWaitBytes;
      if (!host_.backend.may_overlap()) continue;
      slept.push_back(waited);
      // A change during a turn wakes a client at the end of the turn.
      if (waiters.WasChangedSince(waited, began_ms) && !waiters.IsRunning(waited)) {
        changed.push_back(waited);
      }
    }
    const uint64_t timeout_ms = entry.wait->timeout_ms;
    waiters.Sleep(session.id, timeout_ms == 0 ? 0 : now_ms + timeout_ms, std::move(keys));
    session.is_asleep = true;
    session.next_part = entry.wait->next_part;
    if (!session.next_part.empty()) waiters.Interrupt(session.id, command::WaitEnd::kNone);
    session.user_job = entry.wait->user_job;
    if (session.user_job != nullptr) host_.access.start_job(session.id, session.user_job);
    if (entry.wait->transfer != nullptr) {
      for (const auto& value : entry.wait->transfer->values) {
        session.waiting_bytes += value.key.size() + value.dump.size();
      }
      session.transfer = entry.wait->transfer;
      host_.clients.start_transfer(session.id, entry.wait->transfer);
    }
  }
  for (const Entry& entry : entries_) NoteAdditions(entry);
  waiters.WakeNoted();
  for (const command::WaitedKey& key : changed) waiters.Wake(key);
  WakeForPolled(now_ms);
  return slept;
}

void ClientBatch::WakeForPolled(uint64_t now_ms) {
  command::Waiters& waiters = host_.clients.waiters;
  for (const auto& [i, state] : found_) {
    const command::WaitedKey& key = polled_[i];
    const bool is_stream = key.type == backend::ObjectType::kStream;
    if (!is_stream || waiters.HasHeld(key)) unsettled_.push_back(key);
    if (waiters.HasHeld(key)) continue;  // A later poll finds the change again.
    // Reading a stream doesn't remove its entries. So wake its clients only if it has changed.
    if (!is_stream || waiters.HasChanged(key, state, now_ms)) waiters.WakeAfterTurn(key);
  }
  found_.clear();
}

// Notes which keys the command may have added elements to. Scripts have already done this for the
// commands that they run.
void ClientBatch::NoteAdditions(const Entry& entry) {
  if (entry.command == nullptr || entry.wait) return;
  if (entry.command->group == command::Group::kScripting && host_.backend.may_overlap()) {
    // Other batches may have cleared the script's notes. So note all keys of the script again.
    const auto words = std::span(words_).subspan(entry.first_word, entry.words);
    const command::KeyPlaces places = command::PlacesOfKeys(*entry.command, words);
    for (size_t i = places.first; i < places.end; i += places.step) {
      host_.clients.waiters.NoteAdded(entry.database, words[i], 1);
    }
    return;
  }
  if (!IsExec(entry.command)) {
    return command::NoteAdditions(host_.clients.waiters, *entry.command, entry.database,
                                  std::span(words_).subspan(entry.first_word, entry.words));
  }
  if (entry.executed == nullptr) return;
  int database = entry.database;
  for (const command::QueuedCommand& queued : entry.executed->commands) {
    command::NoteAdditions(host_.clients.waiters, *queued.command, database, queued.words);
    database = DatabaseAfter(queued, database);
  }
}

}  // namespace nokv::server
