// Stores the addresses of a cluster's stores in a store's directory. With them the store finds the
// others after a restart while PD is down.
//
// The file ADDRESSES is text. It can be deleted at any time, because PD has the same addresses.
//
//   file = "nokv-addresses 1" LF (store_id " " address LF)*
//
// Thread-safety: as safe as the file system. Only one thread may write the file at a time.
#pragma once

#include "engine/base/status.h"
#include "engine/vfs/file_system.h"
#include "lib/region/region.h"

#include <map>
#include <string>

namespace nokv::serve {

// Returns no addresses if there is no file. DataLoss if it can't be decoded.
absl::StatusOr<std::map<StoreId, std::string>> ReadAddresses(const vfs::FileSystem& files,
                                                             const std::string& directory);

// After a crash the file has either the old or the new addresses.
absl::Status WriteAddresses(vfs::FileSystem& files, const std::string& directory,
                            const std::map<StoreId, std::string>& addresses);

}  // namespace nokv::serve
