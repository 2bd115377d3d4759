// Keeps the promises of a store that is restarted without --lease-reads.
//
// Leaders on other stores may still hold leases that rely on the last process. A store with leases
// knows this and refuses to vote at first. A store without them learns it from the file LEASES,
// which holds the length of the promises in milliseconds.
//
// Thread-safety: none.
#pragma once

#include "engine/vfs/file_system.h"
#include "raftstore/store/runtime/options.h"

#include <absl/functional/function_ref.h>
#include <absl/time/time.h>

#include <string>

namespace nokv::store {

// The time for which a store refuses votes after it has answered a leader. Zero without leases.
inline absl::Duration PromiseOf(const StoreOptions& options) {
  return options.lease_reads ? options.tick * options.election_ticks : absl::ZeroDuration();
}

// Call before the store starts. Calls `wait` if the last process has promised more. DataLoss if
// that is more than a minute.
absl::Status OutlastPromises(vfs::FileSystem& files, const std::string& directory,
                             absl::Duration promise, absl::FunctionRef<void(absl::Duration)> wait);

}  // namespace nokv::store
