// Answers an operator's first questions about a cluster. `nokv status` and PD's dashboard show the
// same answers.
//
// All texts are printable ASCII: bytes from users and hosts are escaped.
//
// Thread-safety: pure functions.
#pragma once

#include "ops/health/indicator.h"
#include "proto/pd.pb.h"
#include "proto/pd_group.pb.h"

#include <nlohmann/json_fwd.hpp>

#include <cstdint>
#include <string_view>
#include <vector>

namespace nokv::health {

struct Summary {
  Indicator health = {};        // Is all well?
  Indicator spare_stores = {};  // How many more stores may fail?
  Indicator fullest_disk = {};  // How full is the fullest disk?
  Indicator last_backup = {};   // When was the last backup?
  Indicator last_scrub = {};    // When were all files last checked?
  Indicator last_probe = {};    // When did a write and a read last work through each store?
  std::optional<Indicator> watches = {};  // How many watches are open, and how far behind?
  std::vector<Finding> findings = {};     // The worst first.
};

// `members` is empty if PD is too old to have any. `now_ms` is the wall clock.
Summary Judge(const pd::v1::StatusResponse& status, const pd::v1::MembersResponse& members,
              uint64_t now_ms);

// The summary of a member that knows PD's leader, but has had no time to ask it.
Summary JudgeBeforeFirstStatus();

// The summary while PD has no leader, so that only the members are known.
Summary JudgeWithoutLeader(const pd::v1::MembersResponse& members);

// The summary while no member of PD can be reached.
Summary JudgeWithoutPd(std::string_view pd_address);

// Returns the object "answers" of docs/reference/http-api.md.
nlohmann::ordered_json ToJson(const Summary& summary);

}  // namespace nokv::health
