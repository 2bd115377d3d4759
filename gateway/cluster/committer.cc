#include "gateway/cluster/committer.h"

#include "gateway/backend/key_encoding.h"
#include "gateway/backend/object_encoding.h"
#include "gateway/cluster/collection_sweep.h"
#include "gateway/cluster/due_hash_search.h"
#include "gateway/cluster/expired_keys.h"
#include "gateway/cluster/stored_object.h"
#include "percolator/client/cause.h"

#include <absl/container/flat_hash_set.h>

#include <algorithm>
#include <utility>
#include <variant>

namespace nokv::cluster {

using backend::Collection;
using client::Mutation;

namespace {

// Sizes as shares of the largest transaction.
constexpr double kLargeShare = 0.2;
constexpr double kShareMax = 0.9;

constexpr absl::Duration kLargestCommitTime = absl::Seconds(20);

// A commit in so many regions gets as much time as the largest one.
constexpr double kLargestCommitRegions = 2500;

double ShareOf(size_t changes, size_t bytes) {
  return std::max(static_cast<double>(changes) / client::kTransactionKeysMax,
                  static_cast<double>(bytes) / client::kTransactionBytesMax);
}

struct ChangedCollection {
  Collection collection;
  size_t changes = 0;
  size_t bytes = 0;

  double share() const { return ShareOf(changes, bytes); }
};

// The collections of changed objects. Changes of other collections have no effect.
absl::flat_hash_set<Collection> OwnedCollections(const TransactionKeyspace& keyspace) {
  absl::flat_hash_set<Collection> owned;
  for (const TransactionKeyspace::Entry& entry : keyspace.entries()) {
    if (entry.is_changed && entry.object && entry.object->collection) {
      owned.insert(entry.object->collection);
    }
  }
  return owned;
}

std::vector<ChangedCollection> ChangedCollections(const TransactionKeyspace& keyspace) {
  const absl::flat_hash_set<Collection> owned = OwnedCollections(keyspace);
  std::vector<ChangedCollection> changed;
  for (const auto& [key, change] : keyspace.record_changes().sorted()) {
    const Collection collection = backend::CollectionOf(key);
    if (!owned.contains(collection)) continue;
    if (changed.empty() || changed.back().collection != collection) {
      changed.push_back({.collection = collection});
    }
    ++changed.back().changes;
    changed.back().bytes += key.size() + change.value.size();
  }
  return changed;
}

}  // namespace

bool IsClientKey(std::string_view encoded) {
  return backend::DatabaseOf(encoded) != backend::kSystemDatabase;
}

bool IsLarge(const TransactionKeyspace& keyspace) {
  return ShareOf(keyspace.changes(), keyspace.changed_bytes()) > kLargeShare;
}

// Sorting or listing millions of changes can take longer than the timeout, and counts as progress.
absl::StatusOr<Outcome> Committer::Commit(StoreTurn& turn, bool notes_expiries) {
  const bool is_large = IsLarge(keyspace_);
  if (is_large) RETURN_IF_ERROR(BuildLargeCollections(turn.owner()));
  client::CommitRequest request{
      .mutations = Mutations(notes_expiries), .is_only_call = true, .will_take_turn = true};
  if (is_large) deadline_.Extend();
  AddUnlockedReads(request);
  const bool is_single = request.mutations.size() == 1 && !turn.is_held() && !request.frozen_reads;
  if (!is_single || data_.snapshot()) {
    ASSIGN_OR_RETURN(request.start, ChooseStart());
  }
  if (data_.snapshot() && request.start != *data_.snapshot()) {
    RETURN_IF_ERROR(CheckNoRestoreSince(*data_.snapshot()));
    ASSIGN_OR_RETURN(const Entry* const changed, FindChangedRead(request.start));
    if (changed != nullptr) return Conflict{changed->key};
  }
  if (is_single) return Write(std::move(request.mutations[0]), request.start);
  RETURN_IF_ERROR(builder_.EndLeases(request));
  // The check of a long scan reads its keys again.
  const bool checks_much = request.frozen_reads && deadline_.was_extended();
  const double share = checks_much ? 1.0 : std::min(WorkOf(request.mutations), 1.0);
  request.timeout = deadline_.TimeLeft();
  if (share > kLargeShare && MayTakeLong(request.start)) {
    request.timeout += share * kLargestCommitTime;
  }
  turn.PassTo(request);
  const auto commit = [&](auto done) {
    context_.client.Commit(std::move(request), std::move(done));
  };
  ASSIGN_OR_RETURN(const client::CommitOutcome outcome, task_.Await<client::CommitOutcome>(commit));
  if (const auto* const committed = std::get_if<client::Committed>(&outcome)) {
    return Done{committed->at};
  }
  const auto* const conflict = std::get_if<client::Conflict>(&outcome);
  return Conflict{conflict == nullptr ? "" : conflict->key};
}

void Committer::AddUnlockedReads(client::CommitRequest& request) const {
  request.read_ranges = keyspace_.scanned();
  for (const Entry& entry : keyspace_.peeked()) request.read_keys.push_back(entry.key);
  if (request.read_ranges.empty() && request.read_keys.empty()) return;
  request.frozen_reads = {.at = data_.snapshot().value(), .skipped = kRecords};
}

// Returns the work of a commit, as a share of the largest one. Its regions count only if the
// command is large by nature, because the clients of other commands expect a reply in time.
double Committer::WorkOf(const std::vector<Mutation>& mutations) const {
  size_t bytes = 0;
  for (const Mutation& each : mutations) bytes += each.key.size() + each.value.size();
  const double share = ShareOf(mutations.size(), bytes);
  if (!deadline_.was_extended()) return share;
  std::vector<std::string_view> keys;
  for (const Mutation& each : mutations) keys.emplace_back(each.key);
  absl::flat_hash_set<uint64_t> regions;
  for (const client::KeyPlace& place : context_.client.Locate(keys)) regions.insert(place.region);
  return std::max(share, static_cast<double>(regions.size()) / kLargestCommitRegions);
}

// Builds new collections first, and the largest ones first, until the other changes are few enough.
absl::Status Committer::BuildLargeCollections(uint64_t turn_owner) {
  std::vector<ChangedCollection> changed = ChangedCollections(keyspace_);
  std::ranges::stable_sort(changed, std::greater(), [this](const ChangedCollection& each) {
    return std::pair(keyspace_.IsNew(each.collection), each.share());
  });
  ChangedCollection rest{.collection = {}, .changes = keyspace_.entries().size()};
  for (const Entry& entry : keyspace_.entries()) {
    if (entry.is_changed && entry.object) rest.bytes += entry.object->payload.size();
  }
  if (rest.share() > 1) return absl::OkStatus();  // The commit will be refused anyway.
  for (const ChangedCollection& each : changed) {
    rest.changes += each.changes + 2;  // With its owner record and its lease.
    rest.bytes += each.bytes;
  }
  CollectionBuilder::Copies copies;
  for (const ChangedCollection& each : changed) {
    const bool is_new = keyspace_.IsNew(each.collection);
    const bool is_worth_it = is_new && each.share() > kLargeShare / 10;
    if (rest.share() <= (is_worth_it ? kLargeShare : kShareMax)) break;
    Collection target = each.collection;
    if (!is_new) {
      ASSIGN_OR_RETURN(target, keyspace_.NewCollection(each.collection.database, {}));
      target.slot = each.collection.slot;
    }
    copies.emplace_back(each.collection, target);
    built_[each.collection] = target;
    rest.changes -= each.changes;
    rest.bytes -= each.bytes;
  }
  if (copies.empty()) return absl::OkStatus();
  deadline_.Extend();
  return builder_.Build(keyspace_, data_.snapshot().value(), copies, turn_owner);
}

// The sweep waits only a short time for a commit that keeps an expired collection.
bool Committer::MayTakeLong(mvcc::Timestamp start) const {
  const uint64_t end_ms = start.millis() + Nanos(2 * kLargestCommitTime) / 1'000'000;
  return std::ranges::none_of(keyspace_.entries(), [&](const Entry& entry) {
    const SnapshotData::Row* const row = data_.Find(entry.key);
    if (row == nullptr || !row->value || !entry.is_read) return false;
    const client::Value& value = *row->value;
    return value.expiry_ms != 0 && value.expiry_ms < end_ms && CollectionIn(value).id != 0;
  });
}

std::vector<Mutation> Committer::Mutations(bool notes_expiries) const {
  std::vector<Mutation> mutations;
  for (const Entry& entry : keyspace_.entries()) {
    if (entry.is_changed && entry.object) {
      AddObject(entry, notes_expiries, mutations);
    } else if (entry.is_changed) {
      mutations.push_back({.kind = Mutation::Kind::kDelete, .key = entry.key});
    } else if (entry.is_read && IsClientKey(entry.key)) {
      mutations.push_back({.kind = Mutation::Kind::kLock, .key = entry.key});
    }
    if (entry.is_changed) AddDueHash(entry, mutations);
  }
  if (keyspace_.record_changes().size() == 0) return mutations;
  const absl::flat_hash_set<Collection> owned = OwnedCollections(keyspace_);
  for (const auto& [key, change] : keyspace_.record_changes().sorted()) {
    const Collection collection = backend::CollectionOf(key);
    if (!owned.contains(collection) || built_.contains(collection)) continue;
    mutations.push_back({.kind = change.is_present ? Mutation::Kind::kPut : Mutation::Kind::kDelete,
                         .key = std::string(key),
                         .value = std::string(change.value)});
  }
  return mutations;
}

// Also adds an owner record if the object has a new collection, and a due record for a new expiry.
void Committer::AddObject(const Entry& entry, bool notes_expiries,
                          std::vector<Mutation>& to) const {
  backend::Object object = entry.object.value();
  if (const auto built = built_.find(object.collection); built != built_.end()) {
    object.collection = built->second;
  }
  client::WriteRequest put = PutRequest(entry.key, object);
  to.push_back(
      {.key = std::move(put.key), .value = std::move(put.value), .expiry_ms = put.expiry_ms});
  const SnapshotData::Row* const row = data_.Find(entry.key);
  const client::Value* const before = row != nullptr && row->value ? &*row->value : nullptr;
  if (object.collection && (before == nullptr || CollectionIn(*before) != object.collection)) {
    to.push_back({.key = backend::CollectionKey(backend::kOwnerSpace, object.collection),
                  .value = entry.key});
  }
  const bool is_known = before != nullptr && before->expiry_ms == put.expiry_ms;
  if (notes_expiries && put.expiry_ms != 0 && !is_known && !object.ends_with_fields()) {
    to.push_back(DueRecord(put.expiry_ms, entry.key));
  }
}

// Moves the record of a hash with expiring fields (due_hash_search.h).
void Committer::AddDueHash(const Entry& entry, std::vector<Mutation>& to) const {
  const SnapshotData::Row* const row = entry.is_read ? data_.Find(entry.key) : nullptr;
  backend::Object before;
  if (row != nullptr && row->value &&
      backend::TypeOf(row->value->bytes) == backend::ObjectType::kHash) {
    before = ToObject(*row->value).value_or(before);
  }
  const uint64_t first_ms = entry.object ? entry.object->fields.first_ms : 0;
  const bool moves = first_ms != before.fields.first_ms;
  if (before.fields && moves) {
    to.push_back({.kind = Mutation::Kind::kDelete,
                  .key = backend::DueHashKey(before.fields.first_ms, entry.key)});
  }
  if (first_ms == 0) return;
  // If the old version expires before this commit, the search takes its record for a stale one.
  // If the new one does, only its record tells of it.
  const uint64_t soon_ms = context_.client.DriverMillis(absl::InfiniteDuration()).value_or(0) +
                           Nanos(CollectionSweep::kPatience) / 1'000'000;
  const backend::Object& after = *entry.object;
  const auto ends_soon = [soon_ms](const backend::Object& hash) {
    return hash.expiry_ms != 0 && hash.expiry_ms < soon_ms;
  };
  if (moves || (before.expiry_ms != after.expiry_ms && (ends_soon(before) || ends_soon(after)))) {
    to.push_back(DueHashRecord(entry.key, after));
  }
}

// Only a write that depends on a read, or meets a long turn, can conflict.
absl::StatusOr<Outcome> Committer::Write(Mutation mutation, mvcc::Timestamp start) {
  using Kind = client::WriteRequest::Kind;
  const auto& entries = keyspace_.entries();
  const auto entry = std::ranges::find_if(entries, &Entry::is_changed);
  client::WriteRequest request{
      .kind = mutation.kind == Mutation::Kind::kPut ? Kind::kPut : Kind::kDelete,
      .key = std::move(mutation.key),
      .value = std::move(mutation.value),
      .expiry_ms = mutation.expiry_ms,
      .snapshot = entry->is_read ? std::optional(start) : std::nullopt,
      .timeout = deadline_.TimeLeft(),
      .will_take_turn = true};
  const auto write = [&](auto done) { context_.client.Write(std::move(request), std::move(done)); };
  ASSIGN_OR_RETURN(const client::WriteOutcome outcome, task_.Await<client::WriteOutcome>(write));
  if (const auto* const committed = std::get_if<client::Committed>(&outcome)) {
    return Done{committed->at};
  }
  return Conflict{entry->key};
}

// An old snapshot may have objects that have expired since, and whose records the sweep removes.
absl::StatusOr<mvcc::Timestamp> Committer::ChooseStart() {
  const std::optional<mvcc::Timestamp>& snapshot = data_.snapshot();
  if (snapshot && builder_.empty()) {
    const uint64_t now_ms = context_.client.DriverMillis(absl::InfiniteDuration()).value_or(0);
    const uint64_t age_max_ms = Nanos(CollectionSweep::kPatience / 2) / 1'000'000;
    if (now_ms < snapshot->millis() + age_max_ms) return *snapshot;
  }
  const auto ask = [this](auto done) {
    context_.client.GetTimestamp(deadline_.TimeLeft(), std::move(done));
  };
  return task_.Await<mvcc::Timestamp>(ask);
}

// A restore deletes the collections that were built for this commit. Stores refuse a transaction
// from before it, but the new start would hide its age from them.
absl::Status Committer::CheckNoRestoreSince(mvcc::Timestamp snapshot) {
  const std::string key = keyspace_.entries().front().key.substr(0, mvcc::kUserKeyBytesMax - 1);
  const auto scan = [&](auto done) {
    context_.client.Scan({.start = key,
                          .end = mvcc::NextUserKey(key),
                          .is_keys_only = true,
                          .at = snapshot,
                          .timeout = deadline_.TimeLeft()},
                         std::move(done));
  };
  const absl::Status status = task_.Await<client::ScanPage>(scan).status();
  return client::CauseOf(status) == client::Cause::kSnapshotTooOld ? absl::OkStatus() : status;
}

// Returns null if all keys that were read are the same at `snapshot`.
absl::StatusOr<const Committer::Entry*> Committer::FindChangedRead(mvcc::Timestamp snapshot) {
  SnapshotData later(context_, task_, deadline_, {});
  later.SetSnapshot(snapshot);
  for (const Entry& entry : keyspace_.entries()) {
    if (entry.is_read) later.Want(entry.key);
  }
  later.Request();
  while (!later.has_arrived()) task_.Suspend();
  const auto stamp_of = [](const SnapshotData::Row& row) {
    return row.value ? row.value->commit.bits() : 0;
  };
  for (const Entry& entry : keyspace_.entries()) {
    if (!entry.is_read) continue;
    const SnapshotData::Row& row = later.Want(entry.key);
    RETURN_IF_ERROR(row.status);
    if (stamp_of(row) != stamp_of(*data_.Find(entry.key))) return &entry;
  }
  return nullptr;
}

}  // namespace nokv::cluster
