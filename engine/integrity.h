// Finds damaged files of an open database, and gets rid of them.
//
// The database lists each file in which a read, a background job, a backup or the scrub has found
// damage. With Options::repair_damage, background work then finds out what is lost, copies the rest
// to new files, and removes the file. It never gives up data by itself: reads of lost keys return
// DataLoss until they are overwritten or the program calls Discard().
//
// The list is only in memory. After a restart, the same damage is found again.
//
// Thread-safety: safe.
#pragma once

#include "engine/base/status.h"
#include "engine/groups.h"
#include "engine/options.h"

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace nokv {

// Versions of keys from `first` to `last`, both included, can't be read. The bounds of a range need
// not be keys that were written: they may be cut anywhere.
struct LostKeys {
  ColumnFamilyHandle column_family = kDefaultColumnFamily;
  std::string first;
  std::string last;
};

// An entry of a group's log can't be read, and perhaps earlier ones too.
struct LostEntry {
  GroupId group = 0;
  uint64_t index = 0;
};

// One damaged file.
struct Damage {
  uint64_t id = 0;           // For Discard(). Changes when further keys are lost.
  std::string file = {};     // The name in the directory of the database.
  std::string message = {};  // The first error, with the offset.
  bool is_examined = false;  // False: it is not yet known what is lost.

  // The file stays until both lists are empty. Many single keys are joined into ranges.
  std::vector<LostKeys> keys = {};
  // The program must drop these entries: by compacting, restarting or removing their groups.
  std::vector<LostEntry> entries = {};
};

// Numbers of files since the database was opened. Their difference is the length of the list.
struct DamageCounts {
  uint64_t found = 0;
  uint64_t repaired = 0;
};

struct ScrubStep {
  std::string position = {};  // For the next step: a short line of text. Empty: the pass has ended.
  uint64_t bytes_read = 0;
  uint64_t bytes_left = 0;  // An estimate for the rest of the pass.
};

class Integrity {
 public:
  virtual ~Integrity() = default;

  // These three calls use only memory, and never wait for the disk.

  virtual DamageCounts counts() const = 0;

  // At most 256 files. Further ones are found again later.
  virtual std::vector<Damage> List() const = 0;

  // Lets background work drop the lost versions in Damage::keys. These keys may then be absent or
  // have older values, so first record durably that they can't be trusted. The work waits for the
  // release of snapshots that are older than the last write before this call. It is complete and
  // durable when List() no longer has the keys. Does nothing if no damage has this ID.
  virtual void Discard(uint64_t id) = 0;

  // Reads about `bytes` of the files from the disk, past the page cache if possible, and verifies
  // their checksums. Damage goes to the list, and is no error. An empty or malformed `position`
  // begins a pass, which covers the files that exist at that time. Positions stay valid across
  // restarts. Waits for the disk, and keeps no file open between calls.
  virtual absl::StatusOr<ScrubStep> Scrub(std::string_view position, uint64_t bytes) = 0;
};

}  // namespace nokv
