// The place where a database keeps its users: PD in a cluster, rows in an embedded database.
//
// Backups and embedded databases have the users as rows:
//
//   FF 'u'        -> 1 is_checking:u8
//   FF 'u' name   -> the encoded user (user.h)
//
// Thread-safety: implementations are safe. Their calls block, for a bounded time.
#pragma once

#include "engine/base/status.h"
#include "lib/auth/users/user_set.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::users {

class UserStore {
 public:
  virtual ~UserStore() = default;

  // Returns a set with all changes that were made before this call.
  virtual absl::StatusOr<std::shared_ptr<const UserSet>> Read() = 0;

  // Makes the change durable. Aborted unless the users still have `version`. The errors of
  // UserSet::With() apply.
  virtual absl::Status Write(const Change& change, uint64_t version) = 0;
};

// Reads the users, lets `edit` choose a change, and writes it unless it is empty. Begins again if
// somebody else has changed the users meanwhile.
absl::Status Edit(UserStore& store,
                  const std::function<absl::StatusOr<Change>(const UserSet&)>& edit);

inline constexpr std::string_view kRowsStart =
    "\xff"
    "u";
inline constexpr std::string_view kRowsEnd =
    "\xff"
    "v";

struct UserRow {
  std::string key;
  std::optional<std::string> value;  // Unset deletes the row.
};

std::vector<UserRow> RowsOf(const Change& change);

// Returns the rows in order. A set without users has none.
std::vector<UserRow> RowsOf(const UserSet& users);

// Adds the content of a row in [kRowsStart, kRowsEnd) to `change`.
absl::Status AddRow(std::string_view key, std::string_view value, Change& change);

}  // namespace nokv::users
