#include "cmd/nokv/doctor/observe.h"
#include "engine/base/clock.h"
#include "engine/base/control_groups.h"
#include "engine/base/machine_memory.h"
#include "engine/vfs/file_system.h"

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/timex.h>
#include <unistd.h>

namespace nokv::doctor {
namespace {

// The type of a resource depends on the C library.
uint64_t SoftLimit(decltype(RLIMIT_NOFILE) resource) {
  rlimit limit = {};
  const bool is_limited = ::getrlimit(resource, &limit) == 0 && limit.rlim_cur != RLIM_INFINITY;
  return is_limited ? limit.rlim_cur : kUnlimited;
}

uint64_t NumberAfter(const std::string& text, std::string_view field) {
  const size_t at = text.find(field);
  return at == std::string::npos ? 0 : std::strtoull(text.c_str() + at + field.size(), nullptr, 10);
}

// `ulimit -u` counts the threads of all processes of a user, and doesn't bind root.
uint64_t ThreadsLeftForUser() {
  const uint64_t limit = SoftLimit(RLIMIT_NPROC);
  if (limit == kUnlimited || ::getuid() == 0) return kUnlimited;
  const std::vector<std::string> names =
      vfs::PosixFileSystem().List("/proc").value_or(std::vector<std::string>());
  const std::string own = std::to_string(::getpid());
  uint64_t used = 0;
  for (const std::string& name : names) {
    if (name == own || name.find_first_not_of("0123456789") != std::string::npos) continue;
    const std::string status = SystemFileText("/proc/" + name + "/status");
    if (NumberAfter(status, "\nUid:") == ::getuid()) used += NumberAfter(status, "\nThreads:");
  }
  return limit - std::min(limit, used);
}

// The limit of a cgroup also counts its other processes, such as those of a container.
uint64_t ThreadsLeftInGroup() {
  const auto smallest = [groups = ControlGroups::OfThisProcess()](const char* file) {
    return groups.Limit(
        {.version1_controller = "pids", .version1_name = file, .version2_name = file});
  };
  const uint64_t limit = smallest("pids.max");
  const uint64_t used = smallest("pids.current");  // The doctor is one of them.
  if (limit == kUnlimited || used == kUnlimited) return limit;
  return limit + 1 - std::min(limit + 1, used);
}

}  // namespace

std::string SystemFileText(const std::string& path) {
  constexpr size_t kTextBytesMax = 16 << 20;
  std::FILE* const file = std::fopen(path.c_str(), "re");
  if (file == nullptr) return {};
  std::string text;
  char bytes[4096];
  while (text.size() < kTextBytesMax) {
    const size_t size = std::fread(bytes, 1, sizeof(bytes), file);
    if (size == 0) break;
    text.append(bytes, size);
  }
  std::fclose(file);
  return text;
}

// Like the daemons, `nokv` has already raised its limit for open files as far as it may.
LimitFacts ObserveLimits() {
  return {.open_files = SoftLimit(RLIMIT_NOFILE),
          .file_bytes = SoftLimit(RLIMIT_FSIZE),
          .threads = std::min(ThreadsLeftForUser(), ThreadsLeftInGroup()),
          .address_bytes = SoftLimit(RLIMIT_AS),
          .memory_bytes = MemoryLimitBytes()};
}

ClockFacts ObserveClock() {
  ClockFacts facts{.now_ms = SystemClock().WallMillis()};
  timex question = {};  // Without `modes`, the call only reads.
  if (const int state = ::adjtimex(&question); state >= 0) {
    facts.is_synchronised = state != TIME_ERROR;
  }
  return facts;
}

TlsFacts ObserveTls(const Plan& plan, std::shared_ptr<tls::Certificates>& certificates) {
  tls::Settings settings = *plan.tls;
  settings.is_server |= !plan.is_node();  // daemon::Security loads them in the same way.
  TlsFacts facts;
  for (const std::string& path : {settings.ca_file, settings.cert_file, settings.key_file}) {
    facts.loading = CheckFileAnswers(path, plan.timeout);
    if (!facts.loading.ok()) return facts;
  }
  struct stat key = {};
  facts.is_key_public = ::stat(settings.key_file.c_str(), &key) == 0 && S_ISREG(key.st_mode) &&
                        (key.st_mode & S_IROTH) != 0;
  const absl::StatusOr<std::shared_ptr<tls::Certificates>> loaded =
      tls::Certificates::Load(settings, vfs::PosixFileSystem(), SystemClock());
  facts.loading = loaded.status();
  if (!loaded.ok()) return facts;
  certificates = *loaded;
  const std::shared_ptr<const tls::Material> material = certificates->Current();
  if (const auto chain = tls::Describe(material->cert_pem, ""); chain.ok()) {
    facts.own = chain->front();
  }
  facts.is_node = certificates->IsNode(material->identity);
  facts.certificate_validity = {material->certificate_start_ms, material->certificate_expiry_ms};
  facts.authority_validity = {material->authority_start_ms, material->authority_expiry_ms};
  return facts;
}

}  // namespace nokv::doctor
