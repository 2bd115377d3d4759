// Tells whether this process may use the processors all the time.
//
// Thread-safety: safe.
#pragma once

#include "engine/base/control_groups.h"

namespace nokv {

// True if the groups limit the processor time.
bool HasProcessorQuota(const ControlGroups& groups = ControlGroups::OfThisProcess());

}  // namespace nokv
