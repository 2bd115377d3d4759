#include "ops/backup/embedded/row_forms.h"

#include "gateway/backend/key_encoding.h"
#include "gateway/backend/object_encoding.h"
#include "lib/auth/users/user_store.h"

#include <absl/strings/escaping.h>

#include <algorithm>

namespace nokv::backup {
namespace {

constexpr size_t kQuotedBytesMax = 60;
constexpr uint64_t kNamedMisfitsMax = 5;

// The size of the encoded empty key, and its last bytes.
constexpr size_t kObjectKeyBytesMin = 12;
constexpr std::string_view kObjectKeyEnd("\x00\x01", 2);

KeyKind KindInDatabase(std::string_view key) {
  const bool ends_like_object = key.size() >= kObjectKeyBytesMin && key.ends_with(kObjectKeyEnd);
  switch (key[1]) {
    case backend::kObjectSpace:
      if (!backend::IsRecordKey(key)) {
        return ends_like_object ? KeyKind::kObject : KeyKind::kForeign;
      }
      return key.size() > backend::kRecordPrefixBytes ? KeyKind::kRecord : KeyKind::kForeign;
    case backend::kExpirySpace:
      return ends_like_object ? KeyKind::kExpiry : KeyKind::kForeign;
    case backend::kDroppedSpace:
      return key.size() == backend::kRecordPrefixBytes ? KeyKind::kDropped : KeyKind::kForeign;
    case backend::kCountSpace:
      return key.size() == 3 ? KeyKind::kSummary : KeyKind::kForeign;
    default:
      return KeyKind::kForeign;
  }
}

}  // namespace

KeyKind KindOfKey(std::string_view key) {
  if (!key.starts_with(backend::kSystemByte)) return KeyKind::kPlain;
  if (key.size() == 1) return KeyKind::kForeign;
  const char space = key[1];
  if (space == backend::kOwnerSpace || space == backend::kGatewaySpace ||
      space == backend::kDueSpace) {
    return KeyKind::kOfClusters;
  }
  if (space == backend::kDueHashSpace) {
    return key.ends_with(kObjectKeyEnd) ? KeyKind::kDueHash : KeyKind::kForeign;
  }
  if (space == backend::kUserSpace) return KeyKind::kUser;
  if (key.size() == 2) {
    return space == backend::kFormatSpace ? KeyKind::kSummary : KeyKind::kForeign;
  }
  return backend::DatabaseOf(key) < backend::kAllDatabases ? KindInDatabase(key)
                                                           : KeyKind::kForeign;
}

bool IsValidUserRow(const Row& row) {
  users::Change change;
  return users::AddRow(row.key, row.value, change).ok();
}

// A row is gone at its expiry, but an object only after it.
Row RowOfObject(std::string_view key, backend::Object object, std::string* buffer) {
  const uint64_t expiry_ms = object.expiry_ms == 0 ? 0 : object.expiry_ms + 1;
  object.expiry_ms = 0;
  backend::EncodeObject(object, buffer);
  return {.key = key, .value = *buffer, .expiry_ms = expiry_ms};
}

absl::StatusOr<backend::Object> ObjectOfRow(const Row& row) {
  ASSIGN_OR_RETURN(backend::Object object, DecodeObjectAt(row.key, row.value));
  if (row.expiry_ms != 0) object.expiry_ms = std::max<uint64_t>(row.expiry_ms - 1, 1);
  return object;
}

absl::StatusOr<backend::Object> DecodeObjectAt(std::string_view key, std::string_view value) {
  backend::Object object;
  const absl::Status decoded = backend::DecodeObject(value, &object);
  if (decoded.ok()) return object;
  const std::optional<backend::DecodedKey> name = backend::DecodeObjectKey(key);
  const std::string message =
      fmt::format("key {} of database {}: {}", QuoteName(name ? name->key : key),
                  backend::DatabaseOf(key), StdView(decoded.message()));
  return absl::Status(decoded.code(), AbslView(message));
}

std::string QuoteName(std::string_view name) {
  return fmt::format("\"{}\"{}", absl::CHexEscape(AbslView(name.substr(0, kQuotedBytesMax))),
                     name.size() > kQuotedBytesMax ? "..." : "");
}

void Misfits::Add(std::string_view kind, std::string_view name) {
  Cases& cases = kinds_[std::string(kind)];
  if (++cases.count > kNamedMisfitsMax) return;
  if (cases.count > 1) cases.first_names += ", ";
  cases.first_names += QuoteName(name);
}

absl::Status Misfits::ToStatus(std::string_view target) const {
  if (kinds_.empty()) return absl::OkStatus();
  std::string list;
  for (const auto& [kind, cases] : kinds_) {
    list += fmt::format("{}{}: {}", list.empty() ? "" : "; ", kind, cases.first_names);
    if (cases.count > kNamedMisfitsMax) {
      list += fmt::format(" and {} more", cases.count - kNamedMisfitsMax);
    }
  }
  return FailedPreconditionError(
      "{} can't hold {}\n"
      "nothing was written; delete or change this content in the source, then copy it again",
      target, list);
}

}  // namespace nokv::backup
