// Stops a PD whose empty directory has begun a second cluster at the address of another one's PD.
// README.md has the rule.
//
// A directory that got its cluster without a cluster ID from the operator has the text file
// BOOTSTRAP. Without that file, the guard does nothing.
//
//   file := "nokv-pd-bootstrap 1 " cluster "\n" ( "at " address | "stopped by " cluster ) "\n"
//
// Thread-safety: safe. Load(), Begin() and Judge() wait for the disk, and run one at a time.
#pragma once

#include "engine/base/mutex.h"
#include "pd/group/member_options.h"
#include "pd/storage/pd_storage.h"

#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

namespace nokv::pd {

// A store or a member of PD whose cluster has had a PD at this process's address.
struct Witness {
  uint64_t cluster_id = 0;
  bool is_store = false;
  uint64_t id = 0;

  friend auto operator<=>(const Witness&, const Witness&) = default;
};

class BootstrapGuard {
 public:
  // All must outlive the guard.
  BootstrapGuard(const MemberOptions& options, const MemberEnvironment& env, PdStorage& storage);

  // Call this for a directory that has a cluster. An ID in the options confirms it for good.
  absl::Status Load();

  // Call this before an empty directory saves `cluster_id`.
  absl::Status Begin(uint64_t cluster_id, bool is_bootstrap);

  // Ignores processes of the own cluster.
  void Note(const Witness& witness);

  // True if there is a witness that Judge() has not seen.
  bool HasNews();

  // Stops PD if the witnesses outnumber its own cluster. The directory must have PD's records.
  absl::Status Judge(size_t other_members);

  // Unavailable with the cause and the next steps, once PD is stopped.
  absl::Status refusal();

  // The cluster of a recent witness, or 0.
  uint64_t other_cluster_id();

 private:
  bool is_confirmed() const;
  void ExpireLocked() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const MemberOptions& options_;
  const MemberEnvironment& env_;
  PdStorage& storage_;
  const std::string path_;

  Mutex mutex_;
  bool is_watching_ ABSL_GUARDED_BY(mutex_) = false;
  bool has_news_ ABSL_GUARDED_BY(mutex_) = false;
  uint64_t new_until_nanos_ ABSL_GUARDED_BY(mutex_) = 0;
  std::map<Witness, uint64_t> heard_nanos_ ABSL_GUARDED_BY(mutex_);
  std::string stopped_by_ ABSL_GUARDED_BY(mutex_);  // A cluster ID in hexadecimal, or empty.
};

}  // namespace nokv::pd
