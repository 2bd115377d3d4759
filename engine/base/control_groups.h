// Reads the limits that control groups (version 1 or 2) set for this process, as in a container.
//
// Thread-safety: safe. Reads system files.
#pragma once

#include <cstdint>
#include <string>

namespace nokv {

struct ControlGroups {
  // The files that have one kind of limit.
  struct LimitFiles {
    std::string version1_controller;
    std::string version1_name;
    std::string version2_name;
  };

  static ControlGroups OfThisProcess();

  // Returns the smallest limit of these groups and their parents, or UINT64_MAX if they have none.
  uint64_t Limit(const LimitFiles& files) const;

  std::string memberships;  // The text of /proc/self/cgroup.
  std::string root;         // The directory where the control groups are mounted.
};

}  // namespace nokv
