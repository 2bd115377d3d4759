// Stores the addresses of PD's members in a store's directory. With them a restarted store finds PD
// even if the member that --pd-addr names is gone.
//
// The file PD_MEMBERS is text. It can be deleted at any time. A store of a cluster that has always
// had a single PD has no such file.
//
//   file = "nokv-pd-members 1" LF (address LF)*
//
// Thread-safety: as safe as the file system. Only one thread may write the file at a time.
#pragma once

#include "engine/base/status.h"
#include "engine/vfs/file_system.h"

#include <string>
#include <vector>

namespace nokv::serve {

// Returns no addresses if there is no file. DataLoss if it can't be decoded.
absl::StatusOr<std::vector<std::string>> ReadPdMembers(const vfs::FileSystem& files,
                                                       const std::string& directory);

// After a crash the file has either the old or the new addresses. One address creates no file.
absl::Status WritePdMembers(vfs::FileSystem& files, const std::string& directory,
                            const std::vector<std::string>& addresses);

}  // namespace nokv::serve
