#include "ops/backup/objects/encrypted_store.h"

#include "engine/base/check.h"
#include "engine/base/codec.h"

#include <absl/strings/ascii.h>

#include <algorithm>
#include <charconv>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>
#include <utility>

namespace nokv::backup {
namespace {

constexpr const char* kEncryptionMark = "ENCRYPTED";
constexpr std::string_view kSealMagic = "NoKVseal";
constexpr uint32_t kSealVersion = 1;
constexpr size_t kKeyIdOffset = kSealMagic.size() + 4;
constexpr size_t kKeyIdBytes = 8;
constexpr size_t kSaltOffset = kKeyIdOffset + kKeyIdBytes;
constexpr size_t kSaltBytes = 32;
constexpr size_t kTextOffset = kSaltOffset + kSaltBytes;
constexpr size_t kTagBytes = 16;
constexpr size_t kSealBytes = kTextOffset + kTagBytes;
constexpr uint64_t kSealedBytesMax = 1 << 30;  // OpenSSL counts with `int`.

unsigned char* Unsigned(char* bytes) { return reinterpret_cast<unsigned char*>(bytes); }

const unsigned char* Unsigned(const char* bytes) {
  return reinterpret_cast<const unsigned char*>(bytes);
}

BackupKey Hmac(const BackupKey& key, std::string_view text) {
  BackupKey result;
  NOKV_CHECK(HMAC(EVP_sha256(), key.data(), sizeof(key), Unsigned(text.data()), text.size(),
                  Unsigned(result.data()), nullptr) != nullptr);
  return result;
}

class EncryptedStore final : public ObjectStore {
 public:
  EncryptedStore(std::shared_ptr<ObjectStore> base, const BackupKey& key)
      : base_(std::move(base)),
        objects_key_(Hmac(key, "objects")),
        names_key_(Hmac(key, "names")),
        header_(kSealMagic) {
    PutFixed(header_, kSealVersion);
    header_.append(Hmac(key, "id").data(), kKeyIdBytes);
  }

  absl::Status Create(const std::string& name, std::string_view bytes) override {
    ASSIGN_OR_RETURN(const std::string sealed, Seal(name, bytes));
    absl::Status status = base_->Create(name, sealed);
    if (!absl::IsAlreadyExists(status)) return status;
    // An earlier call had another salt, and may have failed before its sync.
    RETURN_IF_ERROR(CheckHasBytes(name, bytes));
    return Sync(FolderOf(name));
  }

  absl::Status Put(const std::string& name, std::string_view bytes) override {
    ASSIGN_OR_RETURN(const std::string sealed, Seal(name, bytes));
    return base_->Put(name, sealed);
  }

  absl::StatusOr<std::string> Get(const std::string& name, uint64_t size_max) override {
    ASSIGN_OR_RETURN(std::string object,
                     base_->Get(name, std::min(size_max, kSealedBytesMax) + kSealBytes));
    if (object.size() < kSealBytes) {
      return DataLossError("{}: is truncated: it has only {} bytes", PathOf(name), object.size());
    }
    // Decrypting first tells a damaged header from another key or version.
    if (!Apply(Direction::kDecrypt, name, object)) return Explain(name, object);
    if (!object.starts_with(header_)) {
      return DataLossError("{}: was changed: its header is wrong", PathOf(name));
    }
    object.resize(object.size() - kTagBytes);
    object.erase(0, kTextOffset);
    return object;
  }

  absl::Status List(const Listing& listing, ObjectVisitor visit) override {
    return base_->List(listing, [&](ObjectInfo object) {
      object.size_bytes -= std::min<uint64_t>(object.size_bytes, kSealBytes);
      return visit(object);
    });
  }

  absl::Status Delete(const std::string& name) override { return base_->Delete(name); }

  absl::Status Sync(const std::string& folder) override { return base_->Sync(folder); }

  std::string PathOf(std::string_view name) const override { return base_->PathOf(name); }

  vfs::FileSystem* files() const override { return base_->files(); }

  ContentHash Conceal(const ContentHash& hash) const override {
    return Hmac(names_key_, {hash.data(), hash.size()});
  }

 private:
  enum class Direction { kDecrypt, kEncrypt };

  absl::StatusOr<std::string> Seal(const std::string& name, std::string_view bytes) const {
    std::string object;
    object.reserve(kSealBytes + bytes.size());
    object.append(header_).append(kSaltBytes, '\0').append(bytes).append(kTagBytes, '\0');
    if (bytes.size() > kSealedBytesMax ||
        RAND_bytes(Unsigned(&object[kSaltOffset]), kSaltBytes) != 1 ||
        !Apply(Direction::kEncrypt, name, object)) {
      return InternalError("{}: OpenSSL can't encrypt its {} bytes", PathOf(name), bytes.size());
    }
    return object;
  }

  // Changes the text of `object` in place, and writes or checks its tag.
  bool Apply(Direction direction, const std::string& name, std::string& object) const {
    const bool encrypts = direction == Direction::kEncrypt;
    const BackupKey key = Hmac(objects_key_, {&object[kSaltOffset], kSaltBytes});
    const std::array<unsigned char, 12> nonce = {};
    const std::string covered = header_ + name;
    const auto size = static_cast<int>(object.size() - kSealBytes);
    unsigned char* const text = Unsigned(&object[kTextOffset]);
    unsigned char* const tag = text + size;
    const std::unique_ptr<EVP_CIPHER_CTX, void (*)(EVP_CIPHER_CTX*)> owner(EVP_CIPHER_CTX_new(),
                                                                           EVP_CIPHER_CTX_free);
    EVP_CIPHER_CTX* const cipher = owner.get();
    int done = 0;
    return cipher != nullptr &&
           EVP_CipherInit_ex(cipher, EVP_aes_256_gcm(), nullptr, Unsigned(key.data()), nonce.data(),
                             encrypts ? 1 : 0) == 1 &&
           EVP_CipherUpdate(cipher, nullptr, &done, Unsigned(covered.data()),
                            static_cast<int>(covered.size())) == 1 &&
           EVP_CipherUpdate(cipher, text, &done, text, size) == 1 &&
           (encrypts || EVP_CIPHER_CTX_ctrl(cipher, EVP_CTRL_GCM_SET_TAG, kTagBytes, tag) == 1) &&
           EVP_CipherFinal_ex(cipher, tag, &done) == 1 &&
           (!encrypts || EVP_CIPHER_CTX_ctrl(cipher, EVP_CTRL_GCM_GET_TAG, kTagBytes, tag) == 1);
  }

  absl::Status Explain(const std::string& name, std::string_view object) const {
    const std::string path = PathOf(name);
    if (!object.starts_with(kSealMagic)) {
      return DataLossError("{}: was changed: it is not encrypted", path);
    }
    const auto version = LoadFixed<uint32_t>(&object[kSealMagic.size()]);
    if (version > kSealVersion) {
      return UnimplementedError("{}: has the newer format {} of encryption", path, version);
    }
    if (object.starts_with(header_)) {
      return DataLossError("{}: was changed or truncated: its authentication tag is wrong", path);
    }
    return PermissionDeniedError(
        "{}: was encrypted with another key\nname the key of these backups with --key-file", path);
  }

  const std::shared_ptr<ObjectStore> base_;
  const BackupKey objects_key_;
  const BackupKey names_key_;
  std::string header_;
};

absl::Status MissingKeyError(const ObjectStore& store) {
  return PermissionDeniedError("{}: the backups are encrypted\nname their key with --key-file",
                               store.PathOf(""));
}

// Judges a store without its mark by the first backup, whose name begins with a digit. `encrypted`
// is null if there is no key.
absl::Status CheckUnmarked(ObjectStore& base, ObjectStore* encrypted) {
  return base.List({}, [&](const ObjectInfo& object) -> absl::StatusOr<bool> {
    if (!absl::ascii_isdigit(static_cast<unsigned char>(object.name[0]))) return true;
    const absl::StatusOr<std::string> bytes = base.Get(object.name, kSealedBytesMax);
    if (absl::IsUnavailable(bytes.status())) return bytes.status();
    const bool is_sealed = bytes.ok() && bytes->starts_with(kSealMagic);
    if (encrypted == nullptr && is_sealed) return MissingKeyError(base);
    if (encrypted == nullptr) return false;
    RETURN_IF_ERROR(bytes.status());
    if (!is_sealed) {
      return PermissionDeniedError(
          "{}: has files that are not encrypted\n"
          "leave out --key-file, or choose a new place for encrypted backups",
          base.PathOf(""));
    }
    RETURN_IF_ERROR(encrypted->Get(object.name, kSealedBytesMax).status());
    return false;
  });
}

}  // namespace

std::optional<BackupKey> ParseBackupKey(std::string_view text) {
  const absl::string_view digits = absl::StripAsciiWhitespace(AbslView(text));
  BackupKey key;
  if (digits.size() != 2 * key.size() ||
      !std::all_of(digits.begin(), digits.end(), absl::ascii_isxdigit)) {
    return std::nullopt;
  }
  for (size_t i = 0; i < key.size(); ++i) {
    std::from_chars(digits.data() + 2 * i, digits.data() + 2 * i + 2, *Unsigned(&key[i]), 16);
  }
  return key;
}

std::shared_ptr<ObjectStore> NewEncryptedStore(std::shared_ptr<ObjectStore> base,
                                               const BackupKey& key) {
  return std::make_shared<EncryptedStore>(std::move(base), key);
}

absl::StatusOr<std::shared_ptr<ObjectStore>> WithEncryption(std::shared_ptr<ObjectStore> base,
                                                            const Encryption& encryption) {
  constexpr uint64_t kMarkBytesMax = 4096;
  if (!encryption.key.has_value()) {
    const absl::Status mark = base->Get(kEncryptionMark, kMarkBytesMax).status();
    if (!absl::IsNotFound(mark)) return mark.ok() ? MissingKeyError(*base) : mark;
    if (encryption.will_write) RETURN_IF_ERROR(CheckUnmarked(*base, nullptr));
    return base;
  }
  std::shared_ptr<ObjectStore> store = NewEncryptedStore(base, *encryption.key);
  const absl::Status mark = store->Get(kEncryptionMark, kMarkBytesMax).status();
  if (mark.ok()) return store;
  if (absl::IsDataLoss(mark)) {
    return DataLossError("{}\nit has no data: delete it, and the next backup writes it again",
                         StdView(mark.message()));
  }
  if (!absl::IsNotFound(mark)) return mark;
  RETURN_IF_ERROR(CheckUnmarked(*base, store.get()));
  if (encryption.will_write) RETURN_IF_ERROR(store->Create(kEncryptionMark, ""));
  return store;
}

}  // namespace nokv::backup
