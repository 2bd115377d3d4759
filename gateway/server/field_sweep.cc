#include "gateway/server/field_sweep.h"

#include "gateway/command/key_events.h"
#include "gateway/types/hash.h"

#include <algorithm>

namespace nokv::server {
namespace {

constexpr uint64_t kFieldSweepPeriodMs = 100;
constexpr uint64_t kFieldSweepRetryMs = 1000;
constexpr size_t kSweptHashesMax = 256;

// Clients wait during a step, so it removes few fields. But the number grows with the time that
// they have had since the last step. So under load it gets about half of the time.
constexpr uint64_t kSweptFieldsMin = kSweptHashesMax;
constexpr uint64_t kSweptFieldsMax = 50'000;
constexpr uint64_t kSweptFieldsPerMilli = 200;
constexpr uint64_t kSweptFieldsOnCluster = 2000;  // Only writers of the same hash wait there.

}  // namespace

void FieldSweep::Advance(uint64_t now_ms) {
  if (is_open_ || (!is_behind_ && now_ms < next_ms_) || host_.clients.pause.is_on()) return;
  const bool was_behind = std::exchange(is_behind_, false);
  next_ms_ = now_ms + kFieldSweepPeriodMs;
  if (waiting_.size() < kSweptHashesMax) FindHashes();
  while (!waiting_.empty() && removals_.size() < kSweptHashesMax) {
    removals_.push_back({.key = std::move(waiting_.extract(waiting_.begin()).value())});
  }
  if (removals_.empty()) return;
  const uint64_t passed_ms = was_behind ? host_.now_ms() - ended_ms_ : 0;
  const uint64_t earned =
      std::clamp(passed_ms * kSweptFieldsPerMilli, kSweptFieldsMin, kSweptFieldsMax);
  fields_max_ = (backend_.may_overlap() ? kSweptFieldsOnCluster : earned) / removals_.size();
  is_open_ = true;
  backend_.Execute(*this, [this] { Finish(); });
}

void FieldSweep::FindHashes() {
  inbox_.set_is_wanted(host_.event_classes != 0);  // Then the search is more frequent.
  for (backend::DecodedKey& due : backend_.FindDueHashes()) {
    waiting_.emplace(due.database, std::move(due.key));
  }
  for (ExpiredKey& due : inbox_.Take()) {
    if (due.ended_fields > 0) {
      NoteEndedHash(due.database, due.key, due.ended_fields);
    } else {
      waiting_.emplace(due.database, std::move(due.key));
    }
  }
}

void FieldSweep::Finish() {
  for (Removal& removal : removals_) {
    if (removal.fields == 0) continue;
    command::NoteExpiredFields(host_, removal.key.first, removal.key.second, removal.fields);
    is_behind_ |= removals_.size() == kSweptHashesMax;
    if (removal.has_more) waiting_.insert(std::move(removal.key));
  }
  removals_.clear();
  is_behind_ |= !waiting_.empty();
  is_open_ = false;
  ended_ms_ = host_.now_ms();
}

void FieldSweep::NameKeys(size_t index, std::vector<backend::KeyUse>* keys) const {
  keys->push_back({.database = removals_[index].key.first, .key = removals_[index].key.second});
}

absl::Status FieldSweep::Run(size_t index, backend::Keyspace& keyspace) {
  Removal& removal = removals_[index];
  const auto& [database, key] = removal.key;
  removal.fields = 0;
  ASSIGN_OR_RETURN(const backend::Object* const object, keyspace.Find(database, key));
  if (object == nullptr || !object->fields) return absl::OkStatus();
  types::Hash hash(keyspace, database, key, object);
  ASSIGN_OR_RETURN(removal.fields, hash.RemoveExpired(fields_max_));
  removal.has_more = hash.has_expired_fields();
  return absl::OkStatus();
}

// The hash stays in the index, so it is found again.
void FieldSweep::Fail(size_t index, const absl::Status& /*cause*/) {
  removals_[index].fields = 0;
  next_ms_ = host_.now_ms() + kFieldSweepRetryMs;
}

}  // namespace nokv::server
