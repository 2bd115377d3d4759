#include "tests/simulation/pd/group_nemesis.h"

#include <array>
#include <iterator>
#include <utility>

namespace nokv::simulation {
namespace {

constexpr std::array<const char*, static_cast<size_t>(Trouble::kCount)> kTroubleNames = {
    "kills",      "power cuts", "within writes", "pauses",         "partitions", "refusals",
    "messages",   "stalls",     "full disks",    "clocks",         "transfers",  "removals",
    "lost disks", "copies",     "new leaders",   "paused machines"};

}  // namespace

GroupHarm DrawGroupHarm(Random& random) {
  GroupHarm harm{.interval_max = absl::Milliseconds(1000 << random.Uniform(3))};
  for (size_t kind = 0; kind < kTroubleNames.size(); ++kind) {
    if (random.Uniform(5) < 2) harm.kinds.insert(static_cast<Trouble>(kind));
  }
  return harm;
}

std::string Describe(const GroupHarm& harm) {
  std::string text;
  for (const Trouble kind : harm.kinds) {
    text += fmt::format("{}{}", text.empty() ? "" : ", ", kTroubleNames[static_cast<size_t>(kind)]);
  }
  return text.empty() ? "none" : text;
}

GroupNemesis::GroupNemesis(SimGroup& group, GroupAdministrator& administrator, GroupHarm harm)
    : group_(group), world_(group.world()), administrator_(administrator), harm_(std::move(harm)) {}

void GroupNemesis::Begin() {
  if (Has(Trouble::kMessages)) {
    world_.calls.set_options({.latency_max = absl::Milliseconds(1 << random().Uniform(5)),
                              .late_per_mille = static_cast<uint32_t>(random().Uniform(60)),
                              .late_max = absl::Milliseconds(100 << random().Uniform(6)),
                              .lost_per_mille = static_cast<uint32_t>(random().Uniform(60)),
                              .told_per_mille = static_cast<uint32_t>(random().Uniform(1001))});
  }
  world_.on_page = [this](HostId receiver) { HitCopy(receiver); };
  awaits_copy_ = Has(Trouble::kCopies);
  if (!harm_.kinds.empty()) ActLater();
}

void GroupNemesis::End() {
  is_over_ = true;
  world_.on_page = nullptr;
  world_.network.Heal();
  world_.refused.clear();
  world_.calls.set_options({});
  for (HostId id = 1; id <= group_.size(); ++id) group_.host(id).Spare();
}

void GroupNemesis::ActLater() {
  world_.Within(harm_.interval_max, [this] {
    if (is_over_) return;
    const auto pick = static_cast<std::ptrdiff_t>(random().Uniform(harm_.kinds.size()));
    Act(*std::next(harm_.kinds.begin(), pick));
    ActLater();
  });
}

void GroupNemesis::Act(Trouble kind) {
  MemberHost& host = AnyMember();
  const absl::Duration duration = AnyWhile();
  switch (kind) {
    case Trouble::kKills:
      return random().OneIn(4) ? host.RestartGently(duration) : Kill(Ending::kKill);
    case Trouble::kPowerCuts:
      return Kill(Ending::kPowerCut);
    case Trouble::kWithinWrites: {
      const uint64_t change = 1 + random().Uniform(20);
      return host.RestartWithinChange(change, AnyEnding(), duration);
    }
    case Trouble::kPauses:
      world_.Count("pauses");
      return world_.queue.Pause(host.id(), duration);
    case Trouble::kPausedMachines:
      return PauseMachine(host, duration);
    case Trouble::kPartitions:
    case Trouble::kRefusals:
      return Separate(kind, host.id());
    case Trouble::kStalls:
      world_.Count("stalls");
      return host.StallDisk(duration);
    case Trouble::kFullDisks:
      return FillDisk();
    case Trouble::kClocks:
      return JumpClock();
    case Trouble::kTransfers:
      return administrator_.Transfer();
    case Trouble::kRemovals:
      return administrator_.RemoveMember(host.id());
    case Trouble::kLostDisks:
      return administrator_.LoseDisk(host.id());
    case Trouble::kCopies:
      awaits_copy_ = true;
      return;
    case Trouble::kNewLeaders:
      administrator_.Transfer();
      return HitNewLeader(group_.Leader(), world_.NowMs() + 300);
    case Trouble::kMessages:
    case Trouble::kCount:
      return;
  }
}

MemberHost& GroupNemesis::AnyMember() {
  const HostId leader = group_.Leader();
  return group_.host(leader != 0 && random().OneIn(2) ? leader : group_.AnyHost());
}

void GroupNemesis::Kill(Ending ending) {
  if (!random().OneIn(8)) return AnyMember().Restart(ending, AnyWhile());
  for (HostId id = 1; id <= group_.size(); ++id) group_.host(id).Restart(ending, AnyWhile());
}

// Separates a member from one other or from all, in one direction or in both. Clients still reach
// it.
void GroupNemesis::Separate(Trouble kind, HostId alone) {
  world_.Count(kind == Trouble::kPartitions ? "partitions" : "refusals");
  const auto separate = [this, kind](HostId from, HostId to) {
    if (kind == Trouble::kPartitions) return world_.network.Cut(from, to);
    world_.refused.emplace(from, MemberAddress(to));
  };
  const HostId only = random().OneIn(3) ? group_.AnyHost() : 0;
  const uint64_t directions = random().Uniform(4);
  for (HostId other = 1; other <= group_.size(); ++other) {
    if (other == alone || (only != 0 && other != only)) continue;
    if (directions != 0) separate(alone, other);
    if (directions != 1) separate(other, alone);
  }
  world_.queue.After(kWorld, AnyWhile(), [this, kind] {
    kind == Trouble::kPartitions ? world_.network.Heal() : world_.refused.clear();
  });
}

// Clients reach the machine a moment before the other members do, which would tell it of a new
// term.
void GroupNemesis::PauseMachine(MemberHost& host, absl::Duration duration) {
  world_.Count("paused machines");
  host.PauseMachine(duration);
  for (HostId other = 1; other <= group_.size(); ++other) {
    if (other != host.id()) world_.network.Cut(other, host.id());
  }
  world_.queue.After(kWorld, duration + absl::Milliseconds(300), [this] { world_.network.Heal(); });
}

void GroupNemesis::FillDisk() {
  MemberHost& host = AnyMember();
  host.SetDiskFull(true);
  world_.queue.After(kWorld, AnyWhile(), [&host] { host.SetDiskFull(false); });
}

// Only the same minority of the machines ever has wrong clocks, and only in a group.
void GroupNemesis::JumpClock() {
  if (!administrator_.has_formed()) return;
  world_.Count("clock jumps");
  const uint64_t which = world_.options.seed + random().Uniform(group_.size() / 2);
  const uint64_t error_ms_max = random().OneIn(2) ? 5'000 : 3'600'000;
  group_.host(1 + which % group_.size())
      .SetClockError(static_cast<int64_t>(random().Uniform(2 * error_ms_max) - error_ms_max));
}

void GroupNemesis::HitCopy(HostId receiver) {
  if (!awaits_copy_ || !random().OneIn(3)) return;
  awaits_copy_ = false;
  world_.Count("copies hit");
  world_.Within(absl::Milliseconds(3), [this, receiver] {
    if (random().OneIn(4)) return administrator_.Transfer();
    const HostId leader = group_.Leader();
    const Ending ending = AnyEnding();
    group_.host(leader != 0 && random().OneIn(3) ? leader : receiver).Restart(ending, AnyWhile());
  });
}

// Cuts a new leader off while its first saves are on their way.
void GroupNemesis::HitNewLeader(HostId old_leader, uint64_t until_ms) {
  if (is_over_ || world_.NowMs() > until_ms) return;
  for (HostId id = 1; id <= group_.size(); ++id) {
    pd::Member* const member = group_.host(id).member();
    if (id == old_leader || member == nullptr || member->driver() == nullptr) continue;
    world_.Count("new leaders hit");
    return Separate(Trouble::kRefusals, id);
  }
  world_.Within(absl::Microseconds(500),
                [this, old_leader, until_ms] { HitNewLeader(old_leader, until_ms); });
}

}  // namespace nokv::simulation
