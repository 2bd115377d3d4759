#include "gateway/cluster/transaction_keyspace.h"

#include "gateway/backend/key_encoding.h"
#include "gateway/cluster/stored_object.h"

#include <algorithm>
#include <utility>

namespace nokv::cluster {

using backend::KeyChange;
using backend::Object;

namespace {

// ClearPart() ends its scan after so many keys or pages, so that a part takes much less than the
// timeout of a command.
constexpr size_t kPartKeys = 5000;
constexpr size_t kPartPages = 32;

constexpr size_t kLockedPeeksMax = 10'000;

constexpr size_t kAheadKeysMin = 16;
constexpr size_t kAheadKeysMax = 1024;

// The scan of all keys of the database, or of all databases.
KeyScan ScanOfAll(std::optional<int> database) {
  return {
      .start = backend::SpaceStart(backend::kObjectSpace, database.value_or(0)),
      .end = backend::SpaceEnd(backend::kObjectSpace, database.value_or(backend::kDatabases - 1))};
}

}  // namespace

absl::Status TransactionKeyspace::End() {
  RETURN_IF_ERROR(caches_.Finish(*this));
  return RequireTime();
}

TransactionKeyspace::Entry& TransactionKeyspace::Enter(std::string encoded) {
  const auto found = by_key_.find(encoded);
  Entry* entry = found == by_key_.end() ? nullptr : found->second;
  if (entry == nullptr) {
    entry = &entries_.emplace_back(Entry{.key = std::move(encoded)});
    by_key_.emplace(entry->key, entry);
  }
  if (used_.empty() || used_.back() != entry) used_.push_back(entry);
  return *entry;
}

// Sets the entry's object from the stored value, unless it has one already.
absl::Status TransactionKeyspace::Read(Entry& entry) {
  RETURN_IF_ERROR(fetcher_.Step(1 + std::exchange(uncounted_steps_, 0)));
  if (entry.is_changed || entry.is_read) return absl::OkStatus();
  if (is_cleared_[static_cast<size_t>(backend::DatabaseOf(entry.key))]) return absl::OkStatus();
  const bool may_read =
      data_.is_pinned() ? entry.key == data_.pinned_key() : fetcher_.may_read_newest();
  if (entries_.size() > 1 || !may_read) {
    RETURN_IF_ERROR(fetcher_.RequireSnapshot());
  }
  const SnapshotData::Row& row = data_.Want(entry.key);
  if (!row.has_arrived && is_dry_run()) return absl::OkStatus();
  if (!row.has_arrived) {
    WantListedAfter(entry.key);
    RETURN_IF_ERROR(fetcher_.Await([&row] { return row.has_arrived; }));
  }
  RETURN_IF_ERROR(row.status);
  if (row.value) {
    ASSIGN_OR_RETURN(Object object, ToObject(*row.value));
    if (object.expiry_ms != 0 && !data_.snapshot()) {
      // The store has just returned the object as live, so the command must not see it as expired.
      object.expiry_ms = std::max(object.expiry_ms, now_ms_.value_or(0));
    }
    entry.object = std::move(object);
  }
  entry.is_read = true;
  return absl::OkStatus();
}

absl::Status TransactionKeyspace::RequireTime() {
  if (!has_asked_time_ || (now_ms_ && !data_.is_pinned())) return absl::OkStatus();
  return fetcher_.RequireTime();
}

uint64_t TransactionKeyspace::ReadClockMicros() {
  const std::optional<uint64_t> pd_ms = context_.client.DriverMillis(absl::InfiniteDuration());
  has_asked_time_ |= !pd_ms || data_.is_pinned();
  if (!pd_ms || (data_.is_pinned() && !now_ms_)) return context_.clock.WallMillis() * 1000;
  return data_.times().Read(
      time_reader_, [&] { return context_.micros.Read(*pd_ms, context_.clock.MonotonicNanos()); });
}

absl::StatusOr<const Object*> TransactionKeyspace::Find(int database, std::string_view key) {
  if (!backend::KeyFits(key)) return nullptr;
  RETURN_IF_ERROR(RequireTime());
  Entry& entry = Enter(StoredKey(database, key));
  RETURN_IF_ERROR(Read(entry));
  return entry.object ? &*entry.object : nullptr;
}

absl::StatusOr<const Object*> TransactionKeyspace::Peek(int database, std::string_view key) {
  if (entries_.size() < kLockedPeeksMax || !backend::KeyFits(key)) return Find(database, key);
  std::string encoded = StoredKey(database, key);
  if (by_key_.contains(encoded)) return Find(database, key);
  unlocked_.set(static_cast<size_t>(database));
  Entry& entry = peeked_.emplace_back(Entry{.key = std::move(encoded)});
  RETURN_IF_ERROR(Read(entry));
  return entry.object ? &*entry.object : nullptr;
}

absl::Status TransactionKeyspace::Put(int database, std::string_view key, const Object& object) {
  const bool is_past = object.expiry_ms != 0 && object.expiry_ms < now_ms();
  RETURN_IF_ERROR(RequireTime());
  RETURN_IF_ERROR(fetcher_.Step(1 + std::exchange(uncounted_steps_, 0)));
  Entry& entry = Enter(StoredKey(database, key));
  if (entry.is_changed && entry.object) changed_bytes_ -= entry.object->payload.size();
  if (!entry.is_changed) changed_bytes_ += entry.key.size();
  if (!is_past) changed_bytes_ += object.payload.size();
  changed_.Mark(entry);
  entry.object = is_past ? std::nullopt : std::optional(object);
  return absl::OkStatus();
}

bool TransactionKeyspace::HasChanged(int database, std::string_view key) {
  const auto found = by_key_.find(StoredKey(database, key));
  return found != by_key_.end() && found->second->is_changed;
}

absl::StatusOr<bool> TransactionKeyspace::Remove(int database, std::string_view key) {
  if (!backend::KeyFits(key)) return false;
  Entry& entry = Enter(StoredKey(database, key));
  RETURN_IF_ERROR(Read(entry));
  if (!entry.object) return false;
  changed_.Mark(entry);
  entry.object.reset();
  return true;
}

absl::StatusOr<std::optional<backend::AddOutcome>> TransactionKeyspace::Add(int database,
                                                                            std::string_view key,
                                                                            int64_t delta) {
  return fetcher_.Add(StoredKey(database, key), delta);
}

absl::StatusOr<ScannedKeys> TransactionKeyspace::Scan(const KeyScan& scan) {
  ASSIGN_OR_RETURN(ScannedKeys found, ScanKeys(data_, fetcher_, scan));
  NoteScan(scan, found);
  return found;
}

void TransactionKeyspace::NoteScan(const KeyScan& scan, const ScannedKeys& found) {
  scanned_.push_back({.start = scan.start, .end = found.has_more ? found.next : scan.end});
  for (int i = backend::DatabaseOf(scan.start); i < backend::DatabaseOf(scan.end); ++i) {
    unlocked_.set(static_cast<size_t>(i));
  }
}

void TransactionKeyspace::RemoveFound(ScannedKeys found) {
  for (backend::KeyRow& row : found.rows) {
    Entry& entry = Enter(std::move(row.encoded));
    changed_.Mark(entry);
    entry.object.reset();
  }
}

void TransactionKeyspace::RemoveAll(std::optional<int> database, ScannedKeys found) {
  const int first = database.value_or(0);
  const int last = database.value_or(backend::kDatabases - 1);
  RemoveFound(std::move(found));
  for (Entry& entry : entries_) {
    const int key_database = backend::DatabaseOf(entry.key);
    if (key_database >= first && key_database <= last) entry.object.reset();
  }
  for (int i = first; i <= last; ++i) is_cleared_[static_cast<size_t>(i)] = true;
}

absl::Status TransactionKeyspace::Clear(std::optional<int> database) {
  KeyScan scan = ScanOfAll(database);
  // A commit with more keys than this is refused, so more rows are not needed.
  scan.rows_max = client::kTransactionKeysMax;
  ASSIGN_OR_RETURN(ScannedKeys found, Scan(scan));
  RemoveAll(database, std::move(found));
  return absl::OkStatus();
}

absl::StatusOr<std::string> TransactionKeyspace::ClearPart(std::optional<int> database,
                                                           std::string_view from) {
  KeyScan scan = ScanOfAll(database);
  if (!from.empty()) scan.start = from;
  scan.rows_max = kPartKeys;
  scan.pages_max = kPartPages;
  ASSIGN_OR_RETURN(ScannedKeys found, ScanKeys(data_, fetcher_, scan));
  std::string next = found.has_more ? found.next : std::string();
  if (from.empty() && next.empty()) {
    NoteScan(scan, found);
    RemoveAll(database, std::move(found));
  } else {
    RemoveFound(std::move(found));
  }
  return next;
}

// Regions have no counters, so this reads all keys.
absl::StatusOr<backend::KeyCounts> TransactionKeyspace::Count(int database) {
  const bool is_cleared = is_cleared_[static_cast<size_t>(database)];
  backend::KeyCounts counts;
  if (!is_cleared) {
    KeyScan scan = ScanOfAll(database);
    scan.wants_rows = false;
    ASSIGN_OR_RETURN(const ScannedKeys found, Scan(scan));
    counts.keys = found.count;
  }
  const std::vector<KeyChange> changes = ChangesFrom({.database = database, .keys_max = SIZE_MAX});
  std::vector<const SnapshotData::Row*> stored;
  for (const KeyChange& change : changes) {
    counts.keys += change.is_present ? 1 : 0;
    if (!is_cleared) stored.push_back(&data_.Want(change.encoded));
  }
  for (const SnapshotData::Row* const row : stored) {
    if (!row->has_arrived) RETURN_IF_ERROR(fetcher_.Await([row] { return row->has_arrived; }));
    RETURN_IF_ERROR(row->status);
    counts.keys -= row->value ? 1 : 0;
  }
  return counts;
}

absl::StatusOr<backend::KeyCounts> TransactionKeyspace::Estimate(int database) {
  if (!std::exchange(has_estimate_, true)) fetcher_.RefreshEstimate();
  return context_.estimator.counts(database);
}

absl::StatusOr<backend::KeyPage> TransactionKeyspace::List(const backend::ListRequest& request) {
  if (request.cursor >= backend::kPlaces) return backend::KeyPage();
  backend::PageSource source{.rows = {}, .changes = ChangesFrom(request)};
  if (!is_cleared_[static_cast<size_t>(request.database)]) {
    const KeyScan scan{.start = backend::PlaceStart(request.database, request.cursor),
                       .end = backend::SpaceEnd(backend::kObjectSpace, request.database),
                       .rows_max = backend::RowsNeeded(request, source.changes),
                       .filter = request.filter,
                       .wants_types = request.wants_types};
    ASSIGN_OR_RETURN(ScannedKeys found, Scan(scan));
    listed_.clear();
    for (const backend::KeyRow& row : found.rows) listed_.push_back(row.encoded);
    source.rows = std::move(found.rows);
    source.has_more = found.has_more;
  }
  return backend::MakePage(request, std::move(source));
}

std::vector<KeyChange> TransactionKeyspace::ChangesFrom(const backend::ListRequest& request) {
  return changed_.From(request, [](const Entry& entry) {
    return entry.object ? std::optional(entry.object->type) : std::nullopt;
  });
}

// A dry run can't get past a scan. So a command that uses one of the keys that it has listed reads
// the following ones too, and more each time.
void TransactionKeyspace::WantListedAfter(const std::string& key) {
  auto next = std::ranges::lower_bound(listed_, key);
  if (next == listed_.end() || *next != key) return;
  listed_ahead_ = std::clamp<size_t>(4 * listed_ahead_, kAheadKeysMin, kAheadKeysMax);
  for (size_t i = 0; i < listed_ahead_ && next != listed_.end(); ++i) data_.Want(*next++);
}

// Returns the commit timestamp of the key's value. An absent key has none.
absl::StatusOr<backend::KeyStamp> TransactionKeyspace::Stamp(int database, std::string_view key) {
  if (!backend::KeyFits(key)) return backend::KeyStamp();
  Entry& entry = Enter(StoredKey(database, key));
  RETURN_IF_ERROR(Read(entry));
  // If another command of the same transaction has changed the key, the change has no timestamp
  // yet.
  if (entry.is_changed || is_cleared_[static_cast<size_t>(database)]) {
    return backend::KeyStamp{.number = UINT64_MAX, .exists = entry.object.has_value()};
  }
  const std::optional<client::Value>& value = data_.Want(entry.key).value;
  if (value) return backend::KeyStamp{.number = value->commit.bits(), .exists = true};
  RETURN_IF_ERROR(fetcher_.RequireSnapshot());
  return backend::KeyStamp{.absent_at = data_.snapshot().value().bits()};
}

}  // namespace nokv::cluster
