#include "lib/auth/users/user_store.h"

#include <utility>

namespace nokv::users {
namespace {

// Each conflict means that another change has succeeded.
constexpr int kEditAttemptsMax = 100;
constexpr char kSettingsFormat = 1;

std::string RowKey(std::string_view name) { return std::string(kRowsStart).append(name); }

UserRow SettingsRow(bool is_checking) {
  return {RowKey(""), std::string{kSettingsFormat, static_cast<char>(is_checking)}};
}

}  // namespace

absl::Status Edit(UserStore& store,
                  const std::function<absl::StatusOr<Change>(const UserSet&)>& edit) {
  for (int attempt = 0; attempt < kEditAttemptsMax; ++attempt) {
    ASSIGN_OR_RETURN(const std::shared_ptr<const UserSet> users, store.Read());
    ASSIGN_OR_RETURN(const Change change, edit(*users));
    if (change.empty()) return absl::OkStatus();
    absl::Status written = store.Write(change, users->version());
    if (!absl::IsAborted(written)) return written;
  }
  return UnavailableError("others keep changing the users; try again");
}

std::vector<UserRow> RowsOf(const Change& change) {
  std::vector<UserRow> rows;
  if (change.is_checking) rows.push_back(SettingsRow(*change.is_checking));
  for (const std::string& name : change.removed_names) {
    if (!name.empty()) rows.push_back({RowKey(name), std::nullopt});
  }
  for (const User& user : change.users) rows.push_back({RowKey(user.name), EncodeUser(user)});
  return rows;
}

std::vector<UserRow> RowsOf(const UserSet& users) {
  if (users.accounts().empty()) return {};
  std::vector<UserRow> rows = {SettingsRow(users.is_checking())};
  for (const auto& [name, account] : users.accounts()) {
    rows.push_back({RowKey(name), EncodeUser(account->user)});
  }
  return rows;
}

absl::Status AddRow(std::string_view key, std::string_view value, Change& change) {
  if (key == kRowsStart) {
    if (value.size() != 2 || value[0] != kSettingsFormat) {
      return DataLossError("the settings of the users are damaged, or have a newer format");
    }
    change.is_checking = value[1] != 0;
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(User user, DecodeUser(value));
  if (key != RowKey(user.name)) {
    return DataLossError("the row {} has the user {}", Quoted(key), Quoted(user.name));
  }
  change.users.push_back(std::move(user));
  return absl::OkStatus();
}

}  // namespace nokv::users
