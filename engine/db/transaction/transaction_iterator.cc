#include "engine/db/transaction/transaction_iterator.h"

#include <algorithm>
#include <utility>

namespace nokv {
namespace {

std::string KeyAfter(std::string_view key) {
  std::string after(key);
  after.push_back('\0');
  return after;
}

}  // namespace

void TransactionIterator::Leave(absl::Status status) {
  is_valid_ = false;
  own_ = nullptr;
  status_ = std::move(status);
}

absl::Status TransactionIterator::status() const {
  if (Valid()) return absl::OkStatus();
  return status_.ok() ? base_->status() : status_;
}

bool TransactionIterator::BeginRange(std::string_view start, std::string_view end) {
  auto range =
      transaction_.AddRange({options_.column_family.id, std::string(start), std::string(end)});
  if (!range.ok()) {
    Leave(range.status());
    return false;
  }
  range_ = *std::move(range);
  return true;
}

void TransactionIterator::SeekToFirst() { Seek(options_.lower_bound); }

void TransactionIterator::Seek(std::string_view target) {
  const std::string from(std::max(target, std::string_view(options_.lower_bound)));
  if (!BeginRange(from, KeyAfter(from))) return;
  is_forward_ = true;
  base_->Seek(from);
  FindForward(writes_.lower_bound(from));
}

void TransactionIterator::SeekToLast() {
  const std::string& end = options_.upper_bound;
  if (!BeginRange("", end)) return;
  is_forward_ = false;
  base_->SeekToLast();
  FindBackward(end.empty() ? writes_.end() : writes_.lower_bound(end));
  if (is_valid_) range_->start = key_;
}

void TransactionIterator::SeekForPrev(std::string_view target) {
  if (!options_.upper_bound.empty() && target >= options_.upper_bound) return SeekToLast();
  const std::string from(target);
  if (!BeginRange(from, KeyAfter(from))) return;
  is_forward_ = false;
  base_->SeekForPrev(from);
  FindBackward(writes_.upper_bound(from));
}

void TransactionIterator::Next() {
  const std::string here = key_;
  if (!is_forward_) {
    is_forward_ = true;
    base_->Seek(here);
  }
  if (base_->Valid() && base_->key() == here) base_->Next();
  FindForward(writes_.upper_bound(here));
}

void TransactionIterator::Prev() {
  const std::string here = key_;
  if (is_forward_) {
    is_forward_ = false;
    base_->SeekForPrev(here);
  }
  if (base_->Valid() && base_->key() == here) base_->Prev();
  FindBackward(writes_.lower_bound(here));
}

std::optional<Gap> TransactionIterator::PassDeletion(std::string_view key, DeadRun& run) {
  if (run.rows++ == 0) run.first = key;
  run.last = key;
  if (run.rows % DeadRun::kRowsPerLookup != 0) return std::nullopt;
  return transaction_.PassDeadRun(options_.column_family.id, run);
}

void TransactionIterator::FindForward(Writes::const_iterator own) {
  const std::string& upper = options_.upper_bound;
  DeadRun run;
  while (true) {
    if (!base_->Valid() && !base_->status().ok()) return Leave(base_->status());
    const bool has_own = own != writes_.end() && (upper.empty() || own->first < upper);
    if (!has_own && !base_->Valid()) {
      range_->end = upper;
      return Leave();
    }
    if (!has_own || (base_->Valid() && base_->key() < own->first)) {
      Stand(base_->key(), nullptr);
      break;
    }
    if (transaction_.IsVisible(own->second)) {
      Stand(own->first, &own->second);
      break;
    }
    if (const std::optional<Gap> gap = PassDeletion(own->first, run)) {
      base_->Seek(gap->end);
      own = writes_.lower_bound(gap->end);
      continue;
    }
    if (base_->Valid() && base_->key() == own->first) base_->Next();
    ++own;
  }
  if (is_valid_ && !range_->end.empty() && range_->end <= key_) range_->end = KeyAfter(key_);
}

void TransactionIterator::FindBackward(Writes::const_iterator own) {
  const std::string& lower = options_.lower_bound;
  DeadRun run;
  while (true) {
    if (!base_->Valid() && !base_->status().ok()) return Leave(base_->status());
    const bool has_own = own != writes_.begin() && std::prev(own)->first >= lower;
    if (!has_own && !base_->Valid()) {
      range_->start = lower;
      return Leave();
    }
    if (!has_own || (base_->Valid() && base_->key() > std::prev(own)->first)) {
      Stand(base_->key(), nullptr);
      break;
    }
    --own;
    if (transaction_.IsVisible(own->second)) {
      Stand(own->first, &own->second);
      break;
    }
    if (const std::optional<Gap> gap = PassDeletion(own->first, run)) {
      base_->SeekForPrev(gap->start);
      if (base_->Valid() && base_->key() == gap->start) base_->Prev();
      own = writes_.lower_bound(gap->start);
      continue;
    }
    if (base_->Valid() && base_->key() == own->first) base_->Prev();
  }
  if (is_valid_ && range_->start > key_) range_->start = key_;
}

void TransactionIterator::Stand(std::string_view key, const Written* own) {
  key_.assign(key);
  own_ = own;
  is_valid_ = true;
  status_ = absl::OkStatus();
}

std::string_view TransactionIterator::value() {
  if (own_ == nullptr) return base_->value();
  return options_.keys_only ? std::string_view() : std::string_view(own_->value);
}

std::string_view TransactionIterator::value_head() {
  return own_ == nullptr ? base_->value_head() : value();
}

}  // namespace nokv
