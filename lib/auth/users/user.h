// A user: a name, passwords and permissions. All ways into the database share the same users.
//
//   user     = 1 name flags:u8 cost salt count hash* count grant* redis_rules
//   flags    = 1 if enabled | 2 without password | 4 if administrator
//   cost     = log2_blocks:u8 passes:u8
//   grant    = rights:u8 prefix                        rights: 1 read | 2 write
//
// A count is a varint. A hash has 32 bytes. All other strings have their size before them.
//
// Thread-safety: values and pure functions.
#pragma once

#include "engine/base/status.h"

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::users {

inline constexpr size_t kNameBytesMax = 256;
inline constexpr size_t kUserBytesMax = 256 << 10;  // When encoded.

using PasswordHash = std::array<uint8_t, 32>;

// The parameters of scrypt. With these values a hash needs 16 MiB.
struct HashCost {
  uint8_t log2_blocks = 14;
  uint8_t passes = 2;

  bool operator==(const HashCost&) const = default;
};

// A user may have several passwords, so that clients can change theirs one at a time. They share
// the salt, so an authentication costs one hash.
struct Passwords {
  HashCost cost = {};
  std::string salt = {};  // May be empty while there is no hash.
  std::vector<PasswordHash> hashes = {};

  bool operator==(const Passwords&) const = default;
};

// A permission for all keys that begin with `prefix`, over gRPC and in Redis.
struct Grant {
  std::string prefix = {};
  bool may_read = false;
  bool may_write = false;

  bool operator==(const Grant&) const = default;
};

struct User {
  std::string name = {};
  bool is_enabled = true;
  // Redis's `nopass`. It has no effect while authentication is enabled.
  bool needs_no_password = false;
  // An administrator may use all keys, and manage the cluster and its users.
  bool is_administrator = false;
  Passwords passwords = {};
  std::vector<Grant> grants = {};
  // Further permissions, which hold only in Redis: the rules of ACL SETUSER for commands, keys,
  // channels and selectors. Only the gateway reads them. Empty for none.
  std::string redis_rules = {};

  bool operator==(const User&) const = default;
};

// InvalidArgument if the name is empty, is too long, or has a space or a zero byte.
absl::Status CheckName(std::string_view name);

std::string EncodeUser(const User& user);

// DataLoss if the bytes can't be decoded, Unimplemented for a newer format.
absl::StatusOr<User> DecodeUser(std::string_view bytes);

// Quotes a name or a key for a log or an error: escaped, and cut after 64 bytes.
std::string Quoted(std::string_view bytes);

}  // namespace nokv::users
