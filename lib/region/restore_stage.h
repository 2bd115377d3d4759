// Whether a restore has closed the cluster, and since when. PD and the stores exchange this in
// heartbeats, and the later stage wins. So the stores correct a PD that has lost its records.
// pd/README.md, "Restore mode", has the design.
//
// Thread-safety: values.
#pragma once

#include <cstdint>

namespace nokv {

// The source of a restore that PD knows only from the stores.
inline constexpr char kLostRestoreSource[] = "lost";

struct RestoreStage {
  // Older programs take part, which don't keep timestamps. Then the stores obey PD.
  static constexpr uint64_t kUnordered = 0;
  static constexpr uint64_t kFirst = 1;  // Before all restores.

  uint64_t id = 0;  // The running restore; 0 while the cluster is open.
  // The timestamp at which the cluster was closed or opened, or at which a run began to write.
  uint64_t ts = kFirst;

  friend bool operator==(const RestoreStage&, const RestoreStage&) = default;
};

}  // namespace nokv
