#include "gateway/backend/pending_changes.h"

#include "engine/base/check.h"
#include "gateway/backend/count_record.h"
#include "gateway/backend/engine_expiry.h"
#include "gateway/backend/key_encoding.h"
#include "gateway/backend/object_encoding.h"

#include <algorithm>
#include <utility>

namespace nokv::backend {
namespace {

constexpr size_t kEntriesKeptMax = 8192;
constexpr size_t kScratchBytesKept = 4 << 20;

// Another thread adds users, and raises the stored format (embedded_user_store.h). Returns true if
// `format` didn't know this yet.
bool NoticeUsers(DB& db, FormatRecord& format) {
  if (format.has_chunks_or_users) return false;
  const char key[] = {kSystemByte, kUserSpace};
  uint64_t expiry_ms = 0;
  format.has_chunks_or_users = db.GetExpiry({}, {key, sizeof(key)}, &expiry_ms).value_or(true);
  return format.has_chunks_or_users;
}

// A database without keys can still have the records of a damaged object.
bool MayHaveRows(DB& db, int database) {
  const std::unique_ptr<Iterator> rows =
      db.NewIterator({.upper_bound = SpaceEnd(kObjectSpace, database), .keys_only = true});
  rows->Seek(SpaceStart(kObjectSpace, database));
  return rows->Valid() || !rows->status().ok();
}

}  // namespace

void PendingChanges::Begin(uint64_t now_ms, const AllCounts& counts, const AllCounts& stored) {
  now_ms_ = now_ms;
  if (arena_.owned_bytes() > 0) {
    for (size_t i = 0; i < index_.size(); ++i) entries_[i].object = {};
  }
  index_.Clear();
  changed_.Clear();
  if (entries_.size() > kEntriesKeptMax) {
    entries_.clear();
    lookups_ = std::vector<Lookup>();
    used_ = std::vector<Entry*>();
    first_members_ = std::vector<size_t>();
  }
  if (scratch_.capacity() > kScratchBytesKept) std::string().swap(scratch_);
  uses_ = {};
  first_members_.clear();
  rows_.Begin(now_ms);
  caches_.Begin();
  records_.Begin();
  arena_.Clear();
  has_collections_ = has_new_collections_ = stores_format_ = stores_chunks_ = stores_fields_ =
      omits_records_ = false;
  dropped_.clear();
  is_cleared_.fill(false);
  orphans_.clear();
  expired_.clear();
  ended_hashes_.clear();
  counts_ = counts;
  counts_before_ = counts;
  stored_before_ = stored;
  earliest_expiry_ms_.fill(UINT64_MAX);
  has_changes_ = false;
}

absl::Status PendingChanges::Fetch(std::span<const KeyUse> uses) {
  const uint32_t first = index_.size();
  lookups_.clear();
  used_.clear();
  expected_ = 0;
  uint32_t number = 0;
  for (size_t i = 0; i < uses.size(); ++i) {
    const KeyUse& use = uses[i];
    // The commands of a pipeline often use one key.
    if (i == 0 || use.key != uses[i - 1].key || use.database != uses[i - 1].database) {
      const std::string_view encoded = Encode(use.database, use.key);
      number = Enter(use.database, encoded);
      if (number == first + lookups_.size()) {
        Lookup& lookup = lookups_.emplace_back();
        lookup.key = encoded;
        lookup.wants_value = false;
      }
    }
    if (number >= first) lookups_[number - first].wants_value |= use.wants_value;
    used_.push_back(&entries_[number]);
  }
  uses_ = uses;
  RETURN_IF_ERROR(rows_.Read(lookups_));
  for (size_t i = 0; i < lookups_.size(); ++i) {
    RETURN_IF_ERROR(TakeAnswer(lookups_[i], &entries_[first + i]));
  }
  return has_collections_ ? FetchMembers() : absl::OkStatus();
}

absl::Status PendingChanges::FetchMembers() {
  first_members_.clear();
  for (size_t i = 0; i < uses_.size(); ++i) {
    first_members_.push_back(records_.expected());
    const NamedMembers& members = uses_[i].members;
    const Object& object = used_[i]->object;
    if (members.words.empty() || !object.collection) continue;
    // Only scores are short. A command may also be for another type, and will then fail.
    const bool wants_values = members.wants_scores && object.type == ObjectType::kSortedSet;
    for (size_t word = 0; word < members.words.size(); word += members.step) {
      records_.Expect(object.collection, members.words[word], wants_values);
    }
  }
  return records_.Fetch();
}

absl::StatusOr<const Object*> PendingChanges::Find(int database, std::string_view key) {
  if (!KeyFits(key)) return nullptr;
  ASSIGN_OR_RETURN(Entry * entry, Load(database, key, /*wants_value=*/true));
  if (!IsVisible(*entry)) return nullptr;
  if (!entry->is_complete) RETURN_IF_ERROR(Complete(entry));
  // If the clock jumped far ahead, the engine may have dropped the object after the first read.
  return entry->is_complete ? &entry->object : nullptr;
}

absl::Status PendingChanges::Put(int database, std::string_view key, const Object& object) {
  ASSIGN_OR_RETURN(Entry * entry, Load(database, key));
  entry->stamp = stamps_.Next();
  SetObject(*entry, object);
  return absl::OkStatus();
}

absl::Status PendingChanges::PutQuietly(int database, std::string_view key, const Object& object) {
  ASSIGN_OR_RETURN(Entry * entry, Load(database, key));
  SetObject(*entry, object);
  return absl::OkStatus();
}

void PendingChanges::SetObject(Entry& entry, const Object& object) {
  NoteIfExpired(entry);
  if (object.expiry_ms != 0 && now_ms_ > object.expiry_ms) return RemoveEntry(entry);
  KeyCounts& counts = CountsOf(entry.database);
  if (!entry.is_present) ++counts.keys;
  if (entry.is_present && entry.object.expiry_ms != 0) --counts.expiring;
  if (object.expiry_ms != 0) {
    ++counts.expiring;
    uint64_t& earliest = earliest_expiry_ms_[static_cast<size_t>(entry.database)];
    earliest = std::min(earliest, object.expiry_ms);
  }
  if (object.collection || object.fields) has_collections_ = true;
  entry.has_new_value |= !entry.is_present || !entry.is_complete ||
                         object.payload.data() != entry.object.payload.data() ||
                         object.payload.size() != entry.object.payload.size();
  entry.object = object;
  entry.is_present = true;
  changed_.Mark(entry);
  entry.is_complete = true;
  has_changes_ = true;
}

bool PendingChanges::HasChanged(int database, std::string_view key) {
  const absl::StatusOr<Entry*> entry = Load(database, key);
  return entry.ok() && (*entry)->is_changed;
}

absl::StatusOr<bool> PendingChanges::Remove(int database, std::string_view key) {
  if (!KeyFits(key)) return false;
  ASSIGN_OR_RETURN(Entry * entry, Load(database, key));
  const bool was_visible = IsVisible(*entry);
  NoteIfExpired(*entry);
  RemoveEntry(*entry);
  return was_visible;
}

absl::StatusOr<Collection> PendingChanges::NewCollection(int database, std::string_view key) {
  has_new_collections_ = true;
  return Collection{.id = format_.next_collection++,
                    .slot = SlotOf(key),
                    .database = static_cast<uint8_t>(database)};
}

absl::Status PendingChanges::Clear(std::optional<int> database) {
  for (int i = 0; i < kDatabases; ++i) {
    if (!database || *database == i) ClearDatabase(i);
  }
  return absl::OkStatus();
}

absl::StatusOr<KeyCounts> PendingChanges::Count(int database) { return CountsOf(database); }

absl::StatusOr<KeyPage> PendingChanges::List(const ListRequest& request) {
  if (request.cursor >= kPlaces) return KeyPage();
  const auto type_of = [this](const Entry& entry) {
    return IsVisible(entry) ? std::optional(entry.object.type) : std::nullopt;
  };
  PageSource source{.rows = {}, .changes = changed_.From(request, type_of)};
  if (!is_cleared_[static_cast<size_t>(request.database)]) {
    RETURN_IF_ERROR(ReadRows(request, &source));
  }
  return MakePage(request, std::move(source));
}

absl::Status PendingChanges::ReadRows(const ListRequest& request, PageSource* source) {
  const size_t rows_max = RowsNeeded(request, source->changes);
  const std::unique_ptr<Iterator> found =
      db_.NewIterator({.snapshot = nullptr,
                       .lower_bound = PlaceStart(request.database, request.cursor),
                       .upper_bound = SpaceEnd(kObjectSpace, request.database),
                       .keys_only = !request.wants_types});
  for (found->SeekToFirst(); found->Valid(); found->Next()) {
    if (!SkipRecords(*found)) break;
    const uint64_t expiry_ms = ObjectExpiryOf(found->expiry_ms());
    if (expiry_ms != 0 && now_ms_ > expiry_ms) continue;
    if (!Chooses(request.filter, found->key())) continue;
    source->rows.push_back({.encoded = std::string(found->key())});
    if (request.wants_types) source->rows.back().type = TypeOf(found->value_head());
    source->has_more = HasEnough(source->rows, rows_max);
    if (source->has_more) break;
  }
  return found->status();
}

absl::StatusOr<KeyStamp> PendingChanges::Stamp(int database, std::string_view key) {
  if (!KeyFits(key)) return KeyStamp();
  ASSIGN_OR_RETURN(const Entry* entry, Load(database, key));
  const std::shared_ptr<const uint64_t> written = stamps_.Watch(entry->key);
  return KeyStamp{.number = entry->stamp != 0 ? entry->stamp : *written,
                  .exists = IsVisible(*entry),
                  .hold = written};
}

void PendingChanges::NoteWritten() {
  if (!omits_records_) caches_.NoteWritten();
  if (stores_format_) is_format_old_ = false;
  format_.has_chunks_or_users |= stores_chunks_;
  format_.has_expiring_fields |= stores_fields_;
  if (stores_format_ && NoticeUsers(db_, format_)) {
    // The first user has come during the write, which may have lowered the format again.
    is_format_old_ = !db_.Set(FormatKey(), EncodeFormat(format_), {Durability::kPower}).ok();
  }
  if (stamps_.empty()) return;
  for (size_t i = 0; i < index_.size(); ++i) {
    if (entries_[i].stamp != 0) stamps_.Set(entries_[i].key, entries_[i].stamp);
  }
}

absl::Status PendingChanges::Expire(int database, uint64_t expiry_ms, std::string_view object_key) {
  const Lookup lookup{.key = arena_.Copy(object_key), .wants_value = false};
  ASSIGN_OR_RETURN(Entry * entry, LoadEncoded(database, lookup));
  if (entry->is_present && entry->object.expiry_ms == expiry_ms) {
    NoteIfExpired(*entry);
    RemoveEntry(*entry);
    return absl::OkStatus();
  }
  // The engine dropped the object before the gateway removed it. If the key has an object now, it
  // is a newer one that was counted separately.
  if (notes_expired_ && !entry->is_present) expired_.emplace_back(object_key);
  KeyCounts& counts = CountsOf(database);
  if (counts.keys > 0) --counts.keys;
  if (counts.expiring > 0) --counts.expiring;
  orphans_.push_back(ExpiryKey(expiry_ms, object_key));
  has_changes_ = true;
  return absl::OkStatus();
}

std::string_view PendingChanges::Encode(int database, std::string_view key) {
  NOKV_DCHECK(KeyFits(key));
  const size_t size = EncodeObjectKey(database, key, arena_.Reserve(ObjectKeyBytesMax(key)));
  return arena_.Take(size);
}

uint32_t PendingChanges::Enter(int database, std::string_view encoded) {
  const uint32_t known = index_.size();
  const uint32_t number = index_.NumberOf(encoded);
  if (number != known) return number;
  if (number == entries_.size()) entries_.emplace_back(encoded, database);
  // Assigning a temporary entry would take three times as long.
  Entry* const entry = &entries_[number];
  std::destroy_at(entry);
  std::construct_at(entry, encoded, database);
  return number;
}

// A command passes the same string views as NameKeys() did, so equal addresses mean equal keys.
PendingChanges::Entry* PendingChanges::FindExpected(int database, std::string_view key) {
  const size_t end = std::min(expected_ + 2, uses_.size());
  for (size_t i = expected_; i < end; ++i) {
    const KeyUse& use = uses_[i];
    if (use.key.data() != key.data() || use.key.size() != key.size()) continue;
    if (use.database != database || key.empty()) continue;
    expected_ = i;
    return used_[i];
  }
  return nullptr;
}

absl::StatusOr<PendingChanges::Entry*> PendingChanges::Load(int database, std::string_view key,
                                                            bool wants_value) {
  if (Entry* const entry = FindExpected(database, key); entry != nullptr) return entry;
  return LoadEncoded(database, {.key = Encode(database, key), .wants_value = wants_value});
}

absl::StatusOr<PendingChanges::Entry*> PendingChanges::LoadEncoded(int database, Lookup lookup) {
  const uint32_t known = index_.size();
  const uint32_t number = Enter(database, lookup.key);
  Entry& entry = entries_[number];
  if (number != known || is_cleared_[static_cast<size_t>(database)]) return &entry;
  RETURN_IF_ERROR(rows_.Read({&lookup, 1}));
  RETURN_IF_ERROR(TakeAnswer(lookup, &entry));
  return &entry;
}

absl::Status PendingChanges::TakeAnswer(const Lookup& lookup, Entry* entry) {
  if (!lookup.is_found) return absl::OkStatus();
  // If the object is replaced, its records must go too, so their collection must be known. A
  // damaged object leaves them behind: otherwise it could never be deleted, expire or be evicted.
  if (!lookup.wants_value && HasRecords(lookup.expiry_ms)) {
    if (absl::Status read = Complete(entry); !absl::IsDataLoss(read)) return read;
    entry->object = {};
  }
  if (lookup.wants_value) {
    RETURN_IF_ERROR(DecodeObject(lookup.value, &entry->object));
    entry->stored_collection = entry->object.collection;
    entry->stored_due_ms = entry->object.fields.first_ms;
    if (entry->stored_collection) {
      has_collections_ = true;
      entry->stored_header = lookup.value;
    }
  } else {
    entry->object.expiry_ms = ObjectExpiryOf(lookup.expiry_ms);
  }
  entry->is_complete = lookup.wants_value;
  entry->is_stored = entry->is_present = true;
  entry->stored_expiry_ms = entry->object.expiry_ms;
  return absl::OkStatus();
}

absl::Status PendingChanges::Complete(Entry* entry) {
  Lookup lookup{.key = entry->key};
  RETURN_IF_ERROR(rows_.Read({&lookup, 1}));
  return TakeAnswer(lookup, entry);
}

void PendingChanges::RemoveEntry(Entry& entry) {
  if (!entry.is_present) return;
  KeyCounts& counts = CountsOf(entry.database);
  --counts.keys;
  if (entry.object.expiry_ms != 0) --counts.expiring;
  entry.object = {};
  entry.is_present = false;
  changed_.Mark(entry);
  has_changes_ = true;
}

// Adds the key to expired() if its object has expired. Call this before the object is removed or
// replaced.
void PendingChanges::NoteIfExpired(const Entry& entry) {
  if (!entry.is_present || IsVisible(entry)) return;
  if (entry.object.ends_with_fields()) {
    ended_hashes_.emplace_back(entry.key, entry.object.fields.count);
  } else if (notes_expired_) {
    expired_.emplace_back(entry.key);
  }
}

void PendingChanges::ClearDatabase(int database) {
  for (size_t i = 0; i < index_.size(); ++i) {
    Entry& entry = entries_[i];
    if (entry.database != database) continue;
    entry.is_stored = entry.is_present = entry.is_changed = false;
    entry.stored_expiry_ms = entry.stored_due_ms = 0;
    entry.stored_collection = {};
    entry.stored_header = {};
    entry.object = {};
  }
  is_cleared_[static_cast<size_t>(database)] = true;
  std::erase_if(orphans_, [&](const std::string& key) {
    return key.starts_with(SpaceStart(kExpirySpace, database));
  });
  CountsOf(database) = {};
  has_changes_ = true;
}

bool PendingChanges::only_removes() const {
  for (size_t i = 0; i < index_.size(); ++i) {
    if (entries_[i].is_changed && entries_[i].is_present) return false;
  }
  return true;
}

bool PendingChanges::only_expires() const {
  for (size_t i = 0; i < index_.size(); ++i) {
    const Entry& entry = entries_[i];
    if (!entry.is_changed || !entry.is_present) continue;
    const uint64_t before_ms = entry.stored_expiry_ms == 0 ? UINT64_MAX : entry.stored_expiry_ms;
    const bool is_earlier = entry.object.expiry_ms != 0 && entry.object.expiry_ms <= before_ms;
    if (entry.has_new_value || !is_earlier) return false;
  }
  return records_.changes() == 0;
}

void PendingChanges::Build(WriteBatch* batch, BatchKind kind) {
  batch->Clear();
  omits_records_ = kind == BatchKind::kOnlyDeletes && records_.changes() > 0;
  for (int i = 0; i < kDatabases; ++i) {
    if (!is_cleared_[static_cast<size_t>(i)]) continue;
    if (counts_before_[static_cast<size_t>(i)].keys == 0 && !MayHaveRows(db_, i)) continue;
    batch->DeleteRange(SpaceStart(kObjectSpace, i), SpaceEnd(kObjectSpace, i));
    batch->DeleteRange(SpaceStart(kExpirySpace, i), SpaceEnd(kExpirySpace, i));
  }
  if (format_.has_expiring_fields && std::ranges::count(is_cleared_, true) == kDatabases) {
    DueHashes::Clear(batch);
  }
  for (const std::string& orphan : orphans_) batch->Delete(orphan);
  for (size_t i = 0; i < index_.size(); ++i) {
    if (entries_[i].is_changed) AddEntry(entries_[i], batch);
  }
  if (has_collections_) AddCollections(batch, kind);
  AddCounts(batch, kind);
}

void PendingChanges::AddCounts(WriteBatch* batch, BatchKind kind) {
  stored_counts_ = stored_before_;
  for (int i = 0; i < kAllDatabases; ++i) {
    KeyCounts& stored = stored_counts_[static_cast<size_t>(i)];
    if (stored == CountsOf(i)) continue;
    stored = kind == BatchKind::kNormal ? CountsOf(i) : KeyCounts();
    if (stored == KeyCounts()) {
      batch->Delete(CountKey(i));
    } else {
      batch->Set(CountKey(i), EncodeCounts(stored));
    }
  }
}

// Adds the changed records, and a note for each collection that no object owns any more.
void PendingChanges::AddCollections(WriteBatch* batch, BatchKind kind) {
  CollectionSet owned;
  for (size_t i = 0; i < index_.size(); ++i) {
    const Entry& entry = entries_[i];
    const Collection& collection = entry.object.collection;
    if (!collection) continue;
    stores_chunks_ |= entry.is_changed && entry.object.has_chunks;
    if (entry.is_changed || (kind == BatchKind::kNormal && caches_.IsUsed(collection))) {
      owned.insert(collection);
    }
  }
  dropped_.clear();
  for (size_t i = 0; i < index_.size(); ++i) {
    const Collection& stored = entries_[i].stored_collection;
    if (!entries_[i].is_changed || !stored || owned.contains(stored)) continue;
    if (kind == BatchKind::kOnlyDeletes) {
      batch->DeleteRange(RecordKey(stored, {}), RecordsEnd(stored));
    } else {
      batch->Set(CollectionKey(kDroppedSpace, stored), {});
      dropped_.push_back(stored);
    }
  }
  records_.Build(owned, batch);
  const bool changes_records = kind == BatchKind::kNormal && records_.changes() > 0;
  FormatRecord format = format_;
  format.has_chunks_or_users |= stores_chunks_;
  format.has_expiring_fields |= stores_fields_;
  stores_format_ = has_new_collections_ || format != format_ || (is_format_old_ && changes_records);
  if (!stores_format_) return;
  format.has_chunks_or_users |= NoticeUsers(db_, format_);
  batch->Set(FormatKey(), EncodeFormat(format));
}

void PendingChanges::AddEntry(const Entry& entry, WriteBatch* batch) {
  const uint64_t expiry_ms = entry.is_present ? entry.object.expiry_ms : 0;
  if (entry.is_present) {
    EncodeObject(entry.object, &scratch_);
    // Most changes of elements leave the header of their collection as it is.
    const bool is_same = scratch_ == entry.stored_header && expiry_ms == entry.stored_expiry_ms;
    if (!is_same) batch->SetWithExpiry(entry.key, scratch_, EngineExpiryOf(entry.object));
  } else if (entry.is_stored) {
    batch->Delete(entry.key);
  }
  if (entry.object.fields.first_ms != entry.stored_due_ms) {
    due_hashes_.Move(entry.key, entry.stored_due_ms, entry.object, batch);
    if (entry.object.fields) stores_fields_ = true;
  }
  if (expiry_ms == entry.stored_expiry_ms) return;
  if (entry.stored_expiry_ms != 0) batch->Delete(ExpiryKey(entry.stored_expiry_ms, entry.key));
  if (expiry_ms != 0) batch->Set(ExpiryKey(expiry_ms, entry.key), {});
}

bool SkipRecords(Iterator& found) {
  while (found.Valid() && IsRecordKey(found.key())) found.Seek(NextSlotStart(found.key()));
  return found.Valid();
}

}  // namespace nokv::backend
