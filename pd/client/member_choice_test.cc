#include "pd/client/member_choice.h"

#include "lib/net/socket/address.h"

#include <catch2/catch.hpp>

#include <algorithm>
#include <map>
#include <utility>

namespace nokv::pd {
namespace {

using Addresses = std::vector<std::string>;

constexpr uint64_t kOwnCluster = 7;
const Addresses kThree = {"a:1", "b:1", "c:1"};

// A client, and the programs at its addresses. An address without a program refuses connections.
struct Scene {
  explicit Scene(const Addresses& given, uint64_t cluster_id = kOwnCluster,
                 const Addresses& remembered = {})
      : choice(KnownMembers(given, remembered), cluster_id) {}

  // `leader` is the index of a member from 1, or 0 for none.
  void SetGroup(const Addresses& members, uint64_t leader, uint64_t term,
                uint64_t cluster_id = kOwnCluster) {
    v1::MembersResponse view;
    view.set_cluster_id(cluster_id);
    view.set_leader_id(leader);
    view.set_term(term);
    for (const std::string& address : members) {
      view.add_members()->mutable_member()->set_address(address);
    }
    for (size_t i = 0; i < members.size(); ++i) {
      view.set_member_id(i + 1);
      programs[members[i]] = view;
    }
  }

  void RunFor(int millis) {
    for (int i = 0; i < millis; ++i) {
      now += absl::Milliseconds(1);
      if (absl::ToUnixMillis(now) % 50 == 0) choice.Tick(waited, now);
      for (const std::string& address : choice.TakeQuestions(now)) {
        ++questions[address];
        asked[address] = now;
      }
      for (const auto& [address, when] : std::map(asked)) {
        if (now - when >= std::min(delays[address], absl::Seconds(2))) Answer(address);
      }
    }
  }

  void Answer(const std::string& address) {
    asked.erase(address);
    absl::StatusOr<v1::MembersResponse> answer = UnavailableError("refused");
    if (programs.contains(address)) answer = programs[address];
    if (delays[address] > absl::Seconds(2)) answer = absl::DeadlineExceededError("silent");
    choice.NoteAnswer(address, std::move(answer), now);
  }

  std::string chosen() const { return choice.is_searching() ? "none" : choice.address(); }

  Addresses known() const {
    Addresses addresses;
    for (const Contact& contact : choice.known().contacts()) addresses.push_back(contact.address);
    return addresses;
  }

  MemberChoice choice;
  absl::Time now = absl::UnixEpoch();
  absl::Duration waited;  // By the oldest call.
  std::map<std::string, absl::StatusOr<v1::MembersResponse>> programs;
  std::map<std::string, absl::Duration> delays;
  std::map<std::string, absl::Time> asked;
  std::map<std::string, int> questions;
};

TEST_CASE("a list of addresses has no empty or malformed element", "[pd][client]") {
  CHECK(net::SplitAddressList("a:1,[::1]:2") == Addresses{"a:1", "[::1]:2"});
  for (const char* good : {"a:1", "a:1,[::1]:2", "a:1,a:1", "unix:/pd"}) {
    CHECK(CheckAddressList(good).ok());
  }
  for (const char* bad : {"", ",", "a:1,", "a:1,,b:1", "a:1,b", "a:1, b:1", "a:1,b:70000"}) {
    CHECK(absl::IsInvalidArgument(CheckAddressList(bad)));
  }
}

TEST_CASE("a client with one address keeps it, whatever happens", "[pd][client]") {
  Scene scene({"a:1"});
  SECTION("an older PD") { scene.programs["a:1"] = UnimplementedError("no such call"); }
  SECTION("another cluster") { scene.SetGroup(kThree, 2, 1, kOwnCluster + 1); }
  SECTION("a single PD that advertises another address") {
    scene.SetGroup({"inner:1"}, 1, 0);
    scene.programs["a:1"] = scene.programs["inner:1"];
  }
  scene.RunFor(1500);
  scene.programs.clear();
  scene.choice.NoteFailure(scene.now);
  scene.RunFor(1400);
  CHECK(scene.chosen() == "a:1");
  CHECK(scene.questions == std::map<std::string, int>{{"a:1", 3}});
}

TEST_CASE("a refusal counts only if no member works", "[pd][client]") {
  Scene scene(kThree);
  scene.SetGroup(kThree, 3, 1);
  const absl::Status refusal = absl::UnauthenticatedError("use TLS");
  scene.programs["a:1"] = scene.programs["b:1"] = refusal;
  scene.delays["c:1"] = absl::Milliseconds(300);
  scene.RunFor(200);
  CHECK(scene.choice.known().Refusal().ok());
  scene.RunFor(200);
  CHECK(scene.chosen() == "c:1");
  CHECK(scene.choice.known().Refusal().ok());

  scene.programs.erase("c:1");
  scene.RunFor(2500);
  CHECK(scene.choice.known().Refusal() == refusal);

  scene.SetGroup(kThree, 1, 2);
  scene.RunFor(1500);
  CHECK(scene.chosen() == "a:1");
}

TEST_CASE("an idle client notices that one PD has become three", "[pd][client]") {
  Scene scene({"a:1"}, /*cluster_id=*/0);
  scene.programs["a:1"] = UnimplementedError("no such call");
  scene.RunFor(500);
  scene.SetGroup(kThree, 1, 1);
  scene.RunFor(1000);
  CHECK(scene.choice.members() == kThree);
  scene.SetGroup(kThree, 3, 2);
  scene.programs.erase("a:1");
  scene.RunFor(1000);
  CHECK(scene.chosen() == "c:1");
  CHECK(scene.choice.leader_term() == 2);
}

TEST_CASE("a client prefers the leader, and then asks nobody else", "[pd][client]") {
  Scene scene(GENERATE(Addresses(kThree), Addresses{"a:1"}));
  scene.SetGroup(kThree, 2, 1);
  scene.RunFor(5);
  CHECK(scene.chosen() == "b:1");
  scene.questions.clear();
  scene.RunFor(10'000);
  CHECK(scene.questions == std::map<std::string, int>{{"b:1", 10}});
  scene.SetGroup(kThree, 3, 2);
  scene.RunFor(1000);
  CHECK(scene.chosen() == "c:1");
}

TEST_CASE("after a failure a client moves at once, and soon finds the new leader", "[pd][client]") {
  Scene scene(kThree);
  scene.SetGroup(kThree, 1, 1);
  scene.RunFor(10);
  scene.programs.erase("a:1");
  scene.choice.NoteFailure(scene.now);
  scene.RunFor(1);
  CHECK(scene.chosen() == "b:1");
  scene.RunFor(200);
  scene.SetGroup(kThree, 3, 2);
  scene.programs.erase("a:1");
  scene.RunFor(100);
  CHECK(scene.chosen() == "c:1");
}

TEST_CASE("a client leaves a silent leader, even if the others still hear it", "[pd][client]") {
  Scene scene(kThree);
  scene.SetGroup(kThree, 1, 1);
  scene.RunFor(499);
  scene.delays["a:1"] = absl::InfiniteDuration();
  scene.waited = kDoubtAfter;
  scene.RunFor(100);
  CHECK(scene.chosen() == "a:1");
  scene.RunFor(10);
  CHECK(scene.chosen() == "b:1");
  scene.waited = absl::ZeroDuration();
  scene.RunFor(10'000);
  CHECK(scene.chosen() == "b:1");
  scene.delays.clear();
  scene.RunFor(1000);
  CHECK(scene.chosen() == "a:1");
}

TEST_CASE("a slow PD does not make a client flap", "[pd][client]") {
  Scene scene(kThree);
  scene.SetGroup(kThree, 1, 1);
  scene.RunFor(10);
  uint64_t moves = 0;
  SECTION("only its calls are slow") {}
  SECTION("all members are slow") {
    for (const std::string& address : kThree) scene.delays[address] = absl::Milliseconds(400);
    scene.delays["a:1"] += absl::Milliseconds(20);
  }
  SECTION("only the leader is slow") {
    scene.delays["a:1"] = absl::Milliseconds(400);
    moves = 1;
  }
  const uint64_t before = scene.choice.choices();
  scene.waited = absl::Milliseconds(400);
  scene.RunFor(60'000);
  CHECK(scene.choice.choices() - before == moves);
}

TEST_CASE("a client leaves a member that is cut off from the majority", "[pd][client]") {
  Scene scene(kThree);
  scene.SetGroup(kThree, 1, 1);
  scene.RunFor(10);
  const v1::MembersResponse deposed = *scene.programs["a:1"];
  scene.SetGroup(kThree, 3, 2);
  scene.programs["a:1"] = deposed;
  scene.choice.NoteFailure(scene.now);
  scene.RunFor(10'000);
  CHECK(scene.chosen() == "c:1");
}

TEST_CASE("without a majority a client calls the survivor, at a limited rate", "[pd][client]") {
  Scene scene(kThree);
  scene.SetGroup(kThree, 0, 1);
  scene.programs.erase("a:1");
  scene.delays["c:1"] = absl::InfiniteDuration();
  for (int i = 0; i < 1000; ++i) {
    scene.RunFor(1);
    CHECK((scene.chosen() == "none" || scene.chosen() == "b:1"));
    scene.choice.NoteFailure(scene.now);
  }
  CHECK(scene.choice.choices() >= 5);
  CHECK(scene.questions["b:1"] <= 11);
}

TEST_CASE("a client stays with given addresses if the advertised ones are unreachable",
          "[pd][client]") {
  Scene scene({"outer:1", "outer:2"});
  scene.SetGroup(kThree, 3, 1);
  scene.programs = {{"outer:1", scene.programs["a:1"]}, {"outer:2", scene.programs["b:1"]}};
  for (const std::string& address : kThree) scene.delays[address] = absl::InfiniteDuration();
  scene.RunFor(10'000);
  CHECK(scene.chosen() == "outer:1");
  CHECK(scene.choice.choices() == 1);
  scene.programs.erase("outer:1");
  scene.choice.NoteFailure(scene.now);
  scene.RunFor(1);
  CHECK(scene.chosen() == "outer:2");
}

TEST_CASE("a client drops removed members, and accepts a recovered group", "[pd][client]") {
  Scene scene({"a:1"}, kOwnCluster, {"b:1", "gone:1"});
  scene.SetGroup(kThree, 2, 9);
  scene.RunFor(10);
  CHECK(scene.known() == kThree);

  SECTION("the old members are down") { scene.programs.clear(); }
  SECTION("an old member runs without a leader") {
    scene.SetGroup(kThree, 0, 9);
    scene.programs.erase("a:1");
  }
  scene.SetGroup({"c:1"}, 1, 2);
  scene.RunFor(2500);
  CHECK(scene.chosen() == "c:1");
  CHECK(scene.known() == Addresses{"a:1", "c:1"});
  CHECK(scene.choice.members() == Addresses{"c:1"});
}

TEST_CASE("an address of another cluster is used only if all are", "[pd][client]") {
  Scene scene({"x:1", "a:1", "b:1"}, GENERATE(uint64_t{kOwnCluster}, uint64_t{0}));
  scene.SetGroup({"x:1", "y:1", "z:1"}, 1, 99, kOwnCluster + 1);
  scene.SetGroup(kThree, 1, 1);
  scene.delays["a:1"] = scene.delays["b:1"] = absl::Milliseconds(200);
  scene.RunFor(100);
  CHECK(scene.chosen() == "none");
  scene.RunFor(200);
  CHECK(scene.chosen() == "a:1");
  CHECK(scene.known() == Addresses{"x:1", "a:1", "b:1", "c:1"});

  for (const std::string& address : kThree) scene.programs.erase(address);
  scene.RunFor(2000);
  CHECK(scene.chosen() == "none");
  CHECK_THAT(scene.choice.Describe(),
             Catch::StartsWith("x:1 serves another cluster, a:1 does not answer"));
  scene.SetGroup(kThree, 1, 1, kOwnCluster + 1);
  scene.RunFor(1000);
  CHECK(scene.chosen() == "x:1");
}

TEST_CASE("a list may name an older PD and members that have not joined yet", "[pd][client]") {
  Scene scene({"c:1", "b:1", "a:1"}, GENERATE(uint64_t{kOwnCluster}, uint64_t{0}));
  scene.programs["a:1"] = UnimplementedError("no such call");
  scene.programs["b:1"] = v1::MembersResponse();
  scene.RunFor(1);
  CHECK(scene.chosen() == "a:1");
  scene.SetGroup(kThree, 2, 1);
  scene.RunFor(1100);
  CHECK(scene.chosen() == "b:1");
}

}  // namespace
}  // namespace nokv::pd
