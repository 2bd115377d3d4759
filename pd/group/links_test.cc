#include "pd/group/links.h"

#include <catch2/catch.hpp>

namespace nokv::pd {
namespace {

// The links of member 1 in a group of three.
struct ThreeLinks {
  v1::Roster roster;
  Links links{1};

  ThreeLinks() {
    for (raft::PeerId id = 1; id <= 3; ++id) roster.add_members()->set_id(id);
    roster.set_highest_id(3);
    links.Follow(roster, 0);
  }

  void Hear(raft::PeerId from, uint64_t clock_offset_ms, uint64_t now_ms) {
    v1::Parcel parcel;
    parcel.set_from_id(from);
    parcel.set_clock_ms(now_ms + clock_offset_ms);
    REQUIRE(links.Hear(parcel, now_ms));
  }
};

using Peers = std::vector<raft::PeerId>;

TEST_CASE_METHOD(ThreeLinks, "a silent leader is called sooner than others", "[pd][links]") {
  Hear(2, 0, 0);
  Hear(3, 0, 0);
  CHECK(links.BeginCalls(2, 50).empty());
  CHECK(links.BeginCalls(2, 100) == Peers{2});
  CHECK(links.BeginCalls(2, 300) == Peers{3});
  links.EndCall(2, true);
  CHECK(links.Running(300) == std::set<raft::PeerId>{1, 3});
}

TEST_CASE_METHOD(ThreeLinks, "a member with a wrong address counted as reachable", "[pd][links]") {
  links.EndCall(2, true);
  Hear(2, 0, 0);
  CHECK_FALSE(links.Find(2)->is_reachable);
  links.EndCall(2, false);
  CHECK(links.Find(2)->is_reachable);
}

TEST_CASE_METHOD(ThreeLinks, "messages for a member that takes none are dropped", "[pd][links]") {
  size_t queued = 0;
  while (links.Queue({.to = 2})) REQUIRE(++queued < 1000);
  v1::Parcel parcel;
  parcel.set_to_id(2);
  links.Pack(parcel);
  CHECK(static_cast<size_t>(parcel.messages_size()) == queued);
  CHECK(links.Queue({.to = 2}));
}

TEST_CASE_METHOD(ThreeLinks, "one wrong clock doesn't move PD's time", "[pd][links]") {
  Hear(2, 5000, 0);
  Hear(3, 5002, 0);
  CHECK(links.MedianClock(roster, 9'000'000, std::nullopt, 0) == 5002);
  CHECK(links.MedianClock(roster, 0, std::nullopt, 0) == 5000);

  // Member 3 has been dead for long.
  Hear(2, 5000, 100'000);
  CHECK(links.MedianClock(roster, 9'000'000, 5002, 100'000) == 5000);
  CHECK(links.MedianClock(roster, 0, 5000, 100'000) == 5000);
  CHECK(links.MedianClock(roster, 9'000'000, std::nullopt, 100'000) == 5000);
}

TEST_CASE_METHOD(ThreeLinks, "two wrong clocks of five moved PD's time ahead", "[pd][links]") {
  roster.add_members()->set_id(4);
  roster.add_members()->set_id(5);
  Hear(2, 9000, 0);
  CHECK_FALSE(links.MedianClock(roster, 9000, std::nullopt, 0).has_value());
  Hear(3, 5000, 0);
  CHECK(links.MedianClock(roster, 9000, std::nullopt, 0) == 5000);
  CHECK(links.MedianClock(roster, 9000, 5001, 0) == 5000);
}

}  // namespace
}  // namespace nokv::pd
