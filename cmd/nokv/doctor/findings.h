// All that `nokv doctor` can find, and the lines of its report.
//
// The names are an interface: they may be added, but never changed. docs/reference/cli.md lists
// them, and tests/integration/tools/doctor_test.py fails unless it has caused each one.
//
// Thread-safety: values.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::doctor {

enum class Level : uint8_t {
  kOk,
  kSkipped,
  kWarning,  // The program will run, but with a risk.
  kProblem,  // The program will not start, or not work.
};

struct Finding {
  std::string_view name;
  Level level;
};

inline constexpr Finding kFine{"", Level::kOk};
inline constexpr Finding kNotChecked{"", Level::kSkipped};

inline constexpr Finding kDirectoryUnusable{"directory_unusable", Level::kProblem};
inline constexpr Finding kDirectoryNotWritable{"directory_not_writable", Level::kProblem};
inline constexpr Finding kDirectoryInUse{"directory_in_use", Level::kProblem};
inline constexpr Finding kReadOnly{"file_system_read_only", Level::kProblem};
inline constexpr Finding kInMemory{"file_system_in_memory", Level::kWarning};
inline constexpr Finding kOverlay{"file_system_overlay", Level::kWarning};
inline constexpr Finding kNotLocal{"file_system_not_local", Level::kWarning};
inline constexpr Finding kNoBarrier{"file_system_no_barrier", Level::kWarning};
inline constexpr Finding kSpaceTooLow{"space_too_low", Level::kProblem};
inline constexpr Finding kSpaceLow{"space_low", Level::kWarning};
inline constexpr Finding kInodesTooLow{"inodes_too_low", Level::kProblem};
inline constexpr Finding kInodesLow{"inodes_low", Level::kWarning};
inline constexpr Finding kDiskHangs{"disk_hangs", Level::kProblem};
inline constexpr Finding kSyncFails{"sync_fails", Level::kProblem};
inline constexpr Finding kSyncSlow{"sync_slow", Level::kWarning};

inline constexpr Finding kOpenFilesTooLow{"open_files_too_low", Level::kProblem};
inline constexpr Finding kOpenFilesLow{"open_files_low", Level::kWarning};
inline constexpr Finding kFileSizeTooLow{"file_size_too_low", Level::kProblem};
inline constexpr Finding kFileSizeLow{"file_size_low", Level::kWarning};
inline constexpr Finding kProcessesTooLow{"processes_too_low", Level::kProblem};
inline constexpr Finding kProcessesLow{"processes_low", Level::kWarning};
inline constexpr Finding kAddressSpaceTooLow{"address_space_too_low", Level::kProblem};
inline constexpr Finding kAddressSpaceLow{"address_space_low", Level::kWarning};
inline constexpr Finding kMemoryTooLow{"memory_too_low", Level::kProblem};
inline constexpr Finding kMemoryLow{"memory_low", Level::kWarning};

inline constexpr Finding kWrongDate{"clock_wrong_date", Level::kProblem};
inline constexpr Finding kNotSynchronised{"clock_not_synchronised", Level::kWarning};
inline constexpr Finding kClockDiffers{"clock_differs_from_pd", Level::kWarning};

inline constexpr Finding kPortInUse{"port_in_use", Level::kProblem};
inline constexpr Finding kPortNotLocal{"port_not_local", Level::kProblem};
inline constexpr Finding kPortPrivileged{"port_privileged", Level::kProblem};

inline constexpr Finding kTlsFileMissing{"tls_file_missing", Level::kProblem};
inline constexpr Finding kTlsFileUnreadable{"tls_file_unreadable", Level::kProblem};
inline constexpr Finding kTlsFileUnusable{"tls_file_unusable", Level::kProblem};
inline constexpr Finding kTlsNotANode{"tls_not_a_node", Level::kProblem};
inline constexpr Finding kTlsWrongHost{"tls_wrong_host", Level::kProblem};
inline constexpr Finding kTlsExpiresSoon{"tls_expires_soon", Level::kWarning};
inline constexpr Finding kTlsKeyExposed{"tls_key_exposed", Level::kWarning};

inline constexpr Finding kPeerNoRoute{"peer_no_route", Level::kProblem};
inline constexpr Finding kPeerSilent{"peer_silent", Level::kProblem};
inline constexpr Finding kPeerOtherProgram{"peer_other_program", Level::kProblem};
inline constexpr Finding kPeerTlsMismatch{"peer_tls_mismatch", Level::kProblem};
inline constexpr Finding kPeerDeniesAccess{"peer_denies_access", Level::kProblem};
inline constexpr Finding kPeerNameUnknown{"peer_name_unknown", Level::kWarning};
inline constexpr Finding kPeerNotListening{"peer_not_listening", Level::kWarning};
inline constexpr Finding kPeerDown{"peer_down", Level::kWarning};
inline constexpr Finding kPdUnreachable{"pd_unreachable", Level::kProblem};
inline constexpr Finding kPdClustersDiffer{"pd_clusters_differ", Level::kProblem};
inline constexpr Finding kPdNotServing{"pd_not_serving", Level::kWarning};

// The texts are not escaped yet. report.h does that.
struct Line {
  std::string check;  // Such as "free space".
  Finding finding;
  std::string text;
  std::string next_step = {};  // Each warning and each problem has one.
};

using Lines = std::vector<Line>;

}  // namespace nokv::doctor
