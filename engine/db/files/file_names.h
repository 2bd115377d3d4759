// The names of the files in a database's directory, and a parser for them.
//
// Thread-safety: pure functions.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace nokv {

enum class FileKind {
  kCurrent,    // CURRENT
  kLock,       // LOCK
  kManifest,   // MANIFEST-000005
  kSegment,    // 000012.log
  kTable,      // 000042.sst
  kValueFile,  // 000007.val
  kSpare,      // 000003.spare: a prepared segment
  kReserve,    // RESERVE: disk space set aside
  kTemporary,  // CURRENT.tmp: the next CURRENT; 000009.staged: values to sort
};

struct FileName {
  FileKind kind;
  uint64_t number = 0;
};

inline constexpr char kLockFileName[] = "LOCK";
inline constexpr char kReserveFileName[] = "RESERVE";

std::string StagedFileName(uint64_t number);

// Returns nullopt if the name is not that of a database file.
std::optional<FileName> ParseFileName(std::string_view name);

}  // namespace nokv
