// Prepares the lines of /readyz and of the log. raftstore/store/peer/readiness.h has the rule.
//
// Thread-safety: pure functions.
#pragma once

#include "cmd/serve/overview.h"
#include "ops/daemon/problems.h"

#include <string>
#include <vector>

namespace nokv::serve {

// Returns the problems that make the store unready. Leaves out `overview.why_not_ready`, because
// the store itself logs these reasons.
std::vector<daemon::Problem> ProblemsOf(const Overview& overview, const std::string& pd_address);

// Returns problems that an administrator should know, but that don't make this store unready.
std::vector<daemon::Problem> NoticesOf(const Overview& overview, const std::string& pd_address);

}  // namespace nokv::serve
