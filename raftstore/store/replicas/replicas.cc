#include "raftstore/store/replicas/replicas.h"

#include "raftstore/store/runtime/injected_fault.h"
#include "raftstore/store/runtime/shortage.h"
#include "raftstore/store/storage/merge_steps.h"
#include "raftstore/store/storage/region_removal.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <span>

namespace nokv::store {
namespace {

// Regions that are examined for one newer region. More go in later calls.
constexpr size_t kMergedOwnersMax = 16;

// Whether a copy may replace the rows of a peer that is not in quarantine. The copy may be older
// than one that was begun: the next leader can know fewer entries as committed than the lost one.
bool MayReplaceRows(const Peer& peer, const RegionCopy& copy) {
  const raft::Raft& raft = peer.raft();
  // A split may have created the peer since the copy was asked for.
  if (!peer.is_frozen() && !raft.needs_snapshot()) return false;
  const bool is_current =
      copy.index <= raft.committed() || raft.log().Matches(copy.index, copy.term);
  // An entry that is still to be applied may be a split, whose child needs the rows as they are.
  return !is_current && raft.applied() == raft.committed() &&
         copy.region.FindPeer(raft.id()) != nullptr;
}

// True if `known` is a later state of the first region `first`, or has taken some of its keys.
bool Supersedes(const Region& known, const Region& first) {
  if (known.epoch.version > first.epoch.version) {
    return known.id != first.id || known.start_key == first.start_key;
  }
  return known.id == first.id && SpanOf(known) == SpanOf(first) &&
         IsOlder(first.epoch, known.epoch);
}

}  // namespace

absl::Status Replicas::Recover() {
  const ColumnFamilyHandle meta = parts_.families.meta;
  ASSIGN_OR_RETURN(removed_, LoadRemoved(shared_.db, meta));
  RETURN_IF_ERROR(ownerless_.Load());
  ASSIGN_OR_RETURN(const std::vector<RegionMeta> regions, LoadRegions(shared_.db, meta));
  ASSIGN_OR_RETURN(const std::vector<RegionCopy> begun, LoadCopies(shared_.db, meta));
  for (const RegionMeta& region : regions) ranges_.Set(region.id, SpanOf(region));
  for (const RegionCopy& copy : begun) {
    const KeySpan* const owned = ranges_.Find(copy.region.id);
    if (owned == nullptr || EndsBefore(owned->end, copy.region.end_key)) {
      ranges_.Set(copy.region.id, SpanOf(copy.region));
    }
    copies_[copy.region.id] = copy;
    if (!copy.is_complete) continue;
    // After a shortage, IncomingCopies installs it.
    if (const absl::Status status = Install(copy); !IsShortage(status)) RETURN_IF_ERROR(status);
  }
  for (const RegionMeta& region : regions) RETURN_IF_ERROR(RecoverRegion(region));
  RETURN_IF_ERROR(FindStrayLogs());
  const absl::Status status = RemoveLeftovers();
  return IsShortage(status) ? absl::OkStatus() : status;
}

absl::Status Replicas::RecoverRegion(const RegionMeta& region) {
  const auto copy = copies_.find(region.id);
  const bool is_copied = copy != copies_.end();
  if (peers_.Find(region.id) != nullptr || (is_copied && copy->second.is_complete)) {
    return absl::OkStatus();
  }
  if (region.PeerOn(shared_.ident.store_id) == nullptr) {
    // This peer was removed, and a crash came before its data was deleted.
    left_[region.id] = region;
    removed_[region.id] = region.highest_peer_id;
    return absl::OkStatus();
  }
  if (!is_copied) {
    const absl::Status status = Create(region, {});
    return IsShortage(status) ? absl::OkStatus() : status;
  }
  RETURN_IF_ERROR(Open(region, {}));
  Peer& peer = *peers_.Find(region.id);
  peer.Freeze();
  peers_.Relist(peer);
  return absl::OkStatus();
}

absl::Status Replicas::FindStrayLogs() {
  for (const RegionId region : logs_.Regions()) {
    if (ranges_.Find(region) != nullptr) continue;
    if (!removed_.contains(region)) {
      return DataLossError("region {} has a log, but no record", region);
    }
    stray_logs_.insert(region);
  }
  return absl::OkStatus();
}

absl::Status Replicas::Bootstrap(const Region& region) {
  RETURN_IF_ERROR(CheckRegion(region));
  const nokv::Peer* const own = region.PeerOn(shared_.ident.store_id);
  if (own == nullptr) {
    return InvalidArgumentError("{} has no peer on store {}", ToString(region),
                                shared_.ident.store_id);
  }
  if (WasRemoved(region.id, own->id) || copies_.contains(region.id)) return absl::OkStatus();
  if (const Region* const known = Find(region.id)) {
    if (*known == region || Supersedes(*known, region)) return absl::OkStatus();
    return AlreadyExistsError("{} exists here with other bounds, peers or epoch: {}",
                              ToString(region), ToString(*known));
  }
  if (const std::vector<RegionId> owners = ranges_.OwnersOf(SpanOf(region), 1); !owners.empty()) {
    const Region& other = *Find(owners.front());
    if (Supersedes(other, region)) return absl::OkStatus();  // The leader will invite this store.
    return AlreadyExistsError("{} shares keys with {}", ToString(region), ToString(other));
  }
  const RegionMeta meta{region};
  WriteBatch batch;
  batch.Set(RegionKey(region.id), Encode(meta, shared_.cluster_version), parts_.families.meta);
  RETURN_IF_ERROR(shared_.db.Write(batch));
  return Create(meta, {});
}

void Replicas::CreateFirst(const std::vector<Region>& regions) {
  if (has_regions() || !shared_.is_admitted) return;
  RegionRanges checked;
  WriteBatch batch;
  for (const Region& region : regions) {
    const bool is_valid = CheckRegion(region).ok() && checked.Find(region.id) == nullptr &&
                          checked.OwnersOf(SpanOf(region), 1).empty();
    if (!is_valid || region.PeerOn(shared_.ident.store_id) == nullptr) return;
    checked.Set(region.id, SpanOf(region));
    batch.Set(RegionKey(region.id), Encode(RegionMeta{region}, shared_.cluster_version),
              parts_.families.meta);
  }
  const absl::Status written = shared_.db.Write(batch, {.never_wait = true});
  if (!written.ok()) return FailUnlessShort(written);
  for (const Region& region : regions) {
    FailUnlessShort(Create(RegionMeta{region}, {.never_wait = true}));
    Peer* const peer = peers_.Find(region.id);
    if (peer == nullptr) continue;
    peers_.Touch(*peer);
    peer->raft().Campaign().IgnoreError();  // The only voter need not wait for a timeout.
  }
}

void Replicas::CreateEmpty(const Region& region) {
  if (!CheckRegion(region).ok() || region.PeerOn(shared_.ident.store_id) == nullptr) return;
  if (Knows(region.id) || !ranges_.OwnersOf(SpanOf(region), 1).empty()) return;
  const RegionMeta meta{region};
  WriteBatch batch;
  AddDeletion(SpanOf(region), parts_.families, batch);  // Rows without an owner.
  batch.Set(RegionKey(region.id), Encode(meta, shared_.cluster_version), parts_.families.meta);
  const absl::Status written = shared_.db.Write(batch, {.never_wait = true});
  if (!written.ok()) return FailUnlessShort(written);
  const RowBounds bounds = BoundsOf(SpanOf(region));
  shared_.locks.DeleteRange(bounds.start, bounds.end);
  FailUnlessShort(Create(meta, {.never_wait = true}));
}

const RegionMeta* Replicas::Find(RegionId region) const {
  if (const Peer* const peer = peers_.Find(region)) return &peer->region();
  if (const auto copy = copies_.find(region); copy != copies_.end()) return &copy->second.region;
  for (const auto* const regions : {&unopened_, &left_}) {
    if (const auto found = regions->find(region); found != regions->end()) return &found->second;
  }
  return nullptr;
}

RegionId Replicas::HighestRegion() const {
  const RegionId present = ranges_.highest();
  return removed_.empty() ? present : std::max(present, removed_.rbegin()->first);
}

RegionId Replicas::OwnerOf(const std::string& key) const {
  const std::vector<RegionId> owners = ranges_.OwnersOf({.start = key, .end = key + '\0'}, 1);
  return owners.empty() ? RegionId() : owners.front();
}

bool Replicas::WasRemoved(RegionId region, PeerId peer) const {
  const auto removed = removed_.find(region);
  return removed != removed_.end() && peer <= removed->second;
}

// The parent's peer may have left before the split. And the child may have come and gone, if this
// store got a copy of the parent from before the split afterwards.
bool Replicas::MayCreate(const RegionMeta& child) const {
  const nokv::Peer* const own = child.PeerOn(shared_.ident.store_id);
  return own != nullptr && !WasRemoved(child.id, own->id) && ranges_.Find(child.id) == nullptr;
}

void Replicas::AddChild(const RegionMeta& child, WriteBatch& batch) const {
  if (!MayCreate(child)) return ownerless_.AddRecord(SpanOf(child), batch);
  batch.Set(RegionKey(child.id), Encode(child, kSplitsVersion), parts_.families.meta);
}

Peer* Replicas::TakeChild(const Peer& parent, const RegionMeta& child) {
  ranges_.Set(parent.region().id, SpanOf(parent.region()));
  if (!MayCreate(child)) {
    ownerless_.Note(SpanOf(child));
    return nullptr;
  }
  FailUnlessShort(Create(child, {.never_wait = true}));
  Peer* const peer = peers_.Find(child.id);
  if (peer == nullptr) return nullptr;
  peers_.Touch(*peer);
  peer->DescendFrom(parent);
  return peer;
}

absl::Status Replicas::AddAbsorption(const RegionMeta& left, WriteBatch& batch) {
  const RegionId right = left.merge->other.id;
  const RegionMeta* const known = Find(right);  // Null while a copy of it is being installed.
  if (ranges_.Find(right) == nullptr || (known != nullptr && !IsSealedFor(*known, left))) {
    return DataLossError("{} absorbs region {}, but this store has no sealed replica of it",
                         ToString(left), right);
  }
  // A copy would undo later writes of the left region. It can't have changed intact rows so far.
  if (!events_.stop_copy(right)) return UnavailableError("rows are still being written");
  AddRemovalOfRecords(right, kEveryPeer, parts_.families, batch);
  return absl::OkStatus();
}

void Replicas::TakeAbsorption(const Peer& left, RegionId right) {
  FailUnlessShort(Drop(right, kEveryPeer));
  ranges_.Set(left.region().id, SpanOf(left.region()));
}

bool Replicas::IsAwaited(const RegionMeta& right) const {
  if (!right.is_sealed() || ranges_.Find(right.merge->other.id) == nullptr) return false;
  const RegionMeta* const left = Find(right.merge->other.id);
  return left == nullptr || Awaits(*left, right);  // Null while a copy of it is being installed.
}

std::vector<RegionId> Replicas::MergedInto(const Region& newer) const {
  std::vector<RegionId> merged = ranges_.OwnersOf(SpanOf(newer), kMergedOwnersMax);
  std::erase_if(merged, [&](RegionId id) {
    const RegionMeta* const region = Find(id);
    return region == nullptr || !ProvesMerged(newer, *region) || IsAwaited(*region);
  });
  return merged;
}

// Returns the other regions that own keys of a copy, or nullopt unless it may replace all of them.
// A copy of the awaiting neighbour itself may, because its peer then applies nothing more.
std::optional<std::vector<RegionId>> Replicas::ReplacedBy(const RegionMeta& copied) const {
  std::vector<RegionId> owners = ranges_.OwnersOf(SpanOf(copied), kMergedOwnersMax);
  if (owners.size() == kMergedOwnersMax) return std::nullopt;
  std::erase(owners, copied.id);
  if (Injected(Fault::kCopyOverwritesNeighbour)) owners.clear();
  for (const RegionId owner : owners) {
    const RegionMeta* const region = Find(owner);
    if (region == nullptr || !region->is_sealed() || !ProvesMerged(copied, *region)) {
      return std::nullopt;
    }
    if (IsAwaited(*region) && region->merge->other.id != copied.id) return std::nullopt;
  }
  return owners;
}

// Gives up the incomplete copies in the way of `copied` that no store invites any more. Their
// regions may be unable to go on before `copied` has a replica here. Without a peer they have never
// voted, so they are not recorded as removed, and a split or a copy may create them later.
void Replicas::DropAbandonedCopies(const RegionMeta& copied) {
  for (const RegionId id : ranges_.OwnersOf(SpanOf(copied), kMergedOwnersMax)) {
    const auto begun = copies_.find(id);
    if (id == copied.id || begun == copies_.end() || invitations_.Has(id)) continue;
    if (begun->second.is_complete || begun->second.is_quarantine) continue;
    if (peers_.Find(id) != nullptr || unopened_.contains(id) || left_.contains(id)) continue;
    if (!events_.stop_copy(id)) continue;
    const KeySpan span = *ranges_.Find(id);
    WriteBatch batch;
    batch.Delete(CopyKey(id), parts_.families.meta);
    ownerless_.AddRecord(span, batch);
    const absl::Status written = shared_.db.Write(batch, {.never_wait = true});
    if (!written.ok()) return FailUnlessShort(written);
    ownerless_.Note(span);
    ranges_.Erase(id);
    copies_.erase(id);
    events_.on_removed(id);
  }
}

// Opens the peer of a region whose record is written. After a shortage, OpenDelayed() goes on.
absl::Status Replicas::Create(const RegionMeta& region, const WriteOptions& options) {
  ranges_.Set(region.id, SpanOf(region));
  absl::Status status = Open(region, options);
  if (!status.ok()) unopened_[region.id] = region;
  return status;
}

void Replicas::OpenDelayed() {
  while (!unopened_.empty()) {
    const absl::Status status = Open(unopened_.begin()->second, {.never_wait = true});
    if (!status.ok()) return FailUnlessShort(status);
    unopened_.erase(unopened_.begin());
  }
}

// A region is created in three steps: its record, its log, and its applied index. This function
// does the steps that are missing after the first one.
absl::Status Replicas::Open(const RegionMeta& region, WriteOptions options) {
  const Groups& groups = shared_.db.groups();
  if (logs_.Find(region.id) == nullptr) {
    if (const uint64_t applied = groups.MarkOf(region.id); applied != 0) {
      return DataLossError("region {} is applied up to {}, but its log is missing", region.id,
                           applied);
    }
    RETURN_IF_ERROR(logs_.Bootstrap(region.id, ConfigurationOf(region)).status());
  }
  const log_store::RegionLog& log = *logs_.Find(region.id);
  if (const auto pending = log.pending_snapshot(); pending != nullptr) {
    if (pending->index != raft::kBootstrapIndex) {
      return DataLossError("region {}: the log begins after entry {}, which the data lacks",
                           region.id, pending->index);
    }
    const GroupMark mark{region.id, pending->index};
    options.marks = std::span(&mark, 1);
    RETURN_IF_ERROR(shared_.db.Write({}, options));
  }
  ASSIGN_OR_RETURN(std::unique_ptr<Peer> opened,
                   Peer::Open(shared_, region, log, groups.MarkOf(region.id),
                              parts_.dependencies.random.Next()));
  Peer& peer = peers_.Add(std::move(opened));
  if (std::optional<Invitations::VoteRequest> vote = invitations_.Take(region.id)) {
    peers_.Touch(peer);
    peer.Step(vote->from, std::move(vote->envelope));
  }
  return absl::OkStatus();
}

void Replicas::Close(RegionId region) {
  Peer* const peer = peers_.Find(region);
  if (peer == nullptr) return;
  events_.on_closing(*peer);
  peer->Close();
  peers_.Erase(*peer);
}

void Replicas::NoteInvitation(StoreId from, const transport::Envelope& envelope) {
  if (WasRemoved(envelope.region, envelope.message.to)) return;
  invitations_.Note(from, envelope, shared_.now_nanos);
}

bool Replicas::AreRowsUnused(RegionId region) const {
  const auto copy = copies_.find(region);
  return copy != copies_.end() && !copy->second.is_complete && !IsAwaited(*Find(region));
}

bool Replicas::AdmitCopy(const RegionCopy& copy) {
  const RegionId region = copy.region.id;
  const nokv::Peer* const own = copy.region.PeerOn(shared_.ident.store_id);
  if (own == nullptr || WasRemoved(region, own->id)) {
    invitations_.Take(region);
    return false;
  }
  if (left_.contains(region) || unopened_.contains(region)) return false;
  const KeySpan* const owned = ranges_.Find(region);
  if (owned != nullptr && owned->start != copy.region.start_key) return false;
  if (!ReplacedBy(copy.region).has_value()) DropAbandonedCopies(copy.region);
  const std::optional<std::vector<RegionId>> replaced = ReplacedBy(copy.region);
  if (!replaced.has_value()) return false;
  const auto begun = copies_.find(region);
  // The copy that was begun may have replaced the rows that this older state is about to absorb.
  if (begun != copies_.end() && copy.region.merge.has_value() &&
      copy.region.epoch.version < begun->second.region.epoch.version) {
    return false;
  }
  RegionCopy record = copy;
  record.is_quarantine = begun != copies_.end() && begun->second.is_quarantine;
  if (record.is_quarantine && copy.index < begun->second.index) return false;
  const Peer* const peer = peers_.Find(region);
  if (peer != nullptr && !record.is_quarantine && !MayReplaceRows(*peer, copy)) return false;
  return std::all_of(replaced->begin(), replaced->end(), events_.stop_copy) &&
         RecordCopy(record, *replaced).ok();
}

absl::Status Replicas::RecordCopy(const RegionCopy& copy, const std::vector<RegionId>& replaced) {
  const RegionId region = copy.region.id;
  Peer* const peer = peers_.Find(region);
  KeySpan span = SpanOf(copy.region);
  if (peer != nullptr && EndsBefore(span.end, peer->region().end_key)) {
    span.end = peer->region().end_key;
  }
  WriteBatch batch;
  batch.Set(CopyKey(region), Encode(copy), parts_.families.meta);
  std::optional<KeySpan> rest;  // Keys of the last replaced region that the copy doesn't have.
  for (const RegionId other : replaced) {
    AddRemovalOfRecords(other, kEveryPeer, parts_.families, batch);
    const std::string& end = ranges_.Find(other)->end;
    if (EndsBefore(span.end, end)) rest = KeySpan{.start = span.end, .end = end};
  }
  if (rest.has_value()) ownerless_.AddRecord(*rest, batch);
  RETURN_IF_ERROR(WriteAndOwn(region, std::move(span), batch, {.never_wait = true}));
  if (rest.has_value()) ownerless_.Note(*rest);
  for (const RegionId other : replaced) FailUnlessShort(Drop(other, kEveryPeer));
  copies_[region] = copy;
  if (peer == nullptr) return absl::OkStatus();
  peer->Freeze();
  peers_.Relist(*peer);
  return absl::OkStatus();
}

absl::Status Replicas::Install(const RegionCopy& copy) {
  const RegionMeta& region = copy.region;
  Close(region.id);
  shared_.readers->gaps().Clear();
  RETURN_IF_ERROR(logs_.Restart(
      region.id,
      {.index = copy.index, .term = copy.term, .configuration = ConfigurationOf(region)}));
  WriteBatch batch;
  batch.Set(RegionKey(region.id), Encode(region, kPeerChangesVersion), parts_.families.meta);
  batch.Delete(CopyKey(region.id), parts_.families.meta);
  const GroupMark mark{region.id, copy.index};
  RETURN_IF_ERROR(WriteAndOwn(region.id, SpanOf(region), batch,
                              {.marks = std::span(&mark, 1), .never_wait = true}));
  copies_.erase(region.id);
  return Open(region, {.never_wait = true});
}

// Writes records after which the region owns `span`. The same write records the keys that it loses.
absl::Status Replicas::WriteAndOwn(RegionId region, KeySpan span, WriteBatch& batch,
                                   const WriteOptions& options) {
  const KeySpan* const owned = ranges_.Find(region);
  const bool is_narrower = owned != nullptr && EndsBefore(span.end, owned->end);
  const KeySpan lost = is_narrower ? KeySpan{.start = span.end, .end = owned->end} : KeySpan();
  if (is_narrower) ownerless_.AddRecord(lost, batch);
  RETURN_IF_ERROR(shared_.db.Write(batch, options));
  if (is_narrower) ownerless_.Note(lost);
  ranges_.Set(region, std::move(span));
  return absl::OkStatus();
}

absl::Status Replicas::Remove(RegionId region, PeerId peer) {
  if (!events_.stop_copy(region)) return UnavailableError("rows are still being written");
  const KeySpan span = *ranges_.Find(region);
  WriteBatch batch;
  AddRemoval({.id = region, .start_key = span.start, .end_key = span.end}, peer, parts_.families,
             batch);
  RETURN_IF_ERROR(shared_.db.Write(batch, {.never_wait = true}));
  const RowBounds bounds = BoundsOf(span);
  shared_.locks.DeleteRange(bounds.start, bounds.end);
  return Drop(region, peer);
}

// Forgets a region whose records are removed. After a shortage, CleanUp() removes its log.
absl::Status Replicas::Drop(RegionId region, PeerId peer) {
  removed_[region] = peer;
  ranges_.Erase(region);
  copies_.erase(region);
  unopened_.erase(region);
  left_.erase(region);
  invitations_.Take(region);
  events_.on_removed(region);
  Close(region);
  if (logs_.Find(region) == nullptr) return absl::OkStatus();
  absl::Status status = logs_.Remove(region).status();
  if (!status.ok()) stray_logs_.insert(region);
  return status;
}

absl::Status Replicas::RemoveLeftovers() {
  while (!left_.empty()) {
    const RegionMeta& region = left_.begin()->second;
    RETURN_IF_ERROR(Remove(region.id, region.highest_peer_id));
  }
  while (!stray_logs_.empty()) {
    const RegionId region = *stray_logs_.begin();
    // The region may have come back with another peer, which then restarts the log.
    if (ranges_.Find(region) == nullptr && logs_.Find(region) != nullptr) {
      RETURN_IF_ERROR(logs_.Remove(region).status());
    }
    stray_logs_.erase(region);
  }
  return absl::OkStatus();
}

void Replicas::CleanUp() {
  invitations_.Expire(shared_.now_nanos);
  FailUnlessShort(RemoveLeftovers());
  FailUnlessShort(ownerless_.DeleteDue(ranges_));
}

void Replicas::FailUnlessShort(const absl::Status& status) const {
  if (!status.ok() && !IsShortage(status)) parts_.fail(status);
}

}  // namespace nokv::store
