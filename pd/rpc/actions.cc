#include "pd/rpc/actions.h"

#include <algorithm>
#include <memory>
#include <string_view>

namespace nokv::pd {
namespace {

using users::Quoted;

constexpr int kUsersLoggedMax = 20;
constexpr size_t kGrantsLoggedMax = 10;

void AddPart(std::string& text, std::string_view separator, std::string_view part) {
  if (!text.empty()) text += separator;
  text += part;
}

std::string PermissionsOf(const users::User& user) {
  std::string text = user.is_administrator ? "admin" : "";
  for (size_t i = 0; i < std::min(user.grants.size(), kGrantsLoggedMax); ++i) {
    const users::Grant& grant = user.grants[i];
    AddPart(text, ", ",
            fmt::format("{}{} {}", grant.may_read ? "read" : "", grant.may_write ? "write" : "",
                        Quoted(grant.prefix)));
  }
  if (user.grants.size() > kGrantsLoggedMax) {
    text += fmt::format(" and {} more", user.grants.size() - kGrantsLoggedMax);
  }
  return text.empty() ? "none" : text;
}

std::string ActionOnUser(const users::User& user, const users::UserSet& before) {
  const std::shared_ptr<const users::Account> account = before.Find(user.name);
  const users::User none;
  const users::User& old = account == nullptr ? none : account->user;
  std::string news;
  if (user.is_administrator != old.is_administrator || user.grants != old.grants) {
    AddPart(news, "; ", "permissions: " + PermissionsOf(user));
  }
  if (user.passwords != old.passwords || user.needs_no_password != old.needs_no_password) {
    AddPart(news, "; ", "password");
  }
  if (user.redis_rules != old.redis_rules) AddPart(news, "; ", "Redis rules");
  if (user.is_enabled != old.is_enabled) {
    AddPart(news, "; ", user.is_enabled ? "enabled" : "disabled");
  }
  return fmt::format("{} user {}{}", account == nullptr ? "add" : "change", Quoted(user.name),
                     news.empty() ? "" : " (" + news + ")");
}

}  // namespace

std::string ActionOf(const v1::RemoveRegionRequest& request) {
  return fmt::format("forget region {}", request.region_id());
}

std::string ActionOf(const v1::SetStoreIntentRequest& request) {
  const std::string_view verb = request.intent() == v1::STORE_INTENT_DRAINING    ? "drain"
                                : request.intent() == v1::STORE_INTENT_TOMBSTONE ? "remove"
                                                                                 : "keep";
  return fmt::format("{} store {}", verb, request.store_id());
}

std::string ActionOf(const v1::ChangeRegionRequest& request) {
  const uint64_t region = request.region_id();
  switch (request.change_case()) {
    case v1::ChangeRegionRequest::kAddPeerToStoreId:
      return fmt::format("add a peer of region {} to store {}", region,
                         request.add_peer_to_store_id());
    case v1::ChangeRegionRequest::kRemovePeerFromStoreId:
      return fmt::format("remove the peer of region {} from store {}{}", region,
                         request.remove_peer_from_store_id(),
                         request.is_for_good() ? " for good" : "");
    case v1::ChangeRegionRequest::kTransferLeaderToStoreId:
      return fmt::format("move the leader of region {} to store {}", region,
                         request.transfer_leader_to_store_id());
    case v1::ChangeRegionRequest::CHANGE_NOT_SET:
      break;
  }
  return {};
}

std::string ActionOf(const v1::JoinStoreRequest& request) {
  return "add a store at " + Quoted(request.address());
}

std::string ActionOf(const v1::SetBorderRequest& request) {
  return fmt::format("{} the border {}", request.is_released() ? "release" : "keep",
                     Quoted(request.key()));
}

std::string ActionOf(const v1::RecoverRegionsRequest& request) {
  if (request.is_dry_run()) return {};
  return fmt::format("ask to recover {} regions on store {}", request.replicas_size(),
                     request.store_id());
}

std::string ActionOf(const v1::GiveUpRegionRequest& request) {
  if (request.is_dry_run()) return {};
  return fmt::format("give up region {}", request.region_id());
}

std::string ActionOf(const v1::SetSchedulingRequest& request) {
  std::string text;
  if (request.has_is_paused()) text = request.is_paused() ? "pause balancing" : "resume balancing";
  if (request.has_copy_bytes_per_second()) {
    AddPart(text, ", ",
            fmt::format("set the copy rate to {} bytes a second", request.copy_bytes_per_second()));
  }
  if (request.has_replicas()) {
    AddPart(text, ", ", fmt::format("set the number of replicas to {}", request.replicas()));
  }
  if (request.has_copies_max()) {
    AddPart(text, ", ", fmt::format("allow {} copies for each store", request.copies_max()));
  }
  return text;
}

std::string ActionOf(const v1::SetRestoreRequest& request) {
  if (request.has_end_id()) return fmt::format("end restore {:016x}", request.end_id());
  if (!request.has_begin()) return {};
  return fmt::format("close the cluster for restore {:016x} of {}", request.begin().id(),
                     Quoted(request.begin().description()));
}

std::string ActionOf(const v1::NoteBackupRequest& request) {
  return fmt::format("note a backup of timestamp {} with {} bytes", request.backup().snapshot_ts(),
                     request.backup().size_bytes());
}

std::string ActionOf(const v1::RemoveMemberRequest& request) {
  return fmt::format("remove PD member {}", request.member_id());
}

std::string ActionOf(const v1::MoveLeaderRequest& request) {
  return fmt::format("make PD member {} the leader", request.member_id());
}

std::string ActionOf(const v1::ChangeUsersRequest& request, const users::UserSet& before) {
  std::string text;
  if (request.has_is_checking()) {
    text = request.is_checking() ? "turn checking on" : "turn checking off";
  }
  for (int i = 0; i < std::min(request.removed_names_size(), kUsersLoggedMax); ++i) {
    AddPart(text, ", ", "remove user " + Quoted(request.removed_names(i)));
  }
  if (const int more = request.removed_names_size() - kUsersLoggedMax; more > 0) {
    AddPart(text, ", ", fmt::format("remove {} more users", more));
  }
  for (int i = 0; i < std::min(request.users_size(), kUsersLoggedMax); ++i) {
    const absl::StatusOr<users::User> user = users::DecodeUser(request.users(i));
    AddPart(text, ", ", user.ok() ? ActionOnUser(*user, before) : "set an invalid user");
  }
  if (const int more = request.users_size() - kUsersLoggedMax; more > 0) {
    AddPart(text, ", ", fmt::format("set {} more users", more));
  }
  return text;
}

}  // namespace nokv::pd
