#include "raftstore/store/storage/records.h"

#include "engine/base/codec.h"

#include <algorithm>
#include <memory>
#include <utility>

namespace nokv::store {
namespace {

constexpr uint8_t kIdentVersion = 4;
constexpr char kIdentTag = 1;
constexpr char kRegionTag = 2;
constexpr char kCopyTag = 3;
constexpr char kRemovedTag = 4;
constexpr char kRefusalTag = 5;
constexpr char kLineageTag = 6;
constexpr char kOwnerlessTag = 7;
constexpr char kJoiningTag = 8;
constexpr char kRecoveryTag = 0x0e;
constexpr char kRestoreStageTag = 0x14;
constexpr char kRedundancyWaitTag = 0x10;
constexpr char kProbeTag = 0x15;
constexpr char kNewestCommitTag = 0x16;

// Flags in the record of a copy.
constexpr uint8_t kIsComplete = 1;
constexpr uint8_t kIsQuarantine = 2;

std::string KeyOf(char tag, RegionId region) {
  std::string key(1, tag);
  for (int shift = 56; shift >= 0; shift -= 8) key.push_back(static_cast<char>(region >> shift));
  return key;
}

RegionId RegionOf(std::string_view key) {
  RegionId region = 0;
  for (const char byte : key.substr(1)) {
    region = region << 8 | static_cast<unsigned char>(byte);
  }
  return region;
}

absl::StatusOr<RegionCopy> DecodeCopy(std::string_view bytes) {
  Decoder decoder(bytes);
  uint8_t version = 0;
  uint8_t flags = 0;
  std::string_view region;
  RegionCopy copy;
  if (!decoder.Fixed(&version) || version == 0) {
    return DataLossError("the record of a region's copy is malformed");
  }
  if (version > 1) {
    return UnimplementedError("the record of a region's copy has version {}; this program reads 1",
                              version);
  }
  if (!decoder.Fixed(&flags) || flags > (kIsComplete | kIsQuarantine) ||
      !decoder.Varint(&copy.index) || !decoder.Varint(&copy.term) ||
      !decoder.LengthPrefixed(&region) || !decoder.done()) {
    return DataLossError("the record of a region's copy is malformed");
  }
  copy.is_complete = (flags & kIsComplete) != 0;
  copy.is_quarantine = (flags & kIsQuarantine) != 0;
  ASSIGN_OR_RETURN(copy.region, DecodeRegionMeta(region));
  return copy;
}

// Calls visit(key, value) for each record with the tag.
template <typename Visit>
absl::Status ForEach(DB& db, ColumnFamilyHandle meta, char tag, Visit&& visit) {
  const std::unique_ptr<Iterator> rows =
      db.NewIterator({.column_family = meta,
                      .lower_bound = std::string(1, tag),
                      .upper_bound = std::string(1, static_cast<char>(tag + 1))});
  for (rows->SeekToFirst(); rows->Valid(); rows->Next()) {
    const std::string_view value = rows->value();
    RETURN_IF_ERROR(rows->status());
    RETURN_IF_ERROR(visit(rows->key(), value));
  }
  return rows->status();
}

absl::StatusOr<std::optional<ColumnFamilyHandle>> FindMeta(DB& db) {
  absl::StatusOr<ColumnFamilyHandle> found = db.FindColumnFamily("meta");
  if (absl::IsNotFound(found.status())) return std::nullopt;
  RETURN_IF_ERROR(found.status());
  return *found;
}

}  // namespace

absl::StatusOr<bool> HasRows(DB& db) {
  for (const auto& [name, family] : db.ListColumnFamilies()) {
    IteratorOptions options;
    options.column_family = family;
    options.keys_only = true;
    const std::unique_ptr<Iterator> rows = db.NewIterator(options);
    rows->SeekToFirst();
    RETURN_IF_ERROR(rows->status());
    if (rows->Valid()) return true;
  }
  return false;
}

std::string IdentKey() { return std::string(1, kIdentTag); }

std::string RegionKey(RegionId region) { return KeyOf(kRegionTag, region); }

std::string CopyKey(RegionId region) { return KeyOf(kCopyTag, region); }

std::string RemovedKey(RegionId region) { return KeyOf(kRemovedTag, region); }

std::string OwnerlessKey(std::string_view start) {
  return std::string(1, kOwnerlessTag).append(start);
}

std::string EncodeOwnerless(std::string_view end) { return std::string(1, '\1').append(end); }

absl::StatusOr<std::vector<KeySpan>> LoadOwnerless(DB& db, ColumnFamilyHandle meta) {
  std::vector<KeySpan> spans;
  const auto add = [&spans](std::string_view key, std::string_view value) {
    if (value.empty() || value.front() != '\1' ||
        (value.size() > 1 && key.substr(1) >= value.substr(1))) {
      return DataLossError("the record of rows without an owner is malformed");
    }
    spans.push_back({.start = std::string(key.substr(1)), .end = std::string(value.substr(1))});
    return absl::OkStatus();
  };
  RETURN_IF_ERROR(ForEach(db, meta, kOwnerlessTag, add));
  return spans;
}

std::string RefusalKey() { return std::string(1, kRefusalTag); }

std::string EncodeRefusal(std::string_view why) { return std::string(1, '\1').append(why); }

absl::Status RefusedDirectory(std::string_view why) {
  return FailedPreconditionError("the cluster has refused this directory for good: {}", why);
}

absl::StatusOr<std::optional<std::string>> ReadRefusal(DB& db) {
  ASSIGN_OR_RETURN(const std::optional<ColumnFamilyHandle> meta, FindMeta(db));
  if (!meta.has_value()) return std::nullopt;
  std::string bytes;
  ASSIGN_OR_RETURN(const bool is_found, db.Get({.column_family = *meta}, RefusalKey(), &bytes));
  if (!is_found) return std::nullopt;
  return bytes.substr(std::min<size_t>(bytes.size(), 1));
}

std::string ProbeKey() { return std::string(1, kProbeTag); }

std::string RedundancyWaitKey() { return std::string(1, kRedundancyWaitTag); }

std::string RecoveryKey() { return std::string(1, kRecoveryTag); }

std::string Encode(const RecoveryRecord& record) {
  std::string bytes(1, '\1');
  PutLengthPrefixed(bytes, record.refusal);
  for (const RegionId region : record.regions) PutVarint(bytes, region);
  return bytes;
}

absl::StatusOr<std::optional<RecoveryRecord>> ReadRecovery(DB& db) {
  ASSIGN_OR_RETURN(const std::optional<ColumnFamilyHandle> meta, FindMeta(db));
  if (!meta.has_value()) return std::nullopt;
  std::string bytes;
  ASSIGN_OR_RETURN(const bool is_found, db.Get({.column_family = *meta}, RecoveryKey(), &bytes));
  if (!is_found) return std::nullopt;
  Decoder decoder(bytes);
  uint8_t version = 0;
  std::string_view refusal;
  bool is_valid = decoder.Fixed(&version) && version == 1 && decoder.LengthPrefixed(&refusal);
  RecoveryRecord record{.refusal = std::string(refusal)};
  for (uint64_t region = 0; is_valid && !decoder.done();) {
    is_valid = decoder.Varint(&region);
    record.regions.insert(region);
  }
  if (!is_valid) return DataLossError("the record of a recovery is malformed");
  return record;
}

absl::Status CheckNoRecovery(DB& db) {
  ASSIGN_OR_RETURN(const std::optional<RecoveryRecord> record, ReadRecovery(db));
  if (!record.has_value()) return absl::OkStatus();
  return FailedPreconditionError(
      "PD has not accepted the recovery, so nothing was changed: {}\nif this is the store's own "
      "directory, and no copy, `nokv region recover --cancel` lets it start as before; if the "
      "other "
      "replicas are lost, run `nokv region recover` again",
      record->refusal.empty() ? "it was not asked" : record->refusal);
}

std::string LineageKey() { return std::string(1, kLineageTag); }

std::string EncodeLineage(uint64_t lineage) {
  std::string bytes(1, '\1');
  PutVarint(bytes, lineage);
  return bytes;
}

absl::StatusOr<std::optional<uint64_t>> ReadLineage(DB& db, ColumnFamilyHandle meta) {
  std::string bytes;
  ASSIGN_OR_RETURN(const bool is_found, db.Get({.column_family = meta}, LineageKey(), &bytes));
  if (!is_found) return std::nullopt;
  Decoder decoder(bytes);
  uint8_t version = 0;
  uint64_t lineage = 0;
  if (!decoder.Fixed(&version) || version != 1 || !decoder.Varint(&lineage) || !decoder.done() ||
      lineage == 0) {
    return DataLossError("the record of a store's lineage is malformed");
  }
  return lineage;
}

std::string RestoreStageKey() { return std::string(1, kRestoreStageTag); }

std::string EncodeRestoreStage(const RestoreStage& stage) {
  std::string bytes(1, '\1');
  PutFixed(bytes, stage.id);
  PutFixed(bytes, stage.ts);
  return bytes;
}

absl::StatusOr<RestoreStage> ReadRestoreStage(DB& db, ColumnFamilyHandle meta,
                                              uint64_t restore_id) {
  std::string bytes;
  ASSIGN_OR_RETURN(const bool is_found, db.Get({.column_family = meta}, RestoreStageKey(), &bytes));
  if (!is_found) return RestoreStage{.id = restore_id};
  Decoder decoder(bytes);
  uint8_t version = 0;
  RestoreStage stage;
  if (!decoder.Fixed(&version) || version != 1 || !decoder.Fixed(&stage.id) ||
      !decoder.Fixed(&stage.ts) || !decoder.done()) {
    return DataLossError("the record of a store's last restore is malformed");
  }
  return stage.id == restore_id ? stage : RestoreStage{.id = restore_id};
}

std::string JoiningKey() { return std::string(1, kJoiningTag); }

std::string EncodeJoiningIdentity(uint64_t identity) {
  std::string bytes(1, '\1');
  PutFixed(bytes, identity);
  return bytes;
}

absl::StatusOr<std::optional<uint64_t>> ReadJoiningIdentity(DB& db) {
  ASSIGN_OR_RETURN(const std::optional<ColumnFamilyHandle> meta, FindMeta(db));
  if (!meta.has_value()) return std::nullopt;
  std::string bytes;
  ASSIGN_OR_RETURN(const bool is_found, db.Get({.column_family = *meta}, JoiningKey(), &bytes));
  if (!is_found) return std::nullopt;
  Decoder decoder(bytes);
  uint8_t version = 0;
  uint64_t identity = 0;
  if (!decoder.Fixed(&version) || version != 1 || !decoder.Fixed(&identity) || !decoder.done() ||
      identity == 0) {
    return DataLossError("the record of a joining store's identity is malformed");
  }
  return identity;
}

std::string Encode(const RegionCopy& copy) {
  std::string bytes(1, '\1');
  bytes.push_back(static_cast<char>((copy.is_complete ? kIsComplete : 0) |
                                    (copy.is_quarantine ? kIsQuarantine : 0)));
  PutVarint(bytes, copy.index);
  PutVarint(bytes, copy.term);
  PutLengthPrefixed(bytes, Encode(copy.region, kPeerChangesVersion));
  return bytes;
}

std::string EncodeRemoved(PeerId peer) {
  std::string bytes(1, '\1');
  PutVarint(bytes, peer);
  return bytes;
}

std::string Encode(const Ident& ident) {
  const bool is_closed = ident.restore_id != 0;
  const bool has_version = is_closed || ident.cluster_version > kClusterVersionMin;
  std::string bytes(1, static_cast<char>(is_closed ? kIdentVersion : has_version ? 3 : 2));
  PutFixed(bytes, ident.cluster_id);
  PutFixed(bytes, ident.store_id);
  PutFixed(bytes, ident.identity);
  PutFixed(bytes, ident.incarnation);
  bytes.push_back(static_cast<char>(ident.is_admitted));
  if (has_version) PutFixed(bytes, ident.cluster_version);
  if (is_closed) PutFixed(bytes, ident.restore_id);
  return bytes;
}

absl::StatusOr<Ident> DecodeIdent(std::string_view bytes) {
  Decoder decoder(bytes);
  uint8_t version = 0;
  if (!decoder.Fixed(&version) || version == 0)
    return DataLossError("a store's identity record is malformed");
  if (version > kIdentVersion) {
    return UnimplementedError(
        "a store's identity record has version {}; this program reads up to {}", version,
        kIdentVersion);
  }
  Ident ident;
  uint8_t is_admitted = 0;
  if (!decoder.Fixed(&ident.cluster_id) || !decoder.Fixed(&ident.store_id) ||
      !decoder.Fixed(&ident.identity) || !decoder.Fixed(&ident.incarnation) ||
      (version >= 2 && !decoder.Fixed(&is_admitted)) ||
      (version >= 3 && !decoder.Fixed(&ident.cluster_version)) ||
      (version >= 4 && !decoder.Fixed(&ident.restore_id)) || !decoder.done() || is_admitted > 1 ||
      ident.cluster_id == 0 || ident.store_id == 0 || ident.identity == 0 ||
      ident.cluster_version < kClusterVersionMin) {
    return DataLossError("a store's identity record is malformed");
  }
  ident.is_admitted = is_admitted == 1;
  return ident;
}

absl::StatusOr<std::vector<RegionMeta>> LoadRegions(DB& db, ColumnFamilyHandle meta) {
  std::vector<RegionMeta> regions;
  const auto add = [&regions](std::string_view key, std::string_view value) -> absl::Status {
    ASSIGN_OR_RETURN(RegionMeta region, DecodeRegionMeta(value));
    if (RegionKey(region.id) != key) {
      return DataLossError("the record of {} is stored under the key of another region",
                           ToString(region));
    }
    regions.push_back(std::move(region));
    return absl::OkStatus();
  };
  RETURN_IF_ERROR(ForEach(db, meta, kRegionTag, add));
  return regions;
}

absl::StatusOr<std::vector<RegionCopy>> LoadCopies(DB& db, ColumnFamilyHandle meta) {
  std::vector<RegionCopy> copies;
  const auto add = [&copies](std::string_view, std::string_view value) -> absl::Status {
    ASSIGN_OR_RETURN(RegionCopy copy, DecodeCopy(value));
    copies.push_back(std::move(copy));
    return absl::OkStatus();
  };
  RETURN_IF_ERROR(ForEach(db, meta, kCopyTag, add));
  return copies;
}

absl::StatusOr<std::map<RegionId, PeerId>> LoadRemoved(DB& db, ColumnFamilyHandle meta) {
  std::map<RegionId, PeerId> removed;
  const auto add = [&removed](std::string_view key, std::string_view value) {
    Decoder decoder(value);
    uint8_t version = 0;
    PeerId peer = 0;
    if (!decoder.Fixed(&version) || version != 1 || !decoder.Varint(&peer.number) ||
        !decoder.done()) {
      return DataLossError("the record of a removed peer is malformed");
    }
    removed[RegionOf(key)] = peer;
    return absl::OkStatus();
  };
  RETURN_IF_ERROR(ForEach(db, meta, kRemovedTag, add));
  return removed;
}

std::string NewestCommitKey(RegionId region) { return KeyOf(kNewestCommitTag, region); }

std::string Encode(const NewestCommit& record) {
  std::string bytes(1, 1);
  PutVarint(bytes, record.applied);
  PutFixed(bytes, record.commit_ts);
  return bytes;
}

absl::StatusOr<std::map<RegionId, NewestCommit>> LoadNewestCommits(DB& db,
                                                                   ColumnFamilyHandle meta) {
  std::map<RegionId, NewestCommit> records;
  const auto add = [&records](std::string_view key, std::string_view value) {
    Decoder decoder(value);
    uint8_t version = 0;
    NewestCommit& record = records[RegionOf(key)];
    if (!decoder.Fixed(&version) || version != 1 || !decoder.Varint(&record.applied) ||
        !decoder.Fixed(&record.commit_ts) || !decoder.done()) {
      return DataLossError("the record of a region's newest commit is malformed");
    }
    return absl::OkStatus();
  };
  RETURN_IF_ERROR(ForEach(db, meta, kNewestCommitTag, add));
  return records;
}

absl::StatusOr<std::optional<Ident>> ReadIdent(DB& db) {
  ASSIGN_OR_RETURN(const std::optional<ColumnFamilyHandle> meta, FindMeta(db));
  if (!meta.has_value()) return std::nullopt;
  std::string bytes;
  ASSIGN_OR_RETURN(const bool is_found, db.Get({.column_family = *meta}, IdentKey(), &bytes));
  if (!is_found) return std::nullopt;
  return DecodeIdent(bytes);
}

absl::Status CheckOwner(DB& db, uint64_t cluster_id, uint64_t store_id) {
  RETURN_IF_ERROR(CheckBelongsTo(db, cluster_id, store_id));
  ASSIGN_OR_RETURN(const std::optional<std::string> refusal, ReadRefusal(db));
  ASSIGN_OR_RETURN(const std::optional<RecoveryRecord> recovery, ReadRecovery(db));
  // PD may accept an old copy for a recovery. Until then CheckNoRecovery() keeps the store closed.
  return refusal.has_value() && !recovery.has_value() ? RefusedDirectory(*refusal)
                                                      : absl::OkStatus();
}

absl::Status CheckBelongsTo(DB& db, uint64_t cluster_id, uint64_t store_id) {
  ASSIGN_OR_RETURN(const std::optional<Ident> known, ReadIdent(db));
  if (!known.has_value()) {
    ASSIGN_OR_RETURN(const std::optional<uint64_t> identity, ReadJoiningIdentity(db));
    if (identity.has_value()) return absl::OkStatus();
    ASSIGN_OR_RETURN(const bool has_rows, HasRows(db));
    if (!has_rows && db.groups().List().empty()) return absl::OkStatus();
    return FailedPreconditionError("the database is not empty, and it does not belong to a store");
  }
  if (cluster_id != 0 && cluster_id != known->cluster_id) {
    return FailedPreconditionError("the database belongs to cluster {:016x}, not to {:016x}",
                                   known->cluster_id, cluster_id);
  }
  if (store_id != 0 && store_id != known->store_id) {
    return FailedPreconditionError("the database belongs to store {}, not to store {}",
                                   known->store_id, store_id);
  }
  if (known->cluster_version > kClusterVersionMax) {
    return FailedPreconditionError(
        "store {} belongs to a cluster of version {}, and this program supports versions up to {}; "
        "start it with the program that the other stores run",
        known->store_id, known->cluster_version, kClusterVersionMax);
  }
  return absl::OkStatus();
}

absl::StatusOr<std::vector<RegionMeta>> ListRegions(DB& db) {
  ASSIGN_OR_RETURN(const std::optional<ColumnFamilyHandle> meta, FindMeta(db));
  if (!meta.has_value()) return std::vector<RegionMeta>();
  return LoadRegions(db, *meta);
}

absl::StatusOr<std::vector<RegionId>> ListMovedRegions(DB& db) {
  std::vector<RegionId> regions;
  ASSIGN_OR_RETURN(const std::optional<ColumnFamilyHandle> meta, FindMeta(db));
  if (!meta.has_value()) return regions;
  ASSIGN_OR_RETURN(const auto removed, LoadRemoved(db, *meta));
  for (const auto& [region, peer] : removed) regions.push_back(region);
  ASSIGN_OR_RETURN(const std::vector<RegionCopy> copies, LoadCopies(db, *meta));
  for (const RegionCopy& copy : copies) regions.push_back(copy.region.id);
  return regions;
}

}  // namespace nokv::store
