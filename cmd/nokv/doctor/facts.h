// The observations about a machine. observe.h makes them, and judge.h says what they mean.
//
// Fields whose names end in `error` are values of errno, or 0.
//
// Thread-safety: values.
#pragma once

#include "engine/base/status.h"
#include "lib/net/tls/description.h"

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace nokv::doctor {

inline constexpr uint64_t kUnlimited = UINT64_MAX;
inline constexpr size_t kSyncsMax = 32;

// A child process sends this through a pipe, so it has no pointers.
struct DiskProbe {
  enum class Step : uint8_t { kLooking, kSyncing, kDone };

  Step step = Step::kLooking;   // Unless it is kDone, the disk hangs in this step.
  uint32_t missing_levels = 0;  // The number of directories that the program would create.
  int path_error = 0;           // If it is set, nothing below is known.
  int access_error = 0;
  int lock_file_error = 0;
  bool is_locked = false;
  int lock_holder = 0;  // A process ID, or 0.
  int mount_id = -1;
  bool is_read_only = false;
  uint64_t capacity_bytes = 0;  // 0 if the file system doesn't tell.
  uint64_t free_bytes = 0;
  uint64_t inodes = 0;  // 0 if the file system has no fixed number.
  uint64_t free_inodes = 0;
  int sync_error = 0;
  size_t syncs = 0;
  std::array<uint64_t, kSyncsMax> sync_micros = {};
};

struct Mount {
  std::string type = {};
  std::string point = {};
  std::vector<std::string> options = {};
};

struct DiskFacts {
  int start_error = 0;        // The child process could not start.
  std::string existing = {};  // The directory, or its nearest parent that exists.
  DiskProbe probe = {};
  std::optional<Mount> mount = {};
};

struct LimitFacts {
  uint64_t open_files = kUnlimited;
  uint64_t file_bytes = kUnlimited;
  uint64_t threads = kUnlimited;  // The number that a new process may start.
  uint64_t address_bytes = kUnlimited;
  uint64_t memory_bytes = kUnlimited;
};

struct ClockFacts {
  uint64_t now_ms = 0;
  std::optional<bool> is_synchronised = {};  // Unset if the kernel doesn't tell.
};

struct PortFacts {
  std::string lookup_failure = {};
  int bind_error = 0;
};

struct TlsFacts {
  absl::Status loading = {};
  bool is_key_public = false;  // Every user may read the file.
  // These are known only if the files could be loaded.
  tls::Description own = {};
  bool is_node = false;
  tls::Validity certificate_validity = {};
  tls::Validity authority_validity = {};
};

// Among the failures, a later one has come further.
enum class Reach : uint8_t {
  kAnswers,
  kNameUnknown,
  kNoRoute,
  kNotListening,
  kSilent,
  kOtherProgram,
  kNeedsTls,
  kHandshakeFails,
  kDenied,
};

// A member of PD, or a store.
struct PeerFacts {
  uint64_t store_id = 0;  // 0 for a member of PD.
  std::string address = {};
  Reach reach = Reach::kSilent;
  std::string detail = {};  // The cause, unless it answers.
  uint64_t cluster_id = 0;  // Only members tell it.
  bool is_silent_for_pd = false;
};

struct ClusterFacts {
  std::vector<PeerFacts> peers = {};           // Members of PD come first.
  absl::Status pd_status = {};                 // The error of a member that answers.
  std::optional<int64_t> ahead_of_pd_ms = {};  // The part that the call's duration can't explain.
};

}  // namespace nokv::doctor
