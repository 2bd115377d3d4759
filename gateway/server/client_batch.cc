#include "gateway/server/client_batch.h"

#include "gateway/backend/hot_key_error.h"
#include "gateway/backend/key_encoding.h"
#include "gateway/backend/loading_error.h"
#include "gateway/clients/transfer.h"
#include "gateway/command/access/sessions.h"
#include "gateway/command/arguments.h"
#include "gateway/command/effects/member_words.h"
#include "gateway/command/endpoints.h"
#include "gateway/command/handlers.h"
#include "gateway/command/scripts/function_store.h"
#include "gateway/resp/integer.h"

#include <optional>
#include <utility>

namespace nokv::server {
namespace {

constexpr size_t kWordsKept = 1 << 20;

// When a client has more unsent replies than this, its remaining commands wait for a later batch.
constexpr size_t kClientReplyBytesMax = 8 << 20;

constexpr size_t kLargeReplyBytes = 32 << 10;

// When the values that a batch has computed are larger than this, its remaining commands wait for a
// later batch.
constexpr size_t kValueBytesMax = 64 << 20;

// True if the command overwrites its keys without using their old values. SET and MSETEX do so
// unless they have certain options.
bool Overwrites(const command::Command& command, std::span<const std::string_view> arguments) {
  if ((command.flags & command::kOverwrites) == 0) return false;
  const bool has_options = command.handler == command::Set || command.handler == command::MSetEx;
  if (!has_options || arguments.size() <= 3) return true;
  return std::none_of(arguments.begin() + 3, arguments.end(), [](std::string_view word) {
    return command::IsWord(word, "nx") || command::IsWord(word, "xx") ||
           command::IsWord(word, "get") || command::IsWord(word, "keepttl") ||
           command::IsWord(word, "ifeq");
  });
}

void AppendKeys(const command::Command& command, int database,
                std::span<const std::string_view> arguments, std::vector<backend::KeyUse>* keys) {
  const command::KeyPlaces places = command::PlacesOfKeys(command, arguments);
  const bool overwrites = Overwrites(command, arguments);
  if (command.handler == command::Fcall || command.handler == command::FcallRo) {
    keys->push_back({.database = backend::kSystemDatabase, .key = command::kFunctionVersionKey});
  }
  const size_t first_use = keys->size();
  for (size_t i = places.first; i < places.end; i += places.step) {
    if (!backend::KeyFits(arguments[i])) continue;
    backend::KeyUse& use = keys->emplace_back();
    use.database = database;
    use.key = arguments[i];
    use.wants_value = !overwrites;
    use.is_blind = overwrites && (command.flags & command::kDenyOom) != 0;
  }
  if (keys->size() > first_use) (*keys)[first_use].members = command::MembersIn(command, arguments);
}

bool UsesData(const command::Command* command) {
  constexpr uint32_t kUsesData = command::kWrite | command::kReadOnly | command::kUsesKeys;
  return command != nullptr && (command->flags & kUsesData) != 0;
}

// Returns false if the client doesn't want the reply (CLIENT REPLY). Call this once for each
// command, after its first run.
bool TakesReply(command::Session& session) {
  const bool is_skipped = session.skipped_replies > 0;
  if (is_skipped) --session.skipped_replies;
  return session.wants_replies && !is_skipped;
}

}  // namespace

bool ClientBatch::IsExec(const command::Command* command) {
  return command != nullptr && command->handler == command::Exec;
}

int ClientBatch::DatabaseAfter(const command::QueuedCommand& queued, int database) {
  if (queued.command->handler != command::Select) return database;
  const std::optional<int64_t> selected = resp::ParseInteger(queued.words[1]);
  const bool is_valid = selected && *selected >= 0 && *selected < backend::kDatabases;
  return is_valid ? static_cast<int>(*selected) : database;
}

void ClientBatch::Add(command::Session& session, size_t first, size_t count) {
  // A pipeline often repeats one command.
  const bool is_same = !entries_.empty() && entries_.back().named != nullptr &&
                       words_[entries_.back().first_word] == words_[first];
  const command::Command* named =
      is_same ? entries_.back().named : command::FindCommand(words_[first]);
  // The backend would read the command's keys before Dispatch() refuses it.
  if (named != nullptr && !command::IsOffered(session, *named)) named = nullptr;
  entries_.emplace_back(session, first, count, named);
}

void ClientBatch::ReturnPostponed() {
  if (!std::exchange(has_postponed_, false)) return;
  for (const Entry& entry : entries_) {
    if (entry.is_postponed || entry.held_back) entry.session->postpones = false;
    if (!entry.is_postponed && !entry.wait) continue;
    resp::Writer stream(&entry.session->postponed, resp::Protocol::kResp2);
    stream.Array(entry.words);
    size_t replaced = 0;  // `new_words` is in the order of the indexes.
    for (size_t i = 0; i < entry.words; ++i) {
      const bool is_new = entry.wait && replaced < entry.wait->new_words.size() &&
                          entry.wait->new_words[replaced].first == i;
      stream.Bulk(is_new ? entry.wait->new_words[replaced++].second : words_[entry.first_word + i]);
    }
  }
}

void ClientBatch::CountReplyBytes(size_t added, size_t removed) {
  reply_bytes_ += added - removed;
  host_.clients.reply_bytes += added - removed;
}

void ClientBatch::Clear() {
  waiting_since_nanos_ = UINT64_MAX;
  CountReplyBytes(0, reply_bytes_);
  has_enough_ = has_waits_ = false;
  ended_nanos_ = 0;
  monitor_bytes_ = slow_commands_ = first_slow_ = final_bytes_ = 0;
  if (words_.capacity() > kWordsKept) words_ = decltype(words_)();
  words_.clear();
  entries_.clear();
}

void ClientBatch::NameKeys(size_t index, std::vector<backend::KeyUse>* keys) const {
  const Entry& entry = entries_[index];
  const auto arguments = std::span(words_).subspan(entry.first_word, entry.words);
  const command::Command* const command = entry.named;
  if (IsPoll(entry)) {
    for (const command::WaitedKey& key : polled_) {
      if (backend::KeyFits(key.key)) keys->push_back({.database = key.database, .key = key.key});
    }
    return;
  }
  if (command == nullptr || !entry.session->is_authenticated) return;
  const bool will_wait =
      entry.session->postpones || has_enough_ || host_.clients.reply_bytes > reply_bytes_max_;
  if (will_wait && !entry.has_run) return;
  if (entry.session->block != nullptr) return;
  AppendKeys(*command, entry.session->database, arguments, keys);
}

void ClientBatch::NameBlockKeys(size_t index, std::vector<backend::KeyUse>* keys) const {
  const Entry& entry = entries_[index];
  const command::Session& session = *entry.session;
  if (!IsExec(entry.named) || session.block == nullptr || session.block->is_refused) return;
  for (const auto& [place, stamp] : session.watched) {
    if (backend::KeyFits(place.second)) {
      keys->push_back({.database = place.first, .key = place.second});
    }
  }
  int database = session.database;
  for (const command::QueuedCommand& queued : session.block->commands) {
    AppendKeys(*queued.command, database, queued.words, keys);
    database = DatabaseAfter(queued, database);
  }
}

absl::Status ClientBatch::Run(size_t index, backend::Keyspace& keyspace) {
  Entry& entry = entries_[index];
  if (IsPoll(entry)) return Poll(keyspace);
  if (host_.is_starting() && !entry.has_run && !entry.session->postpones) {
    command::HoldForStart(host_, *entry.session, entry.named,
                          std::span(words_).subspan(entry.first_word, entry.words));
  }
  if (Postpones(entry)) return absl::OkStatus();
  const absl::Status status = entry.has_run ? RunAgain(index, keyspace) : RunFirst(entry, keyspace);
  has_enough_ |= keyspace.computed_bytes() > kValueBytesMax;
  if (entry.reply_bytes >= kLargeReplyBytes && status.ok()) LimitLargeReply(index);
  return status;
}

// The size of a reply is known only afterwards. So if there is no room for it, a command that has
// had no effect is taken back, and runs again when the client has a turn.
void ClientBatch::LimitLargeReply(size_t index) {
  Entry& entry = entries_[index];
  command::Session& session = *entry.session;
  if (session.granted_reply_bytes > 0) {
    session.granted_reply_bytes -= std::min(session.granted_reply_bytes, entry.reply_bytes);
    return;
  }
  if (host_.clients.reply_bytes <= host_.clients.reply_room_bytes || entry.command == nullptr)
    return;
  constexpr uint32_t kEffects =
      command::kWrite | command::kMayWrite | command::kBlocking | command::kNoScript;
  const bool only_reads =
      (entry.command->flags & (command::kReadOnly | kEffects)) == command::kReadOnly;
  const Entry* const next = index + 1 < entries_.size() ? &entries_[index + 1] : nullptr;
  const bool is_last = next == nullptr || next->session != &session || !next->has_run;
  if (!only_reads || !is_last || entry.is_tracked || entry.trace != nullptr) return;
  session.wanted_reply_bytes = entry.reply_bytes;
  ReplaceReply(index, {});
  session.output.shrink_to_fit();
  host_.messages.outbox.Drop(entry.run);
  entry = Entry(session, entry.first_word, entry.words, entry.named);
  entry.is_postponed = session.postpones = has_postponed_ = true;
}

absl::Status ClientBatch::RunAgain(size_t index, backend::Keyspace& keyspace) {
  Entry& entry = entries_[index];
  ended_nanos_ = 0;
  if (!UsesData(entry.command)) return absl::OkStatus();
  std::string reply;
  const bool has_waited = entry.wait.has_value();
  absl::Status status = IsExec(entry.command) ? RunBlockAgain(index, keyspace, &reply)
                                              : Dispatch(entry, keyspace, &reply);
  if (status.ok() && entry.wait && !has_waited) status = WaitAgain(index);
  if (!entry.wait && has_waited) entry.is_muted = !TakesReply(*entry.session);
  if (status.ok()) ReplaceReply(index, std::move(reply));
  return status;
}

// Makes the client wait, although the first run of its command didn't. That run had no data yet, or
// it took an element and this change was lost. Fails if later commands of the client have already
// run.
absl::Status ClientBatch::WaitAgain(size_t index) {
  Entry& entry = entries_[index];
  const bool is_late =
      std::any_of(entries_.begin() + static_cast<ptrdiff_t>(index) + 1, entries_.end(),
                  [&](const Entry& later) {
                    return later.session == entry.session && later.has_run && !later.is_skipped;
                  });
  if (is_late) {
    entry.wait.reset();
    return UnavailableError("not executed: another client took the element");
  }
  if (entry.is_muted && entry.session->wants_replies) ++entry.session->skipped_replies;
  entry.held_back = entry.session->postpones = has_postponed_ = has_waits_ = true;
  return absl::OkStatus();
}

// Runs EXEC again with the database and the protocol from before its first run. Since then, the
// block or later commands may have changed those of the session.
absl::Status ClientBatch::RunBlockAgain(size_t index, backend::Keyspace& keyspace,
                                        std::string* out) {
  Entry& entry = entries_[index];
  command::Session& session = *entry.session;
  const Choices latest{.database = session.database, .protocol = session.protocol};
  session.database = entry.database;
  session.protocol = entry.protocol;
  const absl::Status status = Dispatch(entry, keyspace, out);
  const Choices chosen{.database = session.database, .protocol = session.protocol};
  session.database = latest.database;
  session.protocol = latest.protocol;
  ChooseAfter(index, chosen);
  return status;
}

// Sets the database and the protocol that are in force after the EXEC at `index`. The client's
// later commands that have run get them, up to a command that changes them. If no command does, the
// session gets them too.
void ClientBatch::ChooseAfter(size_t index, const Choices& choices) {
  command::Session& session = *entries_[index].session;
  bool has_database = true;
  bool has_protocol = true;
  for (size_t i = index + 1; i < entries_.size() && (has_database || has_protocol); ++i) {
    Entry& later = entries_[i];
    if (later.session != &session || !later.has_run) continue;
    if (has_database) later.database = choices.database;
    if (has_protocol) later.protocol = choices.protocol;
    if (later.command == nullptr) continue;
    const command::Handler handler = later.command->handler;
    const bool chooses_both = handler == command::Exec || handler == command::Reset;
    has_database &= !chooses_both && handler != command::Select;
    has_protocol &= !chooses_both && handler != command::Hello;
  }
  if (has_database) session.database = choices.database;
  if (has_protocol) session.protocol = choices.protocol;
}

// Returns true if the command must wait for a later batch, because the replies or values are too
// large or because of CLIENT PAUSE. Then all later commands of the client wait too, even if the
// replies shrink again. That keeps the commands in order.
bool ClientBatch::Postpones(Entry& entry) {
  if (entry.has_run) return false;
  command::Session& session = *entry.session;
  const bool has_enough = has_enough_ || host_.clients.reply_bytes > reply_bytes_max_ ||
                          session.output.size() > kClientReplyBytesMax;
  if (!session.postpones && host_.clients.pause.is_on() && IsHeld(entry)) {
    host_.clients.pause.Hold(session.id);
    session.is_asleep = true;
  }
  if (session.postpones || session.is_asleep || has_enough) {
    entry.is_postponed = session.postpones = has_postponed_ = true;
  }
  return entry.is_postponed;
}

absl::Status ClientBatch::RunFirst(Entry& entry, backend::Keyspace& keyspace) {
  command::Session& session = *entry.session;
  entry.has_run = true;
  entry.is_skipped = session.closes_after_reply;
  entry.database = session.database;
  entry.protocol = session.protocol;
  entry.is_authenticated = session.is_authenticated;
  entry.permissions = session.permissions;
  entry.is_in_block = session.block != nullptr;
  entry.random = host_.random.Next();
  entry.is_tracked =
      host_.messages.tracking.is_on() &&
      (host_.messages.tracking.RemembersReadsOf(session.id) ||
       (host_.backend.may_overlap() && host_.messages.tracking.IsBroadcast(session.id)));
  entry.was_woken = std::exchange(session.was_woken, false);
  has_waits_ |= entry.was_woken;
  entry.reply_offset = session.output.size();
  if (entry.is_skipped) return absl::OkStatus();
  if (IsExec(entry.named)) entry.queued = session.block;
  // While a command is suspended, others may add messages to the output.
  const bool may_suspend = host_.backend.may_overlap();
  std::string reply;
  const absl::Status status = Dispatch(entry, keyspace, may_suspend ? &reply : &session.output);
  if (may_suspend) {
    entry.reply_offset = session.output.size();
    if (session.output.empty()) session.output.swap(reply);
    session.output += reply;
  }
  const bool is_client = entry.named != nullptr && entry.named->name == "client";
  if (host_.messages.tracking.is_on() && !is_client && session.block == nullptr) {
    host_.messages.tracking.ForgetCachingWord(session.id);
  }
  if (entry.wait) {
    entry.held_back = session.postpones = has_postponed_ = has_waits_ = true;
  } else {
    const bool pushes = entry.command != nullptr && (entry.command->flags & command::kPushes) != 0;
    entry.is_muted = !TakesReply(session) && !pushes;
  }
  // Removes the partial reply of a failed command, and a reply that the client doesn't want.
  if (!status.ok() || entry.is_muted) session.output.resize(entry.reply_offset);
  entry.reply_bytes = session.output.size() - entry.reply_offset;
  CountReplyBytes(entry.reply_bytes, 0);
  return status;
}

absl::Status ClientBatch::Dispatch(Entry& entry, backend::Keyspace& keyspace, std::string* out) {
  entry.run = host_.messages.outbox.BeginRun(entry.run, id_);
  resp::Writer reply(out, entry.protocol);
  StartTrace(entry);
  // On a cluster, the backend measures the time, because it includes waits (NoteDone()).
  const bool is_cluster = host_.backend.has_other_writers();
  const bool is_timed = host_.times.are_wanted() && !is_cluster;
  if (is_cluster) GiveScriptsTime();
  command::Call call{.arguments = std::span(words_).subspan(entry.first_word, entry.words),
                     .named = entry.named,
                     .database = entry.database,
                     .is_authenticated = entry.is_authenticated,
                     .is_in_block = entry.is_in_block,
                     .is_repeated = entry.was_woken || (entry.has_run && entry.command != nullptr),
                     .random = entry.random,
                     .executed = entry.executed,
                     .stamps = std::move(entry.stamps),
                     .is_tracked = entry.is_tracked,
                     .has_waited = entry.was_woken,
                     .trace = entry.trace.get(),
                     .permissions = entry.permissions.get(),
                     .session = *entry.session,
                     .host = host_,
                     .keyspace = keyspace,
                     .reply = reply};
  const uint64_t started_nanos =
      is_timed && ended_nanos_ == 0 ? host_.clock.MonotonicNanos() : ended_nanos_;
  absl::Status status = command::Dispatch(call);
  if (is_timed) {
    ended_nanos_ = host_.clock.MonotonicNanos();
    entry.nanos = ended_nanos_ - started_nanos;
  }
  if (entry.trace) EndTrace(entry);
  entry.command = call.command;
  entry.is_complete = status.ok();
  entry.executed = std::move(call.executed);
  entry.stamps = std::move(call.stamps);
  entry.wait = status.ok() ? std::move(call.wait) : std::nullopt;
  entry.elements_left = call.elements_left;
  if (entry.executed != nullptr && entry.permissions != entry.session->permissions) {
    command::RecheckListener(host_, *entry.session);
  }
  return status;
}

void ClientBatch::NoteDone(size_t index, uint64_t nanos) {
  Entry& entry = entries_[index];
  entry.nanos = nanos;
  if (entry.reply_bytes > 0) final_bytes_ = entry.reply_offset + entry.reply_bytes;
}

void ClientBatch::Fail(size_t index, const absl::Status& cause) {
  Entry& entry = entries_[index];
  if (IsPoll(entry)) {
    unsettled_ = polled_;
    return found_.clear();
  }
  if (Postpones(entry) || (entry.has_run && entry.is_complete && !UsesData(entry.command))) return;
  command::Session& session = *entry.session;
  if (entry.wait) entry.is_muted = !TakesReply(session);
  entry.wait.reset();
  entry.elements_left = 1;  // Those that it has taken may still be there.
  // A refusal because of an earlier failure doesn't count as a new failure. Otherwise a client that
  // never pauses would be refused for ever.
  if ((absl::IsUnavailable(cause) || absl::IsUnknown(cause)) && !session.follows_failure) {
    session.undone_nanos = host_.clock.MonotonicNanos();
  }
  host_.messages.outbox.Drop(entry.run);
  if (absl::IsUnknown(cause) && host_.notes_changes()) command::NoteUnknownChange(host_);
  if (entry.executed != nullptr) {
    command::UndoSubscriptions(host_, session, *entry.executed);
    if (entry.permissions != session.permissions) command::RecheckListener(host_, session);
  }
  std::string reply;
  const bool is_half_done = !session.next_part.empty() && (entry.was_woken || session.was_woken);
  resp::Writer(&reply, entry.protocol)
      .Error(is_half_done ? fmt::format("UNKNOWN NoKV: only some keys were deleted: {}",
                                        StdView(cause.message()))
                          : DescribeFailure(cause));
  if (!entry.has_run) {
    NoteFirstRun(entry);
  } else if (IsExec(entry.command)) {
    ChooseAfter(index, {.database = entry.database, .protocol = entry.protocol});
  }
  ReplaceReply(index, std::move(reply));
}

// Completes the entry of a command that failed before its first run, because the backend could not
// read its keys.
void ClientBatch::NoteFirstRun(Entry& entry) {
  entry.has_run = true;
  entry.reply_offset = entry.session->output.size();
  entry.command = entry.named;
  entry.was_woken = std::exchange(entry.session->was_woken, false);
  has_waits_ |= entry.was_woken;
  entry.is_muted = !TakesReply(*entry.session);
  if (IsExec(entry.named)) command::EndBlock(*entry.session);
  host_.statistics.commands.Add();
  if (entry.named == nullptr) return;
  host_.statistics.per_command[command::PlaceOf(*entry.named)].calls.Add();
}

void ClientBatch::ReplaceReply(size_t index, std::string reply) {
  Entry& entry = entries_[index];
  if (entry.is_muted) return;
  const size_t before = std::exchange(entry.reply_bytes, reply.size());
  std::string& output = entry.session->output;
  if (before == output.size() && reply.size() >= kLargeReplyBytes) {
    output = std::move(reply);
  } else {
    output.replace(entry.reply_offset, before, reply);
  }
  CountReplyBytes(entry.reply_bytes, before);
  for (size_t i = index + 1; i < entries_.size(); ++i) {
    Entry& later = entries_[i];
    if (later.session != entry.session) continue;
    if (!later.has_run) break;
    later.reply_offset = later.reply_offset - before + entry.reply_bytes;
  }
}

void EndTransfer(command::Session& session) {
  if (session.transfer == nullptr) return;
  session.transfer->is_cancelled.store(true, std::memory_order_relaxed);
  session.transfer.reset();
}

std::string DescribeFailure(const absl::Status& cause) {
  std::string_view code = "ERR";
  if (absl::IsResourceExhausted(cause)) code = "OOM";
  if (backend::IsHotKeyError(cause)) code = backend::kHotKeyCode;
  if (absl::IsFailedPrecondition(cause)) code = "MISCONF";
  if (backend::IsLoadingError(cause)) code = "LOADING";
  if (absl::IsUnavailable(cause)) code = "TRYAGAIN";
  if (absl::IsUnknown(cause)) code = "UNKNOWN";
  return fmt::format("{} NoKV: {}", code, StdView(cause.message()));
}

}  // namespace nokv::server
