#include "pd/storage/user_records.h"

#include "engine/base/codec.h"

#include <utility>

namespace nokv::pd {
namespace {

constexpr uint8_t kUserRecordVersion = 1;

// The key has the name. If the value had it too, all users might not fit into one log entry.
constexpr std::string_view kNameInValue = "-";

absl::Status DamagedUserRecord(std::string_view key) {
  return DataLossError("PD record {}: is not a valid record of users", users::Quoted(key));
}

bool DecodeSettings(Decoder& from, UserSettings& settings) {
  uint64_t checking = 0;
  uint64_t count = 0;
  from.Varint(&settings.version);
  from.Varint(&settings.removal_version);
  from.Varint(&checking);
  from.Varint(&count);
  settings.is_checking = checking == 1;
  for (uint64_t i = 0; i < count; ++i) {
    UserChangeMark mark;
    if (!from.Varint(&mark.version) || !from.Varint32(&mark.checksum)) return false;
    settings.last_changes.push_back(mark);
  }
  return from.done() && checking <= 1 && (settings.version != 0 || settings.is_checking);
}

}  // namespace

std::string KeyOfUser(std::string_view name) { return std::string(1, kUserPrefix).append(name); }

std::string EncodeSavedUser(users::User user, uint64_t version) {
  std::string value(1, static_cast<char>(kUserRecordVersion));
  PutVarint(value, version);
  user.name = kNameInValue;
  PutLengthPrefixed(value, users::EncodeUser(user));
  return value;
}

std::string EncodeUserSettings(const UserSettings& settings) {
  std::string value(1, static_cast<char>(kUserRecordVersion));
  PutVarint(value, settings.version);
  PutVarint(value, settings.removal_version);
  PutVarint(value, settings.is_checking ? 1 : 0);
  PutVarint(value, settings.last_changes.size());
  for (const UserChangeMark& mark : settings.last_changes) {
    PutVarint(value, mark.version);
    PutVarint(value, mark.checksum);
  }
  return value;
}

absl::Status AddUserRecord(std::string_view key, std::string_view value, SavedUsers& saved) {
  Decoder from(value);
  uint8_t format = 0;
  if (!from.Fixed(&format) || format == 0) return DamagedUserRecord(key);
  if (format > kUserRecordVersion) {
    return UnimplementedError("PD record {} has version {}; this program reads up to {}",
                              users::Quoted(key), format, kUserRecordVersion);
  }
  if (key == kUserSettingsKey) {
    return DecodeSettings(from, saved.settings) ? absl::OkStatus() : DamagedUserRecord(key);
  }
  uint64_t version = 0;
  std::string_view encoded;
  from.Varint(&version);
  from.LengthPrefixed(&encoded);
  if (!from.done() || !users::CheckName(key.substr(1)).ok()) return DamagedUserRecord(key);
  ASSIGN_OR_RETURN(users::User user, users::DecodeUser(encoded));
  user.name = key.substr(1);
  saved.all.push_back({.user = std::move(user), .version = version});
  return absl::OkStatus();
}

}  // namespace nokv::pd
