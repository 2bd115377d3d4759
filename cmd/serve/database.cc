#include "cmd/serve/database.h"

#include "engine/vfs/file_system.h"
#include "raftstore/store/runtime/fatal_damage.h"
#include "raftstore/store/store.h"

#include <algorithm>

namespace nokv::serve {
absl::Status NamedAfter(const std::string& directory, const absl::Status& status) {
  if (status.ok()) return status;
  return absl::Status(status.code(),
                      AbslView(fmt::format("{}: {}", directory, StdView(status.message()))));
}

// Returns the free space on the disk of `directory`. If the directory doesn't exist yet, checks its
// nearest existing parent, which is on the same disk.
absl::StatusOr<uint64_t> FreeBytesFor(const std::string& directory) {
  std::string path = directory;
  absl::StatusOr<uint64_t> free = vfs::PosixFileSystem().FreeBytes(path);
  while (absl::IsNotFound(free.status()) && path != "." && path != "/") {
    const size_t slash = path.find_last_of('/');
    path = slash == std::string::npos ? "." : path.substr(0, std::max<size_t>(slash, 1));
    free = vfs::PosixFileSystem().FreeBytes(path);
  }
  return free;
}

absl::StatusOr<std::unique_ptr<DB>> OpenDatabase(const Settings& settings, RecoveryReport* report) {
  Options options;
  options.directory = settings.workdir;
  // The database itself must not sync its log, because the store's loop must never wait for the
  // disk. Instead, the store syncs the log once in each round, for all regions, before it
  // acknowledges writes.
  options.durability = Durability::kProcess;
  // Allow two bytes on disk for each live byte. Old versions are deleted only after some minutes.
  // With a lower target, garbage collection would rewrite values and tables that soon become
  // garbage.
  options.space_target = 2.0;
  options.memory_bytes = settings.memory_bytes;
  options.group_log_bytes_max = settings.raft_log_bytes_max;
  options.groups = true;
  options.repair_damage = true;
  options.check_owner = [directory = settings.workdir, cluster_id = settings.store.cluster_id,
                         store_id = settings.store.store_id](DB& db) {
    return NamedAfter(directory, store::CheckOwner(db, cluster_id, store_id));
  };
  absl::StatusOr<std::unique_ptr<DB>> db = DB::Open(options, report);
  if (!db.ok()) return store::WithAdviceOnDamage(db.status());
  return db;
}

}  // namespace nokv::serve
