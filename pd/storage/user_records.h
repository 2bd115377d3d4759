// The users in PD's database. records.h has the format.
//
// Thread-safety: values and pure functions.
#pragma once

#include "engine/base/status.h"
#include "lib/auth/users/user.h"

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::pd {

// The settings come after the users, so a copy in pages has a version only when it has its users.
inline constexpr char kUserPrefix = 'u';
inline constexpr std::string_view kUserSettingsKey = "w";

// A change that was made. PD recognizes a repeated call by it.
struct UserChangeMark {
  uint64_t version = 0;   // After the change.
  uint32_t checksum = 0;  // It covers the change and the version before it.

  friend bool operator==(const UserChangeMark&, const UserChangeMark&) = default;
};

struct UserSettings {
  uint64_t version = 0;          // 0 if there has never been a change.
  uint64_t removal_version = 0;  // The version of the last change that removed a user.
  bool is_checking = false;
  std::vector<UserChangeMark> last_changes = {};  // Oldest first.

  // True from the loss of PD's directory until the first change: authentication is enabled without
  // users.
  bool is_closed() const { return is_checking && version == 0; }

  friend bool operator==(const UserSettings&, const UserSettings&) = default;
};

struct SavedUser {
  users::User user = {};
  uint64_t version = 0;  // The version of its last change.
};

struct SavedUsers {
  UserSettings settings = {};
  std::vector<SavedUser> all = {};  // Ordered by name.
};

inline bool IsUserRecord(std::string_view key) {
  return key.starts_with(kUserPrefix) || key == kUserSettingsKey;
}

std::string KeyOfUser(std::string_view name);

std::string EncodeSavedUser(users::User user, uint64_t version);
std::string EncodeUserSettings(const UserSettings& settings);

// Adds a record for which IsUserRecord() is true. The errors are those of records.h.
absl::Status AddUserRecord(std::string_view key, std::string_view value, SavedUsers& saved);

}  // namespace nokv::pd
