// Encrypts and authenticates the objects of another store.
//
// object := "NoKVseal" version(4) key_id(8) salt(32) ciphertext tag(16)
//
// Each object has its own key for AES-256-GCM, which is derived from the user's key and the random
// salt. So the nonce can be zero. The tag also covers the header and the object's name, so that
// objects can't be swapped. The empty object ENCRYPTED marks a store and tests the key.
//
// Thread-safety: safe.
#pragma once

#include "ops/backup/objects/object_store.h"

#include <array>
#include <memory>
#include <optional>
#include <string_view>

namespace nokv::backup {

using BackupKey = std::array<char, 32>;

// Takes 64 hex digits, with any white space around them.
std::optional<BackupKey> ParseBackupKey(std::string_view text);

// Get() returns DataLoss for a changed object, and PermissionDenied for one with another key.
std::shared_ptr<ObjectStore> NewEncryptedStore(std::shared_ptr<ObjectStore> base,
                                               const BackupKey& key);

struct Encryption {
  std::optional<BackupKey> key = {};
  bool will_write = false;  // Marks a new store as encrypted.
};

// Returns `base` itself if there is no key. PermissionDenied if the key is wrong or missing, or if
// the store has backups without encryption.
absl::StatusOr<std::shared_ptr<ObjectStore>> WithEncryption(std::shared_ptr<ObjectStore> base,
                                                            const Encryption& encryption);

}  // namespace nokv::backup
