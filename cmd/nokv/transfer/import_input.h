// Reads the file or the pipe of `nokv import --rdb`.
//
// Thread-safety: none.
#pragma once

#include "gateway/rdb/byte_source.h"
#include "ops/backup/rows/progress.h"

#include <cstdint>
#include <memory>
#include <string>

namespace nokv::cli {

class ImportInput : public command::ByteSource {
 public:
  // `path` is "-" for stdin. Reads the first bytes. If they belong to another kind of file, such as
  // a compressed one, the error says what to do. `progress` can cancel a wait for a pipe.
  static absl::StatusOr<std::unique_ptr<ImportInput>> Open(const std::string& path,
                                                           backup::Progress& progress);

  virtual const std::string& name() const = 0;  // For people.

  virtual uint64_t size_bytes() const = 0;  // 0 for a pipe.

  // Reads to the end, so that the writer of a pipe can finish. Returns a hash of all bytes.
  virtual absl::StatusOr<std::string> Finish() = 0;
};

}  // namespace nokv::cli
