// Situations of PD's group that the documents describe, each in virtual time.
#include "engine/base/executor.h"
#include "pd/group/recovery.h"
#include "pd/timestamp.h"
#include "tests/simulation/host.h"
#include "tests/simulation/pd/group_clients.h"
#include "tests/simulation/pd/sim_group.h"
#include "tests/support/require_ok.h"

#include <catch2/catch.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <vector>

namespace nokv::simulation {
namespace {

using Catch::Contains;

constexpr absl::Duration kPatience = absl::Seconds(10);

// A single PD on the first of several machines, and clients whose answers the oracle checks.
class Scene : public SimGroup {
 public:
  explicit Scene(const GroupOptions& options = {}) : SimGroup(options), clients_(*this) {
    host(1).Start({});
    host(1).Init();
    clients_.Begin();
    Run(absl::Seconds(2));
  }

  ~Scene() { CHECK(world().oracle.violation() == ""); }

  void Run(absl::Duration duration) { world().queue.RunFor(duration); }

  void Join(HostId id, HostId target) { host(id).Start({.join = {MemberAddress(target)}}); }

  void Form() {
    for (HostId id = 2; id <= size(); ++id) Join(id, 1);
    AwaitComplete();
    world().oracle.LimitLeadFrom(world().NowMs());
    Run(absl::Seconds(1));
  }

  void AwaitComplete() {
    REQUIRE(RunUntil(kPatience, [this] { return IsComplete(); }));
  }

  // The error with which the process ends by itself.
  std::string AwaitFailure(HostId id) {
    REQUIRE(RunUntil(kPatience, [this, id] { return !host(id).failure().ok(); }));
    return host(id).failure().ToString();
  }

  absl::Status Timestamp(HostId id) {
    pd::v1::TsoRequest request;
    request.set_cluster_id(world().oracle.cluster_id());
    return Await(id, &pd::Service::Tso, request).status();
  }

  absl::Status Remove(HostId asked, uint64_t member_id) {
    pd::v1::RemoveMemberRequest request;
    request.set_member_id(member_id);
    return Await(asked, &pd::Membership::RemoveMember, request).status();
  }

  absl::Status MoveLeader(HostId asked, uint64_t member_id) {
    pd::v1::MoveLeaderRequest request;
    request.set_member_id(member_id);
    return Await(asked, &pd::Membership::MoveLeader, request).status();
  }

  uint64_t IdOf(HostId id) { return host(id).View().member_id(); }

  // The term, and the members that the machine knows.
  std::string Roster(HostId id) {
    const pd::v1::MembersResponse view = host(id).View();
    std::string text = std::to_string(view.term());
    for (const auto& status : view.members()) text += " " + status.member().ShortDebugString();
    return text;
  }

  MemberDirectory Directory(HostId id) {
    absl::StatusOr<MemberDirectory> directory = ReadDirectory(host(id));
    REQUIRE_OK(directory.status());
    return *std::move(directory);
  }

 private:
  GroupClients clients_;
};

}  // namespace

TEST_CASE("a single PD becomes three without a failed call", "[simulation][pd]") {
  Scene scene;
  REQUIRE(scene.world().tally["timestamps"] > 0);
  scene.host(1).Restart(Ending::kKill, absl::ZeroDuration());
  scene.Run(absl::Seconds(4));
  REQUIRE(scene.Directory(1).group_rows == 0);

  scene.Join(2, 1);
  scene.Join(3, 2);
  scene.world().oracle.LimitLeadFrom(scene.world().NowMs());
  for (int i = 0; i < 500; ++i) REQUIRE_OK(scene.Timestamp(1));
  scene.AwaitComplete();
  REQUIRE(scene.Directory(1).group_rows > 0);
}

TEST_CASE("the time doesn't jump ahead when PD restarts", "[simulation][pd]") {
  Scene scene;
  if (GENERATE(false, true)) scene.Form();
  scene.world().oracle.LimitLeadFrom(scene.world().NowMs());
  for (int restart = 0; restart < 5; ++restart) {
    const HostId leader = scene.Leader();
    scene.host(leader).Restart(Ending::kKill, absl::ZeroDuration());
    const uint64_t before = scene.world().tally["timestamps"];
    scene.Run(absl::Seconds(3));
    REQUIRE(scene.world().tally["timestamps"] > before);
  }
}

TEST_CASE("each member has the users without a leader, and knows when it lacks them",
          "[simulation][pd]") {
  Scene scene({.page_bytes = 64});
  const auto known = [&scene](HostId id) {
    return scene.host(id).member()->user_directory().Current();
  };
  const auto check = [&scene](HostId id) { return scene.host(id).member()->CheckKnowsUsers(); };
  REQUIRE(scene.RunUntil(kPatience, [&] { return known(1)->version() > 0; }));
  scene.Join(2, 1);
  REQUIRE(absl::IsUnavailable(check(2)));
  REQUIRE(scene.RunUntil(kPatience, [&] { return known(2) != nullptr; }));
  REQUIRE(known(2)->version() > 0);
  scene.Form();

  const HostId slow = 1 + scene.Leader() % 3;
  scene.host(slow).StallDisk(absl::InfiniteDuration());
  REQUIRE(scene.RunUntil(kPatience, [&] { return !check(slow).ok(); }));
  REQUIRE_THAT(check(slow).ToString(), Contains("may lack the last change of the users"));
  scene.host(slow).Spare();
  REQUIRE(scene.RunUntil(kPatience, [&] { return check(slow).ok(); }));

  const uint64_t version = known(2)->version();
  for (HostId id = 1; id <= 3; ++id) scene.host(id).TurnOff(Ending::kPowerCut);
  scene.host(2).Start({});
  REQUIRE(known(2)->version() >= version);
  // Its users may be old, so it must not keep a call for the moment when it finds the leader.
  REQUIRE(absl::IsUnavailable(check(2)));
  scene.Run(absl::Seconds(2));
  REQUIRE_THAT(check(2).ToString(), Contains("no majority"));
  scene.host(3).Start({});
  REQUIRE(scene.RunUntil(kPatience, [&] { return check(2).ok(); }));
}

TEST_CASE("timestamps pause for less than 0.3 s when PD's leader is killed", "[simulation][pd]") {
  Scene scene;
  scene.Form();
  std::vector<uint64_t> pauses_ms;
  for (int kill = 0; kill < 41; ++kill) {
    const HostId leader = scene.Leader();
    const uint64_t killed_ms = scene.world().NowMs();
    scene.host(leader).Restart(Ending::kKill, absl::Seconds(1));
    REQUIRE_OK(scene.Timestamp(1 + leader % 3));
    pauses_ms.push_back(scene.world().NowMs() - killed_ms);
    scene.Run(scene.world().queue.Between(absl::Seconds(2), absl::Seconds(3)));
  }
  std::sort(pauses_ms.begin(), pauses_ms.end());
  fmt::print("simulated pauses: median {} ms, at most {} ms\n", pauses_ms[20], pauses_ms.back());
  CHECK(pauses_ms[20] < 300);
  CHECK(pauses_ms.back() < 1'000);
}

TEST_CASE("a member that restarts gently pauses timestamps only for the window",
          "[simulation][pd]") {
  Scene scene;
  scene.Form();
  scene.host(1).RestartGently(kPatience);
  while (scene.host(1).member() != nullptr || scene.Leader() == 0) {
    const uint64_t asked_ms = scene.world().NowMs();
    REQUIRE_OK(scene.Timestamp(2));
    REQUIRE(scene.world().NowMs() - asked_ms < pd::kGroupWindowMs + 100);
  }
}

TEST_CASE("the last of three members names the cause, until one returns", "[simulation][pd]") {
  Scene scene;
  scene.Form();
  const HostId last = GENERATE(1, 2);
  const Ending ending = GENERATE(Ending::kKill, Ending::kPowerCut);
  scene.host(3 - last).TurnOff(ending);
  scene.host(3).TurnOff(ending);
  scene.Run(absl::Seconds(2));
  const absl::Status status = scene.Timestamp(last);
  REQUIRE(absl::IsUnavailable(status));
  REQUIRE_THAT(status.ToString(), Contains("PD has no majority") && Contains("pd3"));

  scene.Run(absl::Seconds(30));
  scene.Join(3, last);
  REQUIRE(scene.RunUntil(absl::Seconds(5), [&] { return scene.Timestamp(last).ok(); }));
  REQUIRE_OK(scene.Timestamp(3));
}

TEST_CASE("a leader whose disk hangs or is full hands over", "[simulation][pd]") {
  Scene scene;
  scene.Form();
  GENERATE(true, false) ? scene.host(1).StallDisk(absl::InfiniteDuration())
                        : scene.host(1).SetDiskFull(true);
  const uint64_t end_ms = scene.world().NowMs() + 3'000;
  while (scene.world().NowMs() < end_ms) REQUIRE_OK(scene.Timestamp(1));
  REQUIRE(scene.Leader() > 1);

  scene.host(1).Spare();
  scene.Run(absl::Seconds(3));
  REQUIRE_OK(scene.MoveLeader(2, scene.IdOf(1)));
  REQUIRE(scene.Leader() == 1);
}

TEST_CASE("a border that was set during a transfer was refused, and lost", "[simulation][pd]") {
  Scene scene;
  scene.Form();
  scene.host(2).StallDisk(absl::Milliseconds(450));
  scene.Run(absl::Milliseconds(250));
  pd::v1::MoveLeaderRequest transfer;
  transfer.set_member_id(scene.IdOf(2));
  scene.Ask(1, &pd::Membership::MoveLeader, transfer, [](const auto&) {});
  scene.Run(absl::Milliseconds(10));
  pd::v1::SetBorderRequest request;
  request.set_cluster_id(scene.world().oracle.cluster_id());
  request.set_key("border");
  REQUIRE_OK(scene.Await(1, &pd::Service::SetBorder, request).status());
  REQUIRE(scene.Leader() == 2);
}

TEST_CASE("a new leader gave no copy to the member that its majority needed", "[simulation][pd]") {
  Scene scene({.log_entries_kept = 8});
  scene.Form();
  scene.host(3).TurnOff(Ending::kKill);
  scene.Run(absl::Seconds(3));
  scene.host(1).TurnOff(Ending::kKill);
  scene.Join(3, 2);
  REQUIRE(scene.RunUntil(kPatience, [&] { return scene.Timestamp(3).ok(); }));
}

TEST_CASE("one wrong clock doesn't move the time, whoever leads", "[simulation][pd]") {
  Scene scene;
  scene.Form();
  scene.host(1).SetClockError(GENERATE(-3'600'000, -3'000, 3'000, 3'600'000));
  for (const HostId leader : {1, 2, 1}) {
    REQUIRE_OK(scene.MoveLeader(3, scene.IdOf(leader)));
    scene.Run(absl::Seconds(2));
    const uint64_t newest_ms = pd::PhysicalMs(scene.world().oracle.promises().timestamp);
    REQUIRE(newest_ms + 500 > scene.world().NowMs());
  }
}

TEST_CASE("a recovered group repeats no timestamp and no ID", "[simulation][pd]") {
  SimGroup group({});
  GroupWorld& world = group.world();
  for (HostId id = 1; id <= 3; ++id) group.host(id).Start({.join = group.Addresses()});
  group.host(1).Init();
  REQUIRE(group.RunUntil(kPatience, [&] { return group.IsComplete(); }));
  pd::v1::TsoRequest tso;
  pd::v1::AllocIdRequest ids;
  ids.set_count(100'000);
  const auto ask = [&](HostId id) {
    tso.set_cluster_id(world.oracle.cluster_id());
    ids.set_cluster_id(world.oracle.cluster_id());
    const Promises before = world.oracle.promises();
    const auto timestamps = group.Await(id, &pd::Service::Tso, tso);
    const auto allocated = group.Await(id, &pd::Service::AllocId, ids);
    REQUIRE_OK(timestamps.status());
    REQUIRE_OK(allocated.status());
    world.oracle.SawTimestamps(before, *timestamps, world.NowMs());
    world.oracle.SawIds(*allocated);
  };

  // The survivor misses the last answers, and its clock is behind.
  MemberHost& survivor = group.host(3);
  ask(3);
  survivor.TurnOff(Ending::kPowerCut);
  survivor.SetClockError(-5'000);
  world.queue.RunFor(absl::Seconds(20));
  for (int i = 0; i < 20; ++i) ask(1);
  group.host(1).TurnOff(Ending::kPowerCut);
  group.host(2).TurnOff(Ending::kPowerCut);
  SimClock clock(world.queue, world.NowMs() - 5'000);
  ManualExecutor executor;
  REQUIRE_OK(pd::RecoverGroup(kMemberDirectory, {&survivor.disk(), &clock, &executor}).status());
  survivor.Start({});
  for (int i = 0; i < 20; ++i) ask(3);

  // The old members would be a majority of the old group.
  for (HostId id = 1; id <= 2; ++id) group.host(id).Start({.join = group.Addresses()});
  world.queue.RunFor(absl::Milliseconds(200));
  for (HostId id = 1; id <= 2; ++id) {
    REQUIRE_THAT(group.host(id).failure().ToString(), Contains("was removed"));
    group.host(id).LoseDisk();
    group.host(id).Start({.join = group.Addresses()});
  }
  REQUIRE(group.RunUntil(kPatience, [&] { return group.IsComplete(); }));
  ask(1);
  REQUIRE(world.oracle.violation() == "");
}

TEST_CASE("nobody joins another cluster", "[simulation][pd]") {
  SimGroup group({.members = 4});
  group.host(1).Start({});
  group.host(2).Start({.join = {MemberAddress(1)}});
  group.host(3).Start({});
  for (const HostId single : {1, 3}) group.host(single).Init();
  group.world().queue.RunFor(absl::Seconds(2));
  const uint64_t other_cluster = group.host(3).View().cluster_id();

  HostId id = 0;
  MemberFlags flags;
  SECTION("a single PD") {
    id = 3;
    flags = {.join = {MemberAddress(1)}};
  }
  SECTION("a member") {
    id = 2;
    flags = {.join = {MemberAddress(3)}};
  }
  SECTION("an empty directory that was given another cluster's ID") {
    id = 4;
    flags = {.join = {MemberAddress(1)}, .cluster_id = other_cluster};
  }
  MemberHost& host = group.host(id);
  host.TurnOff(Ending::kKill);
  const uint64_t own_cluster = ReadDirectory(host)->saved.cluster_id;
  host.Start(flags);
  group.world().queue.RunFor(absl::Seconds(1));
  REQUIRE_THAT(host.failure().ToString(), Contains("can't join") && Contains("cluster"));
  REQUIRE(ReadDirectory(host)->saved.cluster_id == own_cluster);
  REQUIRE(group.host(1).View().members_size() == 2);
  REQUIRE(ReadDirectory(group.host(3))->group_rows == 0);
}

TEST_CASE("an emptied member is refused until it is removed", "[simulation][pd]") {
  Scene scene;
  scene.Form();
  const HostId id = GENERATE(1, 2);
  const uint64_t old_id = scene.IdOf(id);
  scene.host(id).TurnOff(Ending::kKill);
  scene.host(id).LoseDisk();
  scene.Run(absl::Seconds(1));
  const std::string roster = scene.Roster(3);

  const std::vector<MemberFlags> flags = {
      {}, {.join = {MemberAddress(3)}}, {.join = scene.Addresses()}};
  for (const MemberFlags& tried : flags) {
    scene.host(id).Start(tried);
    REQUIRE_THAT(scene.AwaitFailure(id), Contains(fmt::format("pd-member remove {}", old_id)));
    REQUIRE(scene.Directory(id).records.empty());
    REQUIRE(scene.Roster(3) == roster);
  }
  REQUIRE_OK(scene.Remove(3, old_id));
  scene.Join(id, 3);
  scene.AwaitComplete();
  REQUIRE(scene.IdOf(id) == 4);
}

TEST_CASE("a member that the majority needs is not removed", "[simulation][pd]") {
  Scene scene;
  REQUIRE_THAT(scene.Remove(1, 1).ToString(), Contains("only voter"));
  REQUIRE(scene.Directory(1).group_rows == 0);
  scene.Form();
  const uint64_t silent_id = scene.IdOf(3);
  scene.host(3).TurnOff(GENERATE(Ending::kKill, Ending::kPowerCut));
  scene.Run(absl::Seconds(2));
  const std::string roster = scene.Roster(1);
  for (HostId id = 1; id <= 2; ++id) {
    REQUIRE_THAT(scene.Remove(2, scene.IdOf(id)).ToString(), Contains("majority needs member"));
  }
  REQUIRE_THAT(scene.Remove(2, 9).ToString(), Contains("no member 9"));
  REQUIRE_THAT(scene.MoveLeader(2, silent_id).ToString(), Contains("is unreachable"));
  REQUIRE(scene.Roster(1) == roster);
  REQUIRE_OK(scene.Timestamp(2));
}

TEST_CASE("an old copy of a member's directory is refused", "[simulation][pd]") {
  Scene scene;
  scene.Form();
  auto copy = scene.host(2).CopyDisk();
  scene.Run(absl::Seconds(1));
  scene.host(2).TurnOff(Ending::kKill);
  scene.host(2).ReplaceDisk(std::move(copy));
  scene.Join(2, 1);
  REQUIRE_THAT(scene.AwaitFailure(2), Contains("is an old copy"));
  REQUIRE_OK(scene.Timestamp(3));
}

}  // namespace nokv::simulation
