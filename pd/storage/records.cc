#include "pd/storage/records.h"

#include "engine/base/cluster_version.h"
#include "engine/base/codec.h"

#include <algorithm>
#include <charconv>
#include <utility>

namespace nokv::pd {
namespace {

constexpr uint8_t kVersion = 1;
constexpr uint8_t kIncarnationVersion = 2;  // For stores with an incarnation.
// For regions whose wanted number of voters differs from the present one.
constexpr uint8_t kReplicasWantedVersion = 2;
constexpr uint8_t kReplicasVersion = 2;  // For settings with a number of replicas.
constexpr std::string_view kMagic("nokv-pd\0", 8);

// Formats a key for messages. Printable characters stay as they are, and other bytes become
// hexadecimal.
std::string Shown(std::string_view key) {
  std::string shown;
  for (const char c : key) {
    const auto byte = static_cast<unsigned char>(c);
    shown += byte >= 0x20 && byte < 0x7f ? std::string(1, c) : fmt::format("\\x{:02x}", byte);
  }
  return shown;
}

absl::Status Unreadable(std::string_view key, std::string_view what) {
  return DataLossError("PD record '{}': {}", Shown(key), what);
}

absl::StatusOr<uint8_t> ReadVersion(std::string_view key, uint8_t highest, Decoder& from) {
  uint8_t version = 0;
  if (!from.Fixed(&version) || version == 0) return Unreadable(key, "has no version");
  if (version > highest) {
    return UnimplementedError("PD record '{}' has version {}; this program reads up to {}",
                              Shown(key), version, highest);
  }
  return version;
}

absl::Status CheckVersion(std::string_view key, Decoder& from) {
  return ReadVersion(key, kVersion, from).status();
}

std::string WithVersion(uint8_t version = kVersion) { return {static_cast<char>(version)}; }

std::string KeyWithId(char prefix, uint64_t id) {
  std::string key(1, prefix);
  for (int shift = 56; shift >= 0; shift -= 8) key.push_back(static_cast<char>(id >> shift));
  return key;
}

absl::StatusOr<uint64_t> IdOf(std::string_view key) {
  if (key.size() != 9) return Unreadable(key, "its key must have 9 bytes");
  uint64_t id = 0;
  for (const char c : key.substr(1)) id = id << 8 | static_cast<unsigned char>(c);
  return id;
}

bool IsValidId(uint64_t id) { return id != 0 && id <= kIdMax; }

}  // namespace

std::string KeyOf(RegionId id) { return KeyWithId(kRegionPrefix, id); }

std::string KeyOf(StoreId id) { return KeyWithId(kStorePrefix, id); }

std::string KeyOfGcHold(std::string_view name) {
  return std::string(1, kGcHoldPrefix).append(name);
}

std::string KeyOfBoundary(std::string_view boundary) {
  return std::string(1, kBoundaryPrefix).append(boundary);
}

std::string KeyOfMove(RegionId id) { return KeyWithId(kMovePrefix, id); }

std::string EncodeClusterId(uint64_t cluster_id) {
  std::string value(kMagic);
  value += WithVersion();
  PutFixed(value, cluster_id);
  return value;
}

absl::StatusOr<uint64_t> DecodeClusterId(std::string_view value) {
  Decoder from(value);
  std::string_view magic;
  if (!from.Bytes(kMagic.size(), &magic) || magic != kMagic) {
    return Unreadable(kClusterKey, "is not PD's");
  }
  RETURN_IF_ERROR(CheckVersion(kClusterKey, from));
  uint64_t cluster_id = 0;
  if (!from.Fixed(&cluster_id) || !from.done() || cluster_id == 0) {
    return Unreadable(kClusterKey, "has no cluster ID");
  }
  return cluster_id;
}

std::string EncodeMark(uint64_t high_water_mark) {
  std::string value = WithVersion();
  PutVarint(value, high_water_mark);
  return value;
}

absl::StatusOr<uint64_t> DecodeMark(std::string_view key, std::string_view value) {
  Decoder from(value);
  RETURN_IF_ERROR(CheckVersion(key, from));
  uint64_t high_water_mark = 0;
  if (!from.Varint(&high_water_mark) || !from.done())
    return Unreadable(key, "has no high-water mark");
  return high_water_mark;
}

std::string EncodeClusterVersion(uint32_t version) { return EncodeMark(version); }

absl::StatusOr<uint32_t> DecodeClusterVersion(std::string_view value) {
  ASSIGN_OR_RETURN(const uint64_t version, DecodeMark(kClusterVersionKey, value));
  if (version < kClusterVersionMin) return Unreadable(kClusterVersionKey, "has no version");
  if (version > kClusterVersionMax) {
    return UnimplementedError(
        "the cluster has version {}, and this PD supports versions up to {}; start the program "
        "that the stores run",
        version, kClusterVersionMax);
  }
  return static_cast<uint32_t>(version);
}

std::string EncodeRegion(const Region& region, uint64_t replicas_wanted) {
  std::string value = WithVersion(replicas_wanted == 0 ? kVersion : kReplicasWantedVersion);
  PutVarint(value, region.epoch.version);
  PutVarint(value, region.epoch.conf_version);
  PutLengthPrefixed(value, region.start_key);
  PutLengthPrefixed(value, region.end_key);
  PutVarint(value, region.peers.size());
  for (const Peer& peer : region.peers) {
    PutVarint(value, peer.id);
    PutVarint(value, peer.store);
    PutVarint(value, static_cast<uint64_t>(peer.role));
  }
  if (replicas_wanted != 0) PutVarint(value, replicas_wanted);
  return value;
}

absl::StatusOr<Region> DecodeRegion(std::string_view key, std::string_view value,
                                    uint64_t* replicas_wanted) {
  ASSIGN_OR_RETURN(const uint64_t id, IdOf(key));
  Decoder from(value);
  ASSIGN_OR_RETURN(const uint8_t version, ReadVersion(key, kReplicasWantedVersion, from));
  Region region{.id = RegionId{id}};
  std::string_view start;
  std::string_view end;
  uint64_t peer_count = 0;
  from.Varint(&region.epoch.version);
  from.Varint(&region.epoch.conf_version);
  from.LengthPrefixed(&start);
  from.LengthPrefixed(&end);
  from.Varint(&peer_count);
  region.start_key = start;
  region.end_key = end;
  if (peer_count > kPeersMax) return Unreadable(key, "has too many peers");
  for (uint64_t i = 0; i < peer_count; ++i) {
    uint64_t peer = 0;
    uint64_t store = 0;
    uint64_t role = 0;
    if (!from.Varint(&peer) || !from.Varint(&store) || !from.Varint(&role)) break;
    if (role > UINT8_MAX) return Unreadable(key, "has a peer of an unknown role");
    region.peers.push_back({PeerId{peer}, StoreId{store}, static_cast<PeerRole>(role)});
  }
  uint64_t wanted = 0;
  if (version >= kReplicasWantedVersion && (!from.Varint(&wanted) || wanted > kPeersMax)) {
    return Unreadable(key, "has no valid number of replicas");
  }
  if (replicas_wanted != nullptr) *replicas_wanted = wanted;
  if (!from.done()) return Unreadable(key, "is truncated or too long");
  const absl::Status status = CheckRegion(region);
  if (!status.ok()) return Unreadable(key, StdView(status.message()));
  return region;
}

std::string EncodeStore(const StoreRecord& store) {
  const bool has_incarnation = store.incarnation != 0;
  std::string value = WithVersion(has_incarnation ? kIncarnationVersion : kVersion);
  PutFixed(value, store.identity);
  PutVarint(value, static_cast<uint64_t>(store.intent));
  PutLengthPrefixed(value, store.address);
  if (has_incarnation) PutVarint(value, store.incarnation);
  return value;
}

absl::StatusOr<StoreRecord> DecodeStore(std::string_view key, std::string_view value) {
  ASSIGN_OR_RETURN(const uint64_t id, IdOf(key));
  Decoder from(value);
  ASSIGN_OR_RETURN(const uint8_t version, ReadVersion(key, kIncarnationVersion, from));
  StoreRecord store{.id = StoreId{id}};
  uint64_t intent = 0;
  std::string_view address;
  from.Fixed(&store.identity);
  from.Varint(&intent);
  from.LengthPrefixed(&address);
  if (version >= kIncarnationVersion) from.Varint(&store.incarnation);
  if (!from.done() || !IsValidId(id)) return Unreadable(key, "is not a valid store");
  if (intent < static_cast<uint64_t>(StoreIntent::kServing) ||
      intent > static_cast<uint64_t>(StoreIntent::kTombstone)) {
    return Unreadable(key, "has an unknown intent");
  }
  store.intent = static_cast<StoreIntent>(intent);
  store.address = address;
  return store;
}

std::string EncodeGcLimits(const GcLimits& limits) {
  std::string value = WithVersion();
  PutVarint(value, limits.limit_ts);
  PutVarint(value, limits.delete_ts);
  return value;
}

absl::StatusOr<GcLimits> DecodeGcLimits(std::string_view value) {
  Decoder from(value);
  RETURN_IF_ERROR(CheckVersion(kGcLimitsKey, from));
  GcLimits limits;
  from.Varint(&limits.limit_ts);
  from.Varint(&limits.delete_ts);
  if (!from.done() || limits.delete_ts > limits.limit_ts) {
    return Unreadable(kGcLimitsKey, "has no valid GC limits");
  }
  return limits;
}

std::string EncodeGcHold(const GcHold& hold) {
  std::string value = WithVersion();
  PutVarint(value, hold.start_ts);
  PutVarint(value, hold.ttl_ms);
  return value;
}

absl::StatusOr<GcHold> DecodeGcHold(std::string_view key, std::string_view value) {
  Decoder from(value);
  RETURN_IF_ERROR(CheckVersion(key, from));
  GcHold hold{.name = std::string(key.substr(1))};
  from.Varint(&hold.start_ts);
  from.Varint(&hold.ttl_ms);
  if (!from.done() || hold.start_ts == 0) return Unreadable(key, "is not a valid GC hold");
  const absl::Status status = CheckGcHold(hold);
  if (!status.ok()) return Unreadable(key, StdView(status.message()));
  return hold;
}

std::string EncodeFounder(StoreId founder) {
  std::string value = WithVersion();
  PutVarint(value, founder);
  return value;
}

absl::StatusOr<StoreId> DecodeFounder(std::string_view value) {
  Decoder from(value);
  RETURN_IF_ERROR(CheckVersion(kFounderKey, from));
  uint64_t id = 0;
  from.Varint(&id);
  if (!from.done() || !IsValidId(id)) return Unreadable(kFounderKey, "names no store");
  return StoreId{id};
}

std::string EncodeScheduling(const SchedulingSettings& settings) {
  std::string value = WithVersion(settings.replicas == 0 ? kVersion : kReplicasVersion);
  PutVarint(value, settings.is_paused ? 1 : 0);
  PutVarint(value, settings.copy_bytes_per_second);
  PutVarint(value, settings.copies_max);
  if (settings.replicas != 0) PutVarint(value, settings.replicas);
  return value;
}

absl::StatusOr<SchedulingSettings> DecodeScheduling(std::string_view value) {
  Decoder from(value);
  ASSIGN_OR_RETURN(const uint8_t version, ReadVersion(kSchedulingKey, kReplicasVersion, from));
  SchedulingSettings settings;
  uint64_t paused = 0;
  from.Varint(&paused);
  from.Varint(&settings.copy_bytes_per_second);
  from.Varint32(&settings.copies_max);
  if (version >= kReplicasVersion) from.Varint32(&settings.replicas);
  if (!from.done() || paused > 1 || !CheckScheduling(settings).ok()) {
    return Unreadable(kSchedulingKey, "has no valid settings");
  }
  settings.is_paused = paused == 1;
  return settings;
}

std::string EncodeBoundary() { return WithVersion(); }

absl::StatusOr<std::string> DecodeBoundary(std::string_view key, std::string_view value) {
  Decoder from(value);
  RETURN_IF_ERROR(CheckVersion(key, from));
  if (!from.done() || key.size() < 2) return Unreadable(key, "is not a valid boundary");
  return std::string(key.substr(1));
}

std::string EncodeMove(const ReplicaMove& move) {
  std::string value = WithVersion();
  PutVarint(value, move.from);
  PutVarint(value, move.to);
  return value;
}

absl::StatusOr<ReplicaMove> DecodeMove(std::string_view key, std::string_view value,
                                       RegionId* region) {
  ASSIGN_OR_RETURN(const uint64_t id, IdOf(key));
  Decoder from(value);
  RETURN_IF_ERROR(CheckVersion(key, from));
  uint64_t old_store = 0;
  uint64_t new_store = 0;
  from.Varint(&old_store);
  from.Varint(&new_store);
  if (!from.done() || !IsValidId(id) || !IsValidId(old_store) || !IsValidId(new_store) ||
      old_store == new_store) {
    return Unreadable(key, "is not a valid move");
  }
  *region = RegionId{id};
  return ReplicaMove{.from = StoreId{old_store}, .to = StoreId{new_store}};
}

// Older programs refuse a further field, and they may be members of the same group. So the stage
// is a part of the description.
constexpr std::string_view kStagePrefix = " @stage ";

std::string EncodeRestore(const Restore& restore) {
  std::string value = WithVersion();
  PutFixed(value, restore.id);
  PutVarint(value, restore.began_ms);
  PutLengthPrefixed(value, restore.source);
  std::string text = restore.description;
  if (restore.stage_ts != RestoreStage::kUnordered) {
    const std::string stage = fmt::format("{}{}", kStagePrefix, restore.stage_ts);
    size_t size = std::min(text.size(), kRestoreDescriptionBytesMax - stage.size());
    while (size > 0 && (static_cast<uint8_t>(text[size]) & 0xc0) == 0x80) --size;  // Stays UTF-8.
    text.replace(size, std::string::npos, stage);
  }
  PutLengthPrefixed(value, text);
  PutLengthPrefixed(value, restore.progress);
  return value;
}

absl::StatusOr<Restore> DecodeRestore(std::string_view value) {
  Decoder from(value);
  RETURN_IF_ERROR(CheckVersion(kRestoreKey, from));
  Restore restore;
  from.Fixed(&restore.id);
  from.Varint(&restore.began_ms);
  for (std::string* const field : {&restore.source, &restore.description, &restore.progress}) {
    std::string_view bytes;
    from.LengthPrefixed(&bytes);
    *field = bytes;
  }
  if (!from.done() || !CheckRestore(restore).ok()) {
    return Unreadable(kRestoreKey, "is not a valid restore");
  }
  std::string& text = restore.description;
  if (const size_t at = text.rfind(kStagePrefix); at != std::string::npos) {
    std::from_chars(&text[at + kStagePrefix.size()], &text[text.size()], restore.stage_ts);
    text.resize(at);
  }
  return restore;
}

std::string EncodeBackupNote(const BackupNote& backup) {
  std::string value = WithVersion();
  PutVarint(value, backup.snapshot_ts);
  PutVarint(value, backup.size_bytes);
  PutVarint(value, backup.duration_ms);
  return value;
}

absl::StatusOr<BackupNote> DecodeBackupNote(std::string_view value) {
  Decoder from(value);
  RETURN_IF_ERROR(CheckVersion(kLastBackupKey, from));
  BackupNote backup;
  from.Varint(&backup.snapshot_ts);
  from.Varint(&backup.size_bytes);
  from.Varint(&backup.duration_ms);
  if (!from.done() || backup.snapshot_ts == 0) {
    return Unreadable(kLastBackupKey, "is not a valid note of a backup");
  }
  return backup;
}

}  // namespace nokv::pd
