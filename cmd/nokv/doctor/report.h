// Formats the doctor's lines for the terminal and as JSON. All text is escaped here.
//
// Thread-safety: pure functions.
#pragma once

#include "cmd/nokv/doctor/findings.h"

#include <string>

namespace nokv::doctor {

// The columns have fixed widths, so that each line can be printed as soon as it is known.
std::string LineText(const Line& line);

// Returns a text such as "1 problem, 2 warnings".
std::string SummaryText(const Lines& lines);

bool HasProblem(const Lines& lines);

std::string ReportJson(const Lines& lines);

}  // namespace nokv::doctor
