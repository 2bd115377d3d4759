// SCAN, KEYS, DBSIZE, RANDOMKEY.
//
// Clients of Redis Cluster send the first three to each gateway, and combine the replies. So in
// cluster mode only one gateway shows them the keys (referrals.h).
#include "gateway/backend/key_encoding.h"
#include "gateway/backend/object_encoding.h"
#include "gateway/command/arguments.h"
#include "gateway/command/handlers.h"
#include "gateway/command/host.h"
#include "gateway/command/referrals.h"
#include "gateway/command/scan_options.h"

#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace nokv::command {
namespace {

constexpr uint64_t kPlacesPerSlot = backend::kPlaces / backend::kSlots;

// Replies with an error and returns false if this gateway has left its slots to others. The client
// has old slots then, which may lack the gateway that lists the keys. A script or block may have
// written, so it must not get TRYAGAIN.
bool CheckHasSlots(Call& call) {
  if (call.is_executed) return true;
  if (!call.host.is_in_cluster_mode() || call.host.membership.OwnSlots() != SlotRange())
    return true;
  call.reply.Error("TRYAGAIN NoKV: this gateway has no slots any more; read CLUSTER SLOTS again");
  return false;
}

// Returns the first key at `place` or after it (key_encoding.h).
absl::StatusOr<std::optional<std::string>> FirstKeyFrom(Call& call, uint64_t place) {
  ASSIGN_OR_RETURN(backend::KeyPage page,
                   call.keyspace.List({.database = call.database, .cursor = place, .keys_max = 1}));
  if (page.keys.empty()) return std::optional<std::string>();
  return std::optional(std::move(page.keys[0]));
}

}  // namespace

absl::Status Scan(Call& call) {
  const std::optional<uint64_t> cursor = ReadCursor(call, call.arguments[1]);
  if (!cursor) return absl::OkStatus();
  const std::optional<ScanOptions> options = ReadScanOptions(call, 2);
  if (!options) return absl::OkStatus();
  if (*cursor == 0 && !CheckHasSlots(call)) return absl::OkStatus();
  backend::KeyPage page;
  // A scan ends where it has begun, even if another gateway lists the keys by now. SCAN may
  // repeat keys, so a hash tag only adds a gateway: a client with old slots may not know that one.
  if (*cursor != 0 || ListsKeys(call) || ListsKeys(call, options->pattern)) {
    ASSIGN_OR_RETURN(page, call.keyspace.List({.database = call.database,
                                               .cursor = *cursor,
                                               .keys_max = options->elements_max,
                                               .wants_types = options->type.has_value()}));
  }
  std::vector<std::string> keys;
  for (size_t i = 0; i < page.keys.size(); ++i) {
    const bool has_type =
        !options->type || IsWord(*options->type, backend::TypeName(page.types[i]));
    if (has_type && GlobMatches(options->pattern, page.keys[i])) {
      keys.push_back(std::move(page.keys[i]));
    }
  }
  call.reply.Array(2);
  call.reply.Bulk(std::to_string(page.next_cursor));
  call.reply.Array(keys.size());
  for (const std::string& key : keys) call.reply.Bulk(key);
  return absl::OkStatus();
}

absl::Status Keys(Call& call) {
  const auto matches = [](std::string_view pattern, std::string_view key) {
    return GlobMatches(pattern, key);
  };
  if (!CheckHasSlots(call)) return absl::OkStatus();
  backend::KeyPage page;
  if (ListsKeys(call, call.arguments[1])) {
    ASSIGN_OR_RETURN(
        page, call.keyspace.List({.database = call.database,
                                  .filter = {.matches = matches, .pattern = call.arguments[1]}}));
  }
  call.reply.Array(page.keys.size());
  for (const std::string& key : page.keys) call.reply.Bulk(key);
  return absl::OkStatus();
}

absl::Status DbSize(Call& call) {
  if (!CheckHasSlots(call)) return absl::OkStatus();
  backend::KeyCounts counts;
  if (ListsKeys(call)) {
    ASSIGN_OR_RETURN(counts, call.keyspace.Count(call.database));
  }
  call.reply.Integer(static_cast<int64_t>(counts.keys));
  return absl::OkStatus();
}

// The first search begins at a random place and finds a slot. Its result is usually the first key
// of the slot, so with many keys in one slot it would always be the same one. So a second search
// begins at a random place within the slot.
absl::Status RandomKey(Call& call) {
  const uint64_t place = call.random % backend::kPlaces;
  ASSIGN_OR_RETURN(std::optional<std::string> key, FirstKeyFrom(call, place));
  if (!key) {
    ASSIGN_OR_RETURN(key, FirstKeyFrom(call, 0));
  }
  if (!key) {
    call.reply.Null();
    return absl::OkStatus();
  }
  const uint64_t slot = backend::SlotOf(*key);
  if (slot != place / kPlacesPerSlot) {
    ASSIGN_OR_RETURN(std::optional<std::string> other,
                     FirstKeyFrom(call, slot * kPlacesPerSlot + place % kPlacesPerSlot));
    if (other && backend::SlotOf(*other) == slot) key = std::move(other);
  }
  call.reply.Bulk(*key);
  return absl::OkStatus();
}

}  // namespace nokv::command
