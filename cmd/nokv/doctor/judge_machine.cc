#include "cmd/nokv-redis/descriptors.h"
#include "cmd/nokv/doctor/judge.h"
#include "ops/text/text.h"

#include <algorithm>
#include <cerrno>
#include <system_error>

namespace nokv::doctor {
namespace {

constexpr uint64_t kOpenFilesMin = 64;
constexpr uint64_t kOpenFilesWanted = 8192;
constexpr size_t kHandshakesMax = 1024;
constexpr uint64_t kFileBytesMin = 128 << 20;
constexpr uint64_t kThreadsWanted = 128;
constexpr uint64_t kIdleAddressBytes = 256 << 20;
constexpr uint64_t kDefaultMemoryBytes = 512 << 20;
constexpr uint64_t kEarliestMs = 1'735'689'600'000;  // The year 2025 begins.
constexpr uint64_t kLatestMs = 4'102'444'800'000;    // The year 2100 begins.
constexpr uint64_t kCallsMax = 128;

std::string RaiseLimit(char letter, std::string_view setting, const std::string& value) {
  return fmt::format("set it to {} with `ulimit -{}`, or with {}= of the service", value, letter,
                     setting);
}

Line JudgeOpenFiles(const Plan& plan, uint64_t limit) {
  const std::string check = "open files";
  if (limit == kUnlimited) return {check, kFine, "no limit"};
  const std::string text = fmt::format("at most {}", limit);
  const bool is_redis = plan.clients_max != 0;
  const uint64_t wanted =
      is_redis ? plan.clients_max + redis::kReservedDescriptors + (plan.tls ? kHandshakesMax : 0)
               : kOpenFilesWanted;
  const std::string raise = RaiseLimit('n', "LimitNOFILE", fmt::format("{} or more", wanted));
  if (limit < kOpenFilesMin) {
    return {check, kOpenFilesTooLow, text + ", which a nearly idle process uses up", raise};
  }
  if (is_redis) {
    const size_t handshakes = plan.tls ? redis::HandshakesWithin(limit, kHandshakesMax) : 0;
    const size_t clients = redis::ClientsWithin(limit - handshakes, plan.clients_max);
    if (clients >= plan.clients_max) return {check, kFine, text};
    return {
        check, kOpenFilesLow,
        fmt::format("{}, so only {} of {} clients can connect", text, clients, plan.clients_max),
        raise + "; or lower --maxclients"};
  }
  if (limit >= wanted) return {check, kFine, text};
  return {check, kOpenFilesLow,
          fmt::format("{}, so reads get slower from {} files of data on", text, limit / 2), raise};
}

Line JudgeFileSize(uint64_t limit) {
  const std::string check = "file size";
  const std::string text = "at most " + cli::HumanBytes(limit);
  const std::string raise = RaiseLimit('f', "LimitFSIZE", "unlimited");
  if (limit < kFileBytesMin) {
    return {check, kFileSizeTooLow, text + "; the files of a database grow larger", raise};
  }
  return {check, kFileSizeLow, text + "; a large value or an RDB file may need more", raise};
}

Line JudgeThreads(const Plan& plan, uint64_t limit) {
  const std::string check = "processes";
  const std::string text = "room for " + cli::Counted(limit, "thread", "threads");
  if (limit >= kThreadsWanted) return {check, kFine, text};
  const std::string raise = fmt::format(
      "allow {} more with `ulimit -u`, TasksMax= of the service, or the container's limit",
      kThreadsWanted - limit);
  const uint64_t needed = plan.program == Program::kStore ? 24 : plan.is_node() ? 16 : 8;
  if (limit >= needed) {
    return {check, kProcessesLow, text + "; the program ends if it can't start one", raise};
  }
  return {check, kProcessesTooLow, fmt::format("{}; the program needs more than {}", text, needed),
          raise};
}

// Returns 0 for a program without --memory.
uint64_t BufferBytes(const Plan& plan, const LimitFacts& facts) {
  if (plan.program == Program::kGateway && plan.memory_bytes) return *plan.memory_bytes;
  if (plan.program == Program::kPd || plan.program == Program::kGateway) return 0;
  return plan.memory_bytes.value_or(std::min(kDefaultMemoryBytes, facts.memory_bytes / 2));
}

Line JudgeAddressSpace(const Plan& plan, const LimitFacts& facts) {
  const std::string check = "address space";
  const uint64_t limit = facts.address_bytes;
  const std::string text = "at most " + cli::HumanBytes(limit);
  const std::string raise = RaiseLimit('v', "LimitAS", "unlimited");
  if (limit < kIdleAddressBytes || limit - kIdleAddressBytes < BufferBytes(plan, facts)) {
    return {check, kAddressSpaceTooLow, text + ", less than the program and its buffers need",
            raise};
  }
  return {check, kAddressSpaceLow, text + "; mapped files and stacks count too", raise};
}

Line JudgeMemory(const Plan& plan, const LimitFacts& facts) {
  const std::string check = "memory";
  const std::string limit = cli::HumanBytes(facts.memory_bytes);
  const uint64_t buffers = BufferBytes(plan, facts);
  if (buffers == 0) return {check, kFine, limit};
  const std::string text = fmt::format("{}, and --memory is {}", limit, cli::HumanBytes(buffers));
  const std::string lower = fmt::format("lower --memory to {}MiB, or give the program more memory",
                                        facts.memory_bytes / 2 >> 20);
  if (buffers > facts.memory_bytes) {
    return {check, kMemoryTooLow, text + ", so the program refuses to start", lower};
  }
  const bool is_whole_process = plan.program == Program::kGateway;
  if (is_whole_process || buffers <= facts.memory_bytes / 4 * 3) return {check, kFine, text};
  return {check, kMemoryLow, text + ", which leaves little for requests and the page cache", lower};
}

bool IsSamePort(const net::Address& a, const net::Address& b) {
  return a.port != 0 && a.port == b.port &&
         (a.host == b.host || net::IsWildcard(a) || net::IsWildcard(b));
}

Line JudgePort(const Port& port, const PortFacts& facts) {
  const std::string check = "port";
  const std::string name = fmt::format("{} {}", port.flag, net::ToText(port.address));
  const std::string use_own = "use an address that `ip address` shows, or 0.0.0.0";
  if (!facts.lookup_failure.empty()) {
    return {check, kPortNotLocal, fmt::format("{} is not known: {}", name, facts.lookup_failure),
            use_own};
  }
  switch (facts.bind_error) {
    case 0:
      return {check, kFine, name + " is free"};
    case EADDRINUSE:
      return {
          check, kPortInUse, name + " is in use",
          fmt::format("stop the program that `ss -ltnp sport = {}` shows, or choose another port",
                      port.address.port)};
    case EACCES:
      return {check, kPortPrivileged, name + " needs a privilege that this user lacks",
              "choose a port from 1024 on, or give the program CAP_NET_BIND_SERVICE"};
    case EADDRNOTAVAIL:
      return {check, kPortNotLocal, name + " is not an address of this machine", use_own};
    default:
      return {check, kPortNotLocal,
              fmt::format("{}: {}", name, std::generic_category().message(facts.bind_error)),
              use_own};
  }
}

}  // namespace

Lines JudgeLimits(const Plan& plan, const LimitFacts& facts) {
  Lines lines = {JudgeOpenFiles(plan, facts.open_files)};
  // Most machines have none of these three limits, and then the report leaves them out.
  if (facts.file_bytes != kUnlimited && !plan.directory.empty()) {
    lines.push_back(JudgeFileSize(facts.file_bytes));
  }
  if (facts.threads != kUnlimited) lines.push_back(JudgeThreads(plan, facts.threads));
  if (facts.address_bytes != kUnlimited) lines.push_back(JudgeAddressSpace(plan, facts));
  lines.push_back(JudgeMemory(plan, facts));
  return lines;
}

// gRPC gets the first half of each limit. A call needs up to two threads, with their stacks, and a
// few descriptors.
size_t CallsWithin(const LimitFacts& facts) {
  if (facts.threads < 32 || facts.open_files < kOpenFilesMin || facts.address_bytes < 1 << 30) {
    return 0;
  }
  return std::min({kCallsMax, facts.threads / 4, facts.open_files / 8, facts.address_bytes >> 26});
}

Line JudgeClock(const ClockFacts& facts) {
  const std::string check = "clock";
  const std::string now = absl::FormatTime("%Y-%m-%d %H:%M:%S UTC",
                                           absl::FromUnixMillis(static_cast<int64_t>(facts.now_ms)),
                                           absl::UTCTimeZone());
  const std::string use_ntp = "run an NTP client, such as systemd-timesyncd or chrony";
  if (facts.now_ms < kEarliestMs || facts.now_ms >= kLatestMs) {
    return {check, kWrongDate, now + " can't be right, and keys expire by this clock",
            "set the date, and " + use_ntp};
  }
  if (!facts.is_synchronised) {
    return {check, kFine, now + "; the kernel does not tell whether it is synchronised"};
  }
  if (*facts.is_synchronised) return {check, kFine, now + ", synchronised"};
  return {check, kNotSynchronised, now + ", not synchronised", use_ntp};
}

Lines JudgePorts(const Plan& plan, const std::vector<PortFacts>& facts) {
  if (plan.ports.empty()) return {{"port", kNotChecked, "add --addr or --metrics-addr"}};
  Lines lines;
  for (size_t i = 0; i < plan.ports.size(); ++i) {
    const Port& port = plan.ports[i];
    lines.push_back(JudgePort(port, facts[i]));
    if (i == 0 || !IsSamePort(plan.ports[0].address, port.address)) continue;
    lines.back() = {"port", kPortInUse,
                    fmt::format("{} {} is also the port of {}", port.flag,
                                net::ToText(port.address), plan.ports[0].flag),
                    "give each its own port"};
  }
  return lines;
}

}  // namespace nokv::doctor
