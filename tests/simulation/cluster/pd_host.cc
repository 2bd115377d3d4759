#include "tests/simulation/cluster/pd_host.h"

#include <algorithm>
#include <utility>

namespace nokv::simulation {
namespace {

// Members ask for a tick every 10 ms. One for each heartbeat is enough here, and much cheaper.
constexpr absl::Duration kMemberTickMin = absl::Milliseconds(50);

pd::MemberOptions MemberOptionsOf(uint64_t number, const PdHostOptions& host) {
  pd::MemberOptions options{.placement = {.directory = "/pd"},
                            .first_regions = host.regions,
                            .address = fmt::format("pd{}", number),
                            .skips_init = number == 1};
  if (number > 1) options.join = {kPdAddress};
  pd::PlacementOptions& placement = options.placement;
  // Regions change only when a test asks for it.
  placement.merge_after = host.merge_after;
  placement.balances_replicas = host.balances_replicas;
  if (host.gc_lag) {
    placement.gc.lag_ms = static_cast<uint64_t>(absl::ToInt64Milliseconds(*host.gc_lag));
  }
  if (host.down_after) {
    pd::LivenessOptions& liveness = placement.liveness;
    liveness.down_after_ms = static_cast<uint64_t>(absl::ToInt64Milliseconds(*host.down_after));
    liveness.disconnected_after_ms =
        std::min(liveness.disconnected_after_ms, liveness.down_after_ms);
  }
  return options;
}

}  // namespace

PdHost::Process::Process(Machine& machine)
    : Machine::Process(machine),
      network(machine.world().calls, machine.world().services.pds, machine.host()) {}

PdHost::PdHost(World& world, uint64_t number, const PdHostOptions& options)
    : machine_(world, PdHostId(number)), options_(MemberOptionsOf(number, options)) {}

PdHost::~PdHost() {
  if (is_up()) Stop(Death::kProcess);
}

void PdHost::Start() {
  World& world = machine_.world();
  running_ = std::make_unique<Process>(machine_);
  absl::StatusOr<std::unique_ptr<pd::Member>> member =
      pd::Member::Open(options_, {.files = running_->files,
                                  .clock = running_->clock,
                                  .random = running_->random,
                                  .executor = running_->executor,
                                  .database_executor = running_->disk_executor,
                                  .log_executor = running_->disk_executor,
                                  .network = running_->network});
  if (!member.ok()) {
    Stop(Death::kProcess);
    return world.oracle.Violate("PD does not open: " + member.status().ToString());
  }
  running_->member = *std::move(member);
  if (options_.join.empty()) {
    options_.placement.cluster_id = running_->member->GetMembers()->cluster_id();
  }
  world.services.pds[address()] = running_->member.get();
  world.calls.Listen(machine_.host(), address());
  TickMember();
  TickDriver();
}

void PdHost::Stop(Death death) {
  machine_.world().services.pds.erase(address());
  machine_.BeginDeath(*running_, death);
  running_.reset();
  machine_.EndDeath(death);
}

void PdHost::JumpClock(int64_t millis) {
  machine_.JumpClock(millis);
  if (is_up()) running_->clock.JumpWall(millis);
}

void PdHost::PauseMachine(absl::Duration duration) {
  if (is_up()) running_->clock.PauseMachine(machine_.host(), duration);
}

void PdHost::StallDisk(absl::Duration duration) {
  if (is_up()) running_->disk_executor.Stall(duration);
}

void PdHost::TickMember() {
  machine_.world().queue.After(machine_.host(), std::max(running_->member->Tick(), kMemberTickMin),
                               [this] { TickMember(); });
}

void PdHost::TickDriver() {
  machine_.world().queue.After(machine_.host(), absl::Seconds(1), [this] { TickDriver(); });
  if (const auto leading = driver()) leading->Tick();
  if (const absl::Status health = running_->member->health(); !health.ok()) {
    machine_.world().oracle.Violate("PD has failed: " + health.ToString());
  }
}

}  // namespace nokv::simulation
