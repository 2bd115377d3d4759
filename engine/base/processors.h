// The number of processors that this process may use.
//
// Thread-safety: safe.
#pragma once

#include "engine/base/control_groups.h"

#include <cstdint>

namespace nokv {

// Returns the number of processors on which the calling thread may run, or of the machine if the
// system doesn't tell. A limit on processor time, as containers have, is not considered.
uint32_t ProcessorCount();

// True if the groups limit the processor time.
bool HasProcessorQuota(const ControlGroups& groups = ControlGroups::OfThisProcess());

}  // namespace nokv
