#include "ops/backup/cluster/follower_hold.h"

#include "engine/base/random.h"
#include "ops/backup/changes/segment_files.h"
#include "pd/follow_hold.h"

#include <vector>

namespace nokv::backup {
namespace {

constexpr const char* kFollowersFolder = "followers";
// With its prefix and a hash, this fits into the 128 bytes of a hold's name. An ID takes from it.
constexpr size_t kPlaceBytesMax = 100;

std::string NoteOfFollower(std::string_view id) {
  return fmt::format("{}/{}", kFollowersFolder, id);
}

}  // namespace

std::string FollowHoldName(std::string_view place, std::string_view id) {
  while (place.ends_with('/')) place.remove_suffix(1);
  std::string name;
  for (const char c : place.substr(0, kPlaceBytesMax - id.size())) {
    name += c >= ' ' && c <= '~' ? c : '?';
  }
  if (name != place) name += "..." + HashText(HashOfContent(place)).substr(0, 8);
  return fmt::format("{}{}{}{}", pd::kFollowHoldPrefix, name, id.empty() ? "" : "#", id);
}

absl::StatusOr<std::set<std::string>> FollowersOf(ObjectStore& store) {
  ASSIGN_OR_RETURN(const std::vector<ObjectInfo> notes, ListSmallFolder(store, kFollowersFolder));
  std::set<std::string> ids;
  for (const ObjectInfo& note : notes) {
    const std::string id = note.name.substr(note.name.find('/') + 1);
    const bool is_hex = id.find_first_not_of("0123456789abcdef") == std::string::npos;
    if (is_hex && id.size() == pd::kFollowerIdBytes) ids.insert(id);
  }
  if (!ids.empty()) return ids;
  ASSIGN_OR_RETURN(const uint64_t last, SegmentFiles(store).Last());
  if (last != 0) ids.insert("");
  return ids;
}

absl::Status ReleaseFollowHold(const ClusterCalls& calls, const std::string& name) {
  pd::v1::HoldGcRequest release;
  release.set_name(name);
  return calls.Call(&pd::PdClient::HoldGc, release, kBriefTroubleTimeMax).status();
}

FollowerHold::FollowerHold(const ClusterCalls& calls, ObjectStore& store, std::string_view place,
                           absl::Duration history)
    : calls_(calls),
      store_(store),
      place_(place),
      id_(fmt::format("{:016x}", Random(EntropySeed()).Next()).substr(0, pd::kFollowerIdBytes)) {
  hold_.set_name(FollowHoldName(place_, id_));
  hold_.set_ttl_ms(static_cast<uint64_t>(absl::ToInt64Milliseconds(history)));
}

absl::Status FollowerHold::Open() {
  ASSIGN_OR_RETURN(earlier_, FollowersOf(store_));
  return absl::OkStatus();
}

absl::Status FollowerHold::Advance(uint64_t ts) {
  if (!is_noted_) {
    // The note comes first: nobody would release a hold without one.
    RETURN_IF_ERROR(store_.Create(NoteOfFollower(id_), ""));
    // Another run may have set its hold since Open(), before this one took over.
    ASSIGN_OR_RETURN(std::set<std::string> noted, FollowersOf(store_));
    noted.erase(id_);
    earlier_.merge(noted);
    is_noted_ = true;
  }
  hold_.set_start_ts(ts);
  RETURN_IF_ERROR(calls_.Call(&pd::PdClient::HoldGc, hold_, kBriefTroubleTimeMax).status());
  return ReleaseEarlier();
}

absl::Status FollowerHold::ReleaseEarlier() {
  for (auto id = earlier_.begin(); id != earlier_.end(); id = earlier_.erase(id)) {
    RETURN_IF_ERROR(ReleaseFollowHold(calls_, FollowHoldName(place_, *id)));
    if (!id->empty()) store_.Delete(NoteOfFollower(*id)).IgnoreError();  // Else the next run does.
  }
  return absl::OkStatus();
}

}  // namespace nokv::backup
