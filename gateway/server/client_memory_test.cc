// Tests how clients share the memory of a gateway.
#include "gateway/server/buffer_turns.h"
#include "gateway/server/memory_plan.h"
#include "gateway/server/test_server.h"

#include <deque>

namespace nokv::server::client_memory_test {
namespace {

using Ids = std::vector<uint64_t>;

constexpr uint64_t kSecond = 1'000'000'000;
constexpr auto kBusy = [](uint64_t) { return std::optional<uint64_t>(); };
constexpr auto kSilent = [](uint64_t) { return std::optional<uint64_t>(0); };

TEST_CASE("turns come in order, and one huge command keeps nobody out", "[server]") {
  BufferTurns turns(100);
  CHECK(turns.Ask(1, {.bytes = 1000}, kSecond));
  CHECK(turns.Ask(2, {.bytes = 90}, kSecond));
  CHECK_FALSE(turns.Ask(3, {.bytes = 50}, kSecond));
  CHECK_FALSE(turns.Ask(4, {.bytes = 1}, kSecond));
  CHECK(turns.Ask(1, {.bytes = 2000}, kSecond));
  CHECK(turns.Advance(2 * kSecond, kBusy).empty());
  turns.Leave(2);
  CHECK(turns.Advance(5 * kSecond, kBusy) == Ids{3, 4});
  CHECK(turns.StalledNanos(3) == 4 * kSecond);
  turns.NoteProgress(5 * kSecond);
  CHECK(turns.StalledNanos(3) == 0);
}

TEST_CASE("commands that grow don't wait for each other", "[server]") {
  BufferTurns turns(100);
  CHECK(turns.Ask(1, {.bytes = 45}, kSecond));
  CHECK(turns.Ask(2, {.bytes = 55}, kSecond));
  CHECK(turns.Ask(3, {.bytes = 60}, kSecond));
  CHECK_FALSE(turns.Ask(1, {.bytes = 500}, kSecond));
  CHECK_FALSE(turns.Ask(2, {.bytes = 500}, kSecond));
  turns.Leave(3);
  CHECK(turns.Advance(kSecond, kBusy) == Ids{2});
  turns.Leave(2);
  CHECK(turns.Advance(kSecond, kBusy) == Ids{1});
}

TEST_CASE("nobody waits for clients that have stopped sending", "[server]") {
  BufferTurns turns(100);
  CHECK(turns.Ask(1, {.bytes = 100}, kSecond));
  CHECK(turns.Ask(2, {.bytes = 100}, kSecond));
  CHECK_FALSE(turns.Ask(3, {.bytes = 100}, kSecond));
  CHECK(turns.Advance(kSecond, kSilent).empty());
  CHECK(turns.Advance(2 * kSecond, kSilent) == Ids{3});
}

TEST_CASE("clients whose values don't fit into the memory together are all served", "[server]") {
  Fixture fixture({.open_bytes_max = 4 << 20, .clients_bytes_max = 64 << 20});
  const std::string value(6 << 20, 'v');
  const std::string reply = fmt::format("${}\r\n{}\r\n", value.size(), value);
  std::deque<Peer> peers;
  while (peers.size() < 24) peers.emplace_back(fixture.port());
  const auto count_served = [&](const std::string& request, const std::string& expected) {
    std::atomic<size_t> served = 0;
    std::vector<std::thread> threads;
    threads.reserve(peers.size());
    for (Peer& peer : peers) {
      threads.emplace_back(
          [&, own = &peer] { served += own->Ask(request, expected.size()) == expected ? 1 : 0; });
    }
    for (std::thread& thread : threads) thread.join();
    return served.load();
  };
  CHECK(count_served(SetCommand("k", value), "+OK\r\n") == peers.size());
  CHECK(count_served("PING\r\nGET k\r\nPING\r\n", "+PONG\r\n" + reply + "+PONG\r\n") ==
        peers.size());
  CHECK(fixture.log().empty());
}

TEST_CASE("clients without a password don't push out one that has given it", "[server]") {
  Fixture fixture({.clients_bytes_max = 2 << 20}, "secret");
  Peer known(fixture.port());
  REQUIRE(known.Ask("AUTH secret\r\n", 5) == "+OK\r\n");
  const std::string command = SetCommand("k", std::string(500'000, 'v'));
  known.Send(command.substr(0, 400'000));
  std::string unfinished = "*10\r\n";
  for (int i = 0; i < 9; ++i) unfinished += "$16000\r\n" + std::string(16'000, 'x') + "\r\n";
  std::deque<Peer> strangers;
  while (strangers.size() < 20) strangers.emplace_back(fixture.port()).Send(unfinished);
  fixture.AwaitLog("was disconnected");
  CHECK(known.Ask(command.substr(400'000), 5) == "+OK\r\n");
}

TEST_CASE("the buffers of clients fit beside the engine", "[server]") {
  const uint64_t engine_bytes = GENERATE(64u << 20, 256u << 20, 400u << 20);
  const MemoryPlan plan = PlanMemory({.limit_bytes = 512 << 20, .backend_bytes = engine_bytes}, {});
  CHECK(engine_bytes + plan.server.clients_bytes_max + plan.server.batch_reply_bytes_max <
        512u << 20);
  CHECK(plan.server.open_bytes_max <= engine_bytes / 8);
}

}  // namespace
}  // namespace nokv::server::client_memory_test
