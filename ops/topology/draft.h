// Reads a topology from JSON and fills in defaults. After that, checks.h checks the topology as a
// whole.
//
// If a value can't be read, this is reported, and the value stays 0 or empty. Valid IDs and
// addresses are never 0 or empty, so the checks can skip such values. Stores, regions and peers
// have the same order as in the file.
//
// Thread-safety: values.
#pragma once

#include "ops/topology/document.h"
#include "ops/topology/problem_list.h"
#include "ops/topology/topology.h"

namespace nokv::config {

struct Draft {
  Topology topology;
  bool has_all_bounds = true;  // True if the bounds of every region could be read.
};

Draft ReadDraft(const Value& root, ProblemList& problems);

}  // namespace nokv::config
