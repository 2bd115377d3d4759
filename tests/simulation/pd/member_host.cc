#include "tests/simulation/pd/member_host.h"

#include "engine/vfs/fault_file_system.h"
#include "tests/simulation/cluster/disk_executor.h"
#include "tests/simulation/host.h"

#include <array>

namespace nokv::simulation {
namespace {

constexpr int64_t kDriftPpmMax = 200;
constexpr absl::Duration kWatchEvery = absl::Milliseconds(50);
constexpr uint64_t kWatchesPerDriverTick = 20;
constexpr uint64_t kRoomyDiskBytes = uint64_t{1} << 50;

absl::Status ScreenRequest(GroupWorld& world, HostId from, const pd::v1::MemberRequest& request,
                           const std::string& to) {
  if (world.refused.contains({from, to})) return UnavailableError("{}: connection refused", to);
  if (request.has_copy() && request.copy().start_key().empty()) world.Count("copies begun");
  if (request.has_copy() && !request.copy().start_key().empty()) {
    world.Count("later pages");
    if (world.on_page) world.on_page(from);
  }
  pd::v1::SetSchedulingRequest write;
  if (request.has_forward() && request.forward().type() == write.GetTypeName() &&
      write.ParseFromString(request.forward().request()) && world.IsObsolete(write)) {
    return UnavailableError("{}: the connection broke", to);
  }
  return absl::OkStatus();
}

}  // namespace

// The parts of the process, in the order of their construction.
struct MemberHost::Process {
  Process(GroupWorld& world, HostId host, vfs::FileSystem& disk, uint64_t wall_ms)
      : clock(world.queue, wall_ms),
        executor(world.queue, host,
                 {.delay_min = absl::ZeroDuration(), .delay_max = world.options.task_delay_max}),
        database_executor(world.queue, host, {.delay_max = world.options.disk_delay_max}),
        log_executor(world.queue, host, {.delay_max = world.options.disk_delay_max}),
        random(world.random().Next()),
        files(disk),
        network(world.calls, world.members, host,
                [&world, host](const pd::v1::MemberRequest& request, const std::string& to) {
                  return ScreenRequest(world, host, request, to);
                }) {
    clock.set_rate_ppm(static_cast<int64_t>(random.Uniform(2 * kDriftPpmMax + 1)) - kDriftPpmMax);
  }

  SimClock clock;
  DiskExecutor executor;
  DiskExecutor database_executor;
  DiskExecutor log_executor;
  Random random;
  vfs::FaultFileSystem files;
  SimMemberNetwork network;
  std::unique_ptr<pd::Member> member;
  uint64_t watches = 0;
  uint64_t users_version_min = 0;
};

MemberHost::MemberHost(GroupWorld& world, HostId host)
    : world_(world), host_(host), address_(MemberAddress(host)) {}

MemberHost::~MemberHost() { End(Ending::kKill); }

pd::Member* MemberHost::member() { return process_ == nullptr ? nullptr : process_->member.get(); }

pd::v1::MembersResponse MemberHost::View() {
  return member() == nullptr ? pd::v1::MembersResponse()
                             : member()->GetMembers().value_or(pd::v1::MembersResponse());
}

void MemberHost::Start(MemberFlags flags) {
  flags_ = std::move(flags);
  is_on_ = true;
  failure_ = absl::OkStatus();
  Launch();
}

void MemberHost::Init() { new_cluster_id_ = pd::NewIdentity(world_.random()); }

void MemberHost::Launch() {
  if (!is_on_ || process_ != nullptr) return;
  process_ = std::make_unique<Process>(world_, host_, *disk_,
                                       world_.NowMs() + static_cast<uint64_t>(clock_error_ms_));
  pd::MemberOptions options{
      .placement = {.directory = kMemberDirectory, .cluster_id = flags_.cluster_id},
      .first_regions = {Region{.id = 1, .peers = {Peer{.id = 2, .store = 1}}}},
      .address = flags_.advertised.empty() ? address_ : flags_.advertised,
      .join = flags_.join,
      .log_entries_kept = world_.options.log_entries_kept,
      .page_bytes = world_.options.page_bytes,
      .expected_cluster_id = flags_.expected_cluster_id};
  options.placement.gc.lag_ms = 5'000;
  absl::StatusOr<std::unique_ptr<pd::Member>> opened =
      pd::Member::Open(options, {.files = process_->files,
                                 .clock = process_->clock,
                                 .random = process_->random,
                                 .executor = process_->executor,
                                 .database_executor = process_->database_executor,
                                 .log_executor = process_->log_executor,
                                 .network = process_->network,
                                 .faults = [this] { return faults_; }});
  if (!opened.ok()) {
    failure_ = opened.status();
    return TurnOff(Ending::kKill);
  }
  process_->member = *std::move(opened);
  world_.members[address_] = member();
  world_.calls.Listen(host_, address_);
  world_.queue.After(host_, absl::ZeroDuration(), [this] { Tick(); });
  world_.queue.After(host_, kWatchEvery, [this] { Watch(); });
}

void MemberHost::Tick() {
  world_.queue.After(host_, member()->Tick(), [this] { Tick(); });
}

void MemberHost::Watch() {
  if (process_->files.dead()) return;
  const uint64_t cluster_id = View().cluster_id();
  world_.oracle.SawCluster(cluster_id);
  if (cluster_id != 0) new_cluster_id_ = 0;
  if (new_cluster_id_ != 0) {
    pd::v1::MemberRequest request;
    request.mutable_init()->set_cluster_id(new_cluster_id_);
    member()->Handle(std::move(request), [](const auto&) {});
  }
  const std::shared_ptr<const users::UserSet> known = member()->user_directory().Current();
  if (known != nullptr && known->version() < process_->users_version_min) {
    world_.oracle.Violate(address_ + " has published older users than it may");
  }
  if (known != nullptr) process_->users_version_min = known->version();
  failure_ = member()->health();
  if (!failure_.ok()) return TurnOff(Ending::kKill);
  if (++process_->watches % kWatchesPerDriverTick == 0) {
    if (const auto driver = member()->driver()) driver->Tick();
  }
  world_.queue.After(host_, kWatchEvery, [this] { Watch(); });
}

void MemberHost::End(Ending ending) {
  if (process_ == nullptr) return;
  world_.members.erase(address_);
  ending == Ending::kKill ? world_.calls.Kill(host_) : world_.calls.Vanish(host_);
  process_->files.Kill();
  process_.reset();
  world_.queue.Kill(host_);
  disk_->SetCapacityBytes(kRoomyDiskBytes);
  if (ending == Ending::kKill) return disk_->KillProcess();
  static constexpr std::array kModes = {vfs::PowerCutMode::kKeepNothing,
                                        vfs::PowerCutMode::kKeepEverything,
                                        vfs::PowerCutMode::kRandom, vfs::PowerCutMode::kReorder};
  disk_->PowerCut(world_.random(), kModes[world_.random().Uniform(kModes.size())]);
}

void MemberHost::TurnOff(Ending ending) {
  is_on_ = false;
  End(ending);
}

void MemberHost::Restart(Ending ending, absl::Duration pause) {
  if (process_ == nullptr) return;
  world_.Count(ending == Ending::kKill ? "kills" : "power cuts");
  End(ending);
  world_.queue.After(kWorld, pause, [this] { Launch(); });
}

void MemberHost::RestartWithinChange(uint64_t change, Ending ending, absl::Duration pause) {
  if (process_ == nullptr) return;
  const auto die = [this, ending, pause] {
    world_.Count("deaths within a write");
    world_.queue.After(kWorld, absl::ZeroDuration(),
                       [this, ending, pause] { Restart(ending, pause); });
  };
  process_->files.CrashAt({.mutation = process_->files.mutation_count() + change,
                           .short_bytes = world_.random().Uniform(100),
                           .then = die});
}

void MemberHost::RestartGently(absl::Duration pause) {
  if (process_ != nullptr) AwaitLeave(absl::Seconds(1), pause);
}

void MemberHost::AwaitLeave(absl::Duration patience, absl::Duration pause) {
  constexpr absl::Duration kStep = absl::Milliseconds(10);
  world_.queue.After(host_, kStep, [this, left = patience - kStep, pause] {
    if (!member()->Leave() && left > absl::ZeroDuration()) return AwaitLeave(left, pause);
    world_.Count("gentle restarts");
    Restart(Ending::kKill, pause);
  });
}

void MemberHost::Spare() {
  faults_.clear();
  if (process_ == nullptr) return;
  SetDiskFull(false);
  process_->files.ClearFaults();
  process_->log_executor.SetSlowness(absl::ZeroDuration());
}

void MemberHost::SetClockError(int64_t error_ms) {
  if (process_ != nullptr) process_->clock.JumpWall(error_ms - clock_error_ms_);
  clock_error_ms_ = error_ms;
}

void MemberHost::PauseMachine(absl::Duration duration) {
  if (process_ != nullptr) process_->clock.PauseMachine(host_, duration);
}

void MemberHost::StallDisk(absl::Duration duration) {
  if (process_ == nullptr) return;
  if (duration == absl::InfiniteDuration()) return process_->log_executor.SetSlowness(duration);
  process_->log_executor.Stall(duration);
  process_->database_executor.Stall(duration);
}

void MemberHost::SlowDisk(absl::Duration delay) {
  if (process_ != nullptr) process_->log_executor.SetSlowness(delay);
}

// The log's segments are allocated in advance. So only a disk that copies on write refuses at once.
void MemberHost::SetDiskFull(bool is_full) {
  if (process_ == nullptr) return;
  disk_->SetCapacityBytes(is_full ? disk_->UsedBytes() : kRoomyDiskBytes);
  if (!is_full) return process_->files.SetHook({});
  process_->files.SetHook([&world = world_](const vfs::Operation& operation) {
    if (operation.kind != vfs::OperationKind::kSegmentWrite) return vfs::FaultAction::Pass();
    world.Count("writes to a full disk");
    return vfs::FaultAction::Fail(ResourceExhaustedError("{}: no space", operation.path));
  });
}

std::unique_ptr<vfs::MemFileSystem> MemberHost::CopyDisk() const {
  std::unique_ptr<vfs::MemFileSystem> copy = disk_->Clone();
  copy->KillProcess();
  return copy;
}

}  // namespace nokv::simulation
