// A bucket has no locks. These two classes keep deletions from harming backups and restores there.
//
//   running/5f0c…      a sign of a process that reads or adds a backup
//   deletions/9a41…    the names of the parts that one deletion removes (archive_format.h)
//
// A deletion yields to a fresh sign. But signs must expire, and a paused process can continue at
// any time. So safety rests on this order:
//
// 1. A deletion publishes its names, and takes the next ID with a tombstone. Then it reads the
//    lists again, and spares their parts.
// 2. A backup avoids the names that were published when it began.
// 3. At its end, it chooses the next ID, fails if there is a new deletion, and creates its list. If
//    the ID is taken, it repeats this step. So its list comes before the tombstone, or never.
//
// A tombstone also replaces a deleted list. No ID returns, so a late request hits no other backup.
// The names stay for a day, because a request may arrive late. A deletion works for half of that.
//
// Thread-safety: none.
#pragma once

#include "engine/base/periodic_call.h"
#include "ops/backup/archive/archive_format.h"
#include "ops/backup/archive/part_files.h"
#include "ops/backup/objects/object_store.h"

#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>

namespace nokv::backup {

class RunningSign {
 public:
  explicit RunningSign(std::shared_ptr<ObjectStore> store);
  ~RunningSign();

  RunningSign(const RunningSign&) = delete;
  RunningSign& operator=(const RunningSign&) = delete;

  // Stores the sign, and renews it until the destructor removes it.
  absl::Status Show();

  // FailedPrecondition if there is another fresh sign. Removes the expired ones.
  absl::Status CheckIsAlone() const;

 private:
  const std::shared_ptr<ObjectStore> store_;
  const std::string name_;
  std::optional<PeriodicCall> renewal_;
};

// A directory has no published deletions, so the checks pass there at once.
class Deletions {
 public:
  explicit Deletions(ObjectStore& store) : store_(store) {}

  // For a backup: returns the published names.
  absl::StatusOr<HashSet> Read();
  // Aborted if a deletion was published after Read().
  absl::Status CheckNoneIsNew() const;

  // For a deletion.
  absl::Status Publish(std::span<const ContentHash> names);
  // Only before the first part is removed.
  absl::Status Withdraw();
  // Call this before each batch of removals. It also removes the expired deletions.
  absl::Status CheckMayRemove();

 private:
  absl::StatusOr<std::vector<ObjectInfo>> List() const;

  ObjectStore& store_;
  std::set<std::string> seen_;
  std::string own_;
};

}  // namespace nokv::backup
