// Judges a simulated cluster with the code of `nokv status`.
//
// Thread-safety: none; a world has one thread.
#pragma once

#include "tests/simulation/cluster/cluster.h"

#include <string>

namespace nokv::simulation {

struct Verdict {
  std::string problems = {};  // Empty if the command would say "all is well".
  std::string faults = {};    // The findings about stores that half work, also warnings.
};

// Asks PD's leader directly, so the run stays as it is.
Verdict VerdictOf(Cluster& cluster);

}  // namespace nokv::simulation
