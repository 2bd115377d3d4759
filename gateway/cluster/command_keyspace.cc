#include "gateway/cluster/command_keyspace.h"

#include "engine/base/check.h"
#include "gateway/backend/key_encoding.h"
#include "gateway/cluster/stored_object.h"

#include <algorithm>
#include <utility>

namespace nokv::cluster {

using backend::AddOutcome;
using backend::KeyChange;
using backend::Object;
using client::Mutation;
using client::WriteRequest;

namespace {

// ClearPart() ends its scan after so many keys or pages, so that a part takes much less than the
// timeout of a command.
constexpr size_t kPartKeys = 5000;
constexpr size_t kPartPages = 32;

// Returns true if a transaction locks the key when it has only read it.
bool IsLocked(const std::string& encoded) {
  return backend::DatabaseOf(encoded) != backend::kSystemDatabase;
}

}  // namespace

void CommandKeyspace::Begin(bool is_shared) {
  is_shared_ = is_shared;
  has_additions_ = false;
  for (auto& [key, entry] : entries_) entry.is_used = entry.is_changed = false;
  is_cleared_.fill(false);
  record_changes_.Clear();
  caches_ = {};
  new_collections_ = 0;
  write_.reset();
  commit_.reset();
  has_asked_time_ = false;
}

// A command needs no transaction if it changes one key, has read no other one, and writes no
// records.
absl::Status CommandKeyspace::End() {
  RETURN_IF_ERROR(caches_.Finish(*this));
  const Entries::value_type* changed = nullptr;
  size_t changes = 0;
  bool has_read_others = false;
  for (const Entries::value_type& item : entries_) {
    if (item.second.is_changed) {
      changed = &item;
      ++changes;
    } else {
      has_read_others |= item.second.is_used && IsLocked(item.first);
    }
  }
  if (changes == 0) return absl::OkStatus();
  std::vector<Mutation> records = RecordMutations();
  if (notes_expiries_) AddDueRecords(&records);
  const bool is_single = changes == 1 && !has_read_others && records.empty();
  if (!snapshot_ && (!is_single || changed->second.is_used)) {
    // The snapshot lets the change fail if another client changed a key after this read.
    WantSnapshot();
    return Suspended();
  }
  if (!is_single) {
    commit_ = MakeCommit(std::move(records));
    return absl::OkStatus();
  }
  const auto& [key, entry] = *changed;
  write_ = entry.object ? PutRequest(key, *entry.object)
                        : WriteRequest{.kind = WriteRequest::Kind::kDelete, .key = key};
  if (entry.is_used) write_->snapshot = snapshot_;
  return absl::OkStatus();
}

client::CommitRequest CommandKeyspace::MakeCommit(std::vector<Mutation> records) const {
  client::CommitRequest request{.start = *snapshot_, .mutations = std::move(records)};
  for (const auto& [key, entry] : entries_) {
    if (entry.is_changed && entry.object) {
      WriteRequest put = PutRequest(key, *entry.object);
      request.mutations.push_back({.kind = Mutation::Kind::kPut,
                                   .key = std::move(put.key),
                                   .value = std::move(put.value),
                                   .expiry_ms = put.expiry_ms});
    } else if (entry.is_changed) {
      request.mutations.push_back({.kind = Mutation::Kind::kDelete, .key = key});
    } else if (entry.is_used && IsLocked(key)) {
      request.mutations.push_back({.kind = Mutation::Kind::kLock, .key = key});
    }
  }
  return request;
}

CommandKeyspace::Entries::value_type& CommandKeyspace::Enter(int database, std::string_view key) {
  return *entries_.try_emplace(StoredKey(database, key)).first;
}

void CommandKeyspace::WantValue(Entries::value_type& item) {
  if (!std::exchange(item.second.is_wanted, true)) wanted_.push_back(&item);
}

void CommandKeyspace::Want(int database, std::string_view key) { WantValue(Enter(database, key)); }

void CommandKeyspace::SetSnapshot(mvcc::Timestamp snapshot) {
  snapshot_ = snapshot;
  now_ms_ = snapshot.millis();
  wants_snapshot_ = false;
  wanted_.clear();
  for (Entries::value_type& item : entries_) {
    item.second.is_read = false;
    if (item.second.is_wanted) wanted_.push_back(&item);
  }
  const auto is_unwanted = [this](const auto& scan) {
    return std::find(wanted_scans_.begin(), wanted_scans_.end(), scan.get()) == wanted_scans_.end();
  };
  std::erase_if(key_scans_, is_unwanted);
  std::erase_if(record_scans_, is_unwanted);
  has_too_many_records_ = false;
  for (RangeScan* const scan : wanted_scans_) scan->Restart();
}

std::vector<std::string> CommandKeyspace::KeysToRead() const {
  std::vector<std::string> keys;
  keys.reserve(wanted_.size());
  for (const Entries::value_type* item : wanted_) keys.push_back(item->first);
  return keys;
}

void CommandKeyspace::TakeReads(std::vector<std::optional<client::Value>> values) {
  NOKV_CHECK(values.size() == wanted_.size());
  for (size_t i = 0; i < values.size(); ++i) {
    wanted_[i]->second.is_read = true;
    wanted_[i]->second.value = std::move(values[i]);
  }
  wanted_.clear();
}

void CommandKeyspace::TakePage(RangeScan& scan, client::ScanPage page) {
  scan.Take(std::move(page));
  if (scan.is_done()) std::erase(wanted_scans_, &scan);
  size_t bytes = 0;
  for (const std::unique_ptr<RecordScan>& known : record_scans_) bytes += known->size_bytes();
  has_too_many_records_ = bytes > kVisitedBytesMax;
  if (has_too_many_records_) wanted_scans_.clear();
}

void CommandKeyspace::TakeSum(const AddOutcome& outcome) {
  sum_ = outcome;
  wanted_add_.reset();
}

// Sets the entry's object from the value that was read. Requests the value if it is not read yet.
absl::Status CommandKeyspace::Read(Entries::value_type& item) {
  auto& [key, entry] = item;
  if (entry.is_changed) return absl::OkStatus();
  entry.object.reset();
  if (is_cleared_[static_cast<size_t>(backend::DatabaseOf(key))]) return absl::OkStatus();
  if (!entry.is_read) {
    WantValue(item);
    return Suspended();
  }
  entry.is_used = true;
  if (!entry.value) return absl::OkStatus();
  ASSIGN_OR_RETURN(Object object, ToObject(*entry.value));
  if (object.expiry_ms != 0 && !snapshot_) {
    // The store has just returned the object as live, so the command must not see it as expired.
    object.expiry_ms = std::max(object.expiry_ms, now_ms_.value_or(0));
  }
  entry.object = object;
  return absl::OkStatus();
}

absl::Status CommandKeyspace::AwaitTime() {
  if (!has_asked_time_ || now_ms_) return absl::OkStatus();
  WantSnapshot();
  return Suspended();
}

absl::StatusOr<const Object*> CommandKeyspace::Find(int database, std::string_view key) {
  if (!backend::KeyFits(key)) return nullptr;
  RETURN_IF_ERROR(AwaitTime());
  Entries::value_type& item = Enter(database, key);
  RETURN_IF_ERROR(Read(item));
  const std::optional<Object>& object = item.second.object;
  return object ? &*object : nullptr;
}

absl::Status CommandKeyspace::Put(int database, std::string_view key, const Object& object) {
  const bool is_past = object.expiry_ms != 0 && object.expiry_ms < now_ms();
  RETURN_IF_ERROR(AwaitTime());
  Entry& entry = Enter(database, key).second;
  entry.is_changed = true;
  entry.object = is_past ? std::nullopt : std::optional(object);
  return absl::OkStatus();
}

bool CommandKeyspace::HasChanged(int database, std::string_view key) {
  return Enter(database, key).second.is_changed;
}

absl::StatusOr<bool> CommandKeyspace::Remove(int database, std::string_view key) {
  if (!backend::KeyFits(key)) return false;
  Entries::value_type& item = Enter(database, key);
  RETURN_IF_ERROR(Read(item));
  if (!item.second.object) return false;
  item.second.is_changed = true;
  item.second.object.reset();
  return true;
}

absl::StatusOr<std::optional<AddOutcome>> CommandKeyspace::Add(int database, std::string_view key,
                                                               int64_t delta) {
  if (is_shared_) {
    has_additions_ = true;
    return std::nullopt;
  }
  if (sum_) return sum_;
  wanted_add_ = WantedAdd{.key = StoredKey(database, key), .delta = delta};
  return Suspended();
}

// Returns the rows of the scan. Suspends the command until the scan is done.
absl::StatusOr<const KeyScan*> CommandKeyspace::Scan(KeyScan::Request request) {
  auto found = std::find_if(key_scans_.begin(), key_scans_.end(),
                            [&](const auto& known) { return known->request() == request; });
  if (found == key_scans_.end()) {
    found = key_scans_.insert(found, std::make_unique<KeyScan>(std::move(request)));
  }
  KeyScan* const scan = found->get();
  if (scan->is_done()) return scan;
  // Another command of a MULTI block may have requested it already.
  const bool is_wanted =
      std::find(wanted_scans_.begin(), wanted_scans_.end(), scan) != wanted_scans_.end();
  if (!is_wanted) wanted_scans_.push_back(scan);
  return Suspended();
}

KeyScan::Request CommandKeyspace::ScanOfAll(std::optional<int> database) {
  return {
      .start = backend::SpaceStart(backend::kObjectSpace, database.value_or(0)),
      .end = backend::SpaceEnd(backend::kObjectSpace, database.value_or(backend::kDatabases - 1))};
}

// `scan` has found all stored keys.
void CommandKeyspace::RemoveAll(std::optional<int> database, const KeyScan& scan) {
  const int first = database.value_or(0);
  const int last = database.value_or(backend::kDatabases - 1);
  for (const backend::KeyRow& row : scan.rows()) entries_[row.encoded].is_changed = true;
  for (auto& [key, entry] : entries_) {
    const int key_database = backend::DatabaseOf(key);
    if (key_database >= first && key_database <= last) entry.object.reset();
  }
  for (int i = first; i <= last; ++i) is_cleared_[static_cast<size_t>(i)] = true;
}

absl::Status CommandKeyspace::Clear(std::optional<int> database) {
  KeyScan::Request request = ScanOfAll(database);
  // A commit with more keys than this is refused, so more rows are not needed.
  request.rows_max = client::kTransactionKeysMax;
  ASSIGN_OR_RETURN(const KeyScan* scan, Scan(std::move(request)));
  RemoveAll(database, *scan);
  return absl::OkStatus();
}

absl::StatusOr<std::string> CommandKeyspace::ClearPart(std::optional<int> database,
                                                       std::string_view from) {
  KeyScan::Request request = ScanOfAll(database);
  if (!from.empty()) request.start = from;
  request.rows_max = kPartKeys;
  request.pages_max = kPartPages;
  ASSIGN_OR_RETURN(const KeyScan* scan, Scan(std::move(request)));
  if (from.empty() && !scan->has_more()) {
    RemoveAll(database, *scan);
    return std::string();
  }
  for (const backend::KeyRow& row : scan->rows()) {
    Entry& entry = entries_[row.encoded];
    entry.is_changed = true;
    entry.object.reset();
  }
  return scan->has_more() ? scan->next() : std::string();
}

// Counts the keys by reading all of them: regions have no counters yet.
absl::StatusOr<backend::KeyCounts> CommandKeyspace::Count(int database) {
  ASSIGN_OR_RETURN(const backend::KeyPage page, List({.database = database}));
  return backend::KeyCounts{.keys = page.keys.size()};
}

absl::StatusOr<backend::KeyPage> CommandKeyspace::List(const backend::ListRequest& request) {
  if (request.cursor >= backend::kPlaces) return backend::KeyPage();
  backend::PageSource source{.rows = {}, .changes = ChangesFrom(request)};
  if (!is_cleared_[static_cast<size_t>(request.database)]) {
    ASSIGN_OR_RETURN(const KeyScan* scan,
                     Scan({.start = backend::PlaceStart(request.database, request.cursor),
                           .end = backend::SpaceEnd(backend::kObjectSpace, request.database),
                           .rows_max = backend::RowsNeeded(request, source.changes),
                           .filter = request.filter,
                           .wants_types = request.wants_types}));
    source.rows = scan->rows();
    source.has_more = scan->has_more();
  }
  return backend::MakePage(request, std::move(source));
}

std::vector<KeyChange> CommandKeyspace::ChangesFrom(const backend::ListRequest& request) const {
  std::vector<KeyChange> changes;
  for (const auto& [key, entry] : entries_) {
    if (!entry.is_changed || backend::DatabaseOf(key) != request.database) continue;
    if (backend::PlaceOf(key) < request.cursor) continue;
    if (!backend::Chooses(request.filter, key)) continue;
    changes.push_back({.encoded = key,
                       .is_present = entry.object.has_value(),
                       .type = entry.object ? entry.object->type : backend::ObjectType::kString});
  }
  return changes;
}

// Returns the commit timestamp of the key's value, or 0 if the key is absent. So if an absent key
// is set and deleted again, its stamp is the same as before.
absl::StatusOr<backend::KeyStamp> CommandKeyspace::Stamp(int database, std::string_view key) {
  if (!backend::KeyFits(key)) return backend::KeyStamp();
  Entries::value_type& item = Enter(database, key);
  RETURN_IF_ERROR(Read(item));
  // If another command of the same transaction has changed the key, the change has no timestamp
  // yet.
  const bool is_cleared = is_cleared_[static_cast<size_t>(database)];
  if (item.second.is_changed || is_cleared) {
    return backend::KeyStamp{.number = UINT64_MAX, .exists = item.second.object.has_value()};
  }
  const std::optional<client::Value>& value = item.second.value;
  return backend::KeyStamp{.number = value ? value->commit.bits() : 0, .exists = value.has_value()};
}

}  // namespace nokv::cluster
