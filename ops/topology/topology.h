// The topology of a cluster: the one JSON file that every tool, script and daemon reads.
//
// A Topology is complete and consistent: defaults are filled in, IDs and addresses are unique,
// peers are on known stores, and if there are regions, every key is in exactly one. For a file with
// errors there is no Topology, but a list of problems. Each has its position in the file and says
// what is expected there. README.md describes the format.
//
// Thread-safety: values and pure functions. LoadFile() reads from the given file system.
#pragma once

#include "engine/base/status.h"
#include "engine/vfs/file_system.h"
#include "lib/net/tls/certificates.h"
#include "lib/region/region.h"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace nokv::config {

inline constexpr size_t kFileBytesMax = 1 << 20;
inline constexpr size_t kProblemsListedMax = 20;

// 2^53 - 1, the largest integer that every JSON reader reads exactly. IDs begin at 1.
inline constexpr uint64_t kFileIdMax = 9'007'199'254'740'991;

// Selects addresses and directories: those on the host, or those inside a container.
enum class Scope { kHost, kDocker };

struct StorePlace {
  std::string listen_addr;  // HOST:PORT on which the store listens.
  std::string addr;         // HOST:PORT at which others reach the store. Never a wildcard.
  std::string work_dir;     // Empty if the file has none.

  bool operator==(const StorePlace&) const = default;
};

struct Store {
  StoreId id = 0;
  StorePlace host;
  StorePlace docker;  // Defaults to the values of `host`.

  const StorePlace& At(Scope scope) const { return scope == Scope::kHost ? host : docker; }

  bool operator==(const Store&) const = default;
};

struct PdPlace {
  std::string addr;
  std::string work_dir;  // Empty if the file has none.

  bool operator==(const PdPlace&) const = default;
};

// One process of PD.
struct Pd {
  PdPlace host;
  PdPlace docker;

  const PdPlace& At(Scope scope) const { return scope == Scope::kHost ? host : docker; }

  bool operator==(const Pd&) const = default;
};

// Slots [start, end) of Redis keys in database 0.
struct SlotRange {
  uint32_t start = 0;
  uint32_t end = 0;

  bool operator==(const SlotRange&) const = default;
};

// A region with which the cluster begins. A region of slots has start and end keys, too: see
// key_text.h. The peers have the order of the file.
struct FirstRegion : Region {
  std::optional<SlotRange> slots;
  // The store that should lead first. Only `nokv-config` uses it.
  std::optional<StoreId> leader_store_id;

  bool operator==(const FirstRegion&) const = default;
};

// PEM files for mutual TLS between all parts of the cluster.
struct Tls {
  std::string ca_file;
  std::string cert_file;
  std::string key_file;
  tls::Mode mode = tls::Mode::kRequire;
  std::vector<std::string> node_names = {std::string(tls::kNodeName)};

  bool operator==(const Tls&) const = default;
};

struct Topology {
  uint32_t max_retries = 5;    // Ignored, because clients retry until their timeout.
  std::vector<Pd> pd_members;  // At least one, in the order of the file.
  std::optional<Tls> tls;
  std::vector<Store> stores;         // In the order of the file.
  std::vector<FirstRegion> regions;  // In the order of the file. If empty, PD creates them.

  // Returns the addresses of all members of PD as "A,B,C", the form of --pd-addr.
  std::string PdAddresses(Scope scope) const;

  bool operator==(const Topology&) const = default;
};

// Returns nothing if the topology has no `tls`. Relative paths stay as they are: like `work_dir`,
// they start at the working directory of the program.
std::optional<tls::Settings> TlsSettingsOf(const Topology& topology);

// Convert between a mode and its name in files and flags: accept, prefer or require.
std::string_view TlsModeName(tls::Mode mode);
std::optional<tls::Mode> TlsModeOf(std::string_view name);

struct Problem {
  std::string pointer;  // JSON pointer (RFC 6901); empty for the whole file.
  size_t line = 1;      // The first line is 1.
  size_t column = 1;    // In characters; the first column is 1.
  std::string message;  // Describes the error and what is expected.
};

struct Problems {
  std::vector<Problem> listed;  // In the order of the file; at most kProblemsListedMax.
  size_t count = 0;             // Includes problems that are not listed.
};

// Returns the topology that `text` describes, or at least one problem.
std::variant<Topology, Problems> Validate(std::string_view text);

// Reads and validates a file. If the file has problems, returns InvalidArgument with the text of
// ToText(), and sets `problems` if it is not null. Other errors mean that the file can't be read.
absl::StatusOr<Topology> LoadFile(const vfs::FileSystem& files, const std::string& path,
                                  Problems* problems = nullptr);

// Returns "FILE: 2 problems", followed by a line "FILE:LINE:COLUMN: POINTER: MESSAGE" for each
// problem.
std::string ToText(const Problems& problems, std::string_view file);

}  // namespace nokv::config
