#include "cmd/nokv/doctor/judge.h"
#include "ops/text/text.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <system_error>

namespace nokv::doctor {
namespace {

using cli::HumanBytes;

constexpr uint64_t kDatabaseBytesMin = 24 << 20;
constexpr uint64_t kStoreBytesMin = 512 << 20;
constexpr uint64_t kDatabaseBytesLow = 512 << 20;
constexpr uint64_t kStoreBytesLow = 1 << 30;
constexpr uint64_t kInodesMin = 32;
constexpr uint64_t kTableBytes = 4 << 20;
constexpr uint64_t kSlowMedianMicros = 100'000;
constexpr uint64_t kSlowWorstMicros = 1'000'000;

constexpr std::array<std::string_view, 13> kNetworkTypes = {
    "9p",     "afs", "beegfs", "ceph", "cifs",   "glusterfs", "gpfs",
    "lustre", "nfs", "nfs4",   "smb3", "vboxsf", "virtiofs"};

constexpr char kUseLocalDisk[] = "put --workdir on a local disk with ext4 or XFS";

std::string ErrorText(int error) { return std::generic_category().message(error); }

Line JudgeDirectory(const Plan& plan, const DiskFacts& facts) {
  const std::string check = "directory";
  const DiskProbe& probe = facts.probe;
  const std::string& path = plan.directory;
  const std::string give_it =
      "run as the user of the service, or give it the directory with chown -R";
  if (probe.path_error == EACCES) {
    return {check, kDirectoryNotWritable, fmt::format("this user may not reach {}", path), give_it};
  }
  if (probe.path_error != 0) {
    return {check, kDirectoryUnusable,
            fmt::format("{} can't be a directory: {}", path,
                        probe.path_error == ENOENT ? "a link points to nothing"
                                                   : ErrorText(probe.path_error)),
            "correct --workdir, or mount the disk that belongs there"};
  }
  if (probe.is_locked) {
    return {check, kDirectoryInUse,
            fmt::format("{} uses {}",
                        probe.lock_holder > 0 ? fmt::format("process {}", probe.lock_holder)
                                              : "another process",
                        path),
            "unless that is the program that you check, stop it or choose another --workdir"};
  }
  if (probe.is_read_only) return {check, kNotChecked, "the file system is read-only"};
  if (probe.access_error != 0) {
    return {check, kDirectoryNotWritable,
            fmt::format("this user may not write in {}", facts.existing), give_it};
  }
  if (probe.lock_file_error != 0) {
    return {check, kDirectoryNotWritable,
            fmt::format("this user may not write the file LOCK in {}", path), give_it};
  }
  if (probe.missing_levels == 0) return {check, kFine, path + " is writable and not in use"};
  return {check, kFine, fmt::format("{} can be created in {}", path, facts.existing)};
}

Line JudgeFileSystem(const DiskFacts& facts) {
  const std::string check = "file system";
  const Mount mount = facts.mount.value_or(Mount());
  const std::string name =
      facts.mount ? fmt::format("{} at {}", mount.type, mount.point) : facts.existing;
  const auto has = [&mount](std::string_view option) {
    return std::count(mount.options.begin(), mount.options.end(), option) > 0;
  };
  if (facts.probe.is_read_only) {
    return {check, kReadOnly, name + " is read-only",
            "mount it for writing; if the kernel has made it read-only, its log says why"};
  }
  if (!facts.mount) return {check, kNotChecked, "/proc/self/mountinfo does not list it"};
  if (mount.type == "tmpfs" || mount.type == "ramfs" || mount.type == "devtmpfs") {
    return {check, kInMemory, name + " is in memory, so a restart of the machine loses all data",
            kUseLocalDisk};
  }
  if (mount.type == "overlay") {
    return {check, kOverlay, name + " is usually a container's own, and is deleted with it",
            "put --workdir on a volume"};
  }
  const bool is_fuse = mount.type.starts_with("fuse");
  if (is_fuse || std::count(kNetworkTypes.begin(), kNetworkTypes.end(), mount.type) > 0) {
    return {check, kNotLocal,
            fmt::format("{} is served {}, so syncs and locks may be unreliable", name,
                        is_fuse ? "by a program" : "by another machine"),
            kUseLocalDisk};
  }
  if (has("nobarrier") || has("barrier=0")) {
    return {check, kNoBarrier, name + " has no barriers, so a power loss can take synced writes",
            "mount it without nobarrier, unless the disk's cache survives a power loss"};
  }
  return {check, kFine, name};
}

Line JudgeSpace(const Plan& plan, const DiskProbe& probe) {
  const std::string check = "free space";
  if (probe.capacity_bytes == 0) return {check, kNotChecked, "the file system does not tell"};
  const std::string amount =
      fmt::format("{} of {}", HumanBytes(probe.free_bytes), HumanBytes(probe.capacity_bytes));
  const std::string make_room = "delete other files, or use a larger disk";
  const bool is_store = plan.program == Program::kStore;
  const uint64_t needed = is_store ? kStoreBytesMin : kDatabaseBytesMin;
  if (probe.free_bytes < needed) {
    return {check, kSpaceTooLow,
            fmt::format("{}; writes need at least {}", amount, HumanBytes(needed)), make_room};
  }
  const bool may_be_store = is_store || plan.program == Program::kAny;
  const uint64_t wanted = may_be_store ? kStoreBytesLow : kDatabaseBytesLow;
  if (probe.free_bytes >= wanted) return {check, kFine, amount};
  return {check, kSpaceLow,
          fmt::format("{}; below {} the disk counts as nearly full", amount, HumanBytes(wanted)),
          make_room};
}

Line JudgeInodes(const DiskProbe& probe) {
  const std::string check = "inodes";
  if (probe.inodes == 0) return {check, kFine, "no fixed number"};
  const std::string amount = fmt::format("{} free", probe.free_inodes);
  const std::string make_room = "delete other files, or create the file system with more inodes";
  if (probe.free_inodes < kInodesMin) {
    return {check, kInodesTooLow, fmt::format("{}; a database needs {}", amount, kInodesMin),
            make_room};
  }
  if (probe.free_inodes >= probe.free_bytes / kTableBytes) return {check, kFine, amount};
  return {check, kInodesLow,
          fmt::format("{}; they may end at {} of data, before the space does", amount,
                      HumanBytes(probe.free_inodes * kTableBytes)),
          make_room};
}

Line HangingDisk(const std::string& check, const Plan& plan) {
  return {check, kDiskHangs,
          fmt::format("the disk of {} has not answered for {}", plan.directory,
                      absl::FormatDuration(plan.timeout)),
          "read the system's log, and look for other load on the disk"};
}

Line JudgeSyncs(const Plan& plan, const DiskProbe& probe) {
  const std::string check = "fdatasync";
  if (probe.step != DiskProbe::Step::kDone) return HangingDisk(check, plan);
  if (probe.access_error != 0) return {check, kNotChecked, "it needs a writable directory"};
  // Other lines report these causes.
  const bool is_full =
      probe.free_bytes < kDatabaseBytesMin || (probe.inodes != 0 && probe.free_inodes < kInodesMin);
  if (probe.sync_error == EFBIG ||
      (probe.sync_error == ENOSPC && is_full && probe.capacity_bytes != 0)) {
    return {check, kNotChecked, "there is no room for a small file"};
  }
  if (probe.sync_error != 0 || probe.syncs == 0) {
    return {check, kSyncFails, "a small file can't be written: " + ErrorText(probe.sync_error),
            "read the system's log, and check the disk and this user's quota"};
  }
  std::vector<uint64_t> times(probe.sync_micros.begin(), probe.sync_micros.begin() + probe.syncs);
  std::sort(times.begin(), times.end());
  const uint64_t median = times[times.size() / 2];
  const std::string text = fmt::format(
      "median {:.2f} ms, worst {:.2f} ms, of {}", static_cast<double>(median) / 1000,
      static_cast<double>(times.back()) / 1000, cli::Counted(times.size(), "append", "appends"));
  if (median < kSlowMedianMicros && times.back() < kSlowWorstMicros) return {check, kFine, text};
  return {check, kSyncSlow, text + "; each durable write waits for one",
          "look for other load on the disk, or use a faster one"};
}

}  // namespace

Lines JudgeDisk(const Plan& plan, const DiskFacts& facts) {
  if (facts.start_error != 0) {
    return {{"directory", kNotChecked,
             "the check needs a second process: " + ErrorText(facts.start_error)}};
  }
  const DiskProbe& probe = facts.probe;
  if (probe.step == DiskProbe::Step::kLooking) return {HangingDisk("directory", plan)};
  if (probe.path_error != 0) return {JudgeDirectory(plan, facts)};
  return {JudgeDirectory(plan, facts), JudgeFileSystem(facts), JudgeSpace(plan, probe),
          JudgeInodes(probe), JudgeSyncs(plan, probe)};
}

}  // namespace nokv::doctor
