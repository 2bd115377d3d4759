#include "tests/simulation/pd/group_simulation.h"

#include "tests/simulation/pd/group_administrator.h"
#include "tests/simulation/pd/group_clients.h"
#include "tests/simulation/pd/sim_group.h"

namespace nokv::simulation {
namespace {

constexpr absl::Duration kRecoveryMax = absl::Seconds(30);

GroupOptions DrawGroup(uint64_t seed, Random& random) {
  return {.seed = seed,
          .members = random.OneIn(5) ? 5u : 3u,
          .has_common_list = random.OneIn(3),
          .log_entries_kept = random.OneIn(4) ? 4096u : 32u << random.Uniform(3),
          .page_bytes = uint64_t{64} << random.Uniform(5),
          .disk_delay_max = absl::Milliseconds(1 << random.Uniform(6)),
          .task_delay_max = absl::Microseconds(100 << random.Uniform(7))};
}

std::string DescribeMembers(SimGroup& group) {
  std::string text;
  for (HostId id = 1; id <= group.size(); ++id) {
    MemberHost& host = group.host(id);
    const absl::Status status =
        host.member() == nullptr ? host.failure() : host.member()->CheckServes();
    text += fmt::format("\n{}: {}; {}", host.address(), status.ToString(),
                        host.View().ShortDebugString());
  }
  return text;
}

bool AllServe(SimGroup& group) {
  pd::v1::TsoRequest request;
  request.set_cluster_id(group.world().oracle.cluster_id());
  for (HostId id = 1; id <= group.size(); ++id) {
    if (!group.Await(id, &pd::Service::Tso, request).ok()) return false;
  }
  return true;
}

// The leader renews its time mark now and then, so the records may differ for a moment.
bool HaveSameRecords(SimGroup& group) {
  std::optional<MemberDirectory> first;
  for (HostId id = 1; id <= group.size(); ++id) {
    absl::StatusOr<MemberDirectory> directory = ReadDirectory(group.host(id));
    if (!directory.ok()) {
      group.world().oracle.Violate(directory.status().ToString());
      return false;
    }
    if (!first.has_value()) first = *directory;
    if (directory->records != first->records) return false;
    pd::Member* const member = group.host(id).member();
    if (member == nullptr || !member->CheckKnowsUsers().ok()) return false;
    const std::shared_ptr<const users::UserSet> known = member->user_directory().Current();
    if (known->version() != first->saved.user_records.settings.version) return false;
    std::set<std::string> names;
    for (const auto& [name, account] : known->accounts()) names.insert(name);
    group.world().oracle.SawUsers({}, known->version(), names);
  }
  if (first.has_value()) group.world().oracle.SawRecords(first->saved);
  return true;
}

void Recover(SimGroup& group, const GroupAdministrator& administrator, GroupClients& clients) {
  GroupWorld& world = group.world();
  const auto is_well = [&] {
    return administrator.is_idle() && group.IsComplete() && AllServe(group);
  };
  const uint64_t end_ms =
      world.NowMs() + static_cast<uint64_t>(absl::ToInt64Milliseconds(kRecoveryMax));
  if (!group.RunUntil(kRecoveryMax, [&] { return world.NowMs() > end_ms || is_well(); }) ||
      world.NowMs() > end_ms) {
    return world.oracle.Violate("the group does not recover:" + DescribeMembers(group));
  }
  clients.End();
  for (int attempt = 0; attempt < 10; ++attempt) {
    world.queue.RunFor(absl::Milliseconds(1'100));
    if (HaveSameRecords(group)) return;
  }
  world.oracle.Violate("the members have different records:" + DescribeMembers(group));
}

}  // namespace

GroupResult SimulateGroup(const GroupRun& run) {
  Random random(run.seed * 2 + 1);
  const GroupOptions options = DrawGroup(run.seed, random);
  const GroupHarm harm = run.harm.value_or(DrawGroupHarm(random));
  SimGroup group(options);
  GroupAdministrator administrator(group);
  GroupClients clients(group);
  GroupNemesis nemesis(group, administrator, harm);

  administrator.Begin();
  clients.Begin();
  nemesis.Begin();
  group.RunUntil(absl::Seconds(run.seconds), [] { return false; });
  nemesis.End();
  Recover(group, administrator, clients);

  const GroupWorld& world = group.world();
  return {.violation = world.oracle.violation(),
          .setting = fmt::format("{} members{}, {} entries kept, pages of {} bytes, harm: {}",
                                 options.members, options.has_common_list ? " with one list" : "",
                                 options.log_entries_kept, options.page_bytes, Describe(harm)),
          .trace = world.queue.trace(),
          .lead_ms = world.oracle.lead_ms(),
          .tally = world.tally};
}

std::string Describe(const Tally& tally) {
  std::string text;
  for (const auto& [what, count] : tally) {
    text += fmt::format("{}{} {}", text.empty() ? "" : ", ", count, what);
  }
  return text;
}

}  // namespace nokv::simulation
