// Runs all checks of a plan, in the order of the report.
//
// Thread-safety: none. Call it on the program's main thread, before any other thread starts.
#pragma once

#include "cmd/nokv/doctor/findings.h"
#include "cmd/nokv/doctor/plan.h"

#include <functional>
#include <string>

namespace nokv::doctor {

struct Listener {
  std::function<void(const Line& line)> on_line;
  // Gets a text such as "the disk of /data", once, when a check has taken a second.
  std::function<void(const std::string& what)> on_waiting;
};

Lines Examine(const Plan& plan, const Listener& listener);

}  // namespace nokv::doctor
