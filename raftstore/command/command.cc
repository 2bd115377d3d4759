#include "raftstore/command/command.h"

#include "engine/base/codec.h"

namespace nokv::command {
namespace {

constexpr uint8_t kVersion = 1;
constexpr uint8_t kDeleteBit = 16;

absl::Status Malformed(std::string_view what) {
  return DataLossError("an entry is malformed: {}", what);
}

absl::Status DecodeChange(Decoder& decoder, std::vector<ChangeView>& changes) {
  uint8_t what = 0;
  ChangeView change;
  if (!decoder.Fixed(&what) || (what & ~kDeleteBit) >= mvcc::kFamilies) {
    return Malformed("a change has an unknown family");
  }
  change.family = static_cast<mvcc::Family>(what & ~kDeleteBit);
  change.is_delete = (what & kDeleteBit) != 0;
  if (!decoder.LengthPrefixed(&change.key) || change.key.empty() ||
      change.key.size() > mvcc::kEncodedKeyBytesMax) {
    return Malformed("the key of a change");
  }
  if (!change.is_delete && !decoder.LengthPrefixed(&change.value)) {
    return Malformed("the value of a change");
  }
  changes.push_back(change);
  return absl::OkStatus();
}

absl::Status DecodeMerge(Decoder& decoder, DecodedCommand& command) {
  uint8_t step = 0;
  if (!decoder.Fixed(&step) || !decoder.LengthPrefixed(&command.other_region)) {
    return Malformed("a step of a merge is cut short");
  }
  command.merge_step = static_cast<MergeStep>(step);
  if (step != 0 && command.merge_step <= MergeStep::kClose) return absl::OkStatus();
  return UnimplementedError("an entry has step {} of a merge, which this program does not know",
                            step);
}

absl::Status DecodeCommand(Decoder& decoder, DecodedEntry& entry) {
  uint8_t kind = 0;
  DecodedCommand command;
  if (!decoder.Fixed(&kind) || !decoder.Varint(&command.region_version)) {
    return Malformed("a command is cut short");
  }
  command.kind = static_cast<Kind>(kind);
  command.changes_begin = command.changes_end = entry.changes.size();
  switch (command.kind) {
    case Kind::kWrite: {
      uint64_t count = 0;
      if (!decoder.Varint(&count) || count > kChangesMax - entry.changes.size()) {
        return Malformed("too many changes");
      }
      for (uint64_t i = 0; i < count; ++i) RETURN_IF_ERROR(DecodeChange(decoder, entry.changes));
      command.changes_end = entry.changes.size();
      break;
    }
    case Kind::kCompact:
      if (!decoder.Varint(&command.compact_index)) return Malformed("a compaction is cut short");
      break;
    case Kind::kGcLimits:
      if (!decoder.Fixed(&command.gc_limit_ts) || !decoder.Fixed(&command.gc_delete_ts) ||
          command.gc_delete_ts > command.gc_limit_ts) {
        return Malformed("GC limits");
      }
      break;
    case Kind::kCompareRows:
      if (!decoder.Varint(&command.hash_method)) return Malformed("a comparison is cut short");
      break;
    case Kind::kSplit:
      if (!decoder.Varint(&command.new_region) || !decoder.LengthPrefixed(&command.split_key)) {
        return Malformed("a split is cut short");
      }
      break;
    case Kind::kMerge:
      RETURN_IF_ERROR(DecodeMerge(decoder, command));
      break;
    default:
      return UnimplementedError(
          "an entry has a command of kind {}, which this program does not know", kind);
  }
  entry.commands.push_back(command);
  return absl::OkStatus();
}

}  // namespace

absl::Status DecodeEntry(std::string_view bytes, DecodedEntry& entry) {
  entry.commands.clear();
  entry.changes.clear();
  if (bytes.empty()) return absl::OkStatus();
  Decoder decoder(bytes);
  uint8_t version = 0;
  uint64_t count = 0;
  if (!decoder.Fixed(&version) || version == 0) return Malformed("it has no version");
  if (version > kVersion) {
    return UnimplementedError("an entry has version {}; this program reads up to {}", version,
                              kVersion);
  }
  if (!decoder.Varint(&count) || count > kCommandsMax) return Malformed("too many commands");
  for (uint64_t i = 0; i < count; ++i) RETURN_IF_ERROR(DecodeCommand(decoder, entry));
  if (!decoder.done()) return Malformed("bytes follow its last command");
  return absl::OkStatus();
}

void EntryBuilder::Clear() {
  body_.clear();
  count_ = 0;
}

void EntryBuilder::AddWrite(uint64_t region_version, std::span<const mvcc::Change> changes) {
  body_.push_back(static_cast<char>(Kind::kWrite));
  PutVarint(body_, region_version);
  PutVarint(body_, changes.size());
  for (const mvcc::Change& change : changes) {
    const bool is_delete = change.kind == mvcc::Change::Kind::kDelete;
    const auto family = static_cast<uint8_t>(change.family);
    body_.push_back(static_cast<char>(is_delete ? family | kDeleteBit : family));
    PutLengthPrefixed(body_, change.key);
    if (!is_delete) PutLengthPrefixed(body_, change.value);
  }
  ++count_;
}

void EntryBuilder::AddCompact(uint64_t region_version, uint64_t index) {
  body_.push_back(static_cast<char>(Kind::kCompact));
  PutVarint(body_, region_version);
  PutVarint(body_, index);
  ++count_;
}

void EntryBuilder::AddGcLimits(uint64_t region_version, uint64_t gc_limit_ts,
                               uint64_t gc_delete_ts) {
  body_.push_back(static_cast<char>(Kind::kGcLimits));
  PutVarint(body_, region_version);
  PutFixed(body_, gc_limit_ts);
  PutFixed(body_, gc_delete_ts);
  ++count_;
}

void EntryBuilder::AddCompareRows(uint64_t region_version, uint64_t hash_method) {
  body_.push_back(static_cast<char>(Kind::kCompareRows));
  PutVarint(body_, region_version);
  PutVarint(body_, hash_method);
  ++count_;
}

void EntryBuilder::AddSplit(uint64_t region_version, std::string_view key, uint64_t new_region) {
  body_.push_back(static_cast<char>(Kind::kSplit));
  PutVarint(body_, region_version);
  PutVarint(body_, new_region);
  PutLengthPrefixed(body_, key);
  ++count_;
}

void EntryBuilder::AddMerge(uint64_t region_version, MergeStep step,
                            std::string_view other_region) {
  body_.push_back(static_cast<char>(Kind::kMerge));
  PutVarint(body_, region_version);
  body_.push_back(static_cast<char>(step));
  PutLengthPrefixed(body_, other_region);
  ++count_;
}

std::string EntryBuilder::Take() {
  std::string entry(1, static_cast<char>(kVersion));
  entry.reserve(size_bytes());
  PutVarint(entry, count_);
  entry += body_;
  Clear();
  return entry;
}

size_t SizeBytes(std::span<const mvcc::Change> changes) {
  size_t bytes = 1 + 2 * kVarintMaxBytes;
  for (const mvcc::Change& change : changes) {
    bytes += 1 + 2 * kVarintMaxBytes + change.key.size() + change.value.size();
  }
  return bytes;
}

}  // namespace nokv::command
