#include "benchmark/cluster/process_usage.h"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <string>
#include <unistd.h>

namespace nokv::bench {
namespace {

std::string ContentsOf(const std::string& path) {
  std::ifstream file(path);
  std::stringstream contents;
  contents << file.rdbuf();
  return contents.str();
}

// Reads the folder of a process or of a thread.
absl::StatusOr<ProcessUsage> UsageIn(const std::string& folder) {
  const std::string stat = ContentsOf(folder + "/stat");
  // The process's name is in brackets and may contain any character, so fields are counted from the
  // last bracket. Fields 12 and 13 are ticks of user and system time, 22 is the number of resident
  // pages (proc(5)).
  const size_t name_end = stat.rfind(')');
  if (name_end == std::string::npos) {
    return NotFoundError("process {} can't be looked at", folder);
  }
  std::istringstream fields(stat.substr(name_end + 1));
  ProcessUsage usage;
  std::string field;
  for (int i = 1; i <= 22 && fields >> field; ++i) {
    if (i == 12 || i == 13) {
      usage.cpu_seconds += std::stod(field) / static_cast<double>(sysconf(_SC_CLK_TCK));
    }
    if (i == 22) usage.resident_bytes = std::stoull(field) * static_cast<uint64_t>(getpagesize());
  }
  return usage;
}

}  // namespace

double BusiestThreadSeconds(const ProcessUsage& before, const ProcessUsage& after) {
  double most = 0;
  for (const auto& [thread, seconds] : after.thread_cpu_seconds) {
    const auto earlier = before.thread_cpu_seconds.find(thread);
    const bool is_new = earlier == before.thread_cpu_seconds.end();
    most = std::max(most, is_new ? seconds : seconds - earlier->second);
  }
  return most;
}

absl::StatusOr<ProcessUsage> UsageOf(int process_id) {
  const std::string folder = fmt::format("/proc/{}", process_id);
  ASSIGN_OR_RETURN(ProcessUsage usage, UsageIn(folder));
  std::error_code ignored;
  for (const auto& task : std::filesystem::directory_iterator(folder + "/task", ignored)) {
    usage.thread_cpu_seconds[task.path().filename()] =
        UsageIn(task.path()).value_or(ProcessUsage()).cpu_seconds;
  }
  std::string field;
  std::istringstream counters(ContentsOf(folder + "/io"));
  while (counters >> field) {
    uint64_t value = 0;
    counters >> value;
    if (field == "write_bytes:") usage.written_bytes = value;
  }
  return usage;
}

}  // namespace nokv::bench
