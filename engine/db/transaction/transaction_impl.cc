#include "engine/db/transaction/transaction_impl.h"

#include "engine/base/epoch.h"
#include "engine/base/joined_ranges.h"
#include "engine/db/scan/prefix_bounds.h"
#include "engine/db/transaction/transaction_iterator.h"

#include <optional>
#include <utility>

namespace nokv {
namespace {

constexpr uint64_t kBytesPerKey = 64;      // Approximate size of a map node.
constexpr size_t kJoinedRangesMax = 1024;  // A commit checks them while other writes wait.
constexpr int kAttemptsMax = 100;

}  // namespace

absl::Status TransactionImpl::ChargeWrite(uint64_t bytes) {
  written_bytes_ += bytes;
  if (written_bytes_ <= options_.bytes_max) return absl::OkStatus();
  return ResourceExhaustedError(
      "a transaction that writes {} bytes; TransactionOptions::bytes_max allows {}", written_bytes_,
      options_.bytes_max);
}

// Above the limit, joins all reads to a few ranges, except those that an iterator still extends.
void TransactionImpl::ChargeRead(uint64_t bytes) {
  read_bytes_ += bytes;
  if (read_bytes_ <= options_.bytes_max) return;
  read_bytes_ = 0;
  std::map<uint16_t, std::vector<CheckedRange>> by_family;
  for (const auto& [family, keys] : std::exchange(keys_read_, {})) {
    for (const std::string& key : keys) by_family[family].push_back({family, key, key + '\0'});
  }
  for (std::shared_ptr<CheckedRange>& range : std::exchange(ranges_read_, {})) {
    if (range.use_count() > 1) {
      ranges_read_.push_back(std::move(range));
    } else {
      by_family[range->family].push_back(std::move(*range));
    }
  }
  for (auto& [family, ranges] : by_family) {
    JoinRanges(ranges);
    JoinClosest(ranges, {.ranges_max = kJoinedRangesMax, .bytes_max = options_.bytes_max / 4});
    for (CheckedRange& range : ranges) {
      ranges_read_.push_back(std::make_shared<CheckedRange>(std::move(range)));
    }
  }
}

absl::StatusOr<std::optional<std::string>> TransactionImpl::Get(std::string_view key,
                                                                ColumnFamilyHandle column_family) {
  RETURN_IF_ERROR(end_);
  const Writes& writes = writes_[column_family.id];
  if (const auto own = writes.find(key); own != writes.end()) {
    if (!IsVisible(own->second)) return std::optional<std::string>();
    return std::optional<std::string>(own->second.value);
  }
  std::string value;
  ASSIGN_OR_RETURN(const bool is_found, db_.Get({column_family, &snapshot_}, key, &value));
  if (keys_read_[column_family.id].emplace(key).second) ChargeRead(key.size() + kBytesPerKey);
  if (!is_found) return std::optional<std::string>();
  return std::optional<std::string>(std::move(value));
}

absl::StatusOr<std::shared_ptr<CheckedRange>> TransactionImpl::AddRange(CheckedRange range) {
  RETURN_IF_ERROR(end_);
  ChargeRead(sizeof(CheckedRange) + kBytesPerKey + range.start.size() + range.end.size());
  return ranges_read_.emplace_back(std::make_shared<CheckedRange>(std::move(range)));
}

std::unique_ptr<Iterator> TransactionImpl::NewIterator(const IteratorOptions& options) {
  IteratorOptions bounded = WithPrefixAsBounds(options);
  bounded.snapshot = &snapshot_;
  std::unique_ptr<Iterator> base = db_.NewIterator(bounded);
  const Writes& writes = writes_[options.column_family.id];
  return std::make_unique<TransactionIterator>(*this, std::move(base), writes, std::move(bounded));
}

void TransactionImpl::Add(const Change& change) {
  if (write_failure_.ok()) write_failure_ = TryAdd(change);
}

absl::Status TransactionImpl::TryAdd(const Change& given) {
  RETURN_IF_ERROR(end_);
  Change change = given;
  RETURN_IF_ERROR(db_.ResolveTTL(&change));
  RETURN_IF_ERROR(db_.CheckChange(change));
  if (change.kind == ChangeKind::kDeleteRange) {
    return InvalidArgumentError("a transaction can't delete a range; delete its keys");
  }
  if (change.part.index != 0) {
    return InvalidArgumentError("a transaction can't refer to entries of groups");
  }
  if (!gaps_.empty()) gaps_[change.column_family.id].Exclude(change.key);
  Writes& writes = writes_[change.column_family.id];
  const auto found = writes.find(change.key);
  if (found == writes.end()) {
    RETURN_IF_ERROR(ChargeWrite(change.key.size() + kBytesPerKey + change.value.size()));
    writes.emplace(change.key, Written{change.kind, change.expiry_ms, std::string(change.value)});
    return absl::OkStatus();
  }
  written_bytes_ -= found->second.value.size();
  RETURN_IF_ERROR(ChargeWrite(change.value.size()));
  // Copy before assigning, because the new value may be a view of the old one.
  found->second = Written{change.kind, change.expiry_ms, std::string(change.value)};
  return absl::OkStatus();
}

absl::Status TransactionImpl::Commit(const WriteOptions& options) {
  RETURN_IF_ERROR(end_);
  RETURN_IF_ERROR(write_failure_);
  WriteBatch batch;
  ConflictCheck check(snapshot_.sequence());
  for (const auto& [family, writes] : writes_) {
    for (const auto& [key, written] : writes) {
      batch.Add({written.kind, {family}, written.expiry_ms, key, written.value});
      check.AddKey(family, key);
    }
  }
  for (const auto& [family, keys] : keys_read_) {
    for (const std::string& key : keys) check.AddKey(family, key);
  }
  for (const auto& range : ranges_read_) check.AddRange(*range);

  // A transaction without writes has nothing to check: all its reads came from one snapshot.
  absl::Status status =
      batch.empty() ? db_.Write(batch, options) : db_.WriteUnlessChanged(batch, options, &check);
  if (status.ok() || absl::IsAborted(status)) {
    end_ = FailedPreconditionError("this transaction has ended");
  }
  return status;
}

void TransactionImpl::AddUsedKeys(KeyRanges& keys) const {
  for (const auto& [family, writes] : writes_) {
    for (const auto& [key, written] : writes) keys.AddKey(family, key);
  }
  for (const auto& [family, read] : keys_read_) {
    for (const std::string& key : read) keys.AddKey(family, key);
  }
  for (const auto& range : ranges_read_) keys.AddRange(range->family, range->start, range->end);
}

absl::Status DBImpl::WriteUnlessChanged(const WriteBatch& batch, const WriteOptions& options,
                                        ConflictCheck* check) {
  while (true) {
    {
      std::optional<ReadStateRef> state;
      {
        const EpochGuard guard;
        state.emplace(state_.read_state());
      }
      RETURN_IF_ERROR(check->SearchTables(**state));
    }
    absl::Status status = WriteIf(batch, options, check);
    if (!absl::IsAborted(status) || !check->has_new_tables()) return status;
  }
}

std::unique_ptr<Transaction> DBImpl::BeginTransaction(const TransactionOptions& options) {
  return std::make_unique<TransactionImpl>(*this, options);
}

absl::Status DB::RunTransaction(const std::function<absl::Status(Transaction&)>& work,
                                const WriteOptions& options) {
  std::optional<Contender> contender;
  for (int attempt = 1;; ++attempt) {
    const std::unique_ptr<Transaction> transaction = BeginTransaction();
    RETURN_IF_ERROR(work(*transaction));
    absl::Status status = transaction->Commit(options);
    if (!absl::IsAborted(status) || attempt == kAttemptsMax) return status;
    // A program's own subclass of DB may have other transactions.
    const auto* const lost = dynamic_cast<const TransactionImpl*>(transaction.get());
    if (lost == nullptr || options.never_wait) continue;
    if (!contender.has_value()) contender.emplace(lost->claims());
    contender->AwaitNextAttempt([lost](KeyRanges& keys) { lost->AddUsedKeys(keys); });
  }
}

}  // namespace nokv
