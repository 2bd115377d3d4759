#include "gateway/command/effects/additions.h"

#include "gateway/clients/waiters.h"
#include "gateway/command/geo/geo_commands.h"
#include "gateway/command/handlers.h"
#include "gateway/command/streams/stream_commands.h"

#include <algorithm>

namespace nokv::command {
namespace {

// Returns true if the command may add elements to a list, a sorted set or a stream.
bool MayAddElements(const Command& command) {
  switch (command.group) {
    case Group::kBitmap:
    case Group::kHash:
    case Group::kHyperLogLog:
    case Group::kSet:
    case Group::kString:
      return false;
    default:
      break;
  }
  const Handler handler = command.handler;
  if (command.group == Group::kStream) return handler == XAdd;
  return (command.flags & kDenyOom) != 0 || handler == Move || handler == Rename ||
         handler == RenameNx || handler == SwapDb;
}

// Returns true if the command may remove a stream or one of its groups. Clients that wait for it in
// XREADGROUP then get an error.
bool MayEndStream(const Command& command) {
  if (command.group == Group::kStream) return command.handler == XGroupDestroy;
  return (command.flags & kWrite) != 0;
}

}  // namespace

void NoteAdditions(Waiters& waiters, const Command& command, int database,
                   std::span<const std::string_view> words) {
  const bool may_add = MayAddElements(command);
  const bool may_end = MayEndStream(command);
  if (!may_add && !may_end) return;
  const Handler handler = command.handler;
  // These commands can change keys that their words don't name, or keys in another database.
  const bool is_geo_store = command.group == Group::kGeo && handler != GeoAdd;
  if (handler == Copy || handler == Move || handler == Sort || handler == SwapDb ||
      handler == FlushAll || handler == FlushDb || is_geo_store) {
    return waiters.NoteAddedAnywhere();
  }
  const size_t elements_max = handler == XAdd ? 1 : std::max<size_t>(words.size(), 3) - 2;
  const KeyPlaces places = PlacesOfKeys(command, words);
  for (size_t i = places.first; i < places.end; i += places.step) {
    if (may_add) waiters.NoteAdded(database, words[i], elements_max);
    if (may_end) waiters.NoteStreamEnd(database, words[i]);
  }
}

}  // namespace nokv::command
