// A read through the page cache that polls for its bytes while many threads of the process wait for
// the disk (../base/poller.h).
//
// Thread-safety: safe.
#pragma once

#include "engine/base/status.h"
#include "engine/vfs/posix_io.h"

#include <cstdint>
#include <span>
#include <string_view>

namespace nokv::vfs {

// Has the results of ReadAllAt().
absl::Status PolledRead(const FileDescriptor& file, uint64_t offset, std::span<char> buffer,
                        std::string_view path);

}  // namespace nokv::vfs
