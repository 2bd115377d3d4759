#include "gateway/backend/pending_records.h"

#include "engine/base/prefetch.h"
#include "gateway/backend/engine_records.h"
#include "gateway/backend/key_encoding.h"

#include <algorithm>
#include <cstring>

namespace nokv::backend {
namespace {

constexpr size_t kFetchedKeptMax = 32 << 10;

}  // namespace

void PendingRecords::Begin() {
  changes_.Clear();
  iterator_.reset();
  fetched_.clear();
  if (fetched_.capacity() > kFetchedKeptMax) fetched_.shrink_to_fit();
  next_fetched_ = command_fetched_ = 0;
  last_ = {};
}

void PendingRecords::Expect(const Collection& collection, std::string_view member,
                            bool wants_value) {
  if (!RecordKeyFits(kMemberPrefixBytes + member.size())) return;
  const size_t size = kRecordPrefixBytes + kMemberPrefixBytes + member.size();
  char* const space = arena_.Reserve(size);
  EncodeRecordPrefix(collection, space);
  EncodeMemberKey(member, space + kRecordPrefixBytes);
  Lookup& lookup = fetched_.emplace_back();
  lookup.key = arena_.Take(size);
  lookup.wants_value = wants_value;
}

absl::Status PendingRecords::Fetch() {
  if (fetched_.size() == 1) fetched_.clear();  // One record takes no longer when it is needed.
  return rows_.Read(fetched_);
}

const Lookup* PendingRecords::FindFetched(std::string_view encoded, bool wants_value) {
  constexpr size_t kWindow = 4;  // A command may skip words that are no members.
  // Commands that failed have left their records behind, so look also where those of this command
  // begin. Not only there: EXEC uses those of earlier commands.
  for (const size_t begin : {next_fetched_, command_fetched_}) {
    const size_t end = std::min(begin + kWindow, fetched_.size());
    for (size_t i = begin; i < end; ++i) {
      const Lookup& lookup = fetched_[i];
      if (lookup.key != encoded || (wants_value && !lookup.wants_value)) continue;
      next_fetched_ = i + 1;
      // Thousands of others may have been fetched since the next ones.
      if (i + kWindow < fetched_.size()) PrefetchLine(fetched_[i + kWindow].value.data());
      return &lookup;
    }
  }
  return nullptr;
}

absl::Status PendingRecords::Read(std::span<RecordRead> reads) {
  lookups_.clear();
  waiting_.clear();
  for (RecordRead& read : reads) {
    const size_t size = kRecordPrefixBytes + read.key.size();
    char* const space = arena_.Reserve(size);
    EncodeRecordPrefix(read.collection, space);
    if (!read.key.empty()) {
      std::memcpy(space + kRecordPrefixBytes, read.key.data(), read.key.size());
    }
    const Lookup* const known = FindFetched({space, size}, read.wants_value);
    const RecordChanges::Change* const change = changes_.Find({space, size});
    read.is_found = change != nullptr && change->is_present;
    read.value = read.is_found ? change->value : std::string_view();
    if (change != nullptr || !RecordKeyFits(read.key.size())) continue;
    if (known != nullptr) {
      read.is_found = known->is_found;
      read.value = known->value;
      continue;
    }
    if (last_.key == std::string_view(space, size) && last_.wants_value >= read.wants_value) {
      read.is_found = last_.is_found;
      read.value = last_.value;
      continue;
    }
    lookups_.push_back({.key = arena_.Take(size), .wants_value = read.wants_value});
    waiting_.push_back(&read);
  }
  if (lookups_.empty()) return absl::OkStatus();
  RETURN_IF_ERROR(rows_.Read(lookups_));
  for (size_t i = 0; i < lookups_.size(); ++i) {
    waiting_[i]->is_found = lookups_[i].is_found;
    waiting_[i]->value = lookups_[i].value;
  }
  last_ = lookups_.back();
  return absl::OkStatus();
}

Iterator& PendingRecords::iterator() {
  if (iterator_ == nullptr) {
    iterator_ = db_.NewIterator({.snapshot = nullptr,
                                 .lower_bound = SpaceStart(kObjectSpace, 0),
                                 .upper_bound = SpaceStart(kObjectSpace, kDatabases)});
  }
  return *iterator_;
}

absl::Status PendingRecords::Visit(std::span<const RecordRange> ranges, RecordVisitor visit) {
  if (ranges.empty()) return absl::OkStatus();
  const std::vector<EncodedRange> bounds(ranges.begin(), ranges.end());
  const RecordChanges::Map& changed = changes_.Within(bounds);
  for (size_t i = 0; i < ranges.size(); ++i) {
    EngineRecords stored(iterator(), bounds[i], ranges[i].is_reverse);
    const bool goes_on = VisitRange(ranges[i], bounds[i], changed, stored,
                                    [&](const Record& record) { return visit(i, record); });
    RETURN_IF_ERROR(iterator_->status());
    if (!goes_on) break;
  }
  return absl::OkStatus();
}

void PendingRecords::Build(const CollectionSet& collections, WriteBatch* batch) const {
  const char* prefix = nullptr;  // Of the last key. It names the collection.
  bool is_wanted = false;
  changes_.ForEach([&](const RecordChanges::Item& item) {
    const auto& [key, change] = item;
    if (prefix == nullptr || std::memcmp(prefix, key.data(), kRecordPrefixBytes) != 0) {
      prefix = key.data();
      is_wanted = collections.contains(CollectionOf(key));
    }
    if (is_wanted) change.is_present ? batch->Set(key, change.value) : batch->Delete(key);
  });
}

}  // namespace nokv::backend
