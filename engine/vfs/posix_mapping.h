// Maps a file into memory, and turns I/O errors of the mapping into errors of that file.
//
// Accessing a mapped page that the disk can't read raises SIGBUS, which by default ends the
// process. Our handler, installed with the first mapping, replaces the page with zeros and marks
// the mapping damaged. Signals for other addresses go to the previous handler. The handler finds
// mappings without locks, see posix_mapping.cc.
//
// Thread-safety: damaged() is safe. Any thread may create and destroy mappings, but destroy one
// only when nobody accesses its bytes any more.
#pragma once

#include "engine/base/status.h"
#include "engine/vfs/file_system.h"
#include "engine/vfs/posix_io.h"

#include <cstdint>
#include <memory>
#include <string_view>

namespace nokv::vfs {

struct MappingSlot;

struct MappingOptions {
  bool writable = false;
  SegmentPages pages = SegmentPages::kWritten;  // Small pages: no read-ahead.
};

class Mapping {
 public:
  // Maps the first `size` bytes, shared with the file; size > 0.
  static absl::StatusOr<std::unique_ptr<Mapping>> Map(const FileDescriptor& file, size_t size,
                                                      const MappingOptions& options,
                                                      std::string_view path);

  ~Mapping();

  Mapping(const Mapping&) = delete;
  Mapping& operator=(const Mapping&) = delete;

  char* data() const { return data_; }

  size_t size() const { return size_; }

  // True once an access has hit an I/O error. The page then reads as zeros, and bytes that were
  // written to it after its last write-back are lost.
  bool damaged() const;

  // Loads the pages of [offset, offset + size) into memory, and makes them dirty unless they are
  // SegmentPages::kClean. Only a hint.
  void Populate(uint64_t offset, uint64_t size) const;

  // Makes later reads from disk read small pages instead of large ones of 2 MiB, because most reads
  // are of one record. `file` is the mapped file.
  void ReadSmallPages(const FileDescriptor& file) const;

  // [begin, end) must be inside of the mapping.
  bool IsInMemory(uint64_t begin, uint64_t end) const;

  // If some of the bytes are not in memory, starts to read them from disk and returns true. The
  // bytes must be inside of the mapping.
  bool StartRead(uint64_t offset, uint64_t size) const;

  // Starts to read the whole file into memory.
  void ReadAhead() const;

 private:
  Mapping(char* data, size_t size, SegmentPages pages);

  void ReadAhead(uint64_t begin, uint64_t end) const;

  char* const data_;
  const size_t size_;
  const SegmentPages pages_;
  MappingSlot* const slot_;
};

}  // namespace nokv::vfs
