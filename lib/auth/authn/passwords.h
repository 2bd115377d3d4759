// Hashes passwords: scrypt of the password's SHA-256.
//
// The inner SHA-256 exists because Redis's ACL SETUSER accepts it instead of the password.
//
// Thread-safety: safe.
#pragma once

#include "engine/base/status.h"
#include "lib/auth/users/user.h"

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace nokv::users {

// The SHA-256 of a password. Keep it as secret as the password.
struct PasswordDigest {
  std::array<uint8_t, 32> bytes = {};

  bool operator==(const PasswordDigest&) const = default;
};

PasswordDigest DigestOf(std::string_view password);

// Returns bytes from the system's secure random source.
std::string SecureRandomBytes(size_t size);

std::string NewSalt();

// Hashes with the salt and the cost of `passwords`. This is slow on purpose, so servers use
// PasswordVerifier.
absl::StatusOr<PasswordHash> SlowHash(const Passwords& passwords, const PasswordDigest& digest);

// Takes the same time wherever the hashes differ.
bool HasHash(const Passwords& passwords, const PasswordHash& hash);

// Adds a password unless it is there already. Chooses a salt if there is none. This is slow too.
absl::Status AddPassword(Passwords& passwords, std::string_view password);

struct NameAndPassword {
  std::string name = {};
  std::string password = {};
};

// The value of the header `authorization` in gRPC and HTTP: "Basic", and NAME:PASSWORD in base64.
std::string ToAuthorization(const NameAndPassword& credentials);
std::optional<NameAndPassword> ParseAuthorization(std::string_view value);

}  // namespace nokv::users
