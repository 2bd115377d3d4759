// Reads the whole value of a dump, for RESTORE. It decodes as for RDB files (value_reader.h).
//
// Thread-safety: none.
#pragma once

#include "gateway/rdb/rdb_input.h"
#include "gateway/rdb/value_part.h"
#include "gateway/rdb/value_reader.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace nokv::command {

enum class DumpError : uint8_t {
  kChecksum,     // The checksum or the version is wrong.
  kFormat,       // The value can't be decoded.
  kUnsupported,  // NoKV can't store the value, or not all of it.
  kTooLarge,     // The unpacked value needs too much memory.
};

class DumpReader {
 public:
  // Unpacking and storing the value may need about `bytes_max` of memory.
  DumpReader(std::string_view dump, size_t bytes_max);

  DumpReader(const DumpReader&) = delete;
  DumpReader& operator=(const DumpReader&) = delete;

  std::optional<DumpError> error() const { return error_; }

  // Names the content if the error is kUnsupported.
  std::string_view unsupported() const { return unsupported_; }

  // The value as one part, if there is no error. StorePart() finds a contradiction only in a
  // stream, and then it leaves the key unchanged.
  const ValuePart& value() const { return value_; }

 private:
  std::optional<DumpError> Read(size_t bytes_max);

  const std::optional<DumpContent> content_;
  RdbInput input_;
  ValueReader reader_;
  ValuePart value_;
  std::string unsupported_;
  std::optional<DumpError> error_;
};

}  // namespace nokv::command
