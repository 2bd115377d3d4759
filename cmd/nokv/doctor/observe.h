// Looks at the machine and at its peers. These functions change nothing, and judge nothing.
//
// Thread-safety: none. Only the program's main thread uses this.
#pragma once

#include "cmd/nokv/doctor/facts.h"
#include "cmd/nokv/doctor/plan.h"
#include "lib/net/tls/certificates.h"

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace nokv::doctor {

// A function that waits calls this about ten times a second.
using Tick = std::function<void()>;

// Gives up when one step has taken `timeout`. It forks, so call it before any thread starts.
DiskFacts ObserveDisk(const std::string& directory, absl::Duration timeout, const Tick& tick);

// Returns DeadlineExceeded if reading the file would hang, as with a dead NFS server or a named
// pipe. All other errors are left to the reader of the file. It forks too.
absl::Status CheckFileAnswers(const std::string& path, absl::Duration timeout);

// `table` is the text of /proc/self/mountinfo.
std::optional<Mount> FindMount(std::string_view table, int mount_id);

// Returns the beginning of a file in /proc, or an empty string.
std::string SystemFileText(const std::string& path);

LimitFacts ObserveLimits();

ClockFacts ObserveClock();

PortFacts ObservePort(const net::Address& address, absl::Duration timeout);

// Sets `certificates` if the files can be loaded.
TlsFacts ObserveTls(const Plan& plan, std::shared_ptr<tls::Certificates>& certificates);

struct Caller {
  std::shared_ptr<tls::Certificates> certificates = {};  // Null for plain text.
  size_t threads_max = 1;                                // Each calls one peer at a time.
};

// Calls the peers of the plan, and then those that PD names. Returns nothing in a build without the
// cluster.
std::optional<ClusterFacts> ObserveCluster(const Plan& plan, const Caller& caller,
                                           const Tick& tick);

}  // namespace nokv::doctor
