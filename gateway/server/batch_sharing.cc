// The part of ClientBatch that tells which commands can share a transaction, and that tries them.
#include "gateway/backend/key_encoding.h"
#include "gateway/command/access/checks.h"
#include "gateway/command/handlers.h"
#include "gateway/server/client_batch.h"

namespace nokv::server {
namespace {

// True if the command reads or changes some keys, and does nothing else.
bool OnlyUsesKeys(const command::Command& command) {
  if ((command.flags & command::kCountsKeys) != 0) return true;
  const bool has_keys = command.first_key > 0 || (command.flags & command::kMovableKeys) != 0;
  return has_keys && (command.flags & (command::kWrite | command::kReadOnly)) != 0 &&
         command.handler != command::Migrate;
}

// WATCH is alone, because a change in its own transaction has no stamp yet.
backend::Batching BatchingOf(const command::Command* command) {
  if (command == nullptr) return backend::Batching::kAny;
  if (OnlyUsesKeys(*command)) {
    const bool may_wait = (command->flags & command::kBlocking) != 0;
    return may_wait ? backend::Batching::kEarlier : backend::Batching::kAny;
  }
  for (const std::string_view name : {"multi", "exec", "select", "ping", "echo", "publish"}) {
    if (command->name == name) return backend::Batching::kAny;
  }
  return backend::Batching::kNone;
}

bool IsAddition(const command::Command* command) {
  const command::Handler handler = command == nullptr ? nullptr : command->handler;
  return handler == command::Incr || handler == command::IncrBy || handler == command::Decr ||
         handler == command::DecrBy;
}

}  // namespace

backend::Traits ClientBatch::TraitsOf(size_t index) const {
  const Entry& entry = entries_[index];
  const uint32_t flags = entry.named == nullptr ? 0 : entry.named->flags;
  size_t bytes = 0;
  for (size_t i = 0; i < entry.words; ++i) bytes += words_[entry.first_word + i].size();
  const command::Block* const block =
      entry.has_run ? entry.queued.get() : entry.session->block.get();
  if (IsExec(entry.named) && block != nullptr) bytes += block->bytes;
  return {.client = entry.session->id,
          .may_write = (flags & (command::kWrite | command::kMayWrite)) != 0,
          .is_addition = IsAddition(entry.named),
          .is_script = entry.named != nullptr && entry.named->group == command::Group::kScripting,
          .batching = IsPoll(entry) ? backend::Batching::kNone : BatchingOf(entry.named),
          .follows_failure = entry.session->follows_failure,
          .bytes = bytes};
}

void ClientBatch::ContinueRun(uint64_t run) {
  host_.messages.outbox.ContinueRun(run, id_);
  GiveScriptsTime();
}

// Where batches overlap, scripts take turns. So each has the whole time.
void ClientBatch::GiveScriptsTime() {
  host_.scripting.end_nanos = host_.clock.MonotonicNanos() + command::kScriptNanosMax;
}

// A command that has not run yet may be queued in a block later. It is tried at its own place all
// the same, because EXEC will need the same data.
void ClientBatch::Try(size_t index, backend::Keyspace& keyspace) {
  const Entry& entry = entries_[index];
  const command::Session& session = *entry.session;
  const bool will_wait = !entry.has_run && (session.postpones || has_enough_);
  if (entry.named == nullptr || !session.is_authenticated || will_wait) return;
  int database = entry.has_run ? entry.database : session.database;
  GiveScriptsTime();
  if (IsExec(entry.named)) {
    const std::shared_ptr<const command::Block> block =
        entry.has_run ? entry.queued : session.block;
    for (size_t i = 0; block != nullptr && i < block->commands.size(); ++i) {
      const command::QueuedCommand& queued = block->commands[i];
      TryCommand(entry, *queued.command, queued.words, database, keyspace);
      database = DatabaseAfter(queued, database);
    }
  } else if (!entry.has_run || !entry.is_in_block) {
    TryCommand(entry, *entry.named, std::span(words_).subspan(entry.first_word, entry.words),
               database, keyspace);
  }
}

void ClientBatch::TryCommand(const Entry& entry, const command::Command& named,
                             std::span<const std::string_view> words, int database,
                             backend::Keyspace& keyspace) {
  if (!OnlyUsesKeys(named) || !command::HasArity(named, words.size())) return;
  const command::KeyPlaces places = command::PlacesOfKeys(named, words);
  for (size_t i = places.first; i < places.end; i += places.step) {
    if (!backend::KeyFits(words[i])) return;
  }
  // A function can keep data in its variables, so even a dry run must not read the keys of others.
  const acl::Permissions* const permissions =
      (entry.has_run ? entry.permissions : entry.session->permissions).get();
  if (permissions != nullptr && command::FindDenial(host_, *permissions, named, words, database)) {
    return;
  }
  command::Session session;
  session.id = entry.session->id;
  session.is_authenticated = true;
  std::string dropped;
  resp::Writer reply(&dropped, resp::Protocol::kResp2);
  command::Call call{.arguments = words,
                     .named = &named,
                     .command = &named,
                     .database = database,
                     .is_authenticated = true,
                     .is_executed = true,
                     .is_repeated = true,
                     .random = entry.random,
                     .permissions = permissions,
                     .session = session,
                     .host = host_,
                     .keyspace = keyspace,
                     .reply = reply};
  // A script may fail because it can't use a nil. It may get further with a number, or with JSON.
  for (const std::string_view guess : {"", "0", "{}"}) {
    call.guess = guess;
    dropped.clear();
    const bool has_failed = named.handler(call).ok() && dropped.starts_with('-');
    if (!has_failed || (named.flags & command::kNoScript) == 0) break;
  }
}

}  // namespace nokv::server
