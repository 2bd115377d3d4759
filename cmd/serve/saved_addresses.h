// The files ADDRESSES and PD_MEMBERS of a store's directory.
//
// Invariant: both files belong to the directory's home (raftstore/store/storage/home.h). Away from
// home they stay unchanged until PD accepts the store, so a start with a wrong flag loses nothing.
//
// Thread-safety: safe. All functions may wait for the disk.
#pragma once

#include "engine/base/mutex.h"
#include "engine/vfs/file_system.h"
#include "lib/region/region.h"
#include "raftstore/store/storage/home.h"

#include <map>
#include <optional>
#include <string>
#include <vector>

namespace nokv::serve {

class SavedAddresses {
 public:
  using Stores = std::map<StoreId, std::string>;

  struct Start {
    StoreId store = 0;                     // 0 for a new directory.
    std::optional<store::Home> home = {};  // As the directory has recorded it.
    store::Home now = {};
    // The store shares regions with others, and the settings don't say where they are.
    bool needs_addresses = false;
  };

  // Reads the files. One that can't be read counts as empty.
  SavedAddresses(vfs::FileSystem& files, std::string directory, const Start& start);

  // The addresses that the store may call.
  Stores stores();
  std::vector<std::string> pd_members();

  // These log their failures.
  void SaveStores(const Stores& stores);
  void SavePdMembers(const std::vector<std::string>& members);

  // See store::Dependencies::on_new_home.
  absl::Status MoveHome();

 private:
  vfs::FileSystem& files_;
  const std::string directory_;

  Mutex mutex_;  // Also orders the writes of the files.
  bool is_at_home_ ABSL_GUARDED_BY(mutex_) = true;
  Stores stores_ ABSL_GUARDED_BY(mutex_);
  std::vector<std::string> pd_members_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace nokv::serve
