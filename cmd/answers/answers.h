// Answers an operator's first questions about a cluster. `nokv status` and PD's page show the same
// answers.
//
// All texts are printable ASCII: bytes from users and hosts are escaped.
//
// Thread-safety: pure functions.
#pragma once

#include "proto/pd.pb.h"
#include "proto/pd_group.pb.h"

#include <nlohmann/json_fwd.hpp>

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace nokv::answers {

enum class Level : uint8_t {
  kOk,
  kWarning,  // The cluster works, but somebody should look. The exit code stays 0.
  kProblem,  // A part has failed, or will soon.
  kOutage,   // Some keys can't be read or written now.
};

struct Finding {
  Level level = Level::kProblem;
  std::string text = {};       // "store 3 is silent"
  std::string next_step = {};  // Never empty. Commands stand in backquotes.
};

struct Answer {
  Level level = Level::kOk;
  std::string value = {};   // At most 24 characters: "All is well", "1", "63 %", "2 h ago".
  std::string detail = {};  // One short line: "store 2 has 41.0 GiB free".
  // The value for programs: findings above kWarning, stores, a fraction of 1, or seconds.
  std::optional<double> number = {};
};

struct Answers {
  Answer health = {};                  // Is all well?
  Answer spare_stores = {};            // How many more stores may fail?
  Answer fullest_disk = {};            // How full is the fullest disk?
  Answer last_backup = {};             // When was the last backup?
  std::vector<Finding> findings = {};  // The worst first.
};

// `members` is empty if PD is too old to have any. `now_ms` is the wall clock.
Answers Judge(const pd::v1::StatusResponse& status, const pd::v1::MembersResponse& members,
              uint64_t now_ms);

// The answers while PD has no leader, so that only the members are known.
Answers JudgeWithoutLeader(const pd::v1::MembersResponse& members);

// Returns the object "answers" of docs/page-api.md.
nlohmann::ordered_json ToJson(const Answers& answers);

}  // namespace nokv::answers
