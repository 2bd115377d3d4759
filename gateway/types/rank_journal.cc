#include "gateway/types/rank_journal.h"

#include "engine/base/codec.h"
#include "gateway/backend/big_endian.h"

#include <algorithm>

namespace nokv::types {
namespace {

// These limit the work of the command that loads a journal.
constexpr size_t kJournalBytesMax = 1 << 20;
constexpr size_t kJournalRecordsMax = 2048;

constexpr size_t kKeptCapacityMax = 64 << 10;

constexpr uint64_t kElementsPerChangeMin = 3;  // So a journal is much smaller than its set.

struct JournalEntry {
  uint64_t score = 0;
  std::string_view member;
  int added = 0;  // 1 or -1.
};

bool DecodeEntry(Decoder& decoder, JournalEntry* entry) {
  uint64_t kind = 0;
  const bool is_valid = decoder.Varint(&kind) && decoder.Fixed(&entry->score) &&
                        decoder.Bytes(kind / 2, &entry->member);
  entry->added = kind % 2 != 0 ? 1 : -1;
  return is_valid;
}

}  // namespace

std::string JournalKey(size_t number) {
  std::string key(3, 'j');
  backend::PutBigEndian(key.data() + 1, number, 2);
  return key;
}

absl::Status RankJournal::Load(backend::Keyspace& keyspace, const backend::Collection& collection) {
  for (; records_ <= UINT16_MAX; ++records_) {  // Another version may have stored more records.
    const std::string key = JournalKey(records_);
    backend::RecordRead read{.collection = collection, .key = key};
    RETURN_IF_ERROR(keyspace.ReadRecords({&read, 1}));
    if (!read.is_found) break;
    JournalEntry entry;
    for (Decoder decoder(read.value); decoder.remaining() > 0; ++all_.changes) {
      if (!DecodeEntry(decoder, &entry)) {
        return DataLossError("record {} of the journal of a sorted set is damaged", records_);
      }
    }
    encoded_.append(read.value);
  }
  all_.bytes = encoded_.size();
  stored_ = all_;
  was_loaded_ = has_records();
  return absl::OkStatus();
}

void RankJournal::Add(uint64_t score, std::string_view member, bool is_added) {
  char head[kVarintMaxBytes + sizeof(score)];
  char* const end = EncodeVarint(head, 2 * member.size() + (is_added ? 1 : 0));
  StoreFixed(end, score);
  const size_t head_bytes = static_cast<size_t>(end - head) + sizeof(score);
  encoded_.append(head, head_bytes).append(member);
  ++all_.changes;
  all_.bytes += head_bytes + member.size();
}

bool RankJournal::IsFull(uint64_t elements) const {
  return all_.bytes > kJournalBytesMax || records_ >= kJournalRecordsMax ||
         all_.changes > elements / kElementsPerChangeMin;
}

void RankJournal::Store(backend::Keyspace& keyspace, const backend::Collection& collection) {
  keyspace.PutRecord(collection, JournalKey(records_++), keyspace.Keep(After(stored_)));
  stored_ = all_;
  encoded_.erase(0, encoded_.size() - After(counted_).size());
  if (encoded_.capacity() > kKeptCapacityMax) encoded_.shrink_to_fit();
}

void RankJournal::Clear(backend::Keyspace& keyspace, const backend::Collection& collection) {
  for (size_t i = 0; i < records_; ++i) keyspace.RemoveRecord(collection, JournalKey(i));
  std::string().swap(encoded_);  // Frees the memory.
  all_ = stored_ = counted_ = {};
  records_ = 0;
  was_loaded_ = false;
}

std::vector<RankIndex::Change> RankJournal::TakeUncounted() {
  std::vector<JournalEntry> entries(uncounted());
  Decoder decoder(After(counted_));
  for (JournalEntry& entry : entries) DecodeEntry(decoder, &entry);
  counted_ = all_;

  std::sort(entries.begin(), entries.end(), [](const JournalEntry& a, const JournalEntry& b) {
    return a.score != b.score ? a.score < b.score : a.member < b.member;
  });
  std::vector<RankIndex::Change> taken;
  taken.reserve(entries.size());
  for (auto next = entries.begin(); next != entries.end();) {
    const JournalEntry& first = *next++;
    int sum = first.added;
    while (next != entries.end() && next->score == first.score && next->member == first.member) {
      sum += next++->added;
    }
    if (sum == 0) continue;
    RankIndex::Change& change = taken.emplace_back();
    change.element.member = first.member;
    change.element.score = ScoreOfNumber(first.score);
    change.is_added = sum > 0;
  }
  return taken;
}

}  // namespace nokv::types
