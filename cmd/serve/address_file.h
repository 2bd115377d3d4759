// Keeps the addresses of a cluster's stores and of PD's members in a store's directory. With them a
// restarted store finds the other stores if PD fails right after the start, and finds PD even if
// the member that --pd-addr names is gone.
//
// Both files are text, and can be deleted at any time. A store of a cluster that has always had a
// single PD has no PD_MEMBERS.
//
//   ADDRESSES  = "nokv-addresses 1" LF (store_id " " address LF)*
//   PD_MEMBERS = "nokv-pd-members 1" LF (address LF)*
//
// Thread-safety: as safe as the file system. Only one thread may write a file at a time.
#pragma once

#include "engine/base/status.h"
#include "engine/vfs/file_system.h"
#include "lib/region/region.h"

#include <map>
#include <string>
#include <vector>

namespace nokv::serve {

// Returns no addresses if there is no file. DataLoss if it can't be decoded.
absl::StatusOr<std::map<StoreId, std::string>> ReadAddresses(const vfs::FileSystem& files,
                                                             const std::string& directory);

// After a crash the file has either the old or the new addresses.
absl::Status WriteAddresses(vfs::FileSystem& files, const std::string& directory,
                            const std::map<StoreId, std::string>& addresses);

// Returns no addresses if there is no file. DataLoss if it can't be decoded.
absl::StatusOr<std::vector<std::string>> ReadPdMembers(const vfs::FileSystem& files,
                                                       const std::string& directory);

// After a crash the file has either the old or the new addresses. One address creates no file.
absl::Status WritePdMembers(vfs::FileSystem& files, const std::string& directory,
                            const std::vector<std::string>& addresses);

}  // namespace nokv::serve
