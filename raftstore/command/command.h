// The format of a region's log entries. An entry is a batch of commands that the leader has already
// evaluated. To apply a command, each peer writes the same changes into its engine.
//
//   entry   := version u8 (1) | count varint | command*
//   command := kind u8 | region version varint | body
//   body    := write (1):        count varint | change*
//              compaction (2):   index varint
//              GC limits (3):    limit u64 | delete limit u64
//              compare rows (4): method varint
//              split (5):        new region varint | key size varint | key
//              merge (6):        step u8 | size varint | record of the other region
//   change  := what u8 (family in the low four bits; 16: a deletion) | key size varint | key
//            | if not a deletion: value size varint | value
//
// Leaders propose GC limits from cluster version 2 on, comparisons from 3 on, and splits and merges
// from 4 on.
//
// An empty entry has no commands. Each new leader appends one to begin its term.
//
// Thread-safety: plain value types. An EntryBuilder belongs to one thread.
#pragma once

#include "engine/base/status.h"
#include "percolator/mvcc/one_phase.h"

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace nokv::command {

inline constexpr size_t kEntryBytesMax = 8 << 20;
inline constexpr size_t kCommandsMax = 1 << 16;  // Per entry.
inline constexpr size_t kChangesMax = 1 << 18;   // Per entry.

enum class Kind : uint8_t {
  kWrite = 1,
  // Compacts every peer's log up to an index that the leader has applied. All members have the
  // entries up to this index in their logs, except members that need a snapshot.
  kCompact = 2,
  kGcLimits = 3,  // Raises the region's GC limits.
  // Changes nothing. The leader compares the rows that the replicas have after this entry.
  kCompareRows = 4,
  kSplit = 5,  // A new region gets the keys from `split_key` on.
  kMerge = 6,  // One step of a merge.
};

// The left region takes over the keys of the right one. store/storage/merge_steps.h has the rules.
enum class MergeStep : uint8_t {
  kExpect = 1,  // Left: the merge begins.
  kSeal = 2,    // Right: serves nothing from now on.
  kAbsorb = 3,  // Left: takes the keys. The right region no longer exists.
  kCancel = 4,  // Left: will not take them.
  kResume = 5,  // Right: serves again, and can't be sealed for this merge any more.
  kClose = 6,   // Left: forgets the cancelled merge.
};

// A decoded change. `key` and `value` point into the entry's bytes.
struct ChangeView {
  mvcc::Family family = mvcc::Family::kWrite;
  bool is_delete = false;
  std::string_view key = {};
  std::string_view value = {};
};

struct DecodedCommand {
  Kind kind = Kind::kWrite;
  // The region's version when the leader evaluated the command. If the region has another version
  // at apply time, the command does nothing. Compactions ignore the version.
  uint64_t region_version = 0;
  uint64_t compact_index = 0;  // Compaction only.
  uint64_t gc_limit_ts = 0;    // GC limits only; see store::RegionMeta.
  uint64_t gc_delete_ts = 0;
  uint64_t hash_method = 0;         // Compare rows only; see store::RegionHashes.
  uint64_t new_region = 0;          // Split only.
  std::string_view split_key = {};  // A user key. It points into the entry's bytes.
  // Merge only. The record points into the entry's bytes, and is empty in the last three steps.
  MergeStep merge_step = MergeStep::kExpect;
  std::string_view other_region = {};
  // Write only: the range of its changes in DecodedEntry::changes.
  size_t changes_begin = 0;
  size_t changes_end = 0;
};

struct DecodedEntry {
  std::vector<DecodedCommand> commands;
  std::vector<ChangeView> changes;

  std::span<const ChangeView> ChangesOf(const DecodedCommand& command) const {
    return std::span(changes).subspan(command.changes_begin,
                                      command.changes_end - command.changes_begin);
  }
};

// Decodes the bytes of an entry. Replaces the content of `entry`, but reuses its memory. DataLoss
// if the bytes can't be decoded, Unimplemented for a newer version or an unknown kind.
absl::Status DecodeEntry(std::string_view bytes, DecodedEntry& entry);

// Builds an entry from commands.
class EntryBuilder {
 public:
  EntryBuilder() { Clear(); }

  void AddWrite(uint64_t region_version, std::span<const mvcc::Change> changes);
  void AddCompact(uint64_t region_version, uint64_t index);
  void AddGcLimits(uint64_t region_version, uint64_t gc_limit_ts, uint64_t gc_delete_ts);
  void AddCompareRows(uint64_t region_version, uint64_t hash_method);
  void AddSplit(uint64_t region_version, std::string_view key, uint64_t new_region);
  void AddMerge(uint64_t region_version, MergeStep step, std::string_view other_region);

  bool empty() const { return count_ == 0; }

  size_t count() const { return count_; }

  // The size of the entry, or a few bytes more.
  size_t size_bytes() const { return body_.size() + kHeaderBytesMax; }

  // Returns the entry's bytes and empties the builder.
  std::string Take();

 private:
  static constexpr size_t kHeaderBytesMax = 1 + 3;

  void Clear();

  std::string body_;
  size_t count_ = 0;
};

// Upper bound of the bytes that a write of these changes needs in an entry.
size_t SizeBytes(std::span<const mvcc::Change> changes);

// Upper bound of the size of the entry's header. All commands of an entry share one header.
constexpr size_t kEntryHeaderBytes = 16;

}  // namespace nokv::command
