#include "gateway/clients/waiters.h"

#include <catch2/catch.hpp>

namespace nokv::command {
namespace {

using Clients = std::vector<uint64_t>;

TEST_CASE("clients are woken in the order of their arrival", "[command]") {
  Waiters waiters;
  for (uint64_t client = 5; client > 0; --client) waiters.Sleep(client, 0, {{.key = "k"}});
  waiters.Wake(0, "k", 2);
  CHECK(waiters.TakeWoken() == Clients{5, 4});
  CHECK(waiters.TakeWoken().empty());

  // Client 5 found nothing, and keeps its position.
  waiters.Remove(4, false);
  waiters.Sleep(5, 0, {{.key = "k"}});
  waiters.Wake(1, "k", 9);
  waiters.Wake(0, "other", 9);
  CHECK(waiters.TakeWoken().empty());
  waiters.Wake(0, "k", 9);
  CHECK(waiters.TakeWoken() == Clients{5, 3, 2, 1});
  for (const uint64_t client : {1, 2, 3, 5}) waiters.Remove(client, false);
  CHECK(waiters.empty());
}

TEST_CASE("a woken client that leaves elements wakes the next one", "[command]") {
  Waiters waiters;
  waiters.Sleep(1, 0, {{.key = "a"}, {.key = "b"}, {.key = "a"}});
  waiters.Sleep(2, 0, {{.key = "a"}});
  waiters.Sleep(3, 0, {{.key = "b"}});
  waiters.Sleep(4, 0, {{.key = "b"}});
  waiters.Wake(0, "a", 1);
  CHECK(waiters.TakeWoken() == Clients{1});
  waiters.Remove(1, false);  // It may have taken an element of `a` or `b`.
  CHECK(waiters.TakeWoken() == Clients{2, 3});
  waiters.Remove(3, false);
  CHECK(waiters.TakeWoken().empty());
  waiters.Remove(4);  // It was still asleep, so no other client is woken.
  waiters.Remove(2);  // Disconnected before its command ran.
  CHECK(waiters.empty());
}

TEST_CASE("clients are woken for the elements that a batch has added", "[command]") {
  Waiters waiters;
  for (uint64_t client = 1; client <= 3; ++client) waiters.Sleep(client, 0, {{.key = "k"}});
  waiters.Sleep(4, 0, {{.key = "other"}});
  waiters.NoteAdded(0, "k", 1);
  waiters.NoteAdded(0, "k", 1);
  CHECK(waiters.TakeWoken().empty());
  waiters.WakeNoted();
  CHECK(waiters.TakeWoken() == Clients{1, 2});
  waiters.WakeNoted();
  CHECK(waiters.TakeWoken().empty());
  SECTION("to any key") { waiters.NoteAddedAnywhere(); }
  SECTION("to too many keys to remember") {
    for (int i = 0; i < 20'000; ++i) waiters.NoteAdded(0, std::to_string(i), 1);
  }
  waiters.WakeNoted();
  CHECK(waiters.TakeWoken() == Clients{3, 4});
}

TEST_CASE("a new entry is for all readers of a stream, and for one of each group", "[command]") {
  using enum backend::ObjectType;
  Waiters waiters;
  const WaitedKey stream{.key = "k", .type = kStream};
  const WaitedKey first{.key = "k", .type = kStream, .group = "first"};
  const WaitedKey second{.key = "k", .type = kStream, .group = "second"};
  for (const uint64_t client : {1, 2}) waiters.Sleep(client, 0, {stream});
  for (const uint64_t client : {3, 4, 5, 6}) waiters.Sleep(client, 0, {first});
  for (const uint64_t client : {7, 8}) waiters.Sleep(client, 0, {second});
  waiters.Sleep(9, 0, {{.key = "l", .type = kStream, .group = "first"}});
  waiters.NoteAdded(0, "k", 1);
  waiters.WakeNoted();
  CHECK(waiters.TakeWoken() == Clients{1, 2, 3, 7});
  waiters.Remove(7, false);
  CHECK(waiters.TakeWoken().empty());
  waiters.Remove(3, true);  // It has left entries for the others.
  CHECK(waiters.TakeWoken() == Clients{4});
  waiters.NoteStreamEnd(0, "k");
  waiters.WakeNoted();
  CHECK(waiters.TakeWoken() == Clients{5, 6, 8});
}

TEST_CASE("the end of a stream wakes all clients that wait for it", "[command]") {
  using enum backend::ObjectType;
  Waiters waiters;
  const WaitedKey stream{.key = "k", .type = kStream};
  for (uint64_t client = 1; client <= 3; ++client) waiters.Sleep(client, 0, {stream});
  waiters.Sleep(4, 0, {{.key = "k"}});
  waiters.NoteStreamEnd(0, "k");
  waiters.WakeNoted();
  CHECK(waiters.TakeWoken() == Clients{1, 2, 3});
  waiters.Sleep(2, 0, {stream});
  waiters.Remove(1);
  CHECK(waiters.TakeWoken().empty());
  CHECK(waiters.HasChanged(stream, 7));
  CHECK_FALSE(waiters.HasChanged(stream, 7));
  CHECK(waiters.HasChanged(stream, 0));
}

// Client 1 runs for the key `k`, and an element has woken client 2. Client 3 sleeps.
struct OneHeld : Waiters {
  explicit OneHeld(uint64_t deadline_ms = 0) {
    for (const uint64_t client : {1, 2, 3}) Sleep(client, deadline_ms, {{.key = "k"}});
    Wake(0, "k", 1);
    REQUIRE(Run(0) == Clients{1});
    Wake(0, "k", 1);
    REQUIRE(Run(0).empty());
  }

  Clients Run(uint64_t now_ms) {
    Expire(now_ms);
    return BeginTurns(TakeWoken(), now_ms);
  }
};

TEST_CASE("a client that was woken in vain keeps its turn if batches overlap", "[command]") {
  OneHeld waiters;
  SECTION("it found nothing") {
    waiters.Sleep(1, 0, {{.key = "k"}});
    CHECK(waiters.Run(0) == Clients{1});
    const std::vector<Waiters::Replacement> replacements = waiters.TakeReplacements();
    REQUIRE(replacements.size() == 1);
    CHECK(Clients{replacements[0].held, replacements[0].earlier} == Clients{2, 1});
    waiters.Remove(1, true);
    CHECK(waiters.Run(0) == Clients{2});
  }
  SECTION("it found nothing, and two elements have come") {
    waiters.Wake(0, "k", 1);
    CHECK(waiters.Run(0).empty());
    waiters.Sleep(1, 0, {{.key = "k"}});
    CHECK(waiters.Run(0) == Clients{1, 2});
  }
  SECTION("it took an element") {
    waiters.Remove(1, GENERATE(false, true));
    CHECK(waiters.Run(0) == Clients{2});
    waiters.Remove(2, true);
    CHECK(waiters.Run(0) == Clients{3});
  }
  SECTION("the held client has gone") {
    waiters.Remove(2);
    CHECK(waiters.Run(0).empty());
    waiters.Sleep(1, 0, {{.key = "k"}});
    CHECK(waiters.Run(0) == Clients{1});
  }
  SECTION("clients of other keys don't wait") {
    waiters.Sleep(4, 0, {{.key = "other"}});
    waiters.Wake(0, "other", 1);
    CHECK(waiters.Run(0) == Clients{4});
  }
  for (const uint64_t client : {1, 2, 3, 4}) waiters.Remove(client);
  CHECK(waiters.next_deadline_ms() == std::nullopt);
  CHECK_FALSE(waiters.IsRunning({.key = "k"}));
}

TEST_CASE("new clients stay behind a held one", "[command]") {
  OneHeld waiters;
  waiters.Remove(3);
  CHECK(waiters.HasQueue({.key = "k"}));
  waiters.Remove(1, false);
  CHECK(waiters.Run(0) == Clients{2});
  CHECK_FALSE(waiters.HasQueue({.key = "k"}));
}

TEST_CASE("a client is held for a second at most, and not beyond its timeout", "[command]") {
  const uint64_t deadline_ms = GENERATE(300, 5000);
  const uint64_t until_ms = std::min(deadline_ms, Turns::kMsMax);
  OneHeld waiters(deadline_ms);
  waiters.Remove(3);
  CHECK(waiters.next_deadline_ms() == until_ms);
  CHECK(waiters.Run(until_ms - 1).empty());
  CHECK(waiters.Run(until_ms) == Clients{2});
}

TEST_CASE("the others keep their order while a woken client is stuck", "[command]") {
  OneHeld waiters;
  CHECK(waiters.Run(Turns::kMsMax) == Clients{2});
  waiters.Wake(0, "k", 1);
  CHECK(waiters.Run(Turns::kMsMax).empty());
  waiters.Remove(2, false);
  CHECK(waiters.Run(Turns::kMsMax) == Clients{3});
}

TEST_CASE("a held client can be interrupted", "[command]") {
  OneHeld waiters;
  CHECK_FALSE(waiters.Interrupt(1, WaitEnd::kError));
  CHECK(waiters.Interrupt(2, WaitEnd::kError));
  CHECK(waiters.Run(0) == Clients{2});
  CHECK(waiters.EndOf(2) == WaitEnd::kError);
}

TEST_CASE("clients with several keys keep their turns", "[command]") {
  OneHeld waiters;
  waiters.Sleep(4, 0, {{.key = "k"}, {.key = "other"}});
  waiters.Wake(0, "other", 1);
  CHECK(waiters.Run(0).empty());
  CHECK(waiters.HasQueue({.key = "other"}));
  waiters.Remove(4);

  waiters.Sleep(5, 0, {{.key = "other"}});
  waiters.Wake(0, "other", 1);
  CHECK(waiters.Run(0) == Clients{5});
  waiters.Remove(3);
  waiters.Sleep(1, 0, {{.key = "k"}, {.key = "other"}});
  CHECK(waiters.Run(0) == Clients{1});
}

TEST_CASE("a held client gives way only to one that reads its keys", "[command]") {
  const std::vector<WaitedKey> both = {{.key = "k"}, {.key = "other"}};
  const bool has_both = GENERATE(false, true);
  const std::vector<WaitedKey> first(both.begin(), both.begin() + (has_both ? 2 : 1));
  Waiters waiters;
  waiters.Sleep(1, 0, first);
  waiters.Sleep(2, 0, both);
  waiters.Wake(0, "k", 1);
  REQUIRE(waiters.BeginTurns(waiters.TakeWoken(), 0) == Clients{1});
  waiters.Wake(0, "other", 1);
  REQUIRE(waiters.BeginTurns(waiters.TakeWoken(), 0).empty());
  waiters.Sleep(1, 0, first);
  CHECK(waiters.TakeWoken() == (has_both ? Clients{1} : Clients{1, 2}));
}

TEST_CASE("a change that a poll finds during a turn wakes one client after it", "[command]") {
  OneHeld waiters;
  waiters.Remove(1, false);
  CHECK(waiters.Run(0) == Clients{2});
  waiters.Sleep(4, 0, {{.key = "k"}});
  waiters.WakeAfterTurn({.key = "k"});
  CHECK_FALSE(waiters.has_woken());
  waiters.Remove(2, GENERATE(false, true));
  CHECK(waiters.Run(0) == Clients{3});
}

TEST_CASE("a wait ends at its deadline", "[command]") {
  Waiters waiters;
  waiters.Sleep(1, 300, {{.key = "k"}});
  waiters.Sleep(2, 200, {{.key = "k"}});
  waiters.Sleep(3, 0, {{.key = "k"}});
  CHECK(waiters.next_deadline_ms() == 200);
  waiters.Expire(199);
  CHECK(waiters.TakeWoken().empty());
  waiters.Expire(200);
  CHECK(waiters.TakeWoken() == Clients{2});
  CHECK(waiters.EndOf(2) == WaitEnd::kTimeout);
  CHECK(waiters.EndOf(1) == WaitEnd::kNone);
  CHECK(waiters.Interrupt(3, WaitEnd::kError));
  CHECK_FALSE(waiters.Interrupt(3, WaitEnd::kError));
  CHECK_FALSE(waiters.Interrupt(9, WaitEnd::kError));
  CHECK(waiters.EndOf(3) == WaitEnd::kError);
}

TEST_CASE("keys with sleeping clients are returned in turn", "[command]") {
  Waiters waiters;
  for (const char* key : {"a", "b", "c"})
    waiters.Sleep(static_cast<uint64_t>(*key), 0, {{.key = key}});
  const auto next = [&] {
    std::string keys;
    for (const WaitedKey& key : waiters.NextKeys(2)) keys += key.key;
    return keys;
  };
  CHECK(next() == "ab");
  CHECK(next() == "ca");
  CHECK(waiters.NextKeys(9).size() == 3);
}

}  // namespace
}  // namespace nokv::command
