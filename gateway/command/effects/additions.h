// Tells which keys a command may have added elements to, so that waiting clients are woken.
//
// Thread-safety: as Waiters.
#pragma once

#include "gateway/command/command.h"

#include <span>
#include <string_view>

namespace nokv::command {

class Waiters;

// Notes the keys to which the command may have added elements, and the streams that it may have
// removed, or from which it may have removed a consumer group. Waiters::WakeNoted() wakes the
// clients that wait for them.
void NoteAdditions(Waiters& waiters, const Command& command, int database,
                   std::span<const std::string_view> words);

}  // namespace nokv::command
