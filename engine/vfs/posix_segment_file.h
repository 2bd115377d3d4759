// A log segment on the machine's file system. It is mapped, or accessed with pread and pwrite.
//
// The disk blocks of a mapped segment are allocated first, so a write to the mapping can't fail
// because the disk is full. Such a write is a memcpy. It survives the death of the process, because
// the page belongs to the page cache. Segments with small pages, and all segments on
// copy-on-write file systems, are written with pwritev instead.
//
// Thread-safety: see SegmentFile.
#pragma once

#include "engine/vfs/file_system.h"
#include "engine/vfs/reopening_file.h"

#include <memory>
#include <string>

namespace nokv::vfs {

absl::StatusOr<std::unique_ptr<SegmentFile>> CreatePosixSegment(const std::string& path,
                                                                const SegmentOptions& options,
                                                                Polling polling);

absl::StatusOr<std::unique_ptr<SegmentFile>> OpenPosixSegment(const std::string& path,
                                                              const SegmentOptions& options,
                                                              Polling polling);

}  // namespace nokv::vfs
