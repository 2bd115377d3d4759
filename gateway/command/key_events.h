// Keyspace events: messages about changes of keys, like those of Redis.
//
// Handlers know nothing of events. While a client wants events, commands run over a keyspace that
// records their changes (recording_keyspace.h), and the events are derived from the command and
// these changes. They go into the outbox as messages of the command (outbox.h). So they are sent
// after its change is committed, and not at all if it fails.
//
// Thread-safety: as Call.
#pragma once

#include "gateway/clients/event_classes.h"
#include "gateway/command/command.h"

#include <string_view>

namespace nokv::command {

// Runs the handler of `call.command`, and adds the events that it causes to the outbox.
absl::Status RunCommand(Call& call);

// Adds the keys that the call reads to the outbox, for Tracking.
void NoteReads(Call& call);

// Tells clients that track keys that any key may have changed, now and a few seconds later. For a
// change whose outcome is unknown, because it may still happen.
void NoteUnknownChange(Host& host);

// Adds the event for a key that the backend has removed, and the message for clients that track it.
// `cause` is kExpiredEvent or kEvictedEvent.
void NoteRemovedKey(Host& host, uint32_t cause, int database, std::string_view key);

// Counts expired fields that were removed, and adds their event and the message for Tracking.
void NoteExpiredFields(Host& host, int database, std::string_view key, uint64_t fields);

// The same for the last fields of a hash, which is gone with them.
void NoteEndedHash(Host& host, int database, std::string_view key, uint64_t fields);

}  // namespace nokv::command
