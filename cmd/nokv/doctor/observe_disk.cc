// A child process makes all calls that touch the disk. A thread that hangs in the kernel would keep
// the whole process from ending.
#include "cmd/nokv/doctor/observe.h"
#include "engine/base/clock.h"
#include "engine/vfs/posix_io.h"

#include <absl/strings/numbers.h>
#include <absl/strings/str_split.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <csignal>
#include <cstdlib>
#include <fcntl.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/wait.h>
#include <type_traits>
#include <unistd.h>

namespace nokv::doctor {
namespace {

constexpr size_t kAppendBytes = 4096;
constexpr uint64_t kSyncingNanosMax = 2'000'000'000;  // No further sync begins after this time.
constexpr int kDiskTickMillis = 100;

// A pipe delivers a message of this size as a whole.
static_assert(std::is_trivially_copyable_v<DiskProbe> && sizeof(DiskProbe) <= PIPE_BUF);

std::string ParentOf(std::string path) {
  while (path.size() > 1 && path.ends_with('/')) path.pop_back();
  const size_t slash = path.rfind('/');
  return slash == std::string::npos ? "." : path.substr(0, std::max<size_t>(slash, 1));
}

// Returns the directory or its nearest parent that exists.
std::string FindExisting(std::string path, DiskProbe& probe) {
  struct stat status = {};
  while (::stat(path.c_str(), &status) != 0) {
    const int error = errno;
    // A link to nowhere is in the way too. It often points to a disk that is not mounted.
    if (error != ENOENT || ::lstat(path.c_str(), &status) == 0 || ParentOf(path) == path) {
      probe.path_error = error;
      return path;
    }
    path = ParentOf(path);
    ++probe.missing_levels;
  }
  if (!S_ISDIR(status.st_mode)) probe.path_error = ENOTDIR;
  return path;
}

// Only asks for the lock. Taking it could make a program fail that starts at this moment.
void LookAtLock(const std::string& directory, DiskProbe& probe) {
  const std::string path = directory + "/LOCK";
  if (::access(path.c_str(), R_OK | W_OK) != 0 && errno == EACCES) probe.lock_file_error = EACCES;
  const vfs::FileDescriptor file(::open(path.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC));
  struct flock lock = {};
  lock.l_type = F_WRLCK;
  lock.l_whence = SEEK_SET;
  if (file.get() < 0 || ::fcntl(file.get(), F_OFD_GETLK, &lock) != 0) return;
  probe.is_locked = lock.l_type != F_UNLCK;
  char text[32] = {};
  // Readers don't write their IDs into the file.
  if (lock.l_type == F_WRLCK && ::pread(file.get(), text, sizeof(text) - 1, 0) > 0 &&
      !absl::SimpleAtoi(text, &probe.lock_holder)) {
    probe.lock_holder = 0;
  }
}

void LookAtFileSystem(const std::string& directory, DiskProbe& probe) {
  const vfs::FileDescriptor opened(::open(directory.c_str(), O_PATH | O_CLOEXEC));
  const std::string info = SystemFileText(fmt::format("/proc/self/fdinfo/{}", opened.get()));
  constexpr std::string_view kField = "mnt_id:";
  if (const size_t at = info.find(kField); at != std::string::npos) {
    probe.mount_id = std::atoi(info.c_str() + at + kField.size());
  }
  struct statvfs space = {};
  if (::statvfs(directory.c_str(), &space) != 0) return;
  probe.is_read_only = (space.f_flag & ST_RDONLY) != 0;
  // As on the page, the blocks that only root may use don't count.
  probe.capacity_bytes = uint64_t{space.f_blocks - space.f_bfree + space.f_bavail} * space.f_frsize;
  probe.free_bytes = uint64_t{space.f_bavail} * space.f_frsize;
  probe.inodes = space.f_files;
  probe.free_inodes = space.f_favail;
}

// The file has no name, so it is gone whenever the process ends. Returns -1 and sets errno if that
// fails.
int OpenNamelessFile(const std::string& directory) {
  const int nameless = ::open(directory.c_str(), O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);
  if (nameless >= 0 || (errno != EOPNOTSUPP && errno != EISDIR)) return nameless;
  std::string path = directory + "/.nokv-doctor-XXXXXX";
  const int named = ::mkostemp(path.data(), O_CLOEXEC);
  if (named >= 0) ::unlink(path.c_str());
  return named;
}

void SendProbe(int pipe, const DiskProbe& probe) {
  if (::write(pipe, &probe, sizeof(probe)) < 0) ::_exit(1);
}

void TimeSyncs(const std::string& directory, int pipe, DiskProbe& probe) {
  const std::string bytes(kAppendBytes, 'x');
  const vfs::FileDescriptor file(OpenNamelessFile(directory));
  if (file.get() < 0) {
    probe.sync_error = errno;
    return;
  }
  Clock& clock = SystemClock();
  const uint64_t end_nanos = clock.MonotonicNanos() + kSyncingNanosMax;
  do {
    const uint64_t begin_nanos = clock.MonotonicNanos();
    if (::write(file.get(), bytes.data(), bytes.size()) < 0 || ::fdatasync(file.get()) != 0) {
      probe.sync_error = errno;
      return;
    }
    probe.sync_micros[probe.syncs++] = (clock.MonotonicNanos() - begin_nanos) / 1000;
    SendProbe(pipe, probe);
  } while (probe.syncs < kSyncsMax && clock.MonotonicNanos() < end_nanos);
}

void ProbeDirectory(const std::string& directory, int pipe, DiskProbe& probe) {
  const std::string existing = FindExisting(directory, probe);
  if (probe.path_error != 0) return;
  const bool exists = probe.missing_levels == 0;
  if (::access(existing.c_str(), W_OK | X_OK | (exists ? R_OK : 0)) != 0)
    probe.access_error = errno;
  if (exists) LookAtLock(existing, probe);
  LookAtFileSystem(existing, probe);
  probe.step = DiskProbe::Step::kSyncing;
  SendProbe(pipe, probe);
  if (probe.access_error == 0) TimeSyncs(existing, pipe, probe);
}

using ChildWork = std::function<void(int pipe, DiskProbe& probe)>;

[[noreturn]] void RunDiskChild(const ChildWork& work, int pipe) {
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);
  // A reader of the doctor's output would otherwise wait for this process too.
  const int nowhere = ::open("/dev/null", O_RDWR);
  for (const int standard : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}) ::dup2(nowhere, standard);

  DiskProbe probe;
  work(pipe, probe);
  probe.step = DiskProbe::Step::kDone;
  SendProbe(pipe, probe);
  ::_exit(0);
}

// Returns the child's last message.
DiskProbe AwaitProbe(int pipe, absl::Duration timeout, const Tick& tick) {
  Clock& clock = SystemClock();
  DiskProbe probe;
  uint64_t heard_nanos = clock.MonotonicNanos();
  while (probe.step != DiskProbe::Step::kDone) {
    pollfd wanted = {.fd = pipe, .events = POLLIN, .revents = 0};
    if (::poll(&wanted, 1, kDiskTickMillis) > 0) {
      if (::read(pipe, &probe, sizeof(probe)) <= 0) break;
      heard_nanos = clock.MonotonicNanos();
    } else if (absl::Nanoseconds(clock.MonotonicNanos() - heard_nanos) >= timeout) {
      break;
    }
    tick();
  }
  return probe;
}

// Fills in only `start_error` and `probe`.
DiskFacts ProbeInChild(const ChildWork& work, absl::Duration timeout, const Tick& tick) {
  int ends[2] = {};
  if (::pipe2(ends, O_CLOEXEC) != 0) return {.start_error = errno};
  const vfs::FileDescriptor reading(ends[0]);
  const pid_t child = ::fork();
  if (child == 0) RunDiskChild(work, ends[1]);
  const int fork_error = errno;
  ::close(ends[1]);
  if (child < 0) return {.start_error = fork_error};

  const DiskProbe probe = AwaitProbe(reading.get(), timeout, tick);
  const bool is_done = probe.step == DiskProbe::Step::kDone;
  if (!is_done) ::kill(child, SIGKILL);
  ::waitpid(child, nullptr, is_done ? 0 : WNOHANG);
  return {.probe = probe};
}

// The kernel writes blanks and backslashes in paths as \ooo.
std::string WithoutOctal(std::string_view text) {
  std::string plain;
  for (size_t at = 0; at < text.size(); ++at) {
    if (text[at] != '\\' || at + 3 >= text.size()) {
      plain += text[at];
      continue;
    }
    plain +=
        static_cast<char>(std::strtol(std::string(text.substr(at + 1, 3)).c_str(), nullptr, 8));
    at += 3;
  }
  return plain;
}

}  // namespace

// A line is: ID PARENT DEVICE ROOT POINT OPTIONS [TAG...] - TYPE SOURCE OPTIONS
std::optional<Mount> FindMount(std::string_view table, int mount_id) {
  const std::string id = std::to_string(mount_id);
  for (const absl::string_view line : absl::StrSplit(AbslView(table), '\n')) {
    const std::vector<std::string> fields = absl::StrSplit(line, ' ');
    if (fields.size() < 10 || fields[0] != id) continue;
    const auto dash = std::find(fields.begin() + 6, fields.end(), "-");
    if (fields.end() - dash < 4) continue;
    Mount mount{.type = dash[1], .point = WithoutOctal(fields[4])};
    const std::string options = fields[5] + "," + dash[3];
    mount.options = absl::StrSplit(options, ',');
    return mount;
  }
  return std::nullopt;
}

absl::Status CheckFileAnswers(const std::string& path, absl::Duration timeout) {
  // The child makes only system calls, because the lookup of a name may have left a thread.
  const auto read_a_byte = [&path](int /*pipe*/, DiskProbe& /*probe*/) {
    char byte = 0;
    [[maybe_unused]] const ssize_t ignored = ::pread(::open(path.c_str(), O_RDONLY), &byte, 1, 0);
  };
  const DiskFacts facts = ProbeInChild(read_a_byte, timeout, [] {});
  if (facts.start_error != 0 || facts.probe.step == DiskProbe::Step::kDone) return absl::OkStatus();
  return absl::DeadlineExceededError(
      fmt::format("{} can't be read within {}; use a plain file on a disk that works", path,
                  absl::FormatDuration(timeout)));
}

DiskFacts ObserveDisk(const std::string& directory, absl::Duration timeout, const Tick& tick) {
  DiskFacts facts = ProbeInChild(std::bind_front(ProbeDirectory, directory), timeout, tick);
  facts.existing = directory;
  for (uint32_t level = 0; level < facts.probe.missing_levels; ++level) {
    facts.existing = ParentOf(facts.existing);
  }
  facts.mount = FindMount(SystemFileText("/proc/self/mountinfo"), facts.probe.mount_id);
  return facts;
}

}  // namespace nokv::doctor
