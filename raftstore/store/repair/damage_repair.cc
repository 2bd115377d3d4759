#include "raftstore/store/repair/damage_repair.h"

#include "raftstore/store/storage/region_removal.h"

#include <algorithm>
#include <iterator>

namespace nokv::store {
namespace {

constexpr uint64_t kPatchBytesMax = 1 << 20;
// A patch asks for this many times less after a failure, because its source may be slow, or damaged
// further on. It asks for as much more after a success.
constexpr uint64_t kPatchBytesFactor = 16;
constexpr uint64_t kPausePerFailureNanos = 100'000'000;
constexpr uint64_t kRepairPauseNanosMax = 3'000'000'000;
constexpr uint64_t kFailuresBeforeAlarm = 8;
constexpr int kPiecesPerRound = 16;

KeySpan UserKeysOf(std::string_view first, std::string_view last) {
  return {.start = UserKeyNear(first), .end = mvcc::NextUserKey(UserKeyNear(last))};
}

}  // namespace

void DamageRepair::Run() {
  const Integrity* const integrity = shared_.db.integrity();
  if (integrity == nullptr) return;
  const std::set<RegionId> before = std::exchange(regions_, {});
  std::set<uint64_t> listed;
  for (const Damage& damage : integrity->List()) {
    for (const LostEntry& entry : damage.entries) TruncateLog(entry);
    if (damage.keys.empty()) continue;
    listed.insert(damage.id);
    Take(damage);
  }
  std::erase_if(files_, [&](const auto& file) {
    if (listed.contains(file.first)) return false;
    DropPieces(file.first);
    return true;
  });
  for (const RegionId region : before) {
    if (regions_.contains(region)) continue;
    shared_.alarms.Clear({.kind = AlarmTopic::Kind::kDamaged, .region = region});
    shared_.alarms.Clear({.kind = AlarmTopic::Kind::kUnreadable, .region = region});
  }
  BeginNext();
}

void DamageRepair::Take(const Damage& damage) {
  std::set<RegionId> owners;
  for (const LostKeys& lost : damage.keys) {
    if (lost.column_family == parts_.families.meta) {
      return parts_.fail(DataLossError("the store's own records are damaged: {}", damage.message));
    }
    const KeySpan span = UserKeysOf(lost.first, lost.last);
    for (const RegionId owner : replicas_.ranges().OwnersOf(span, SIZE_MAX)) owners.insert(owner);
  }
  for (const RegionId region : owners) {
    regions_.insert(region);
    shared_.alarms.Raise(
        {.kind = AlarmTopic::Kind::kDamaged, .region = region}, shared_.now_nanos, [&] {
          return fmt::format(
              "the replica of region {} on store {} is damaged: {}. The store gets the lost rows "
              "from other replicas. Check its disk",
              region, shared_.ident.store_id, damage.message);
        });
  }
  const auto [file, is_new] = files_.try_emplace(damage.id);
  file->second.keys = damage.keys;
  if (is_new) AddPieces(damage);
  const auto is_left = [&](const Piece& piece) { return piece.damage == damage.id; };
  if (file->second.is_discarded || std::any_of(pieces_.begin(), pieces_.end(), is_left)) return;
  file->second.is_discarded = true;
  release_snapshots_(owners);
  // Without the sync, a power cut could leave neither the damage nor the rows that hide it.
  shared_.db.SyncLog([this, mailbox = parts_.mailbox, id = damage.id](const absl::Status& status) {
    mailbox->Post([this, id, status] {
      status.ok() ? shared_.db.integrity()->Discard(id) : parts_.fail(status);
    });
  });
}

void DamageRepair::AddPieces(const Damage& damage) {
  for (const LostKeys& lost : damage.keys) {
    for (int family = 0; family < mvcc::kFamilies; ++family) {
      if (parts_.families.data[family] != lost.column_family) continue;
      pieces_.push_back({.damage = damage.id,
                         .rows = {.family = static_cast<mvcc::Family>(family),
                                  .start = lost.first,
                                  .end = lost.last + '\0',
                                  .bytes_max = kPatchBytesMax}});
    }
  }
}

void DamageRepair::DropPieces(uint64_t damage) {
  if (patch_.has_value() && pieces_.front().damage == damage) EndPatch();
  pieces_.remove_if([damage](const Piece& piece) { return piece.damage == damage; });
}

// An entry that is not applied yet is usually still in memory. Members that lack a truncated entry
// copy the region.
void DamageRepair::TruncateLog(const LostEntry& entry) {
  Peer* const peer = parts_.peers.Find(entry.group);
  if (peer == nullptr) return;
  peer->set_compact_index(std::min(entry.index, peer->raft().applied()));
  parts_.peers.Visit(*peer);
}

// False if clients have overwritten the rows meanwhile.
bool DamageRepair::IsStillLost(const Piece& piece) const {
  const std::vector<LostKeys>& keys = files_.at(piece.damage).keys;
  return std::any_of(keys.begin(), keys.end(), [&](const LostKeys& lost) {
    return lost.column_family == parts_.families.Of(piece.rows.family) &&
           lost.first < piece.rows.end && piece.rows.start <= lost.last;
  });
}

void DamageRepair::BeginNext() {
  for (int i = 0; i < kPiecesPerRound && !patch_.has_value(); ++i) {
    const auto due = std::find_if(pieces_.begin(), pieces_.end(), [this](const Piece& piece) {
      return piece.due_nanos <= shared_.now_nanos;
    });
    if (due == pieces_.end()) return;
    pieces_.splice(pieces_.begin(), pieces_, due);
    const RegionId owner = NarrowToOneOwner();
    if (due->rows.start >= due->rows.end || !IsStillLost(*due)) {
      pieces_.pop_front();
      continue;
    }
    const Peer* const peer = parts_.peers.Find(owner);
    const bool is_used = peer != nullptr && !peer->is_frozen();
    const absl::Status status = is_used ? BeginPatch(*peer) : DeleteUnused(owner);
    if (!status.ok()) Postpone(owner, status);
  }
}

// Ends the first piece where its owner changes, and adds a piece for the rest. Returns the owner,
// or 0. The piece may become empty.
RegionId DamageRepair::NarrowToOneOwner() {
  RowPatch::Request& rows = pieces_.front().rows;
  KeySpan span{.start = UserKeyNear(rows.start)};
  RegionId owner = 0;
  for (const RegionId next : replicas_.ranges().OwnersOf(span, 1)) {
    const KeySpan& owned = *replicas_.ranges().Find(next);
    if (owned.start <= span.start) owner = next;
    span.end = owner != 0 ? owned.end : owned.start;
  }
  const RowBounds bounds = BoundsOf(span);
  if (!span.end.empty() && bounds.end < rows.end) {
    pieces_.insert(std::next(pieces_.begin()), pieces_.front())->rows.start = bounds.end;
  }
  rows.start = std::max(rows.start, bounds.start);
  rows.end = std::min(rows.end, bounds.end);
  return owner;
}

// Asks the leader first, and another store after each failure.
absl::Status DamageRepair::BeginPatch(const Peer& peer) {
  if (parts_.dependencies.ask_for_copy == nullptr ||
      shared_.cluster_version < kRegionCopiesVersion) {
    return UnavailableError("repairs begin at cluster version {}", kRegionCopiesVersion);
  }
  if (peer.raft().needs_snapshot()) return UnavailableError("the whole region must be copied");
  std::vector<StoreId> sources;
  for (const nokv::Peer& member : peer.region().peers) {
    if (member.store == shared_.ident.store_id) continue;
    sources.insert(member.id == peer.raft().leader() ? sources.begin() : sources.end(),
                   member.store);
  }
  if (sources.empty()) return UnavailableError("the region has no other replica");
  const auto is_silent = [this](StoreId store) { return !shared_.Hears(store); };
  if (!std::all_of(sources.begin(), sources.end(), is_silent)) std::erase_if(sources, is_silent);
  Piece& piece = pieces_.front();
  piece.rows.source = sources[piece.failures % sources.size()];
  patch_.emplace(parts_, peer, piece.rows);
  return absl::OkStatus();
}

// Deletes the first piece, if its rows have no owner, or if a copy replaces them anyway. That copy
// begins again, because it may have passed them.
absl::Status DamageRepair::DeleteUnused(RegionId owner) {
  if (owner != 0 &&
      (!replicas_.AreRowsUnused(owner) || incoming_.HasArrived(owner) || !incoming_.Stop(owner))) {
    return UnavailableError("the replica is being created or replaced");
  }
  const RowPatch::Request& rows = pieces_.front().rows;
  WriteBatch batch;
  batch.DeleteRange(rows.start, rows.end, parts_.families.Of(rows.family));
  RETURN_IF_ERROR(shared_.db.Write(batch, {.never_wait = true}));
  if (rows.family == mvcc::Family::kLock) shared_.locks.DeleteRange(rows.start, rows.end);
  pieces_.pop_front();
  return absl::OkStatus();
}

void DamageRepair::Continue() {
  while (patch_.has_value()) {
    const absl::StatusOr<std::optional<std::string>> next = patch_->Continue();
    if (next.ok() && !next->has_value()) return;
    const RegionId region = patch_->peer().region().id;
    EndPatch();
    RowPatch::Request& rows = pieces_.front().rows;
    if (next.ok()) {
      rows.start = **next;
      rows.bytes_max = std::min(rows.bytes_max * kPatchBytesFactor, kPatchBytesMax);
    } else {
      rows.bytes_max = std::max<uint64_t>(rows.bytes_max / kPatchBytesFactor, 1);
      Postpone(region,
               UnavailableError("store {}: {}", rows.source, StdView(next.status().message())));
    }
    BeginNext();
  }
}

void DamageRepair::Forget(const Peer& peer) {
  if (patch_.has_value() && &patch_->peer() == &peer) EndPatch();
}

void DamageRepair::EndPatch() {
  patch_->Close();
  patch_.reset();
}

// Moves the first piece to the end, so that rows which no store has don't delay the others.
void DamageRepair::Postpone(RegionId region, const absl::Status& why) {
  pieces_.splice(pieces_.end(), pieces_, pieces_.begin());
  Piece& piece = pieces_.back();
  piece.due_nanos =
      shared_.now_nanos + std::min(++piece.failures * kPausePerFailureNanos, kRepairPauseNanosMax);
  if (region == 0 || piece.failures < kFailuresBeforeAlarm) return;
  shared_.alarms.Raise(
      {.kind = AlarmTopic::Kind::kUnreadable, .region = region}, shared_.now_nanos, [&] {
        return fmt::format(
            "store {} can't repair the keys from {} to {} in region {} yet ({}). Start the "
            "region's other stores. If none has these keys, restore a backup",
            shared_.ident.store_id, mvcc::ShowKey(UserKeyNear(piece.rows.start)),
            mvcc::ShowKey(UserKeyNear(piece.rows.end)), region, StdView(why.message()));
      });
}

}  // namespace nokv::store
