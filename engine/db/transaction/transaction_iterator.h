// Merges the rows of the database with the transaction's own writes. Records the range that was
// iterated over, so that Commit() can check it.
//
// Thread-safety: none.
#pragma once

#include "engine/db/transaction/transaction_impl.h"
#include "engine/iterator.h"

#include <memory>
#include <string>
#include <string_view>

namespace nokv {

class TransactionIterator final : public Iterator {
 public:
  // `base` reads the database within the bounds of `options`.
  TransactionIterator(TransactionImpl& transaction, std::unique_ptr<Iterator> base,
                      const TransactionImpl::Writes& writes, IteratorOptions options)
      : transaction_(transaction),
        base_(std::move(base)),
        writes_(writes),
        options_(std::move(options)) {}

  // If a value of `base` can't be read, `base` becomes invalid, and this iterator with it.
  bool Valid() const override { return is_valid_ && (own_ != nullptr || base_->Valid()); }

  void SeekToFirst() override;
  void SeekToLast() override;
  void Seek(std::string_view target) override;
  void SeekForPrev(std::string_view target) override;
  void Next() override;
  void Prev() override;

  std::string_view key() const override { return key_; }

  std::string_view value() override;
  std::string_view value_head() override;

  uint64_t expiry_ms() const override {
    return own_ != nullptr ? own_->expiry_ms : base_->expiry_ms();
  }

  absl::Status status() const override;

 private:
  using Written = TransactionImpl::Written;
  using Writes = TransactionImpl::Writes;

  // Begins to record a new range of visited keys, [start, end).
  bool BeginRange(std::string_view start, std::string_view end);
  // Moves to the first visible row at or after the positions of `base_` and `own`.
  void FindForward(Writes::const_iterator own);
  // Moves to the last visible row at `base_` or before `own`.
  void FindBackward(Writes::const_iterator own);
  // Adds an own deletion to `run`. May return the gap around it.
  std::optional<Gap> PassDeletion(std::string_view key, DeadRun& run);
  void Stand(std::string_view key, const Written* own);
  void Leave(absl::Status status = {});

  TransactionImpl& transaction_;
  const std::unique_ptr<Iterator> base_;
  const Writes& writes_;
  const IteratorOptions options_;
  std::shared_ptr<CheckedRange> range_;
  absl::Status status_;
  bool is_valid_ = false;
  // True if `base_` is at the first row at or after `key_`. False if it is at the last row at or
  // before `key_`.
  bool is_forward_ = true;
  std::string key_;
  const Written* own_ = nullptr;  // The transaction's own write of the current row, or null.
};

}  // namespace nokv
