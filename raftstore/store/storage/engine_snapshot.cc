#include "raftstore/store/storage/engine_snapshot.h"

#include <iterator>
#include <utility>

namespace nokv::store {
namespace {

class EngineCursor final : public mvcc::Cursor {
 public:
  explicit EngineCursor(std::unique_ptr<Iterator> rows) : rows_(std::move(rows)) {}

  void Seek(std::string_view target) override { rows_->Seek(target); }

  void SeekForPrev(std::string_view target) override { rows_->SeekForPrev(target); }

  void SeekToLast() override { rows_->SeekToLast(); }

  void Next() override { rows_->Next(); }

  void Prev() override { rows_->Prev(); }

  bool Valid() const override { return rows_->Valid(); }

  std::string_view key() const override { return rows_->key(); }

  std::string_view value() override { return rows_->value(); }

  std::string_view value_head() override { return rows_->value_head(); }

  absl::Status status() const override { return rows_->status(); }

 private:
  const std::unique_ptr<Iterator> rows_;
};

// Iterates over the keys in the lock index, and reads a lock only in value().
class LockCursor final : public mvcc::Cursor {
 public:
  LockCursor(const LockIndex& locks, DB& db, const ReadOptions& options)
      : keys_(locks.keys()), at_(keys_.end()), db_(db), options_(options) {}

  void Seek(std::string_view target) override { at_ = keys_.lower_bound(target); }

  void SeekForPrev(std::string_view target) override { StepBack(keys_.upper_bound(target)); }

  void SeekToLast() override { StepBack(keys_.end()); }

  void Next() override { ++at_; }

  void Prev() override { StepBack(at_); }

  bool Valid() const override { return at_ != keys_.end() && status_.ok(); }

  std::string_view key() const override { return at_->first; }

  std::string_view value() override {
    const absl::StatusOr<bool> is_found = db_.Get(options_, at_->first, &value_);
    if (is_found.ok() && *is_found) return value_;
    status_ = is_found.ok() ? InternalError("lock {} is in the index, but not in the database",
                                            mvcc::ShowKey(at_->first))
                            : is_found.status();
    return {};
  }

  std::string_view value_head() override { return value(); }

  absl::Status status() const override { return status_; }

 private:
  void StepBack(LockIndex::Keys::const_iterator from) {
    at_ = from == keys_.begin() ? keys_.end() : std::prev(from);
  }

  const LockIndex::Keys& keys_;
  LockIndex::Keys::const_iterator at_;
  DB& db_;
  const ReadOptions options_;
  std::string value_;
  absl::Status status_;
};

absl::StatusOr<ColumnFamilyHandle> OpenFamily(DB& db, std::string_view name) {
  absl::StatusOr<ColumnFamilyHandle> found = db.FindColumnFamily(name);
  if (!absl::IsNotFound(found.status())) return found;
  return db.CreateColumnFamily(name);
}

}  // namespace

absl::StatusOr<Families> OpenFamilies(DB& db) {
  Families families;
  for (int i = 0; i < mvcc::kFamilies; ++i) {
    const std::string_view name = mvcc::FamilyName(static_cast<mvcc::Family>(i));
    ASSIGN_OR_RETURN(families.data[i], OpenFamily(db, name));
  }
  ASSIGN_OR_RETURN(families.meta, OpenFamily(db, "meta"));
  return families;
}

absl::StatusOr<std::optional<std::string>> EngineSnapshot::Get(mvcc::Family family,
                                                               std::string_view key) const {
  if (family == mvcc::Family::kLock && !locks_.Contains(key)) return std::nullopt;
  std::string value;
  ASSIGN_OR_RETURN(
      const bool is_found,
      db_.Get({.column_family = families_.Of(family), .snapshot = state_}, key, &value));
  if (!is_found) return std::nullopt;
  return value;
}

std::unique_ptr<mvcc::Cursor> EngineSnapshot::NewCursor(mvcc::Family family,
                                                        mvcc::CursorBounds bounds) const {
  if (family == mvcc::Family::kLock) {
    return std::make_unique<LockCursor>(
        locks_, db_, ReadOptions{.column_family = families_.Of(family), .snapshot = state_});
  }
  return std::make_unique<EngineCursor>(
      db_.NewIterator({.column_family = families_.Of(family),
                       .snapshot = state_,
                       .lower_bound = std::move(bounds.start),
                       .upper_bound = std::move(bounds.end),
                       .expected_rows = bounds.is_lookup ? 1U : 0U}));
}

}  // namespace nokv::store
