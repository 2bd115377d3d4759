#include "lib/auth/users/user.h"

#include "engine/base/codec.h"

#include <algorithm>

namespace nokv::users {
namespace {

constexpr uint8_t kUserFormat = 1;
constexpr uint8_t kEnabledFlag = 1;
constexpr uint8_t kNoPasswordFlag = 2;
constexpr uint8_t kAdministratorFlag = 4;
constexpr uint8_t kReadRight = 1;
constexpr uint8_t kWriteRight = 2;
constexpr size_t kQuotedBytesMax = 64;

bool DecodeText(Decoder& input, std::string& text) {
  std::string_view bytes;
  if (!input.LengthPrefixed(&bytes)) return false;
  text = bytes;
  return true;
}

bool DecodePasswords(Decoder& input, Passwords& passwords) {
  uint64_t count = 0;
  if (!input.Fixed(&passwords.cost.log2_blocks) || !input.Fixed(&passwords.cost.passes) ||
      !DecodeText(input, passwords.salt) || !input.Varint(&count)) {
    return false;
  }
  for (uint64_t i = 0; i < count; ++i) {
    if (!input.Fixed(&passwords.hashes.emplace_back())) return false;
  }
  return true;
}

bool DecodeGrants(Decoder& input, std::vector<Grant>& grants) {
  uint64_t count = 0;
  if (!input.Varint(&count)) return false;
  for (uint64_t i = 0; i < count; ++i) {
    uint8_t rights = 0;
    Grant& grant = grants.emplace_back();
    if (!input.Fixed(&rights) || !DecodeText(input, grant.prefix)) return false;
    grant.may_read = (rights & kReadRight) != 0;
    grant.may_write = (rights & kWriteRight) != 0;
  }
  return true;
}

}  // namespace

absl::Status CheckName(std::string_view name) {
  if (name.empty() || name.size() > kNameBytesMax) {
    return InvalidArgumentError("a user's name needs 1 to {} bytes, but this one has {}",
                                kNameBytesMax, name.size());
  }
  const auto is_separator = [](char c) { return c == '\0' || c == ' ' || (c >= 9 && c <= 13); };
  if (std::any_of(name.begin(), name.end(), is_separator)) {
    return InvalidArgumentError("the name {} has a space or a zero byte; choose one without",
                                Quoted(name));
  }
  return absl::OkStatus();
}

std::string EncodeUser(const User& user) {
  std::string out;
  PutFixed(out, kUserFormat);
  PutLengthPrefixed(out, user.name);
  PutFixed(out, static_cast<uint8_t>((user.is_enabled ? kEnabledFlag : 0) |
                                     (user.needs_no_password ? kNoPasswordFlag : 0) |
                                     (user.is_administrator ? kAdministratorFlag : 0)));
  PutFixed(out, user.passwords.cost.log2_blocks);
  PutFixed(out, user.passwords.cost.passes);
  PutLengthPrefixed(out, user.passwords.salt);
  PutVarint(out, user.passwords.hashes.size());
  for (const PasswordHash& hash : user.passwords.hashes) PutFixed(out, hash);
  PutVarint(out, user.grants.size());
  for (const Grant& grant : user.grants) {
    PutFixed(out, static_cast<uint8_t>((grant.may_read ? kReadRight : 0) |
                                       (grant.may_write ? kWriteRight : 0)));
    PutLengthPrefixed(out, grant.prefix);
  }
  PutLengthPrefixed(out, user.redis_rules);
  return out;
}

absl::StatusOr<User> DecodeUser(std::string_view bytes) {
  if (bytes.size() > kUserBytesMax) {
    return DataLossError("the record of a user has {} bytes; the limit is {}", bytes.size(),
                         kUserBytesMax);
  }
  Decoder input(bytes);
  uint8_t format = 0;
  if (input.Fixed(&format) && format > kUserFormat) {
    return UnimplementedError("a user has format {}, but this program reads {}; upgrade it", format,
                              kUserFormat);
  }
  User user;
  uint8_t flags = 0;
  if (format != kUserFormat || !DecodeText(input, user.name) || !input.Fixed(&flags) ||
      !DecodePasswords(input, user.passwords) || !DecodeGrants(input, user.grants) ||
      !DecodeText(input, user.redis_rules) || !input.done()) {
    return DataLossError("the record of the user {} is damaged", Quoted(user.name));
  }
  user.is_enabled = (flags & kEnabledFlag) != 0;
  user.needs_no_password = (flags & kNoPasswordFlag) != 0;
  user.is_administrator = (flags & kAdministratorFlag) != 0;
  return user;
}

std::string Quoted(std::string_view bytes) {
  std::string out = "\"";
  for (const char c : bytes.substr(0, kQuotedBytesMax)) {
    const auto byte = static_cast<unsigned char>(c);
    if (c == '"' || c == '\\') {
      out += {'\\', c};
    } else if (byte < 0x20 || byte >= 0x7f) {
      out += fmt::format("\\x{:02x}", byte);
    } else {
      out += c;
    }
  }
  return out + (bytes.size() > kQuotedBytesMax ? "\"..." : "\"");
}

}  // namespace nokv::users
