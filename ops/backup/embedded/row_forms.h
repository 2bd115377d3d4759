// The differences between the keys and values of an embedded database and those of a cluster.
//
// Thread-safety: pure functions and values.
#pragma once

#include "gateway/backend/keyspace.h"
#include "ops/backup/rows/row.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

namespace nokv::backup {

// A cluster's limit for a key and its value together. It equals client::kValueBytesMax.
inline constexpr size_t kClusterRowBytesMax = 6 << 20;

// gateway/backend/key_encoding.h describes the keys that begin with byte FF.
enum class KeyKind : uint8_t {
  kPlain,
  kObject,
  kRecord,
  kDropped,
  kExpiry,
  kDueHash,     // Both forms have these rows, but a conversion derives them from the objects.
  kSummary,     // The counts of a database, or the format.
  kUser,        // A user, or whether authentication is enabled.
  kOfClusters,  // Owners, gateways and due keys.
  kForeign,     // Begins with FF, but is none of these.
};

KeyKind KindOfKey(std::string_view key);

// False for a row of KeyKind::kUser that this program can't decode.
bool IsValidUserRow(const Row& row);

// Returns the object as a cluster stores it (gateway/cluster/stored_object.h). The row's value is a
// view of `buffer`.
Row RowOfObject(std::string_view key, backend::Object object, std::string* buffer);

// The reverse of RowOfObject(). The payload points into the row.
absl::StatusOr<backend::Object> ObjectOfRow(const Row& row);

// As backend::DecodeObject(), but an error names the key.
absl::StatusOr<backend::Object> DecodeObjectAt(std::string_view key, std::string_view value);

// Returns the beginning of a name in quotes, with escapes.
std::string QuoteName(std::string_view name);

// Collects content that the target can't hold, in bounded memory.
class Misfits {
 public:
  // `kind` is one of a few texts for people, such as "keys of more than 64 KiB".
  void Add(std::string_view kind, std::string_view name);

  // FailedPrecondition if anything was added. `target` is a text such as "a cluster".
  absl::Status ToStatus(std::string_view target) const;

 private:
  struct Cases {
    uint64_t count = 0;
    std::string first_names = {};
  };

  std::map<std::string, Cases, std::less<>> kinds_;
};

inline constexpr std::string_view kForeignKeys =
    "keys that begin with byte FF, but are not Redis data";
inline constexpr std::string_view kLongKeys = "keys of more than 64 KiB";

}  // namespace nokv::backup
