#include "lib/auth/authn/passwords.h"

#include "engine/base/check.h"

#include <absl/strings/escaping.h>
#include <absl/strings/match.h>

#include <openssl/crypto.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/rand.h>

namespace nokv::users {
namespace {

constexpr size_t kSaltBytes = 16;
constexpr uint64_t kScryptBlockFactor = 8;
// A stored cost may come from a backup or a newer program. These limits keep a hash bounded.
constexpr uint8_t kLog2BlocksMax = 17;
constexpr uint8_t kPassesMax = 16;
constexpr uint64_t kScryptBytesMax = 129 << 20;
constexpr std::string_view kBasicScheme = "Basic ";

}  // namespace

PasswordDigest DigestOf(std::string_view password) {
  // Each unary call needs a digest, and looking the algorithm up costs more than using it.
  static const EVP_MD* const sha256 = EVP_MD_fetch(nullptr, "SHA256", nullptr);
  PasswordDigest digest;
  NOKV_CHECK(EVP_Digest(password.data(), password.size(), digest.bytes.data(), nullptr, sha256,
                        nullptr) == 1);
  return digest;
}

std::string SecureRandomBytes(size_t size) {
  std::string bytes(size, '\0');
  NOKV_CHECK(RAND_bytes(reinterpret_cast<unsigned char*>(bytes.data()), static_cast<int>(size)) ==
             1);
  return bytes;
}

std::string NewSalt() { return SecureRandomBytes(kSaltBytes); }

absl::StatusOr<PasswordHash> SlowHash(const Passwords& passwords, const PasswordDigest& digest) {
  const HashCost cost = passwords.cost;
  PasswordHash hash = {};
  if (cost.log2_blocks <= kLog2BlocksMax && cost.passes <= kPassesMax &&
      EVP_PBE_scrypt(reinterpret_cast<const char*>(digest.bytes.data()), digest.bytes.size(),
                     reinterpret_cast<const unsigned char*>(passwords.salt.data()),
                     passwords.salt.size(), uint64_t{1} << cost.log2_blocks, kScryptBlockFactor,
                     cost.passes, kScryptBytesMax, hash.data(), hash.size()) == 1) {
    return hash;
  }
  ERR_clear_error();
  return ResourceExhaustedError("can't hash a password with 2^{} blocks and {} passes",
                                cost.log2_blocks, cost.passes);
}

bool HasHash(const Passwords& passwords, const PasswordHash& hash) {
  bool is_found = false;
  for (const PasswordHash& stored : passwords.hashes) {
    is_found |= CRYPTO_memcmp(stored.data(), hash.data(), hash.size()) == 0;
  }
  return is_found;
}

absl::Status AddPassword(Passwords& passwords, std::string_view password) {
  if (passwords.salt.empty()) passwords.salt = NewSalt();
  ASSIGN_OR_RETURN(const PasswordHash hash, SlowHash(passwords, DigestOf(password)));
  if (!HasHash(passwords, hash)) passwords.hashes.push_back(hash);
  return absl::OkStatus();
}

std::string ToAuthorization(const NameAndPassword& credentials) {
  return std::string(kBasicScheme) +
         absl::Base64Escape(credentials.name + ":" + credentials.password);
}

std::optional<NameAndPassword> ParseAuthorization(std::string_view value) {
  std::string both;
  if (!absl::StartsWithIgnoreCase(AbslView(value), AbslView(kBasicScheme)) ||
      !absl::Base64Unescape(AbslView(value.substr(kBasicScheme.size())), &both)) {
    return std::nullopt;
  }
  const size_t colon = both.find(':');
  if (colon == std::string::npos) return std::nullopt;
  return NameAndPassword{.name = both.substr(0, colon), .password = both.substr(colon + 1)};
}

}  // namespace nokv::users
