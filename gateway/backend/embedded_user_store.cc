#include "gateway/backend/embedded_user_store.h"

#include "engine/base/mutex.h"
#include "engine/db.h"
#include "gateway/backend/format_record.h"
#include "gateway/backend/key_encoding.h"

#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace nokv::backend {
namespace {

constexpr WriteOptions kSyncedUserWrite{.durability = Durability::kPower};

// True if no row is new or larger than before.
bool OnlyShrinks(const users::UserSet& before, const users::Change& change) {
  for (const users::User& user : change.users) {
    const std::shared_ptr<const users::Account> old = before.Find(user.name);
    if (old == nullptr || users::EncodeUser(user).size() > old->encoded_bytes) return false;
  }
  return true;
}

absl::StatusOr<FormatRecord> FormatOrFirst(const std::optional<std::string>& record) {
  return record.has_value() ? DecodeFormat(*record) : FormatRecord();
}

class EmbeddedUserStore final : public users::UserStore {
 public:
  EmbeddedUserStore(DB& db, users::Directory& directory, bool is_marked)
      : db_(db), directory_(directory), is_marked_(is_marked) {}

  absl::StatusOr<std::shared_ptr<const users::UserSet>> Read() override {
    return directory_.Current();
  }

  absl::Status Write(const users::Change& change, uint64_t version) override {
    MutexLock lock(mutex_);
    const std::shared_ptr<const users::UserSet> before = directory_.Current();
    if (before->version() != version) {
      return absl::AbortedError("another client has changed the users");
    }
    if (change.empty()) return absl::OkStatus();
    ASSIGN_OR_RETURN(users::UserSet after, before->With(change, version + 1));
    if (is_marked_) {
      RETURN_IF_ERROR(WriteLater(*before, change));
    } else {
      users::Change first = change;
      first.is_checking = after.is_checking();
      RETURN_IF_ERROR(WriteFirst(first));
      is_marked_ = true;
    }
    directory_.Publish(std::make_shared<const users::UserSet>(std::move(after)));
    return absl::OkStatus();
  }

 private:
  // The backend writes the record of the format too, with the ID of its next collection. The
  // transaction can't undo such a write. The backend keeps format 4 once it sees the row FF 'u'.
  absl::Status WriteFirst(const users::Change& change) {
    const std::vector<users::UserRow> rows = users::RowsOf(change);
    const auto write = [&rows](Transaction& transaction) -> absl::Status {
      ASSIGN_OR_RETURN(const std::optional<std::string> record, transaction.Get(FormatKey()));
      ASSIGN_OR_RETURN(FormatRecord format, FormatOrFirst(record));
      format.has_chunks_or_users = true;
      transaction.Set(FormatKey(), EncodeFormat(format));
      for (const users::UserRow& row : rows) {
        row.value.has_value() ? transaction.Set(row.key, *row.value) : transaction.Delete(row.key);
      }
      return absl::OkStatus();
    };
    return db_.RunTransaction(write, kSyncedUserWrite);
  }

  // An operator must be able to take permissions away while the disk is full.
  absl::Status WriteLater(const users::UserSet& before, const users::Change& change) {
    WriteBatch batch;
    for (const users::UserRow& row : users::RowsOf(change)) {
      row.value.has_value() ? batch.Set(row.key, *row.value) : batch.Delete(row.key);
    }
    absl::Status status = db_.Write(batch, kSyncedUserWrite);
    if (!absl::IsResourceExhausted(status) || !OnlyShrinks(before, change)) return status;
    return db_.Write(batch, {.durability = Durability::kPower, .only_replaces = true});
  }

  DB& db_;
  users::Directory& directory_;
  Mutex mutex_;  // Only writers take it, so readers never wait for a sync.
  // The database has format 4 and the row FF 'u'. Both stay, also without users.
  bool is_marked_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace

absl::StatusOr<std::unique_ptr<users::UserStore>> OpenEmbeddedUserStore(
    DB& db, users::Directory& directory) {
  ASSIGN_OR_RETURN(const std::optional<std::string> record, db.Get(FormatKey()));
  ASSIGN_OR_RETURN(const FormatRecord format, FormatOrFirst(record));
  users::Change stored;
  const std::unique_ptr<Iterator> rows = db.NewIterator(
      {.lower_bound = std::string(users::kRowsStart), .upper_bound = std::string(users::kRowsEnd)});
  for (rows->SeekToFirst(); rows->Valid(); rows->Next()) {
    const std::string_view value = rows->value();
    RETURN_IF_ERROR(rows->status());  // If a value can't be read, it looks empty.
    RETURN_IF_ERROR(users::AddRow(rows->key(), value, stored));
  }
  RETURN_IF_ERROR(rows->status());
  absl::StatusOr<users::UserSet> all = users::UserSet().With(stored, stored.empty() ? 0 : 1);
  if (!all.ok()) {
    return DataLossError("the stored users are damaged: {}", StdView(all.status().message()));
  }
  directory.Publish(std::make_shared<const users::UserSet>(*std::move(all)));
  const bool is_marked = format.has_chunks_or_users && stored.is_checking.has_value();
  return std::make_unique<EmbeddedUserStore>(db, directory, is_marked);
}

}  // namespace nokv::backend
