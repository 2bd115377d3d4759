#include "engine/base/control_groups.h"

#include <algorithm>
#include <charconv>
#include <cstdio>
#include <sstream>

namespace nokv {
namespace {

// Reads a file in /proc or /sys. Returns an empty string if it doesn't exist.
std::string TextOf(const std::string& path) {
  constexpr size_t kBytesMax = 64 << 10;
  std::FILE* const file = std::fopen(path.c_str(), "re");
  if (file == nullptr) return {};
  std::string text(kBytesMax, '\0');
  text.resize(std::fread(text.data(), 1, text.size(), file));
  std::fclose(file);
  return text;
}

// Returns the limit in a file. If the file contains "max" or -1, or doesn't exist, there is no
// limit, and the result is UINT64_MAX. A CPU quota is converted to the usual period of 100 ms.
uint64_t LimitIn(const std::string& path) {
  const std::string text = TextOf(path);
  uint64_t limit = UINT64_MAX;
  std::from_chars(text.data(), text.data() + text.size(), limit);
  uint64_t period = UINT64_MAX;
  if (path.ends_with("/cpu.cfs_quota_us")) {
    period = LimitIn(path.substr(0, path.rfind('/')) + "/cpu.cfs_period_us");
  } else if (const size_t space = text.find(' '); space != std::string::npos) {
    std::from_chars(text.data() + space + 1, text.data() + text.size(), period);
  }
  return limit == UINT64_MAX || period == UINT64_MAX || period == 0 ? limit
                                                                    : limit * 100'000 / period;
}

// Returns the smallest limit of a control group and its parents, because all of them apply. In a
// container, `path` may be a path of the host that doesn't exist here. Then only the limit in
// `mount` applies, because it is that of the container's own group.
uint64_t LimitOfPath(const std::string& mount, std::string path, const std::string& name) {
  uint64_t limit = LimitIn(mount + "/" + name);
  while (path.size() > 1) {
    limit = std::min(limit, LimitIn(mount + path + "/" + name));
    path.resize(path.rfind('/'));
  }
  return limit;
}

}  // namespace

ControlGroups ControlGroups::OfThisProcess() {
  return {.memberships = TextOf("/proc/self/cgroup"), .root = "/sys/fs/cgroup"};
}

uint64_t ControlGroups::Limit(const LimitFiles& files) const {
  const std::string& controller = files.version1_controller;
  uint64_t limit = UINT64_MAX;
  std::istringstream lines(memberships);
  for (std::string line; std::getline(lines, line);) {  // Format of a line: NUMBER:CONTROLLERS:PATH
    const size_t first = line.find(':');
    const size_t second = line.find(':', first + 1);
    if (first == std::string::npos || second == std::string::npos) continue;
    const std::string controllers = "," + line.substr(first + 1, second - first - 1) + ",";
    const std::string path = line.substr(second + 1);
    if (controllers == ",,") {
      limit = std::min(limit, LimitOfPath(root, path, files.version2_name));
    } else if (controllers.find("," + controller + ",") != std::string::npos) {
      limit = std::min(limit, LimitOfPath(root + "/" + controller, path, files.version1_name));
    }
  }
  return limit;
}

}  // namespace nokv
