// Formats the settings and the progress of balancing, for `nokv region` and `nokv status`.
//
// Thread-safety: pure functions.
#pragma once

#include "proto/pd.pb.h"

#include <nlohmann/json_fwd.hpp>

#include <string>

namespace nokv::cli {

// Returns three lines: whether PD balances, how fast it copies, and when regions split and merge.
std::string SchedulingText(const pd::v1::Scheduling& scheduling);

nlohmann::ordered_json SchedulingJson(const pd::v1::Scheduling& scheduling);

// Returns lines that say what PD does and has done. Empty if there is nothing to say.
std::string BalanceText(const pd::v1::BalanceStatus& balance);

// Also has the fields of SchedulingJson().
nlohmann::ordered_json BalanceJson(const pd::v1::BalanceStatus& balance);

}  // namespace nokv::cli
