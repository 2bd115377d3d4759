// Options for opening, reading and writing a database. Most programs set only the directory.
//
// Thread-safety: values.
#pragma once

#include "engine/groups.h"

#include <absl/time/time.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace nokv {

class Clock;
class DB;
class Executor;
class SharedMemory;

namespace vfs {
class FileSystem;
}

// The crashes that an acknowledged write survives. Both levels survive a kill -9 of the process.
enum class Durability {
  kProcess = 1,  // L1: survives a process crash. A power cut can take the last second.
  kPower = 2,    // L2: also survives a power cut. Writes wait for a shared fdatasync.
};

// The engine's dependencies. Null selects the default: the machine's files, its clock, and five
// background threads shared by all databases of the process. All must outlive the database.
struct Environment {
  vfs::FileSystem* files = nullptr;
  Clock* clock = nullptr;
  Executor* executor = nullptr;
};

// How the blocks of tables are compressed, and some of the large values: see Options::compression.
// The blocks have keys, and values that are smaller than Options::value_threshold_bytes.
enum class Compression {
  kNone = 0,
  kLz4 = 1,
};

// Names a column family of one database. After the family is dropped, each use returns an error.
struct ColumnFamilyHandle {
  uint16_t id = 0;

  friend bool operator==(ColumnFamilyHandle, ColumnFamilyHandle) = default;
};

inline constexpr ColumnFamilyHandle kDefaultColumnFamily{0};

// One call of Options::merge.
struct MergeInput {
  ColumnFamilyHandle column_family;
  std::string_view key;
  std::optional<std::string_view> value;  // The present value. Nullopt if the key is absent.
  std::string_view operand;               // From DB::Merge().
};

struct Options {
  std::string directory;

  bool create_if_missing = true;
  bool read_only = false;  // Changes nothing on disk, and replays the log into memory.

  // With kProcess, writes don't wait for the disk, and the log is synced at least once a second.
  // With `groups`, the program decides when to sync instead.
  Durability durability = Durability::kPower;

  // Memory budget. Memtables get a quarter, the index of value positions a seventh (with many large
  // values up to half), and the cache of table blocks the rest. The mapped log is not counted,
  // because its pages belong to the page cache.
  uint64_t memory_bytes = 512ull << 20;

  // Lets several databases share memory: see engine/shared_memory.h.
  std::shared_ptr<SharedMemory> shared_memory = {};

  // Bytes on disk per live byte of user data, 1.3 to 4. Near it, fast writers are slowed down.
  double space_target = 1.5;

  // Values of at least this many bytes stay in the log until garbage collection or sorting
  // (`sorted_after_scans`) moves them. Smaller ones are copied by each compaction.
  uint32_t value_threshold_bytes = 256;

  // Applies to new tables, and to large values when they are copied into key order (see
  // `sorted_after_scans`) or come from a bulk load. Other large values are stored as they are.
  // Programs older than this option can't open the database afterwards.
  Compression compression = Compression::kNone;

  // Once scans have read the values of a range this often, on average, from scattered places, the
  // database copies these values into key order. A read from disk counts 12 times or more. Later
  // scans are up to four times as fast. Meanwhile, the old copies can take as much space as the
  // values. Ranges with values of more than 8 KiB on average are never copied. 0: copy all others
  // without waiting for scans, and without more disk space than usual. UINT32_MAX: copy none.
  uint32_t sorted_after_scans = 24;

  // Size of a log segment in a large database. Small databases use smaller ones, down to 1/16 of
  // it. A write that needs more gets a larger segment. Power of two, 64 KiB to 1 GiB.
  uint64_t segment_bytes_max = 64ull << 20;

  // A memtable is flushed after at most this many bytes of log. This limits the time to open after
  // a crash.
  uint64_t log_distance_bytes_max = 1ull << 30;

  // For a store that replicates key ranges (groups.h). This is permanent: a database that was
  // opened with groups always has them, and program versions without groups refuse to open it. If
  // groups prevent more than group_log_bytes_max of the log from being freed, Groups::Pressure()
  // lists the groups to compact.
  bool groups = false;
  uint64_t group_log_bytes_max = 1ull << 30;

  // Disk space to reserve. It is released when the disk is full, so that deletes and garbage
  // collection still work. 0 for none.
  uint64_t reserve_bytes = 16ull << 20;

  bool verify_reads = true;     // Check the checksum of each value that is read.
  bool paranoid_reads = true;   // False: skip the check for most values that were checked before.
  bool prefer_mapping = true;   // False: use pread and pwrite instead of mapping the log.
  bool background_work = true;  // False: compact and collect only on explicit calls.

  Environment environment = {};

  // Open() calls this function when the database can be read, before it changes any file. A program
  // can use it to refuse a database that belongs to another program. The function may only read. If
  // it returns an error, Open() returns the same error.
  std::function<absl::Status(DB& db)> check_owner = {};

  // DB::HotKeys() samples one of this many reads and writes, for example one of 1000. 0 disables
  // it.
  uint32_t hot_key_interval = 0;

  // Returns the new value of a key, for DB::Merge(). Runs in the thread that called Merge(),
  // without locks. Runs again if another write has changed the key meanwhile, or after a flush. If
  // it returns an error, Merge() changes nothing and returns the error.
  std::function<absl::StatusOr<std::string>(const MergeInput& input)> merge = {};

  // Sizes of tables and levels; tests make them small.
  uint64_t table_bytes_target = 4ull << 20;
  uint64_t level_base_bytes = 64ull << 20;  // Minimum target of every level above the bottom one.
  uint32_t block_bytes_target = 4096;

  // While many threads wait for a fast disk, they poll for the end of their read or sync, and the
  // processors look fully busy. False: they sleep. The reads of a file system in `environment` are
  // its own choice: see vfs::PosixFileSystemWithoutPolling().
  bool polling = true;

  // With more than twice as much data as memory, values are read past the page cache (O_DIRECT).
  // False: all reads use the page cache.
  bool direct_reads = true;

  // Background work replaces damaged files (engine/integrity.h), and writes go on meanwhile. False:
  // damage that background work finds makes the database read-only.
  bool repair_damage = false;
};

class Snapshot;

struct ReadOptions {
  ColumnFamilyHandle column_family = kDefaultColumnFamily;
  const Snapshot* snapshot = nullptr;  // Null: the newest state.
};

struct WriteOptions {
  // Durability of this write. A level below Options::durability has no effect.
  Durability durability = Durability::kProcess;

  // For a store that replicates key ranges (groups.h): applied indexes to store atomically with the
  // write. Groups::MarkOf() returns them, also after a crash.
  std::span<const GroupMark> marks = {};

  // For callers that must not block: the write neither sleeps nor waits for a flush. Once the
  // memtables hold 25 % more than their budget, or while a bulk load is being committed, the write
  // changes nothing and returns Unavailable, which says how long to wait. Callers should accept
  // less work while DB::WriteDelay() is high. InvalidArgument with Durability::kPower.
  bool never_wait = false;

  // The write only replaces values by ones that are no larger, for example to set an expiry. On a
  // full disk it may use half of Options::reserve_bytes. It then waits up to 2 s until the space of
  // the replaced values is free. Iterators, snapshots and pinned values keep that space in use.
  bool only_replaces = false;
};

struct IteratorOptions {
  ColumnFamilyHandle column_family = kDefaultColumnFamily;
  const Snapshot* snapshot = nullptr;
  std::string lower_bound = {};  // Keys below this one are not returned; empty: no bound.
  std::string upper_bound = {};  // Keys at or above this one are not returned; empty: no bound.
  bool keys_only = false;        // value() is empty and values are not read.
  std::string prefix = {};       // Returns only keys that begin with it, within the bounds.

  // How many rows the program will probably read after each seek; 0: unknown. The iterator then
  // loads their values together, and few further ones. Only a hint: more rows can still be read.
  uint32_t expected_rows = 0;
};

}  // namespace nokv
